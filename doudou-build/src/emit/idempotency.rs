//! Generates the server's part of `#[idempotency_key]`.

use super::code::{Code, lines};
use super::error_format;
use crate::model::{Method, Place, Service};

const MODULE: &str = "::doudou_rt::idempotency";

/// The variable that holds the key while the parameters are decoded.
pub(super) const LOCAL: &str = "keyed";

fn keyed(service: &Service) -> impl Iterator<Item = &Method> {
    service.methods.iter().filter(|method| method.idempotency_key.is_some())
}

/// Returns the further bounds of the server's type parameters, each on a new line.
pub(super) fn bounds(service: &Service) -> String {
    let mut bounds = String::new();
    if keyed(service).next().is_some() {
        bounds.push_str(&format!("\nS: {MODULE}::HasDatabase,"));
    }
    if keyed(service).any(|method| !method.security.is_empty()) {
        bounds.push_str(&format!(
            "\n<A as ::doudou_rt::Authenticate>::Principal: {MODULE}::CallerId,"
        ));
    }
    bounds
}

/// Emits the statement that reads the key. `body` is the expression for the body's bytes.
pub(super) fn push_key(service: &Service, method: &Method, body: &str, code: &mut Code) {
    let Some(key) = method.idempotency_key else { return };
    let names = |place| method.params_in(place).map(|param| &*param.wire).collect::<Vec<_>>();
    let caller = if method.security.is_empty() {
        "None".to_owned()
    } else {
        format!("caller.as_ref().map({MODULE}::identify)")
    };
    lines!(
        code,
        "let {LOCAL} = {MODULE}::Policy {{
            service: {name:?},
            route: ::doudou_rt::codec::entry(ROUTES, operation),
            required: {required},
            keep: ::core::time::Duration::from_secs({keep}),
            headers: &{headers:?},
            cookies: &{cookies:?},
            envelope: {format},
        }}
        .read({caller}, parts, {body})?;",
        name = service.name,
        required = key.required,
        keep = key.keep.as_secs(),
        headers = names(Place::Header),
        cookies = names(Place::Cookie),
        format = error_format::of_request(service, "Some(operation)"),
    );
}

/// Returns the expression that runs `call` at most once, and encodes its `result` as `response`.
pub(super) fn run(call: &str, response: &str) -> String {
    format!(
        "{LOCAL}.run(service, ::std::boxed::Box::pin(async move {{
            let result = {call}.await;
            {response}
        }})).await"
    )
}

/// Lets a mock serve without a database.
pub(super) fn push_mock(service: &Service, mock: &str, code: &mut Code) {
    if keyed(service).next().is_some() {
        lines!(code, "\nimpl {MODULE}::HasDatabase for {mock} {{}}");
    }
}
