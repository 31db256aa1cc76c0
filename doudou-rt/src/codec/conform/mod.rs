//! Checks a JSON request against its [`Shape`] before serde decodes it.
//!
//! serde buffers tagged enums, untagged enums and flattened fields. [`strict`](super::strict) can't
//! reach into these buffers, where serde takes an array for a struct and a number for a tag, and
//! rejects `1.0` as an integer. serde also knows nothing of `#[schema(required)]` and
//! `nullable = false`. The generator adds this pass only for types that have one of these or a
//! `Duration`. The rewrite for a `#[lenient]` service is one more pass over the body.

mod fault;
mod ignored;
mod lenient;
mod locate;
mod object;
mod scalars;
pub(crate) mod times;
mod tokens;
mod walk;

use super::{Decoder, Shape, pointer, strict, warnings};
use crate::body::shape::without_bom;
use fault::Mismatch;
pub(super) use scalars::is_number;
pub use scalars::lenient_texts;
use serde::de::{DeserializeOwned, Error, IgnoredAny};
use std::borrow::Cow;
use tokens::{Edit, Tokens};

/// An error, and its location as a JSON pointer.
type Failure = (serde_json::Error, String);

/// Returns the JSON to decode, in which integers such as `1.0` are respelled as `1`, and long
/// decimals as strings. Malformed JSON is returned unchanged, for the decoder to report.
///
/// # Errors
///
/// Returns the first mismatch and its location as a JSON pointer.
pub(super) fn check<'j>(json: &'j [u8], shape: &Shape) -> Result<Cow<'j, [u8]>, Failure> {
    rewrite(json, |tokens| {
        let checked = walk::check(tokens, shape)?;
        if checked.may_ignore || warnings::is_keyed() {
            ignored::report(tokens, shape);
        }
        Ok(checked.edits)
    })
}

/// Returns a response in which long decimals are respelled as strings. One that doesn't match its
/// shape is returned unchanged, because a client accepts more than a server.
///
/// # Errors
///
/// A decimal has more digits than its type holds.
pub(super) fn keep_decimals<'j>(
    json: &'j [u8],
    shape: &Shape,
) -> serde_json::Result<Cow<'j, [u8]>> {
    rewrite(json, |tokens| walk::exact_numbers(tokens, shape))
        .map_err(|(error, pointer)| Error::custom(pointer::prefix(&pointer, &error.to_string())))
}

/// Warns of the keys that serde has skipped in a body that [`check`] hasn't seen.
#[cold]
pub(super) fn report_skipped(json: &[u8]) {
    /// Maximum size in bytes of a body that is read again only to find misspellings.
    const LARGEST: usize = 16 * 1024;
    if let Some(shape) = Decoder::current().and_then(|decoder| decoder.body)
        && (json.len() <= LARGEST || warnings::is_keyed())
        && let Some(tokens) = Tokens::scan(json)
    {
        ignored::report(&tokens, shape);
    }
}

/// Returns JSON for a `#[lenient]` service in its strict spelling. Fails if that is ambiguous.
pub(super) fn normalise<'j>(
    json: &'j [u8],
    shape: &'static Shape,
) -> Result<Cow<'j, [u8]>, Failure> {
    rewrite(json, |tokens| lenient::edits(tokens, shape, json.len()))
}

/// Moves the error for a text that passed [`check`] to the value that caused it.
#[cold]
pub(super) fn narrow<T: DeserializeOwned>(
    json: &[u8],
    shape: Option<&Shape>,
    failure: Failure,
) -> Failure {
    let Some(shape) = shape else { return failure };
    locate::narrowed(json, shape, &failure, |json| strict::read::<T>(json).err()).unwrap_or(failure)
}

/// Applies the edits that `find_edits` returns, or explains its mismatch.
fn rewrite(
    json: &[u8],
    find_edits: impl FnOnce(&Tokens<'_>) -> Result<Vec<Edit>, Mismatch>,
) -> Result<Cow<'_, [u8]>, Failure> {
    let content = without_bom(json);
    let Some(tokens) = Tokens::scan(content) else { return Ok(json.into()) };
    let outcome = find_edits(&tokens);
    if outcome.as_ref().is_ok_and(Vec::is_empty) {
        return Ok(json.into());
    }

    // The scan doesn't validate the syntax. Malformed JSON is left for the decoder to report.
    if serde_json::from_slice::<IgnoredAny>(content).is_err() {
        return Ok(json.into());
    }
    match outcome {
        Ok(edits) => Ok(tokens.respell(edits).into()),
        Err(mismatch) => Err(mismatch.explain(&tokens)),
    }
}
