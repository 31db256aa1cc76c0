//! Checks a request's content type against `#[body(media_type = …)]`.

use http::HeaderMap;

use super::Rejection;
use super::body::{content_type, is_utf8, unsupported};

/// Checks that a non-empty body has one of the accepted media types or ranges. Parameters such as
/// `charset` aren't compared.
///
/// # Errors
///
/// 415 for any other type. A missing type is `application/octet-stream` (RFC 9110, section 8.3).
pub fn check_media_type(
    headers: &HeaderMap,
    body: &[u8],
    accepted: &[&str],
) -> Result<(), Rejection> {
    let found = content_type(headers).unwrap_or("application/octet-stream");
    if body.is_empty() || accepted.iter().any(|range| includes(range, found)) {
        return Ok(());
    }
    Err(unsupported(headers, &accepted.join("` or `")))
}

/// Like [`check_media_type`], for a text body.
///
/// # Errors
///
/// Also 415 for a charset other than UTF-8.
pub fn check_text_type(
    headers: &HeaderMap,
    body: &[u8],
    accepted: &[&str],
) -> Result<(), Rejection> {
    check_media_type(headers, body, accepted)?;
    match content_type(headers) {
        Some(found) if !body.is_empty() && !is_utf8(headers) => {
            Err(unsupported(headers, &format!("{found}; charset=utf-8")))
        }
        _ => Ok(()),
    }
}

fn includes(range: &str, media_type: &str) -> bool {
    let range = range.split(';').next().unwrap_or_default().trim_end();
    crate::body::media_type::matches(range, media_type)
}
