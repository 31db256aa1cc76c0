//! Puts JSON arguments into the path, the query and the body of a request.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::{Arity, Location, Tool};
use crate::codec::Rejection;
use crate::codec::arguments::{self, Content, Encoded, FORM, refuse};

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

pub(crate) fn encode(tool: &Tool, arguments: &Arguments<'_>) -> Result<Encoded, Rejection> {
    let locations = tool.arguments;
    // Ignoring a misspelled filter would widen the call.
    let names = Vec::from_iter(locations.iter().map(|(name, _)| *name));
    if let Some(unknown) = arguments.keys().find(|name| !names.contains(&name.as_str())) {
        return Err(refuse(
            unknown,
            &format!("is unknown; the arguments are [{}]", names.join(", ")),
        ));
    }
    let mut query = String::new();
    let mut form = String::new();
    let mut content = None;
    for &(name, location) in locations {
        match (location, given(arguments, name)) {
            (Location::Query(arity), Some(value)) => append(&mut query, name, arity, value)?,
            (Location::Form(arity), Some(value)) => append(&mut form, name, arity, value)?,
            (Location::Body { media_type, is_text: true, .. }, Some(value)) => {
                content = Some(Content { media_type, bytes: scalar(name, value)?.into() });
            }
            // A JSON body may be `null`.
            (Location::Body { media_type, is_text: false, .. }, _)
                if arguments.contains_key(name) =>
            {
                content =
                    Some(Content { media_type, bytes: arguments[name].get().to_owned().into() });
            }
            (Location::Body { is_required: true, .. }, _) => {
                return Err(refuse(name, "is missing"));
            }
            _ => {}
        }
    }
    if !form.is_empty() {
        content = Some(Content { media_type: FORM, bytes: form.into() });
    }
    let path = arguments::path(tool.route.path, |name| {
        given(arguments, name).map(|value| scalar(name, value).map(Cow::Owned)).transpose()
    })?;
    Ok(Encoded { path, query, content })
}

fn append(pairs: &mut String, name: &str, arity: Arity, value: &RawValue) -> Result<(), Rejection> {
    let items = serde_json::from_str(value.get()).ok().filter(|_| arity != Arity::One);
    let items = items.unwrap_or_else(|| vec![value]);
    if items.is_empty() && matches!(arity, Arity::List { needs_items: true, .. }) {
        return Err(refuse(name, "can't be empty, because the method would take it as not given"));
    }
    let texts: Result<Vec<_>, _> =
        items.iter().map(|item| scalar(name, item).map(Cow::Owned)).collect();
    arguments::append(pairs, name, arity, &texts?)
}
