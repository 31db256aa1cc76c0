//! Generates the server's call of one method: an arm of the `match` in `server_dispatch`.
//!
//! That module binds the variables that an arm uses, such as `service`, `parts`, `operation`,
//! `caller`, `bytes` and `rpc`.

use super::body_kinds::buffers_body;
use super::code::{Code, lines};
use super::{decode, envelope, idempotency};
use crate::model::{BodyFormat, Method, Place, Service, Type};

const CODEC: &str = "::doudou_rt::codec";

/// Methods of prelude traits that would make `service.name(…)` ambiguous.
const PRELUDE_METHODS: [&str; 5] = ["clone", "clone_into", "into", "to_owned", "try_into"];

/// Emits the statements that decode a method's arguments and call it. Returns the last expression of
/// the arm: an `Answer` if [`gives_answer`] holds, and otherwise the response, each in a `Result`.
///
/// With `#[idempotency_key]`, the call is a part of that expression, because it may be skipped.
pub(super) fn push_call(service: &Service, method: &Method, code: &mut Code) -> String {
    if sends_events(service, method) {
        push_subscriber(service, method, code);
    }
    if method.idempotency_key.is_some() {
        let body = if buffers_body(method) { "&bytes" } else { "&[]" };
        idempotency::push_key(service, method, body, code);
    }

    let encoder = format!("encode_{}", method.name);
    let reserved = reserved_names(service, method, &encoder);
    let mut arguments = decode::push_bindings(service, method, &reserved, code);
    // The context comes last, because it takes the headers out of `parts`.
    if method.context.is_some() {
        push_context(service, method, code);
        arguments.insert(0, "context".to_owned());
    }

    let call = call_expression(service, method, arguments);
    let response = response_expression(service, method, &encoder);
    if method.idempotency_key.is_some() {
        return idempotency::run(&call, &response);
    }
    lines!(code, "let result = {call}.await;");
    response
}

/// Lists the names that an arm still uses after decoding, so that no argument may shadow them.
/// `encoder` is the name of the function that encodes the method's reply.
fn reserved_names<'a>(service: &Service, method: &Method, encoder: &'a str) -> Vec<&'a str> {
    let mut names = vec!["service", "parts", encoder];
    if method.writes_message(service) {
        names.push("rpc");
    }
    if method.has_envelope {
        names.push(envelope::LOCAL);
    }
    if method.context.is_some() {
        names.extend(["caller", "context", "headers", "operation"]);
    }
    if sends_events(service, method) {
        names.push("subscriber");
    }
    if method.idempotency_key.is_some() {
        names.push(idempotency::LOCAL);
    }
    names
}

/// Emits the statements that bind `subscriber`, which turns an event stream into a response. If the
/// client has already received the whole stream, the arm returns without calling the method.
fn push_subscriber(service: &Service, method: &Method, code: &mut Code) {
    lines!(code, "let Some(subscriber) = {CODEC}::Subscriber::of(&parts.headers) else {{");
    lines!(code, "return Ok({CODEC}::Subscriber::finished());\n}};");

    let takes_last_event_id = method
        .params_in(Place::Header)
        .any(|param| param.wire.eq_ignore_ascii_case("last-event-id"));
    if takes_last_event_id {
        code.push("let subscriber = subscriber.resumable();");
    }
    // The stream must not outlast the credentials of its request.
    if is_secured_stream(service, method) {
        code.push("let subscriber = subscriber.during(validity, &server.auth, route, parts);");
    }
}

/// Emits the statement that binds `context`.
fn push_context(service: &Service, method: &Method, code: &mut Code) {
    // `Context::new` takes the headers out of `parts`, but a download needs them after the call.
    if sends_download(service, method) {
        code.push("let headers = parts.headers.clone();");
    }

    // `caller` is an `Option`. Only a method with optional authentication takes it as one.
    let principal = if !takes_principal(method) {
        "()"
    } else if method.anonymous {
        "caller"
    } else {
        "::doudou_rt::codec::known(caller)?"
    };
    let route = format!("{CODEC}::entry(ROUTES, operation)");
    lines!(code, "let context = ::doudou_rt::Context::new({route}, parts, {principal});");
}

