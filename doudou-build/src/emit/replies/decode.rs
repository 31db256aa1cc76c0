//! Generates the client code that reads declared responses.

use crate::emit::code::{Code, lines};
use crate::emit::shapes;
use crate::model::{BodyFormat, Method, Reply, Response, Service, Statuses, Type, TypeRef};

/// Emits the call that sends a request and decodes a result struct or enum.
pub(in crate::emit) fn push_send(
    service: &Service,
    method: &Method,
    output: &TypeRef,
    code: &mut Code,
) {
    let responses = method.responses(service);
    code.push(".send_with(|answer| {");
    if let [only] = responses[..] {
        if !only.is_basic() {
            code.push("answer.variant()?;");
        }
        push_value(service, output, only, code);
        return code.push("})");
    }
    code.push("match answer.variant()? {");
    let mut rows = (0_usize..).map(|row| row.to_string());
    for (index, response) in responses.iter().enumerate() {
        let own: Vec<_> = rows.by_ref().take(row_types(response.reply).len()).collect();
        let pattern = if index + 1 == responses.len() { "_".to_owned() } else { own.join(" | ") };
        lines!(code, "{pattern} => {{");
        push_value(service, output, *response, code);
        code.push("}");
    }
    code.push("}\n})");
}

fn push_value(service: &Service, output: &TypeRef, response: Response<'_>, code: &mut Code) {
    let reply = response.reply;
    if reply.body.is_none() {
        code.push("answer.reject_html()?;");
    }
    lines!(code, "Ok({} {{", super::path(output, response));
    if let Some(field) = &reply.status_field {
        lines!(code, "{field}: answer.status.as_u16(),");
    }
    for header in &reply.headers {
        lines!(code, "{}: answer.header({:?})?,", header.ident, header.wire);
    }
    if let Some(body) = &reply.body {
        // The call has the shape of a struct's body, but not those of several variants.
        let shape = response.variant.and_then(|_| shapes::of(service, &body.ty.ty));
        let limit = shape.map(|shape| format!(".limit_work({shape})")).unwrap_or_default();
        let read = match reply.format {
            BodyFormat::Json | BodyFormat::None => "json()?",
            BodyFormat::Text => "text()?",
            BodyFormat::Bytes => "into_bytes().into()",
            BodyFormat::Download => "download()",
            BodyFormat::Events => "events()?",
        };
        lines!(code, "{}: answer{limit}.{read},", body.ident);
    }
    code.push("})");
}

/// Returns the media type of each of a response's rows in the table of [`push_expected`].
fn row_types(reply: &Reply) -> Vec<String> {
    if reply.body.is_some() { reply.media_types() } else { vec![String::new()] }
}

/// Emits the table of a method's responses, unless the defaults of its `send` function fit.
pub(in crate::emit) fn push_expected(service: &Service, method: &Method, code: &mut Code) {
    let responses = method.responses(service);
    let mut rows = Vec::new();
    for response in responses.iter().filter(|response| !response.is_basic()) {
        // As with a plain result, any success is accepted if there is nothing to choose.
        let is_any = response.variant.is_none() && method.status < 300;
        let statuses = if is_any { Statuses::Class(2) } else { response.statuses };
        rows.extend(
            row_types(response.reply)
                .into_iter()
                .map(|media_type| (statuses, media_type, response.reply.format)),
        );
    }
    if responses.is_empty() && method.status >= 300 {
        let format =
            method.output.as_ref().map_or(BodyFormat::None, |output| BodyFormat::of(&output.ty));
        rows.push((Statuses::Exact(method.status), format.media_type().to_owned(), format));
    }
    if rows.is_empty() {
        return;
    }
    let mut accepted = Vec::new();
    for (_, media_type, _) in &rows {
        if !media_type.is_empty() && !accepted.contains(&&**media_type) {
            accepted.push(&**media_type);
        }
    }
    let accept = match accepted[..] {
        [] => "\"*/*\"".to_owned(),
        [only] => format!("{only:?}"),
        // Separate literals can be wrapped. Media types need no escapes.
        _ => format!("::core::concat!(\"{}\")", accepted.join(", \", \"")),
    };
    lines!(code, ".expecting(&::doudou_rt::client::Expected {{\naccept: {accept},\nvariants: &[");
    for (statuses, media_type, format) in &rows {
        lines!(
            code,
            "::doudou_rt::client::Variant {{ statuses: {:?}, media_type: {media_type:?}, streamed: {} }},",
            statuses.range(),
            format.is_streamed()
        );
    }
    code.push("],\n})");
}

/// Emits the fields of a struct expression that decodes the error response in `problem`.
pub(in crate::emit) fn push_error_fields(service: &Service, reply: &Reply, code: &mut Code) {
    if let Some(field) = &reply.status_field {
        lines!(code, "{field}: problem.status.as_u16(),");
    }
    for header in &reply.headers {
        lines!(code, "{}: problem.header({:?})?,", header.ident, header.wire);
    }
    let Some(body) = &reply.body else { return };
    match reply.format {
        BodyFormat::Text => lines!(code, "{}: problem.text()?,", body.ident),
        BodyFormat::Bytes => lines!(code, "{}: problem.body()?.clone().into(),", body.ident),
        _ => lines!(code, "{}: {}?,", body.ident, error_json(service, &body.ty.ty)),
    }
}

/// Returns the call that decodes the JSON body of `problem`.
pub(in crate::emit) fn error_json(service: &Service, ty: &Type) -> String {
    match shapes::of(service, ty) {
        Some(shape) => format!("problem.json_limited({shape})"),
        None => "problem.json()".to_owned(),
    }
}

/// Returns the condition that `problem` has the statuses and a media type of a response.
/// `function` is the method of `Problem` that compares them.
pub(in crate::emit) fn error_condition(
    statuses: Statuses,
    reply: &Reply,
    function: &str,
) -> String {
    let range = statuses.range();
    let tests = row_types(reply)
        .into_iter()
        .map(|media_type| format!("problem.{function}({range:?}, {media_type:?})"));
    tests.collect::<Vec<_>>().join("\n|| ")
}
