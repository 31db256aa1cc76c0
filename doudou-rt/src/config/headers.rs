//! Parses the names of the headers that calls may pass on.

use http::HeaderName;

use super::parse;

/// The headers that apply to only one connection or one message. A name with `*` is a prefix.
const PER_HOP: [&str; 19] = [
    "accept",
    "accept-encoding",
    "connection",
    "content-*",
    "expect",
    "forwarded",
    "grpc-*",
    "host",
    "http2-settings",
    "if-*",
    "keep-alive",
    "last-event-id",
    "proxy-*",
    "range",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "x-forwarded-*",
];

/// The headers that doudou's clients set by rules of their own.
const SET_BY_CLIENTS: [&str; 7] = [
    "idempotency-key",
    "traceparent",
    "tracestate",
    "x-doudou-*",
    "x-request-caller",
    "x-request-id",
    "x-request-timeout",
];

/// Parses a list of names, and removes repetitions.
pub(super) fn propagated(text: &str) -> Option<Vec<HeaderName>> {
    let mut names = parse::list(text, propagated_name)?;
    names.sort_by(|a, b| a.as_str().cmp(b.as_str()));
    names.dedup();
    Some(names)
}

fn propagated_name(text: &str) -> Option<HeaderName> {
    // HTTP allows a `*` in a name, but a person who writes one expects a wildcard.
    if text.contains('*') {
        return None;
    }
    let name: HeaderName = text.parse().ok()?;
    // Some servers read `_` as `-`.
    let spelling = name.as_str().replace('_', "-");
    let is_credential = doudou_text::secret::is_secret_name(&spelling);
    if is_credential || is_reserved(&spelling) { None } else { Some(name) }
}

/// Whether a name in lower case matches [`PER_HOP`] or [`SET_BY_CLIENTS`].
fn is_reserved(name: &str) -> bool {
    PER_HOP.iter().chain(&SET_BY_CLIENTS).any(|pattern| match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => name == *pattern,
    })
}