/// Returns the call of the trait's method, without `.await`.
fn call_expression(service: &Service, method: &Method, mut arguments: Vec<String>) -> String {
    let ident = &method.ident;
    if PRELUDE_METHODS.contains(&method.name.as_str()) {
        arguments.insert(0, "service".to_owned());
        return format!("{}::{ident}({})", service.rust, arguments.join(", "));
    }
    format!("service.{ident}({})", arguments.join(", "))
}

/// Returns the expression that turns the method's `result` into the value of its arm.
fn response_expression(service: &Service, method: &Method, encoder: &str) -> String {
    let mut response = encoded_result(service, method, encoder);

    // An envelope and an idempotency key need a response, so the arm converts its `Answer` itself.
    let is_encoded_as_answer = is_plain(service, method) && !method.writes_message(service);
    if is_encoded_as_answer && !gives_answer(service, method) {
        response = format!("Ok({response}?.into_response(::doudou_rt::http::HeaderMap::new()))");
    }
    if method.has_envelope {
        response = format!("{response}.map(|response| {})", envelope::wrap("response"));
    }
    response
}

/// Returns the expression that encodes the method's `result`, as its kind of output requires.
fn encoded_result(service: &Service, method: &Method, encoder: &str) -> String {
    let status = method.status;
    let Some(output) = &method.output else {
        return format!("{CODEC}::Answer::empty({status}, result)");
    };

    let value = "result.map_err(::doudou_rt::codec::failed)?";
    // With a context, `push_context` has kept a copy of the request's headers.
    let headers = if method.context.is_some() { "&headers" } else { "&parts.headers" };
    let writes_message = method.writes_message(service);
    match &output.ty {
        Type::Download => format!("{CODEC}::download(&parts.method, {headers}, {status}, {value})"),
        Type::Events(_) if writes_message => format!("rpc.events(subscriber, {status}, {value})"),
        Type::Events(_) => format!("subscriber.events({status}, {value})"),
        // A reply has statuses, headers or bodies of its own, and so an encoding function.
        _ if method.reply(service).is_some() => {
            let mut arguments = vec![value];
            if sends_download(service, method) {
                arguments.extend(["&parts.method", headers]);
            }
            if sends_events(service, method) {
                arguments.push("subscriber");
            }
            if writes_message {
                arguments.push("rpc");
            }
            format!("{encoder}({})", arguments.join(", "))
        }
        _ if writes_message => format!("rpc.answer({status}, result, parts)"),
        _ => format!("{CODEC}::Answer::json({status}, result)"),
    }
}

fn sends_download(service: &Service, method: &Method) -> bool {
    method.may_send(service, BodyFormat::Download)
}

fn sends_events(service: &Service, method: &Method) -> bool {
    method.may_send(service, BodyFormat::Events)
}

/// Whether a method has `#[security]` and may send an event stream.
pub(super) fn is_secured_stream(service: &Service, method: &Method) -> bool {
    !method.security.is_empty() && sends_events(service, method)
}

/// Whether the method's arm gives the runtime's `Answer`, an encoded result that the group turns
/// into a response. Any other arm gives the response itself.
pub(super) fn gives_answer(service: &Service, method: &Method) -> bool {
    is_plain(service, method)
        && method.idempotency_key.is_none()
        && !method.has_envelope
        && !method.writes_message(service)
}

/// Whether the response is empty or JSON, without custom headers.
fn is_plain(service: &Service, method: &Method) -> bool {
    match method.output.as_ref().map(|output| &output.ty) {
        None => true,
        Some(Type::Download | Type::Events(_)) => false,
        Some(_) => method.reply(service).is_none(),
    }
}

/// Whether a method takes a `Context<P>` with a principal, rather than a plain `Context` or none.
pub(super) fn takes_principal(method: &Method) -> bool {
    method.context.as_deref().is_some_and(|principal| principal != "()")
}
