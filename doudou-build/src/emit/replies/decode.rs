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

    // `variant` returns the index of a row in the table of `push_expected`.
    code.push("match answer.variant()? {");
    let mut all_rows = (0_usize..).map(|row| row.to_string());
    for (index, response) in responses.iter().enumerate() {
        let rows: Vec<_> = all_rows.by_ref().take(row_types(response.reply).len()).collect();
        let is_last = index + 1 == responses.len();
        let pattern = if is_last { "_".to_owned() } else { rows.join(" | ") };
        lines!(code, "{pattern} => {{");
        push_value(service, output, *response, code);
        code.push("}");
    }
    code.push("}\n})");
}

/// Emits the statements that build the struct or variant of one response from `answer`.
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
        let limit = if response.variant.is_some()
            && let Some(shape) = shapes::of_response(service, &body.ty.ty)
        {
            format!(".limit_work({shape})")
        } else {
            String::new()
        };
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

/// A response that the client expects, with one of its media types.
struct Row {
    statuses: Statuses,
    /// Empty for a response without a body.
    media_type: String,
    format: BodyFormat,
}

/// Emits the table of a method's responses, unless the defaults of its `send` function fit.
pub(in crate::emit) fn push_expected(service: &Service, method: &Method, code: &mut Code) {
    let rows = expected_rows(service, method);
    if rows.is_empty() {
        return;
    }

    let accept = accept_header(&rows);
    lines!(code, ".expecting(&::doudou_rt::client::Expected {{\naccept: {accept},\nvariants: &[");
    for Row { statuses, media_type, format } in &rows {
        lines!(
            code,
            "::doudou_rt::client::Variant {{ statuses: {:?}, media_type: {media_type:?}, streamed: {} }},",
            statuses.range(),
            format.is_streamed()
        );
    }
    code.push("],\n})");
}

/// Returns the rows of the table of [`push_expected`]; none if the method needs no table.
fn expected_rows(service: &Service, method: &Method) -> Vec<Row> {
    let responses = method.responses(service);
    let mut rows = Vec::new();
    for response in responses.iter().filter(|response| !response.is_basic()) {
        // As with a plain result, any success is accepted if there is nothing to choose.
        let takes_any_success = response.variant.is_none() && method.status < 300;
        let statuses = if takes_any_success { Statuses::Class(2) } else { response.statuses };
        for media_type in row_types(response.reply) {
            rows.push(Row { statuses, media_type, format: response.reply.format });
        }
    }

    if responses.is_empty() && method.status >= 300 {
        let format =
            method.output.as_ref().map_or(BodyFormat::None, |output| BodyFormat::of(&output.ty));
        let media_type = format.media_type().to_owned();
        rows.push(Row { statuses: Statuses::Exact(method.status), media_type, format });
    }
    rows
}

/// Returns the expression for the header `accept`, which lists each media type of the rows once.
fn accept_header(rows: &[Row]) -> String {
    let mut accepted: Vec<&str> = Vec::new();
    for row in rows {
        let media_type = row.media_type.as_str();
        if !media_type.is_empty() && !accepted.contains(&media_type) {
            accepted.push(media_type);
        }
    }
    match accepted[..] {
        [] => "\"*/*\"".to_owned(),
        [only] => format!("{only:?}"),
        // Separate literals can be wrapped. Media types need no escapes.
        _ => format!("::core::concat!(\"{}\")", accepted.join(", \", \"")),
    }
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
    match shapes::of_response(service, ty) {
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
