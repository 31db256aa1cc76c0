//! Checks of header and cookie names.

use crate::diagnostics::{Diagnostic, Span};
use crate::model::names::is_token;
use crate::model::{Field, Method, Place, Type};

pub(super) fn check(
    method: &Method,
    diagnostics: &mut Vec<Diagnostic>,
    client_only: &mut Vec<Diagnostic>,
) {
    let has = |places: &[Place]| method.params.iter().any(|param| places.contains(&param.place));
    let has_form = has(&[Place::Form, Place::Part]);
    let has_body = has_form || has(&[Place::Body, Place::Text, Place::Bytes]);
    for param in method.params_in(Place::Cookie) {
        diagnostics.extend(invalid_name("cookie", &param.wire, param.span));
    }
    for param in method.params_in(Place::Header) {
        diagnostics.extend(invalid_name("header", &param.wire, param.span));
        let is_reserved = match &*param.wire.to_ascii_lowercase() {
            "content-length" | "transfer-encoding" => true,
            "content-encoding" => has_body,
            "content-type" => has_form,
            _ => false,
        };
        if is_reserved {
            let help = "remove the parameter; to read the header, take a `Context`";
            client_only.push(reserved(&param.wire, param.span).with_help(help));
        }
    }
}

pub(super) fn of_response(headers: &[Field], is_head: bool, diagnostics: &mut Vec<Diagnostic>) {
    for field in headers {
        diagnostics.extend(invalid_name("header", &field.wire, field.span));
        diagnostics.extend(date(&field.wire, &field.ty.ty, field.span));
        let is_reserved = match &*field.wire.to_ascii_lowercase() {
            "content-length" => !is_head,
            "transfer-encoding" => true,
            _ => false,
        };
        if is_reserved {
            let help = "remove the field, or give the header another name";
            diagnostics.push(reserved(&field.wire, field.span).with_help(help));
        }
    }
}

/// Warns of a time that is sent in one of HTTP's date headers. Released programs read only its
/// type's own format, so that stays.
pub(super) fn date(name: &str, ty: &Type, span: Span) -> Option<Diagnostic> {
    const HEADERS: &str = "date expires if-modified-since if-range if-unmodified-since last-modified retry-after sunset";
    let is_time = matches!(ty.item(), Type::Extern(ty) if ty.name != "HttpDate" && ty.name.contains("Date") || ty.format.as_deref() == Some("date-time"));
    (is_time && HEADERS.split(' ').any(|header| header.eq_ignore_ascii_case(name))).then(|| {
        let message = format!("`{name}` isn't sent as an HTTP date, so browsers and caches can't read it");
        let help = "use the type `doudou_rt::HttpDate`, once no receiver is built with doudou 0.1.8 or earlier";
        Diagnostic::error(message, span, "").with_help(help).tolerated()
    })
}

fn reserved(name: &str, span: Span) -> Diagnostic {
    Diagnostic::error(format!("the header `{name}` is set automatically from the body"), span, "")
        .tolerated()
}

/// Reports a name that was derived from a non-ASCII identifier.
fn invalid_name(kind: &str, name: &str, span: Span) -> Option<Diagnostic> {
    (!is_token(name)).then(|| {
        Diagnostic::error(format!("`{name}` isn't a valid {kind} name"), span, "")
            .with_help(format!("give it an ASCII name: `#[{kind}(\"name\")]`"))
            .tolerated()
    })
}
