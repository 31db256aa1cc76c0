//! Text, binary and multipart bodies.

use super::{JSON, Request};
use crate::Upload;
use crate::body::content::Stretch;
use crate::client::payload::{Parts, Payload};
use crate::codec::{Place, text};
use bytes::Bytes;
use serde::Serialize;
use serde_json::{Map, Value};

impl Request {
    /// Sets a plain-text body, replacing any previous body.
    pub fn text_body(mut self, text: impl Into<String>) -> Self {
        self.inner.body = Some(Payload::Bytes("text/plain; charset=utf-8", text.into().into()));
        self
    }

    /// Sets a binary body, replacing any previous body.
    pub fn bytes_body(mut self, bytes: impl Into<Bytes>) -> Self {
        self.inner.body = Some(Payload::Bytes("application/octet-stream", bytes.into()));
        self
    }

    /// Applies `add` to the request if there is a value.
    pub fn optional<T>(self, value: Option<T>, add: impl FnOnce(Self, T) -> Self) -> Self {
        match value {
            Some(value) => add(self, value),
            None => self,
        }
    }

    /// Replaces the media type of the JSON, text or binary body, if one is set. A `content-type`
    /// header takes precedence. The call fails unless the type is printable ASCII.
    pub fn media_type(mut self, media_type: &'static str) -> Self {
        if !media_type.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) {
            self.refuse(&format_args!("`{}` isn't a media type", media_type.escape_debug()));
        } else if let Some(Payload::Bytes(content_type, _)) = &mut self.inner.body {
            *content_type = media_type;
        }
        self
    }

    /// Adds a text part to a `multipart/form-data` body, replacing any other kind of body.
    pub fn part_text<T: Serialize + ?Sized>(self, name: &str, value: &T) -> Self {
        let mut request = self.with_parts();
        let result = text::write(value, &mut |text, _| {
            let content = Stretch::Memory(Bytes::copy_from_slice(text.as_bytes()));
            request.push_part(name, None, None, content);
        });
        request.refuse_on_error(Place::Part, name, result);
        request
    }

    /// Adds a decimal as a text part. For generated code.
    ///
    /// Released servers read `1.50` as a JSON number, which loses its scale, but keep that of `01.50`.
    #[doc(hidden)]
    pub fn part_decimal<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        let mut number: Option<String> = None;
        let result = text::write(value, &mut |text, _| number = Some(text.to_owned()));
        self.refuse_on_error(Place::Part, name, result);
        if let Some(text) = &mut number
            && text.contains('.')
            && text.ends_with('0')
        {
            let first_digit = usize::from(text.starts_with('-'));
            text.insert(first_digit, '0');
        }
        self.part_text(name, &number)
    }

    /// Adds a value as JSON to the form.
    pub fn part_json<T: Serialize + ?Sized>(self, name: &str, value: &T) -> Self {
        let mut request = self.with_parts();
        match crate::codec::json::to_request(value) {
            Ok(json) => request.push_part(name, None, Some(JSON), Stretch::Memory(json.into())),
            Err(error) => request.refuse(&format_args!("{} `{name}`: {error}", Place::Part)),
        }
        request
    }

    /// Adds a JSON part to the form, or no part for `None`.
    pub fn part_optional_json<T: Serialize>(self, name: &str, value: Option<&T>) -> Self {
        match value {
            Some(value) => self.part_json(name, value),
            None => self.with_parts(),
        }
    }

    /// Adds a file to the form. It is streamed, and must be sent within the call's timeout.
    #[expect(clippy::needless_pass_by_value, reason = "generated clients pass it by value")]
    pub fn part_upload(self, name: &str, upload: Upload) -> Self {
        let mut request = self.with_parts();
        // Servers treat a part without a file name or a content type as text. These are the
        // defaults of `fetch`.
        let file_name = match upload.file_name() {
            None | Some("") => "blob",
            Some(file_name) => file_name,
        };
        let content_type = match upload.content_type() {
            None | Some("") => "application/octet-stream",
            Some(content_type) => content_type,
        };
        request.push_part(name, Some(file_name), Some(content_type), upload.stretch());
        request
    }

    /// Adds a file to the form, if there is one.
    pub fn part_optional_upload(self, name: &str, upload: Option<Upload>) -> Self {
        self.part_uploads(name, upload.into_iter().collect())
    }

    /// Adds files to the form.
    pub fn part_uploads(self, name: &str, uploads: Vec<Upload>) -> Self {
        uploads
            .into_iter()
            .fold(self.with_parts(), |request, upload| request.part_upload(name, upload))
    }

    /// Adds each member of a JSON object to the form. A string is text, a list of scalars has a part
    /// for each item, and any other value is JSON.
    pub fn part_struct<T: Serialize + ?Sized>(self, value: &T) -> Self {
        let mut request = self.with_parts();
        // `to_value` would add digits to an `f32`.
        let json = crate::codec::json::to_request(value);
        match json.and_then(|json| serde_json::from_slice::<Map<String, Value>>(&json)) {
            Ok(members) => {
                for (name, member) in &members {
                    request = request.part_member(name, member);
                }
            }
            Err(error) => request.refuse(&format_args!("body: {error}")),
        }
        request
    }

    /// Adds the parts for one member of a JSON object.
    fn part_member(mut self, name: &str, member: &Value) -> Self {
        if self.is_implied(name, member) {
            return self;
        }
        let values = match member {
            Value::Array(items) if !items.is_empty() && items.iter().all(is_scalar) => {
                items.as_slice()
            }
            _ => std::slice::from_ref(member),
        };
        for value in values {
            self = match value {
                Value::String(text) => self.part_text(name, text),
                other => self.part_json(name, other),
            };
        }
        self
    }

    /// Whether the absence of a part already means this value; see [`implying`](Self::implying).
    fn is_implied(&self, name: &str, member: &Value) -> bool {
        let json = match member {
            Value::Null => "null",
            Value::Array(items) if items.is_empty() => "[]",
            _ => return false,
        };
        self.inner
            .implied
            .iter()
            .any(|&(implied_name, implied_json)| implied_name == name && implied_json == json)
    }

    /// Names the members that get no part if they are `null` or `[]`, which other servers would take
    /// for text. For generated code.
    #[doc(hidden)]
    pub fn implying(mut self, members: &'static [(&'static str, &'static str)]) -> Self {
        self.inner.implied = members;
        self
    }

    /// Adds a value to the form as [`part_struct`](Self::part_struct) does, or makes it the JSON
    /// body if the form is empty. For generated code.
    #[doc(hidden)]
    pub fn parts_or_json<T: Serialize>(mut self, value: Option<&T>) -> Self {
        let has_parts =
            matches!(&self.inner.body, Some(Payload::Parts(parts)) if !parts.is_empty());
        if has_parts {
            return self.optional(value, Self::part_struct);
        }
        self.inner.body = None;
        self.optional(value, Self::json)
    }

    /// Ensures that the body is a multipart form.
    fn with_parts(mut self) -> Self {
        if !matches!(self.inner.body, Some(Payload::Parts(_))) {
            self.inner.body = Some(Payload::Parts(Parts::default()));
        }
        self
    }

    fn push_part(
        &mut self,
        name: &str,
        file_name: Option<&str>,
        content_type: Option<&str>,
        content: Stretch,
    ) {
        let Some(Payload::Parts(parts)) = &mut self.inner.body else { return };
        if let Err(reason) = parts.push(name, file_name, content_type, content) {
            self.refuse(&format_args!("{} `{name}`: {reason}", Place::Part));
        }
    }
}

fn is_scalar(value: &Value) -> bool {
    value.is_string() || value.is_number() || value.is_boolean()
}
