//! Checks the statuses, headers and media types of declared responses.

use std::collections::HashMap;

use super::headers;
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
        results(service, method, diagnostics);
    }
    for error in &service.errors {
        let mut by_body: HashMap<_, Vec<Response<'_>>> = HashMap::new();
        for variant in &error.variants {
            let own = &variant.reply;
            reply(own, false, diagnostics);
            diagnostics.extend(conversion(error, variant));
            if let Some(body) = own.body.as_ref().filter(|_| own.format.is_streamed()) {
                let help = "write `#[body(bytes)]` on a `Vec<u8>`";
                diagnostics.push(refusal(
                    "the body of an error can't be streamed",
                    body.ty.span,
                    help,
                ));
            }
            if let Some(header) = own.header("content-type").filter(|_| variant.is_problem) {
                let help = "remove the header, or add a `#[body]` field";
                diagnostics.push(refusal(
                    "problem details have a fixed content type",
                    header.span,
                    help,
                ));
            }
            if variant.is_problem {
                continue;
            }
            let body = own.body.as_ref().map(|body| format!("{:?}", body.ty.ty));
            let earlier = by_body.entry((variant.statuses, own.media_types(), body)).or_default();
            if let Some(first) =
                earlier.iter().find(|response| hides(**response, variant.response()))
            {
                let help = "merge the variants, or give them different statuses or body types";
                client_only.push(ambiguous(*first, variant.response(), help));
            }
            earlier.push(variant.response());
        }
    }
    if let Some(format) = service.error_format.as_ref().and_then(|ty| service.reply_of(ty)) {
        reply(format, false, diagnostics);
    }
}

/// Rejects a variant with `#[from_problem]` that can't be made from a problem alone.
fn conversion(error: &ErrorDef, variant: &ErrorVariant) -> Option<Diagnostic> {
    let reply = Some(&variant.reply).filter(|_| variant.from_problem)?;
    let Some(body) = &reply.body else {
        let help = "add a `#[body]` field whose type implements `From<doudou_rt::Problem>`";
        return Some(refusal("`#[from_problem]` needs a body", variant.span, help));
    };
    if !matches!(body.ty.ty, Type::Named(_) | Type::String | Type::Extern(_)) {
        let help =
            "take a `String`, or a type of your own that implements `From<doudou_rt::Problem>`";
        return Some(refusal("this body can't be made from a problem", body.ty.span, help));
    }
    let mut headers = reply.headers.iter();
    if let Some(header) =
        headers.find(|header| !matches!(header.ty.ty, Type::Option(_) | Type::List(_, None)))
    {
        return Some(refusal(
            "a problem has no value for this header",
            header.span,
            "make it an `Option`",
        ));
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

fn results(service: &Service, method: &Method, diagnostics: &mut Vec<Diagnostic>) {
    let responses = method.responses(service);
    if responses.is_empty() {
        diagnostics.extend(missing_location(method.status, method.span));
    }
    for (index, response) in responses.iter().enumerate() {
        let status = response.statuses;
        let media_types = response.reply.media_types();
        reply(response.reply, method.verb == Verb::Head, diagnostics);
        if response.reply.header("location").is_none() {
            diagnostics.extend(missing_location(status.first(), response.span));
        }
        if let (Some(_), Some(body)) = (response.variant, &response.reply.body)
            && matches!(status, Statuses::Exact(204 | 205 | 304))
        {
            let message = format!("a response with status {status} has no body");
            diagnostics.push(refusal(
                &message,
                body.span,
                "remove the field, or mark it as a `#[header]`",
            ));
        }
        let overlaps = |other: &&Response<'_>| {
            let others = other.reply.media_types();
            other.statuses == status
                && (others == media_types
                    || others.iter().any(|media_type| media_types.contains(media_type)))
        };
        if let Some(first) = responses[..index].iter().find(overlaps) {
            let help = "give them different statuses or media types, or make the body an enum";
            diagnostics.push(ambiguous(*first, *response, help));
        }
    }
}

fn reply(reply: &Reply, is_head: bool, diagnostics: &mut Vec<Diagnostic>) {
    headers::of_response(&reply.headers, is_head, diagnostics);
    header_names(&reply.headers, diagnostics);
    let Some(body) = &reply.body else { return };
    let media_types = reply.media_types();
    let is_open = media_types.len() > 1 || media_types.concat().contains('*');
    let is_chosen = reply.format == BodyFormat::Download || reply.header("content-type").is_some();
    let is_json = |media_type: &String| {
        media_type.contains("json")
            || !media_type.starts_with("text/") && !media_type.ends_with("xml")
    };
    let (message, help) = match reply.format {
        BodyFormat::Events if media_types != [reply.format.media_type()] => {
            ("an `EventStream` is always `text/event-stream`", "remove `media_type`")
        }
        _ if is_open && !is_chosen => (
            "the server can't choose among these media types",
            "declare one type, or add the field `#[header] content_type: String`",
        ),
        BodyFormat::Json if !media_types.iter().all(is_json) => {
            let warning =
                Diagnostic::warning("this body is JSON, but its media type isn't", body.span, "");
            return diagnostics.push(
                warning.with_help("write `#[body(text, media_type = \"…\")]` on a `String`"),
            );
        }
        _ => return,
    };
    diagnostics.push(refusal(message, body.span, help));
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

fn missing_location(status: u16, span: Span) -> Option<Diagnostic> {
    matches!(status, 301..=303 | 307 | 308).then(|| {
        Diagnostic::warning(format!("the redirect with status {status} has no target"), span, "")
            .with_help("return a struct or variant with `#[header] location: String`")
    })
}

fn refusal(message: &str, span: Span, help: &str) -> Diagnostic {
    Diagnostic::error(message, span, "").with_help(help)
}
