//! Puts JSON arguments into the path, the query and the body of a request.
//!
//! It refuses only what a request can't carry. The method's own decoder checks types and rules, so
//! that its refusals are those of the route.

use std::collections::BTreeMap;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::value::RawValue;

use crate::codec::Rejection;
use crate::path::template::last_separator;
use crate::service::tools::{Arity, Location};
use crate::{KeyPlace, Problem, Route, Scheme};

/// Everything but the unreserved characters of RFC 3986.
const IN_SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const IN_REST: &AsciiSet = &IN_SEGMENT.remove(b'/');

/// The arguments of a call by name.
pub(crate) type Arguments<'a> = BTreeMap<String, &'a RawValue>;

/// The body of a request.
pub(super) struct Content {
    pub(super) media_type: &'static str,
    pub(super) text: String,
}

fn refuse(name: &str, reason: &str) -> Rejection {
    Problem::new(400).with_detail(format_args!("the argument `{name:.64}` {reason}")).into()
}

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

/// Splits a template into its literal texts, each with the parameter that follows it.
pub(super) fn pieces(template: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    let pieces = template.split('}');
    pieces
        .map(|piece| piece.split_once('{').map_or((piece, None), |(text, name)| (text, Some(name))))
}

/// Fills a route's template.
pub(super) fn path(template: &str, arguments: &Arguments<'_>) -> Result<String, Rejection> {
    let mut path = String::new();
    for (literal, parameter) in pieces(template) {
        let start = path.len();
        path.push_str(literal);
        let Some(parameter) = parameter else { break };
        let name = parameter.trim_start_matches('*');
        let text = scalar(name, given(arguments, name).ok_or_else(|| refuse(name, "is missing"))?)?;
        if matches!(&*text, "" | "." | "..") {
            return Err(refuse(name, "can't be empty, `.` or `..`"));
        }
        path.extend(utf8_percent_encode(
            &text,
            if name == parameter { IN_SEGMENT } else { IN_REST },
        ));
        if !literal.contains('/') && last_separator(&path[start..], literal) != Some(0) {
            return Err(refuse(name, &format!("can't contain `{literal}`")));
        }
    }
    Ok(path)
}

/// Returns the part of a query that holds credentials for the route.
pub(super) fn api_keys(route: &Route, query: &str) -> String {
    let is_key = |key: &str| {
        route.security.iter().any(
            |scheme| matches!(scheme, Scheme::ApiKey { place: KeyPlace::Query, name } if *name == key),
        )
    };
    let keys = form_urlencoded::parse(query.as_bytes()).filter(|(key, _)| is_key(key));
    form_urlencoded::Serializer::new(String::new()).extend_pairs(keys).finish()
}

/// Appends the arguments to `query`, and returns it with the body.
pub(super) fn query_and_body(
    mut query: String,
    locations: &[(&str, Location)],
    arguments: &Arguments<'_>,
) -> Result<(String, Option<Content>), Rejection> {
    // Ignoring a misspelled filter would widen the call.
    let names = Vec::from_iter(locations.iter().map(|(name, _)| *name));
    if let Some(unknown) = arguments.keys().find(|name| !names.contains(&name.as_str())) {
        return Err(refuse(
            unknown,
            &format!("is unknown; the arguments are [{}]", names.join(", ")),
        ));
    }
    let mut content = None;
    for &(name, location) in locations {
        match (location, given(arguments, name)) {
            (Location::Query(arity), Some(value)) => append(&mut query, name, arity, value)?,
            (Location::Form(arity), Some(value)) => {
                let media_type = "application/x-www-form-urlencoded";
                let form = content.get_or_insert(Content { media_type, text: String::new() });
                append(&mut form.text, name, arity, value)?;
            }
            (Location::Body { media_type, is_text: true, .. }, Some(value)) => {
                content = Some(Content { media_type, text: scalar(name, value)? });
            }
            // A JSON body may be `null`.
            (Location::Body { media_type, is_text: false, .. }, _)
                if arguments.contains_key(name) =>
            {
                content = Some(Content { media_type, text: arguments[name].get().to_owned() });
            }
            (Location::Body { is_required: true, .. }, _) => {
                return Err(refuse(name, "is missing"));
            }
            _ => {}
        }
    }
    Ok((query, content))
}

/// Appends one pair per value to a query or form. The server accepts that for every list.
fn append(pairs: &mut String, name: &str, arity: Arity, value: &RawValue) -> Result<(), Rejection> {
    let items = serde_json::from_str(value.get()).ok().filter(|_| arity != Arity::One);
    let items = items.unwrap_or_else(|| vec![value]);
    if items.is_empty() && matches!(arity, Arity::List { needs_items: true, .. }) {
        return Err(refuse(name, "can't be empty, because the method would take it as not given"));
    }
    for item in items {
        let text = scalar(name, item)?;
        if let Arity::List { separator: Some(separator), .. } = arity
            && (text.is_empty() || text.contains(separator))
        {
            return Err(refuse(
                name,
                &format!("has an item that is empty or contains `{separator}`"),
            ));
        }
        form_urlencoded::Serializer::for_suffix(&mut *pairs, 0).append_pair(name, &text);
    }
    Ok(())
}
