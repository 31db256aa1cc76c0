//! Parses the names of the headers that calls may pass on.

use http::HeaderName;

use super::parse;

/// The headers that hold for one connection or one message. A name with `*` is a prefix.
const OF_ONE_HOP: [&str; 19] = [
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
const OWN: [&str; 7] = [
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
    let matches = |refused: &&str| match refused.strip_suffix('*') {
        Some(prefix) => spelling.starts_with(prefix),
        None => spelling == *refused,
    };
    let is_credential = doudou_text::secret::is_secret_name(&spelling);
    if is_credential || OF_ONE_HOP.iter().chain(&OWN).any(matches) { None } else { Some(name) }
}
