//! Describes the header `Idempotency-Key` and the responses that it causes.

use super::node::{Node, object};
use crate::model::{IdempotencyKey, Method};

/// Returns the header parameter of a method with `#[idempotency_key]`.
pub(super) fn parameter(method: &Method) -> Option<Node> {
    let key = method.idempotency_key?;
    let description = format!(
        "A unique text, such as a UUID, that makes the request safe to repeat. For {}, a request of \
         the same caller with the same key gets the first answer and has no further effect.",
        key.kept_for()
    );
    let mut node = super::parameter(IdempotencyKey::HEADER, "header", &description);
    if key.required {
        node.set("required", true);
    }
    // 1 to 255 characters without quotes, or a structured string.
    let pattern = r#"^([!#-~]{1,255}|"([ !#-\[\]-~]|\\["\\]){1,255}")$"#;
    Some(node.with("schema", object().with("type", "string").with("pattern", pattern)))
}

/// Describes a status that a key causes, if the method takes keys.
pub(super) fn refusal(method: &Method, status: u16) -> Option<&'static str> {
    method.idempotency_key.and(match status {
        409 => Some("A request with this `Idempotency-Key` is still running; see `Retry-After`"),
        422 => Some("This `Idempotency-Key` was used for another request"),
        _ => None,
    })
}
