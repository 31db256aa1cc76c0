//! A request as both services get it, and its preflight.

use std::collections::BTreeSet;

use doudou_rt::http::header::{
    ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN,
};
use doudou_rt::http::uri::PathAndQuery;
use doudou_rt::http::{HeaderMap, HeaderName, HeaderValue, Method};
use hyper::body::Bytes;
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

use super::input::Omission;
use crate::outcome::{Result, failure};

/// The characters that a request line can't have, beside those that aren't ASCII.
const UNSAFE: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');

/// The headers of a file that aren't sent: those of its connection, and those that would make a
/// service compress or omit its body.
const DROPPED: [&str; 12] = [
    "accept-encoding",
    "connection",
    "content-length",
    "expect",
    "host",
    "if-modified-since",
    "if-none-match",
    "keep-alive",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "transfer-encoding",
];

/// The headers for which a browser asks no permission: the Fetch standard allows them, or the browser
/// sets them itself. So do all that start with `sec-`.
const UNASKED: [&str; 12] = [
    "accept",
    "accept-language",
    "cache-control",
    "content-language",
    "cookie",
    "dnt",
    "origin",
    "pragma",
    "priority",
    "range",
    "referer",
    "user-agent",
];

/// The media types that a page may send without permission.
const SIMPLE_TYPES: [&str; 3] =
    ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain"];

pub(super) struct Request {
    pub(super) method: Method,
    /// The path and the query, without a host.
    pub(super) target: PathAndQuery,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
}

impl Request {
    /// Creates a request without headers. The scheme and the host of `url` are dropped.
    pub(super) fn new(method: &str, url: &[u8]) -> Result<Self, Omission> {
        let target = path_and_query(&percent_encode(url, UNSAFE).to_string())?;
        let method: Method = method.to_uppercase().parse().map_err(|_| Omission::Unreadable)?;
        if ["CONNECT", "GRAPHQL", "GRPC", "WEBSOCKET"].contains(&method.as_str()) {
            return Err(Omission::OtherProtocol);
        }
        let target = target.parse().map_err(|_| Omission::Unreadable)?;
        Ok(Self { method, target, headers: HeaderMap::new(), body: Bytes::new() })
    }

    /// Adds a header of the file, unless it is one that isn't sent.
    pub(super) fn add_header(&mut self, name: &str, value: &str) -> Result<(), Omission> {
        // HTTP/2 has the parts of the request line as headers with a colon.
        if name.starts_with(':') {
            return Ok(());
        }
        let (name, value) = header(name, value).ok_or(Omission::Unreadable)?;
        if name == "upgrade" {
            return Err(Omission::OtherProtocol);
        }
        if !DROPPED.contains(&name.as_str()) {
            self.headers.append(name, value);
        }
        Ok(())
    }

    /// Whether the request may be sent without `--writes`, and repeated.
    pub(super) fn is_read(&self) -> bool {
        [Method::GET, Method::HEAD, Method::OPTIONS].contains(&self.method)
    }

    pub(super) fn is_preflight(&self) -> bool {
        self.method == Method::OPTIONS && self.headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD)
    }

    /// Returns the preflight that asks for this request, if it has an origin.
    pub(super) fn preflight(&self) -> Option<Self> {
        if self.is_preflight() {
            return None;
        }
        let mut headers = HeaderMap::new();
        headers.insert(ORIGIN, self.headers.get(ORIGIN)?.clone());
        headers.insert(ACCESS_CONTROL_REQUEST_METHOD, self.method.as_str().parse().ok()?);

        let mut asked = BTreeSet::new();
        for (name, value) in &self.headers {
            if needs_permission(name.as_str(), value) {
                asked.insert(name.as_str());
            }
        }
        if !asked.is_empty() {
            let list = Vec::from_iter(asked).join(",");
            headers.insert(ACCESS_CONTROL_REQUEST_HEADERS, list.parse().ok()?);
        }
        Some(Self {
            method: Method::OPTIONS,
            target: self.target.clone(),
            headers,
            body: Bytes::new(),
        })
    }
}

/// Returns a URL without its scheme, host and fragment. The result always begins with a slash.
fn path_and_query(url: &str) -> Result<String, Omission> {
    let url = url.split('#').next().unwrap_or_default();
    let without_scheme = match url.split_once("://") {
        // A `://` in the path or the query follows no scheme.
        Some((scheme, rest)) if !scheme.contains(['/', '?']) => {
            if !["http", "https"].contains(&&*scheme.to_lowercase()) {
                return Err(Omission::OtherProtocol);
            }
            rest
        }
        _ => url,
    };
    let end_of_host = without_scheme.find(['/', '?']).unwrap_or(without_scheme.len());
    let target = &without_scheme[end_of_host..];
    Ok(if target.starts_with('/') { target.to_owned() } else { format!("/{target}") })
}

fn needs_permission(name: &str, value: &HeaderValue) -> bool {
    if name == "content-type" {
        return !SIMPLE_TYPES.iter().any(|simple| value.as_bytes().starts_with(simple.as_bytes()));
    }
    !UNASKED.contains(&name) && !name.starts_with("sec-")
}

fn header(name: &str, value: &str) -> Option<(HeaderName, HeaderValue)> {
    Some((name.trim().parse().ok()?, HeaderValue::from_bytes(value.trim().as_bytes()).ok()?))
}

/// Parses the values of `--header`.
pub(super) fn given_headers(lines: &[String]) -> Result<HeaderMap> {
    let mut headers = HeaderMap::new();
    for line in lines {
        // The message doesn't quote the line, which may have a token.
        let parsed = line.split_once(':').and_then(|(name, value)| header(name, value));
        let (name, mut value) = parsed.ok_or_else(|| {
            failure!("--header: this is no header").help("write it as 'NAME: VALUE', in quotes")
        })?;
        value.set_sensitive(name != ORIGIN && name != "host");
        headers.append(name, value);
    }
    Ok(headers)
}
