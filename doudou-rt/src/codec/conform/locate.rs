//! Finds the value that caused an error inside one of serde's buffers, such as a malformed date.
//!
//! serde reports the error at the object that it buffered. The error stays when later values are
//! removed from the text, and goes away when the faulty value is removed too. So a binary search
//! over the values, in serde's order, finds that value.

use std::collections::HashSet;

use serde::de::Error as _;

use super::tokens::{REMOVED, Tokens};
use super::{Failure, walk};
use crate::body::shape::{Shape, without_bom};
use doudou_text::serde_message::{expectation, without_position};

/// Maximum number of bytes that all probes of a search decode.
const MAX_BYTES: usize = 2 << 20;

/// The values that may have caused an error. Each is the index of its token.
#[derive(Default)]
struct Candidates {
    /// The values inside the one at which the error was reported, in the order in which serde reads
    /// them.
    suspects: Vec<usize>,
    /// The values that can fail as a whole, as a newtype with `try_from` does.
    opaque: HashSet<usize>,
    /// The strings with a format, such as dates.
    formatted: HashSet<usize>,
}

impl Candidates {
    /// Collects the candidates for an error that was reported at the value `outer`.
    #[cold]
    fn collect(tokens: &Tokens<'_>, shape: &Shape, outer: usize) -> Self {
        let mut candidates = Self::default();
        let mut seen = HashSet::new();
        walk::observe(tokens, shape, &mut |shape, at| {
            let is_inside = at != outer && tokens.holds(outer, at);
            if is_inside && seen.insert(at) {
                candidates.suspects.push(at);
            }
            match shape {
                Shape::Newtype(_) | Shape::Untagged(_) | Shape::Any => {
                    candidates.opaque.insert(at);
                }
                Shape::Formatted | Shape::Time(_) => {
                    candidates.formatted.insert(at);
                }
                _ => {}
            }
        });
        candidates
    }
}

/// Returns a failure of `decode` with a longer pointer, if one is found within the limits.
#[cold]
pub(super) fn narrowed(
    json: &[u8],
    shape: &Shape,
    (error, pointer): &Failure,
    decode: fn(&[u8]) -> Option<Failure>,
) -> Option<Failure> {
    if !error.is_data() {
        return None;
    }
    let tokens = Tokens::scan(without_bom(json))?;
    let outer = tokens.find(pointer)?;
    let Candidates { suspects, opaque, formatted } = Candidates::collect(&tokens, shape, outer);

    // Each probe decodes the whole text. This is an upper bound of their number.
    let probes = suspects.len().checked_ilog2()? + 3;
    if json.len() > MAX_BYTES / probes as usize || shape.check_times(json, probes + 1).is_err() {
        return None;
    }

    // Find how many suspects must be kept for the same error to occur. The last of them causes it.
    let message = |error: &serde_json::Error| without_position(&error.to_string()).to_owned();
    let mut reason = message(error);
    let needed = (0..suspects.len()).collect::<Vec<_>>().partition_point(|&kept| {
        let removed = suspects[kept..].iter().map(|&at| (at, REMOVED.to_owned()));
        let failure = decode(&tokens.respell(removed.collect()));
        failure.is_none_or(|(error, at)| at != *pointer || message(&error) != reason)
    });
    let found = suspects[needed.checked_sub(1)?];

    // A value that fails as a whole is reported in place of its parts. The outermost one counts.
    let whole = opaque.into_iter().filter(|&at| at >= outer && tokens.holds(at, found)).min();
    // chrono's errors don't mention a date, but its error for another JSON type does.
    if whole.is_none()
        && formatted.contains(&found)
        && let Some((other, _)) = decode(&tokens.respell(vec![(found, "[]".to_owned())]))
        && let Some(wanted) = expectation(&message(&other))
        && !reason.ends_with(wanted)
    {
        reason.extend([", expected ", wanted]);
    }

    let at = whole.unwrap_or(found);
    if at == outer {
        return None;
    }
    Some((serde_json::Error::custom(reason), crate::codec::pointer::of(&tokens.path(at))))
}
