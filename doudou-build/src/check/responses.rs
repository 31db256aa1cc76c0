//! Checks the statuses, headers and media types of declared responses.

use std::collections::HashMap;

use super::headers::{self, ContentLength};
use super::types::header_names;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{
    BodyFormat, ErrorDef, ErrorVariant, Method, Reply, Response, Service, Statuses, Type, Verb,
};

pub(super) fn check(
    service: &Service,
    diagnostics: &mut Vec<Diagnostic>,
    client_only: &mut Vec<Diagnostic>,
) {
    for method in &service.methods {
        check_results(service, method, diagnostics);
    }
    for error in &service.errors {
        for variant in &error.variants {
            check_error_variant(error, variant, diagnostics);
        }
        check_ambiguous_variants(error, client_only);
    }
    if let Some(format) = service.error_format.as_ref().and_then(|ty| service.reply_of(ty)) {
        check_reply(format, ContentLength::Automatic, diagnostics);
    }
}

fn check_error_variant(
    error: &ErrorDef,
    variant: &ErrorVariant,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let reply = &variant.reply;
    check_reply(reply, ContentLength::Automatic, diagnostics);
    diagnostics.extend(check_from_problem(error, variant));

    if reply.format.is_streamed()
        && let Some(body) = &reply.body
    {
        let help = "write `#[body(bytes)]` on a `Vec<u8>`";
        diagnostics.push(refusal("the body of an error can't be streamed", body.ty.span, help));
    }
    if variant.is_problem
        && let Some(header) = reply.header("content-type")
    {
        let help = "remove the header, or add a `#[body]` field";
        diagnostics.push(refusal("problem details have a fixed content type", header.span, help));
    }
}

/// Reports the variants with a body of their own that a client would take for an earlier one.
fn check_ambiguous_variants(error: &ErrorDef, client_only: &mut Vec<Diagnostic>) {
    let mut alike: HashMap<_, Vec<Response<'_>>> = HashMap::new();
    for variant in error.variants.iter().filter(|variant| !variant.is_problem) {
        let response = variant.response();
        let media_types = variant.reply.media_types();
        let body_type = variant.reply.body.as_ref().map(|body| format!("{:?}", body.ty.ty));
        let earlier = alike.entry((variant.statuses, media_types, body_type)).or_default();
        if let Some(first) = earlier.iter().find(|first| hides(**first, response)) {
            let help = "merge the variants, or give them different statuses or body types";
            client_only.push(ambiguous(*first, response, help));
        }
        earlier.push(response);
    }
}

/// Rejects a variant with `#[from_problem]` that can't be made from a problem alone.
fn check_from_problem(error: &ErrorDef, variant: &ErrorVariant) -> Option<Diagnostic> {
    if !variant.from_problem {
        return None;
    }

    let reply = &variant.reply;
    let Some(body) = &reply.body else {
        let help = "add a `#[body]` field whose type implements `From<doudou_rt::Problem>`";
        return Some(refusal("`#[from_problem]` needs a body", variant.span, help));
    };
    if !matches!(body.ty.ty, Type::Named(_) | Type::String | Type::Extern(_)) {
        let help =
            "take a `String`, or a type of your own that implements `From<doudou_rt::Problem>`";
        return Some(refusal("this body can't be made from a problem", body.ty.span, help));
    }

    let may_be_absent = |ty: &Type| matches!(ty, Type::Option(_) | Type::List(_, None));
    if let Some(header) = reply.headers.iter().find(|header| !may_be_absent(&header.ty.ty)) {
        let help = "make it an `Option`";
        return Some(refusal("a problem has no value for this header", header.span, help));
    }

    let mut others = error
        .variants
        .iter()
        .filter(|other| other.statuses == variant.statuses && other.ident != variant.ident);
    let other = others.find(|other| other.is_problem || other.from_problem)?;
    let message =
        format!("`#[from_problem]` would replace `{}`, which has the same status", other.ident);
    Some(refusal(&message, variant.span, "give that variant a `#[body]` without `#[from_problem]`"))
}

