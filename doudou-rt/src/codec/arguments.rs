//! Puts the arguments of a gRPC or MCP call into the path and the query of an HTTP request.
//!
//! Only values that a request can't carry are refused here. The method's own decoder checks types
//! and rules, so that a call gets the same errors as over HTTP.
//!
//! Layers and caches may depend on the URL, so it holds these arguments in full, and a call whose
//! URL would be too long is refused. Form fields are [passed](super::passed) as values instead.

use std::borrow::Cow;

use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::Rejection;
use super::passed::Passed;
use crate::path::template::last_separator;
use crate::service::arguments::Arity;
use crate::{KeyPlace, Problem, Route, Scheme};

/// Everything but the unreserved characters of RFC 3986.
const IN_SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const IN_REST: &AsciiSet = &IN_SEGMENT.remove(b'/');

/// The maximum length in bytes of any URL. It limits the work for an unauthenticated caller.
pub(crate) const LONGEST: usize = u16::MAX as usize;

/// The parts of a request that hold the arguments.
#[derive(Clone)]
pub(crate) struct Encoded {
    /// The path, without the root path.
    pub(crate) path: String,
    pub(crate) query: String,
    pub(crate) content: Option<Content>,
}

/// The body of a request.
#[derive(Clone)]
pub(crate) struct Content {
    pub(crate) media_type: &'static str,
    pub(crate) bytes: Bytes,
    /// The values that the method gets in place of these bytes.
    pub(crate) passed: Option<Passed>,
}

impl Content {
    pub(crate) fn new(media_type: &'static str, bytes: Bytes) -> Self {
        Self { media_type, bytes, passed: None }
    }
}

pub(crate) fn refuse(name: &str, reason: &str) -> Rejection {
    Problem::new(400).with_detail(format_args!("the argument `{name:.64}` {reason}")).into()
}

#[cold]
fn too_long(name: &str) -> Rejection {
    let detail = format_args!("the argument `{name}` is too long for a URL (GDD_HEADER_LIMIT)");
    Problem::new(414).with_detail(detail).into()
}

/// Splits a template into its literal texts, each with the parameter that follows it.
pub(crate) fn pieces(template: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    template.split('}').map(|piece| match piece.split_once('{') {
        Some((literal, parameter)) => (literal, Some(parameter)),
        None => (piece, None),
    })
}

/// Builds the path for a route's template. `text_of` returns the value of a parameter by its name.
pub(crate) fn path<'a>(
    template: &str,
    mut text_of: impl FnMut(&str) -> Result<Option<Cow<'a, str>>, Rejection>,
) -> Result<String, Rejection> {
    let mut path = String::with_capacity(template.len());
    for (literal, parameter) in pieces(template) {
        let start = path.len();
        path.push_str(literal);
        let Some(parameter) = parameter else { break };

        let name = parameter.trim_start_matches('*');
        let text = text_of(name)?.ok_or_else(|| refuse(name, "is missing"))?;
        if matches!(&*text, "" | "." | "..") {
            return Err(refuse(name, "can't be empty, `.` or `..`"));
        }
        if text.len() > LONGEST {
            return Err(too_long(name));
        }
        let is_rest = parameter.starts_with('*');
        let escaped = if is_rest { IN_REST } else { IN_SEGMENT };
        path.extend(utf8_percent_encode(&text, escaped));

        // A literal without a slash separates two parameters of one segment. The router splits the
        // segment at its last occurrence, which must not lie in this value.
        let is_separator = !literal.contains('/');
        if is_separator && last_separator(&path[start..], literal) != Some(0) {
            return Err(refuse(name, &format!("can't contain `{literal}`")));
        }
    }
    Ok(path)
}

/// Appends the part of a query that holds credentials for the route.
pub(crate) fn append_api_keys(pairs: &mut String, route: &Route, query: &str) {
    let is_key = |key: &str| {
        route.security.iter().any(
            |scheme| matches!(scheme, Scheme::ApiKey { place: KeyPlace::Query, name } if *name == key),
        )
    };
    let keys = form_urlencoded::parse(query.as_bytes()).filter(|(key, _)| is_key(key));
    form_urlencoded::Serializer::for_suffix(pairs, 0).extend_pairs(keys);
}

/// Appends a value, or an item of a list, to a query of at most [`LONGEST`] bytes. The server
/// accepts a pair per item for every list.
pub(crate) fn append(
    query: &mut String,
    name: &str,
    arity: Arity,
    text: &str,
) -> Result<(), Rejection> {
    if let Arity::List { separator: Some(separator), .. } = arity
        && (text.is_empty() || text.contains(separator))
    {
        return Err(refuse(name, &format!("has an item that is empty or contains `{separator}`")));
    }
    if query.len() + text.len() > LONGEST {
        return Err(too_long(name));
    }

    // Most pairs need no escape, which the serializer would take much longer to find out.
    let is_plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    if !text.is_empty() && is_plain(name) && is_plain(text) {
        query.reserve(name.len() + text.len() + 2);
        if !query.is_empty() {
            query.push('&');
        }
        query.push_str(name);
        query.push('=');
        query.push_str(text);
        return Ok(());
    }

    let mut pairs = form_urlencoded::Serializer::for_suffix(query, 0);
    // With `=`, an empty text would be a blank input, which stands for no value.
    if text.is_empty() {
        pairs.append_key_only(name);
    } else {
        pairs.append_pair(name, text);
    }
    Ok(())
}
