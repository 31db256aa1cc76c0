//! Checks a JSON request against its [`Shape`] before serde decodes it.
//!
//! serde buffers tagged enums, untagged enums and flattened fields. [`strict`](super::strict) can't
//! reach into these buffers, where serde takes an array for a struct and a number for a tag, and
//! rejects `1.0` as an integer. serde also knows nothing of `#[schema(required)]` and
//! `nullable = false`. The generator adds this pass only for types that have one of these.

mod fault;
mod tokens;
mod walk;

use super::Shape;
use crate::body::shape::without_bom;
use serde::de::IgnoredAny;
use std::borrow::Cow;
use tokens::Tokens;

/// Returns the JSON to decode, in which integers such as `1.0` are respelled as `1`, and long
/// decimals as strings. Malformed JSON is returned unchanged, for the decoder to report.
///
/// # Errors
///
/// Returns the first mismatch and its location as a JSON pointer.
pub(super) fn check<'j>(
    json: &'j [u8],
    shape: &Shape,
) -> Result<Cow<'j, [u8]>, (serde_json::Error, String)> {
    let content = without_bom(json);
    let Some(tokens) = Tokens::scan(content) else { return Ok(json.into()) };
    match walk::check(&tokens, shape) {
        Ok(numbers) if numbers.is_empty() => Ok(json.into()),
        _ if serde_json::from_slice::<IgnoredAny>(content).is_err() => Ok(json.into()),
        Ok(numbers) => Ok(tokens.respell(numbers).into()),
        Err(mismatch) => Err(mismatch.explain(&tokens)),
    }
}