/// Checks the responses that a method's result declares.
fn check_results(service: &Service, method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    let responses = method.responses(service);
    if responses.is_empty() {
        diagnostics.extend(missing_location(method.status, method.span));
    }

    let content_length = if method.verb == Verb::Head {
        ContentLength::Declarable
    } else {
        ContentLength::Automatic
    };
    for (index, response) in responses.iter().enumerate() {
        let status = response.statuses;
        check_reply(response.reply, content_length, diagnostics);
        if response.reply.header("location").is_none() {
            diagnostics.extend(missing_location(status.first(), response.span));
        }
        if response.variant.is_some()
            && let Some(body) = &response.reply.body
            && matches!(status, Statuses::Exact(204 | 205 | 304))
        {
            let message = format!("a response with status {status} has no body");
            diagnostics.push(refusal(
                &message,
                body.span,
                "remove the field, or mark it as a `#[header]`",
            ));
        }
        if let Some(first) = responses[..index].iter().find(|first| overlap(**first, *response)) {
            let help = "give them different statuses or media types, or make the body an enum";
            diagnostics.push(ambiguous(*first, *response, help));
        }
    }
}

/// Whether two responses have the same status, and either a media type in common or no bodies.
fn overlap(first: Response<'_>, second: Response<'_>) -> bool {
    if first.statuses != second.statuses {
        return false;
    }
    let first_types = first.reply.media_types();
    let second_types = second.reply.media_types();
    first_types == second_types
        || first_types.iter().any(|media_type| second_types.contains(media_type))
}

/// Checks the headers and media types of one response.
fn check_reply(reply: &Reply, content_length: ContentLength, diagnostics: &mut Vec<Diagnostic>) {
    headers::of_response(&reply.headers, content_length, diagnostics);
    header_names(&reply.headers, diagnostics);
    diagnostics.extend(check_media_types(reply));
}

/// Reports media types that don't fit the format of the body, or that the server can't choose from.
fn check_media_types(reply: &Reply) -> Option<Diagnostic> {
    let body = reply.body.as_ref()?;
    let media_types = reply.media_types();

    if reply.format == BodyFormat::Events && media_types != [reply.format.media_type()] {
        let message = "an `EventStream` is always `text/event-stream`";
        return Some(refusal(message, body.span, "remove `media_type`"));
    }

    let needs_choice = media_types.len() > 1 || media_types.concat().contains('*');
    let handler_chooses =
        reply.format == BodyFormat::Download || reply.header("content-type").is_some();
    if needs_choice && !handler_chooses {
        let help = "declare one type, or add the field `#[header] content_type: String`";
        return Some(refusal("the server can't choose among these media types", body.span, help));
    }

    if reply.format == BodyFormat::Json
        && !media_types.iter().all(|media_type| may_be_json(media_type))
    {
        let message = "this body is JSON, but its media type isn't";
        let help = "write `#[body(text, media_type = \"…\")]` on a `String`";
        return Some(Diagnostic::warning(message, body.span, "").with_help(help));
    }
    None
}

fn may_be_json(media_type: &str) -> bool {
    let is_text_or_xml = media_type.starts_with("text/") || media_type.ends_with("xml");
    media_type.contains("json") || !is_text_or_xml
}

/// Whether the error variant `second` has all the headers that `first` requires.
fn hides(first: Response<'_>, second: Response<'_>) -> bool {
    let mut required = first.reply.headers.iter().filter(|header| header.required);
    required.all(|header| {
        second.reply.header(&header.wire).is_some_and(|other| other.ty.ty == header.ty.ty)
    })
}

fn ambiguous(first: Response<'_>, second: Response<'_>, help: &str) -> Diagnostic {
    let [one, other] = [first, second].map(|response| response.variant.unwrap_or_default());
    refusal(&format!("a client can't distinguish `{other}` from `{one}`"), second.span, help)
        .with_secondary(first.span, "the same status and media type")
}

/// Returns the warning for a response without `location`, if its status is that of a redirect.
fn missing_location(status: u16, span: Span) -> Option<Diagnostic> {
    if !matches!(status, 301..=303 | 307 | 308) {
        return None;
    }
    let message = format!("the redirect with status {status} has no target");
    let help = "return a struct or variant with `#[header] location: String`";
    Some(Diagnostic::warning(message, span, "").with_help(help))
}

fn refusal(message: &str, span: Span, help: &str) -> Diagnostic {
    Diagnostic::error(message, span, "").with_help(help)
}
