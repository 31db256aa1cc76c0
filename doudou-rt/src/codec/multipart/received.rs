//! The received parts of a form, from which generated code takes the arguments.

use std::borrow::Cow;
use std::fmt;

use bytes::Bytes;
use serde::de::DeserializeOwned;

use super::Part;
use crate::Upload;
use crate::codec::place::{invalid, missing};
use crate::codec::{Place, Rejection, Shape, Slot, conform, strict};
use doudou_text::serde_message::without_position;

/// The received parts of a body. Reading a part removes it.
pub struct Multipart {
    pub(super) parts: &'static [Part],
    /// The values of each of the `parts`.
    pub(super) slots: Vec<Slot<Value>>,
    /// The sent names that aren't those of `parts`, for error messages.
    pub(in crate::codec) names: Vec<String>,
    /// The shape of the JSON part that is read next, if it was checked.
    pub(super) shape: Option<&'static Shape>,
}

impl fmt::Debug for Multipart {
    /// Omits the values, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Multipart")?;
        let sent = self.parts.iter().zip(&self.slots).filter(|(_, slot)| !slot.is_absent());
        f.debug_list().entries(sent.map(|(part, _)| part.name)).finish()
    }
}

pub(super) enum Value {
    File(Upload),
    Text(String),
    Json(Bytes),
}

impl PartialEq for Value {
    /// Files aren't compared, so they always differ.
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Text(one), Self::Text(other)) => one == other,
            (Self::Json(one), Self::Json(other)) => one == other,
            _ => false,
        }
    }
}

impl Multipart {
    /// The text of a part, for [`required`](crate::codec::required) and [`optional`](crate::codec::optional).
    pub fn text(&mut self, name: &str) -> Option<Cow<'static, str>> {
        let Value::Text(text) = self.slot(name)?.last()? else { return None };
        Some(text.into())
    }

    /// The texts of all parts of a name, for [`list`](crate::codec::list).
    pub fn texts(&mut self, name: &str) -> Vec<Cow<'static, str>> {
        self.take(name, |value| match value {
            Value::Text(text) => Some(Cow::Owned(text)),
            Value::File(_) | Value::Json(_) => None,
        })
    }

    /// Rewrites a JSON part for a `#[lenient]` service to its strict spelling.
    ///
    /// # Errors
    ///
    /// 400 if the part is ambiguous or exceeds the work limit.
    pub fn lenient(&mut self, name: &str, shape: &'static Shape) -> Result<&mut Self, Rejection> {
        if let Some(bytes) = self.last_json(name)
            && let Cow::Owned(json) =
                conform::normalise(bytes, shape).map_err(|failure| not_json(name, failure))?
        {
            *bytes = json.into();
        }
        Ok(self)
    }

    /// Checks a JSON part against the work limit and its shape before it is read.
    ///
    /// # Errors
    ///
    /// 400 if the part is malformed or exceeds the limit.
    pub fn limit_work(
        &mut self,
        name: &str,
        shape: &'static Shape,
    ) -> Result<&mut Self, Rejection> {
        if let Some(bytes) = self.last_json(name) {
            shape.check(bytes).map_err(|error| invalid(Place::Part, name, &error.to_string()))?;
        }
        self.check_shape(name, shape)
    }

    /// Checks a JSON part against its shape before it is read.
    ///
    /// # Errors
    ///
    /// 400 if the part doesn't match.
    pub fn check_shape(
        &mut self,
        name: &str,
        shape: &'static Shape,
    ) -> Result<&mut Self, Rejection> {
        self.shape = Some(shape);
        if let Some(bytes) = self.last_json(name)
            && let Cow::Owned(json) =
                conform::check(bytes, shape).map_err(|failure| not_json(name, failure))?
        {
            *bytes = json.into();
        }
        Ok(self)
    }

    /// Reads a required JSON part.
    ///
    /// # Errors
    ///
    /// 400 if the part is missing or isn't a `T`.
    pub fn json<T: DeserializeOwned>(&mut self, name: &str) -> Result<T, Rejection> {
        self.optional_json(name)?.ok_or_else(|| missing(Place::Part, name))
    }

    /// Reads a JSON part that may be absent.
    ///
    /// # Errors
    ///
    /// 400 when it isn't a `T`.
    pub fn optional_json<T: DeserializeOwned>(
        &mut self,
        name: &str,
    ) -> Result<Option<T>, Rejection> {
        let shape = self.shape.take();
        let Some(Value::Json(bytes)) = self.slot(name).and_then(Slot::last) else {
            return Ok(None);
        };
        strict::read(&bytes)
            .map(Some)
            .map_err(|failure| not_json(name, conform::narrow::<T>(&bytes, shape, failure)))
    }

    /// Takes a required upload.
    ///
    /// # Errors
    ///
    /// 400 if the part is missing.
    pub fn upload(&mut self, name: &str) -> Result<Upload, Rejection> {
        self.optional_upload(name).ok_or_else(|| missing(Place::Part, name))
    }

    /// Takes an optional upload.
    pub fn optional_upload(&mut self, name: &str) -> Option<Upload> {
        let Value::File(upload) = self.slot(name)?.last()? else { return None };
        Some(upload)
    }

    /// Takes all uploads with this name.
    pub fn uploads(&mut self, name: &str) -> Vec<Upload> {
        self.take(name, |value| match value {
            Value::File(upload) => Some(upload),
            Value::Text(_) | Value::Json(_) => None,
        })
    }

    /// Takes all values of a name, and returns those that `of_kind` accepts.
    fn take<T>(&mut self, name: &str, of_kind: impl Fn(Value) -> Option<T>) -> Vec<T> {
        let values = self.slot(name).and_then(Slot::list);
        values.into_iter().flatten().filter_map(of_kind).collect()
    }

    fn slot(&mut self, name: &str) -> Option<&mut Slot<Value>> {
        let index = self.parts.iter().position(|part| part.name == name)?;
        self.slots.get_mut(index)
    }

    fn last_json(&mut self, name: &str) -> Option<&mut Bytes> {
        match self.slot(name)? {
            Slot::One(Value::Json(bytes)) => Some(bytes),
            Slot::Many(values, _) => match values.last_mut()? {
                Value::Json(bytes) => Some(bytes),
                _ => None,
            },
            _ => None,
        }
    }
}

/// Returns the 400 for an error in the JSON part `name`, with the pointer to its value.
fn not_json(name: &str, (error, pointer): (serde_json::Error, String)) -> Rejection {
    match &*pointer {
        "" if !error.is_data() => invalid(Place::Part, name, &error.to_string()),
        "" => invalid(Place::Part, name, without_position(&error.to_string())),
        pointer => invalid(Place::Part, name, &format!("at `{pointer}`: {error}")),
    }
}
