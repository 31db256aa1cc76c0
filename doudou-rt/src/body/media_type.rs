//! Reads and compares media types.

use http::header::{CONTENT_TYPE, HeaderMap};

/// Returns the content type without parameters, or an empty string.
pub(crate) fn of(headers: &HeaderMap) -> &str {
    content_type(headers).split(';').next().unwrap_or_default().trim()
}

fn content_type(headers: &HeaderMap) -> &str {
    headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Whether `found` is the `declared` type, or is in a declared range such as `image/*`.
pub(crate) fn matches(declared: &str, found: &str) -> bool {
    match (declared.split_once('/'), found.split_once('/')) {
        (Some(("*", "*")), _) => true,
        (Some((declared, "*")), Some((found, _))) => declared.eq_ignore_ascii_case(found),
        _ => declared.eq_ignore_ascii_case(found),
    }
}

/// Decodes a text body: ISO 8859-1 if its `charset` says so, otherwise UTF-8.
pub(crate) fn decode_text(headers: &HeaderMap, body: &[u8]) -> Option<String> {
    let mut parameters =
        content_type(headers).split(';').filter_map(|parameter| parameter.split_once('='));
    let is_latin_1 = parameters.any(|(name, value)| {
        name.trim().eq_ignore_ascii_case("charset")
            && value.trim_matches([' ', '"']).eq_ignore_ascii_case("iso-8859-1")
    });
    if is_latin_1 {
        return Some(body.iter().copied().map(char::from).collect());
    }
    str::from_utf8(body).ok().map(str::to_owned)
}
