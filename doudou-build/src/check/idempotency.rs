//! Checks that a method with `#[idempotency_key]` has a request and a response that can be
//! recorded.

use crate::diagnostics::Diagnostic;
use crate::model::{BodyFormat, IdempotencyKey, Method, Place, Service, Verb};

pub(super) fn check(service: &Service, method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    if method.idempotency_key.is_none() {
        return;
    }
    let mut refuse = |span, problem: &str, help: &str| {
        let message = format!("`#[idempotency_key]` {problem}");
        diagnostics.push(Diagnostic::error(message, span, "").with_help(help));
    };
    if matches!(method.verb, Verb::Get | Verb::Head) {
        let help = "remove it, or use `#[post]` if the method changes something";
        refuse(method.route_span, "has no use on a method that only reads", help);
    }
    if [BodyFormat::Download, BodyFormat::Events]
        .iter()
        .any(|&format| method.may_send(service, format))
    {
        let help = "return an id, and send the stream from another method";
        refuse(method.span, "can't record a download or an event stream", help);
    }
    if method.idempotent() == Some(false) {
        let help = "remove `idempotent = \"false\"`; with a key, a repeat is safe";
        refuse(method.span, "makes clients retry, which an annotation forbids", help);
    }
    if let Some(part) =
        method.params.iter().find(|param| param.place == Place::Part || param.takes_parts())
    {
        let help = "take the file as `#[body(bytes)]`, or upload it with another method first";
        refuse(part.span, "can't compare multipart forms", help);
    }
    let mut headers = method.params_in(Place::Header);
    if let Some(header) =
        headers.find(|header| header.wire.eq_ignore_ascii_case(IdempotencyKey::HEADER))
    {
        let help = "remove the parameter; a client sets the key with `.idempotency_key(…)`";
        refuse(header.span, "already reads this header", help);
    }
}
