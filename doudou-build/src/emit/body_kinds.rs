//! Generates the table `BODY_KINDS`, which tells the runtime how to read each method's request body.

use super::code::{Code, lines};
use crate::model::{Method, Param, Place, Service};

/// A request body that is read whole before the parameters are decoded.
struct BufferedBody {
    /// The name of a constant of the runtime's `BodyKind`.
    kind: &'static str,
    /// The value of `#[limit]`, in bytes.
    limit: Option<u64>,
}

/// Emits the table, unless no method has a buffered body.
pub(super) fn emit(service: &Service, code: &mut Code) {
    if !service.methods.iter().any(buffers_body) {
        return;
    }

    code.push("\n/// The kind of request body that each method expects.");
    lines!(code, "const BODY_KINDS: [::doudou_rt::codec::BodyKind; {}] = [", service.methods.len());
    for method in &service.methods {
        let kind = match buffered_body(method) {
            None => "NOTHING".to_owned(),
            Some(BufferedBody { kind, limit: None }) => kind.to_owned(),
            Some(BufferedBody { kind, limit: Some(limit) }) => format!("{kind}.at_most({limit})"),
        };
        lines!(code, "::doudou_rt::codec::BodyKind::{kind},");
    }
    code.push("];");
}

/// Whether the body is buffered before the parameters are decoded.
pub(super) fn buffers_body(method: &Method) -> bool {
    buffered_body(method).is_some()
}

/// Returns the body that the first of a method's parameters from a buffered body needs.
fn buffered_body(method: &Method) -> Option<BufferedBody> {
    method.params.iter().find_map(body_for)
}

/// Returns the buffered body that a parameter is decoded from, if it is from one.
fn body_for(param: &Param) -> Option<BufferedBody> {
    let kind = match param.place {
        // A body that may be a multipart form is read later, together with the method's parts.
        Place::Body if param.takes_parts() => return None,
        // The decoding function checks declared media types.
        Place::Body if !param.media_types.is_empty() => "ANY_JSON",
        Place::Body if param.is_optional_body() => "OPTIONAL_JSON",
        Place::Body => "JSON",
        Place::Form => return Some(BufferedBody { kind: "FORM", limit: None }),
        Place::Text if param.media_types.is_empty() => "TEXT",
        Place::Text | Place::Bytes => "BYTES",
        _ => return None,
    };
    Some(BufferedBody { kind, limit: param.limit })
}
