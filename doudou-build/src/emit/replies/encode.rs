//! Generates the code that builds declared responses.

use crate::emit::code::{Code, lines};
use crate::emit::push_deprecation;
use crate::model::{BodyFormat, Method, Reply, Response, Service, Statuses};

const CODEC: &str = "::doudou_rt::codec";

/// The way in which generated code reaches the fields of a response.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::emit) enum Access {
    /// Through the struct `reply`.
    Struct,
    /// Through the variables of [`bindings`].
    Owned,
    /// Through the variables of [`bindings`], which are references.
    Borrowed,
}

/// Emits the function that encodes the result struct or enum of a method.
pub(in crate::emit) fn push_function(service: &Service, method: &Method, code: &mut Code) {
    let responses = method.responses(service);
    let (Some(first), Some(output)) = (responses.first(), &method.output) else { return };

    let name = &method.name;
    let mut params = format!("reply: {}", output.rust);
    if method.may_send(service, BodyFormat::Download) {
        params += ", method: &::doudou_rt::http::Method, request: &::doudou_rt::http::HeaderMap";
    }
    if method.may_send(service, BodyFormat::Events) {
        params += ", subscriber: ::doudou_rt::codec::Subscriber";
    }
    let has_rpc = method.writes_message(service);
    if has_rpc {
        params += ", rpc: ::doudou_rt::grpc::Call";
    }

    lines!(code, "\n/// Encodes the response headers and body of `{name}`.");
    push_deprecation(service, method, code);
    lines!(
        code,
        "fn encode_{name}({params}) -> ::core::result::Result<::doudou_rt::Response, {CODEC}::Rejection> {{"
    );

    if first.variant.is_none() {
        push_response(*first, Access::Struct, has_rpc, code);
        return code.push("}");
    }
    code.push("match reply {");
    for response in responses {
        let fields = bindings(response.reply).join(", ");
        let fields = if fields.is_empty() { ".." } else { &fields };
        lines!(code, "{} {{ {fields} }} => {{", super::path(output, response));
        push_response(response, Access::Owned, has_rpc, code);
        code.push("}");
    }
    code.push("}\n}");
}

/// Returns the field patterns of a variant. Fixed variable names can't shadow generated ones.
pub(in crate::emit) fn bindings(reply: &Reply) -> Vec<String> {
    let mut patterns = Vec::new();
    if let Some(field) = &reply.status_field {
        patterns.push(binding(field, "status"));
    }
    for (index, header) in reply.headers.iter().enumerate() {
        patterns.push(binding(&header.ident, &format!("header_{index}")));
    }
    if let Some(body) = &reply.body {
        patterns.push(binding(&body.ident, "body"));
    }
    patterns
}

/// Returns the pattern that binds a field to a variable.
fn binding(field: &str, variable: &str) -> String {
    if field == variable { field.to_owned() } else { format!("{field}: {variable}") }
}

/// Emits statements that evaluate to the `Result` of a response. With `has_rpc`, the variable `rpc`
/// selects the format of its body.
pub(in crate::emit) fn push_response(
    response: Response<'_>,
    access: Access,
    has_rpc: bool,
    code: &mut Code,
) {
    if let Statuses::Exact(status) = response.statuses {
        return push_reply(response.reply, &status.to_string(), access, has_rpc, code);
    }
    let star = if access == Access::Borrowed { "*" } else { "" };
    lines!(
        code,
        "let status = {CODEC}::status_in({star}status, {:?})?;",
        response.statuses.range()
    );
    push_reply(response.reply, "status", access, has_rpc, code);
}

/// Like [`push_response`], with an expression for the status.
pub(in crate::emit) fn push_reply(
    reply: &Reply,
    status: &str,
    access: Access,
    has_rpc: bool,
    code: &mut Code,
) {
    let value = |field: &str, variable: &str| match access {
        Access::Struct => format!("reply.{field}"),
        Access::Owned | Access::Borrowed => variable.to_owned(),
    };
    let (borrow, clone) = if access == Access::Borrowed { ("", ".clone()") } else { ("&", "") };
    let body = reply.body.as_ref().map_or_default(|body| value(&body.ident, "body"));

    let mut content_type = content_type(reply);
    let call = match reply.format {
        BodyFormat::None => format!("{CODEC}::empty({status})"),
        BodyFormat::Json if has_rpc => format!("rpc.reply({status}, {borrow}{body})"),
        BodyFormat::Events if has_rpc => format!("rpc.events(subscriber, {status}, {body})"),
        BodyFormat::Json => format!("{CODEC}::reply({status}, {borrow}{body})"),
        BodyFormat::Text | BodyFormat::Bytes => format!("{CODEC}::raw({status}, {body}{clone})"),
        BodyFormat::Events => format!("subscriber.events({status}, {body})"),
        // The declared type is only a default for the file's own, so it isn't set again below.
        BodyFormat::Download => {
            let default = match content_type.take() {
                Some(media_type) => format!(".or_content_type({media_type:?})"),
                None => String::new(),
            };
            format!("{CODEC}::download(method, request, {status}, {body}{default})")
        }
    };
    if content_type.is_none() && reply.headers.is_empty() {
        return code.push(&call);
    }

    lines!(code, "let mut response = {call}?;");
    if let Some(content_type) = content_type {
        lines!(code, "{CODEC}::set_content_type(&mut response, {content_type:?});");
    }
    for (index, header) in reply.headers.iter().enumerate() {
        let wire = header.wire.to_ascii_lowercase();
        let value = value(&header.ident, &format!("header_{index}"));
        lines!(code, "{CODEC}::header_out(&mut response, {wire:?}, {borrow}{value})?;");
    }
    code.push("Ok(response)");
}

/// Returns the `content-type`, unless the runtime's function for the format sets it.
fn content_type(reply: &Reply) -> Option<String> {
    let is_raw = matches!(reply.format, BodyFormat::Text | BodyFormat::Bytes);
    let declared = reply
        .declared_types
        .iter()
        .map(|media_type| media_type.trim())
        .find(|media_type| !media_type.contains("/*"));
    let media_type = match declared {
        Some(declared) => declared,
        None if is_raw => reply.format.media_type(),
        None => return None,
    };

    let lower = media_type.to_ascii_lowercase();
    let needs_charset = reply.format == BodyFormat::Text
        && lower.starts_with("text/")
        && !lower.contains("charset=");
    Some(format!("{media_type}{}", if needs_charset { "; charset=utf-8" } else { "" }))
}
