//! Generates the server. This file writes the route table, and orders the other parts:
//!
//! - `server_type`: the server's struct and its trait implementations;
//! - `server_dispatch`: the coroutines that admit a request and choose its method;
//! - `server_call`: the call of one method, and the encoding of its result;
//! - `body_kinds`: the table of the request bodies to read;
//! - `decode`: the functions that decode the arguments.

use super::code::{Code, lines};
use super::errors;
use super::scheme::scheme;
use super::server_dispatch::{self, Dispatch};
use super::server_type::Server;
use super::{Products, body_kinds, decode, fields, replies, survey, wire_names};
use crate::model::{Method, Service};

/// The default of `GDD_BODY_LIMIT`, in bytes. The server warns if it caps a higher `#[limit]`.
const DEFAULT_BODY_LIMIT: u64 = 10 << 20;

/// The name of the server's type.
pub(crate) fn type_name(service: &Service) -> String {
    format!("{}Server", service.name)
}

/// Emits the whole server: its tables, its type, and the functions that serve requests.
pub(super) fn emit(service: &Service, products: &Products, code: &mut Code) {
    let server = Server::new(service, type_name(service));
    let dispatch = Dispatch::new(&server);

    push_version_check(code);
    push_routes(service, code);
    errors::push_variant_search(service, code);
    dispatch.push_operations(code);
    server.push_type(products, code);
    server.push_service_impls(products, &server_dispatch::group_selection(service), code);

    body_kinds::emit(service, code);
    fields::emit(service, code);
    wire_names::emit(service, code);
    survey::emit(service, code);

    dispatch.push_groups(code);
    for method in &service.methods {
        decode::emit(service, method, code);
        replies::encode::push_function(service, method, code);
    }
}

/// Emits a constant that fails to compile with another version of the runtime.
fn push_version_check(code: &mut Code) {
    let version = env!("CARGO_PKG_VERSION");
    // A runtime that lacks the function has no message, but rustc quotes the line with its comment.
    lines!(
        code,
        "\nconst _: () = ::doudou_rt::codec::require_same_version({version:?}); // Use doudou-rt {version}."
    );
}

/// Emits the route table `ROUTES`, and the `LOOKUP` that searches it.
fn push_routes(service: &Service, code: &mut Code) {
    code.push("\n/// The routes of the service, in the order of the trait.");
    code.push("pub const ROUTES: &[::doudou_rt::Route] = &[");
    for method in &service.methods {
        lines!(code, "{},", route(service, method));
    }
    code.push(
        "];

        /// Finds the route and the path parameters of a request.
        static LOOKUP: ::doudou_rt::codec::Lookup = ::doudou_rt::codec::Lookup::new(ROUTES);",
    );
}

/// Returns the expression for a method's entry in `ROUTES`.
fn route(service: &Service, method: &Method) -> String {
    let name = &method.name;
    let verb = method.verb.as_str();
    let path = method.path.to_string();
    let mut route = format!("::doudou_rt::Route::new({name:?}, {verb:?}, {path:?})");

    if !method.security.is_empty() {
        let schemes: Vec<String> = method.security.iter().map(scheme).collect();
        route.push_str(&format!(".secured(&[{}], &{:?})", schemes.join(", "), method.roles));
        route.push_str(errors::with_variants(service));
    }
    if !method.scopes.is_empty() {
        route.push_str(&format!(".scoped(&{:?})", method.scopes));
    }
    if method.anonymous {
        route.push_str(".or_anonymous()");
    }

    let annotations = annotations(method);
    if !annotations.is_empty() {
        route.push_str(&format!(".annotated(&{annotations:?})"));
    }
    if method.is_exposed() {
        route.push_str(".exposed()");
    }
    route
}

/// Lists the keys and values of a route's annotations: the user's own, then those by which the
/// runtime learns of `#[callers]`, `#[undecided_access]` and `#[limit]`.
fn annotations(method: &Method) -> Vec<(String, String)> {
    let mut annotations = method.annotations.clone();
    for caller in &method.callers {
        annotations.push(("#[callers]".to_owned(), caller.clone()));
    }
    if method.is_undecided {
        annotations.push(("#[undecided_access]".to_owned(), String::new()));
    }

    let highest_limit = method.params.iter().filter_map(|param| param.limit).max();
    if let Some(limit) = highest_limit
        && limit > DEFAULT_BODY_LIMIT
    {
        annotations.push(("#[limit]".to_owned(), limit.to_string()));
    }
    annotations
}
