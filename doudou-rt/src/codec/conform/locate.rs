//! Finds the value that caused an error inside one of serde's buffers, such as a malformed date.
//!
//! serde reports it at the object that it buffered. The error lasts while later values are removed,
//! and ends when its own is. So a binary search over the values, in serde's order, finds it.

use std::collections::HashSet;

use serde::de::Error as _;

use super::tokens::{REMOVED, Tokens};
use super::{Failure, walk};
use crate::body::shape::{Shape, without_bom};
use crate::codec::pointer::without_position;

/// Maximum number of bytes that all probes of a search decode.
const MAX_BYTES: usize = 2 << 20;

/// Returns a failure of `decode` with a longer pointer, if one is found within the limits.
#[cold]
pub(super) fn narrowed(
    json: &[u8],
    shape: &Shape,
    (error, pointer): &Failure,
    decode: fn(&[u8]) -> Option<Failure>,
) -> Option<Failure> {
    let tokens = Tokens::scan(without_bom(json)).filter(|_| error.is_data())?;
    let outer = tokens.find(pointer)?;
    let mut suspects: Vec<usize> = Vec::new();
    let [mut seen, mut opaque, mut formatted] = std::array::from_fn(|_| HashSet::<usize>::new());
    walk::observe(&tokens, shape, &mut |shape, at| {
        suspects.extend((at != outer && tokens.holds(outer, at) && seen.insert(at)).then_some(at));
        match shape {
            // These can fail as a whole, as a newtype with `try_from` does.
            Shape::Newtype(_) | Shape::Untagged(_) | Shape::Any => opaque.extend([at]),
            Shape::Formatted | Shape::Time(_) => formatted.extend([at]),
            _ => {}
        }
    });
    let probes = suspects.len().checked_ilog2()? + 3;
    if json.len() > MAX_BYTES / probes as usize || shape.check_times(json, probes + 1).is_err() {
        return None;
    }
    let message = |error: &serde_json::Error| without_position(&error.to_string()).to_owned();
    let mut reason = message(error);
    let needed = (0..suspects.len()).collect::<Vec<_>>().partition_point(|&kept| {
        let removed = suspects[kept..].iter().map(|&at| (at, REMOVED.to_owned()));
        let failure = decode(&tokens.respell(removed.collect()));
        failure.is_none_or(|(error, at)| at != *pointer || message(&error) != reason)
    });
    let found = suspects[needed.checked_sub(1)?];
    let whole = opaque.into_iter().filter(|&at| at >= outer && tokens.holds(at, found)).min();
    // chrono's errors don't mention a date, but its error for another JSON type does.
    if whole.is_none()
        && formatted.contains(&found)
        && let Some((other, _)) = decode(&tokens.respell(vec![(found, "[]".to_owned())]))
        && let Some((_, wanted)) = message(&other).split_once(", expected ")
        && !reason.ends_with(wanted)
    {
        reason.extend([", expected ", wanted]);
    }
    let at = whole.unwrap_or(found);
    (at != outer)
        .then(|| (serde_json::Error::custom(reason), crate::codec::pointer::of(&tokens.path(at))))
}
