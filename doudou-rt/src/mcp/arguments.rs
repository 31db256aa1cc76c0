//! Puts JSON arguments into the path, the query and the body of a request.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::de::{Deserializer as _, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::{Arity, Location, Tool};
use crate::codec::Rejection;
use crate::codec::arguments::{self, Content, Encoded, refuse};
use crate::codec::passed::{FormArguments, Passed, Receive, allowance};

/// The arguments of a call by name.
pub(crate) type Arguments<'a> = BTreeMap<String, &'a RawValue>;

/// Returns an argument unless it is absent or `null`.
fn given<'a>(arguments: &Arguments<'a>, name: &str) -> Option<&'a RawValue> {
    arguments.get(name).copied().filter(|value| value.get() != "null")
}

/// Returns the content of a string, or a number or boolean as it is written.
fn scalar(name: &str, value: &RawValue) -> Result<String, Rejection> {
    match value.get().as_bytes() {
        [b'"', ..] => serde_json::from_str(value.get()).map_err(|_| refuse(name, "isn't Unicode")),
        [b'[' | b'{' | b'n', ..] => {
            Err(refuse(name, "has a list, an object or `null` in place of a single value"))
        }
        _ => Ok(value.get().to_owned()),
    }
}

/// Builds the path, the query and the body of the HTTP request for a call of `tool`, whose
/// arguments have been checked against its schema.
pub(crate) fn encode(tool: &Tool, arguments: &Arguments<'_>) -> Result<Encoded, Rejection> {
    let mut query = String::new();
    let mut passed = Form(Vec::new());
    let mut content = None;
    for &(name, location) in tool.arguments {
        match (location, given(arguments, name)) {
            (Location::Query(arity), Some(value)) => {
                append(&mut query, name, arity, value)?;
            }
            (Location::Passed(arity), Some(value)) => {
                passed.0.push(FormField { name, arity, value: value.to_owned() });
            }
            (Location::Body { media_type, is_text: true, .. }, Some(value)) => {
                content = Some(Content::new(media_type, scalar(name, value)?.into()));
            }
            // A JSON body may be `null`.
            (Location::Body { media_type, is_text: false, .. }, _)
                if arguments.contains_key(name) =>
            {
                content = Some(Content::new(media_type, arguments[name].get().to_owned().into()));
            }
            (Location::Body { is_required: true, .. }, _) => {
                return Err(refuse(name, "is missing"));
            }
            _ => {}
        }
    }
    if !passed.0.is_empty() {
        content = Some(passed.into_content());
    }

    let path = arguments::path(tool.route.path, |name| {
        let Some(value) = given(arguments, name) else { return Ok(None) };
        Ok(Some(Cow::Owned(scalar(name, value)?)))
    })?;
    Ok(Encoded { path, query, content })
}

/// Appends a value, or each item of a list, to a query.
fn append(query: &mut String, name: &str, arity: Arity, value: &RawValue) -> Result<(), Rejection> {
    let start = query.len();
    each(value, arity, |item| arguments::append(query, name, arity, &scalar(name, item)?))?;
    if query.len() == start && matches!(arity, Arity::List { needs_items: true, .. }) {
        return Err(refuse(name, "can't be empty, because the method would take it as not given"));
    }
    Ok(())
}

/// Passes on the items of a list without collecting them, or else the value itself.
fn each(
    value: &RawValue,
    arity: Arity,
    mut receive: impl FnMut(&RawValue) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    if arity == Arity::One || !value.get().starts_with('[') {
        return receive(value);
    }
    let mut result = Ok(());
    visit_items(value.get(), |item| {
        result = receive(item);
        result.is_ok()
    });
    result
}

/// Calls `visit` with the items of a JSON list while it returns `true`. Other values have no items.
pub(super) fn visit_items<'j>(json: &'j str, visit: impl FnMut(&'j RawValue) -> bool) {
    let _ = serde_json::Deserializer::from_str(json).deserialize_seq(Items(visit));
}

struct Items<F>(F);

impl<'de, F: FnMut(&'de RawValue) -> bool> Visitor<'de> for Items<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<(), A::Error> {
        let visit = &mut self.0;
        while let Some(item) = items.next_element::<&'de RawValue>()? {
            if !visit(item) {
                break;
            }
        }
        Ok(())
    }
}

/// The arguments that are fields of the method's form.
struct Form(Vec<FormField>);

struct FormField {
    name: &'static str,
    arity: Arity,
    value: Box<RawValue>,
}

impl Form {
    /// Shows the arguments to layers and logs as a JSON object, and passes them to the method.
    fn into_content(self) -> Content {
        let members: BTreeMap<_, _> =
            self.0.iter().map(|field| (field.name, &field.value)).collect();
        let json = serde_json::to_vec(&members).unwrap_or_default();
        Content {
            passed: Some(Passed(Arc::new(self))),
            ..Content::new("application/json", json.into())
        }
    }

    fn get(&self, name: &str) -> Option<&FormField> {
        self.0.iter().find(|field| field.name == name)
    }
}

impl FormArguments for Form {
    fn allowance(&self) -> u64 {
        let size = self.0.iter().map(|field| field.value.get().len()).sum();
        allowance(size, 0)
    }

    fn names(&self) -> Vec<&'static str> {
        self.0.iter().map(|field| field.name).collect()
    }

    fn count(&self, name: &str) -> Result<Option<usize>, Rejection> {
        let Some(field) = self.get(name) else { return Ok(None) };
        let mut count = 0;
        each(&field.value, field.arity, |_| {
            count += 1;
            Ok(())
        })?;
        Ok(Some(count))
    }

    fn each(&self, name: &str, receive: Receive<'_>) -> Result<(), Rejection> {
        let Some(field) = self.get(name) else { return Ok(()) };
        each(&field.value, field.arity, |item| receive(&scalar(name, item)?))
    }
}
