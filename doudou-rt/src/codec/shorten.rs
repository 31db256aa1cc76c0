//! Size limits for error responses, which quote parts of the request.

use crate::Problem;
use serde_json::Value;
use std::borrow::Cow;

/// Maximum size of a message or a JSON pointer, in bytes.
pub(super) const MAX_TEXT: usize = 1024;

/// Maximum size of the member `errors` as JSON, in bytes.
const MAX_FINDINGS: usize = 16 * 1024;

const ELLIPSIS: &str = "…";

/// Cuts a text to `limit` bytes by removing its middle. Messages end with the expected value, so
/// the end is kept.
pub(super) fn text(text: &str, limit: usize) -> Cow<'_, str> {
    if text.len() <= limit {
        return Cow::Borrowed(text);
    }
    let half = (limit - ELLIPSIS.len()) / 2;
    let start = &text[..text.floor_char_boundary(half)];
    let end = &text[text.ceil_char_boundary(text.len() - half)..];
    Cow::Owned([start, ELLIPSIS, end].concat())
}

/// Shortens the texts of a problem and drops the findings that exceed [`MAX_FINDINGS`].
pub(super) fn problem(mut problem: Problem) -> Problem {
    problem.detail.iter_mut().for_each(in_place);
    if let Some(Value::Array(findings)) = problem.extension_mut("errors") {
        let mut size = "[".len();
        findings.retain_mut(|finding| {
            for (_, member) in finding.as_object_mut().into_iter().flatten() {
                if let Value::String(member) = member {
                    in_place(member);
                }
            }
            size += finding.to_string().len() + ",".len();
            size <= MAX_FINDINGS
        });
    }
    problem
}

fn in_place(message: &mut String) {
    if let Cow::Owned(short) = text(message, MAX_TEXT) {
        *message = short;
    }
}
