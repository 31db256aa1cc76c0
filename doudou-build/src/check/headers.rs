//! Checks of header and cookie names.

use crate::diagnostics::{Diagnostic, Span};
use crate::model::names::is_token;
use crate::model::{Field, Method, Place, Type};

/// The headers whose value is, or may be, an HTTP date.
const DATE_HEADERS: [&str; 8] = [
    "date",
    "expires",
    "if-modified-since",
    "if-range",
    "if-unmodified-since",
    "last-modified",
    "retry-after",
    "sunset",
];

/// The source of a response's `content-length`.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum ContentLength {
    /// The server sets it from the body.
    Automatic,
    /// The result may declare it, because the response to HEAD has no body.
    Declarable,
}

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

pub(super) fn of_response(
    headers: &[Field],
    content_length: ContentLength,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for field in headers {
        diagnostics.extend(invalid_name("header", &field.wire, field.span));
        diagnostics.extend(date(&field.wire, &field.ty.ty, field.span));
        let is_reserved = match &*field.wire.to_ascii_lowercase() {
            "content-length" => content_length == ContentLength::Automatic,
            "transfer-encoding" => true,
            _ => false,
        };
        if is_reserved {
            let help = "remove the field, or give the header another name";
            diagnostics.push(reserved(&field.wire, field.span).with_help(help));
        }
    }
}

/// Warns of a time that is sent in one of HTTP's date headers, but in its type's own format.
/// It is no error, because the generated clients read that format.
pub(super) fn date(name: &str, ty: &Type, span: Span) -> Option<Diagnostic> {
    let Type::Extern(ty) = ty.item() else { return None };
    let is_named_date = ty.name != "HttpDate" && ty.name.contains("Date");
    let is_time = is_named_date || ty.format.as_deref() == Some("date-time");
    let is_date_header = DATE_HEADERS.iter().any(|header| header.eq_ignore_ascii_case(name));
    if !is_time || !is_date_header {
        return None;
    }

    let message =
        format!("`{name}` isn't sent as an HTTP date, so browsers and caches can't read it");
    let help = "use the type `doudou_rt::HttpDate`, once every receiver can read an HTTP date";
    Some(Diagnostic::warning(message, span, "").with_help(help))
}

fn reserved(name: &str, span: Span) -> Diagnostic {
    Diagnostic::error(format!("the header `{name}` is set automatically from the body"), span, "")
}

/// Reports a name that was derived from a non-ASCII identifier.
fn invalid_name(kind: &str, name: &str, span: Span) -> Option<Diagnostic> {
    if is_token(name) {
        return None;
    }
    let message = format!("`{name}` isn't a valid {kind} name");
    let help = format!("give it an ASCII name: `#[{kind}(\"name\")]`");
    Some(Diagnostic::error(message, span, "").with_help(help))
}
