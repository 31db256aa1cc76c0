//! Generates the dispatch of requests to methods.
//!
//! Coroutines are expensive to compile, and the cost of one grows faster than its size. Decoding
//! and encoding are therefore plain functions, and methods share coroutines in small groups.
//! These coroutines aren't nested, because each level would copy the response.
//!
//! Each group has a module, because rustc reuses or recompiles the machine code of a module as a
//! whole. The edit of a handler then recompiles only its own group.
//!
//! One coroutine per method would cost 5 to 6 ms each in `cargo check`. For the same reason, the
//! calls of a client share one boxed future type.
//!
//! A request is authenticated first, then its body is read, and then its parameters are decoded, so
//! that one function reads all bodies. A multipart form is read after the parameters, because it
//! may be large.

use std::collections::BTreeSet;

use super::body_kinds::buffers_body;
use super::code::{Code, lines};
use super::fields::Table;
use super::server_call::{gives_answer, is_secured_stream, push_call, takes_principal};
use super::server_type::Server;
use super::{envelope, error_format};
use crate::model::names::unique;
use crate::model::{Method, Place, Service};

/// Number of methods that share a coroutine.
const GROUP_SIZE: usize = 16;

/// The result for a request without a method.
const NOT_FOUND: &str = "Err(::doudou_rt::codec::RouteError::NotFound.into())";

/// Returns the statements that pass a request to the function of its group of methods.
pub(super) fn group_selection(service: &Service) -> String {
    let call = |number: usize| format!("group_{number}::serve(self, route, parts, body)");
    let last_group = service.methods.len().saturating_sub(1) / GROUP_SIZE;
    if last_group == 0 {
        return call(0);
    }

    let mut arms = String::new();
    for number in 0..last_group {
        arms += &format!("{number} => {},\n", call(number));
    }
    format!(
        "let route = route.or_else(|| LOOKUP.route(&parts.method, parts.uri.path()));
        // Any group can refuse a request without a route.
        match route.unwrap_or(0) / {GROUP_SIZE} {{
            {arms}_ => {},
        }}",
        call(last_group)
    )
}

/// Writes the modules `group_0`, `group_1` and so on, each with the function `serve` for its methods.
pub(super) struct Dispatch<'a> {
    server: &'a Server<'a>,
    /// Maximum number of path parameters in a route.
    max_captures: usize,
    /// For each method, the name of the constant for its index.
    operations: Vec<String>,
}

/// The methods that share one coroutine.
struct Group<'a> {
    /// The position among the groups, which is part of the module's name.
    number: usize,
    methods: &'a [Method],
    /// For each of the methods, the name of the constant for its index.
    operations: &'a [String],
}

impl<'a> Dispatch<'a> {
    pub(super) fn new(server: &'a Server<'a>) -> Self {
        let methods = &server.service.methods;
        let max_captures =
            methods.iter().map(|method| method.path.params().count()).max().unwrap_or_default();

        // The names of two methods may differ only in letter case.
        let mut taken = BTreeSet::new();
        let operations =
            methods.iter().map(|method| unique(&method.name.to_uppercase(), &mut taken)).collect();
        Self { server, max_captures, operations }
    }

    /// Emits a named constant for the index of each method in `ROUTES`.
    pub(super) fn push_operations(&self, code: &mut Code) {
        if self.operations.is_empty() {
            return;
        }
        code.push("\n/// The index of each method in `ROUTES`.\nmod operation {");
        for (index, name) in self.operations.iter().enumerate() {
            lines!(code, "pub(super) const {name}: usize = {index};");
        }
        code.push("}");
    }

    /// Emits the function of each group.
    pub(super) fn push_groups(&self, code: &mut Code) {
        let all_methods = &self.server.service.methods;
        // `group_selection` always calls `group_0`, so a service without methods has an empty group.
        if all_methods.is_empty() {
            self.push_group(&Group { number: 0, methods: &[], operations: &[] }, code);
        }

        let chunks = all_methods.chunks(GROUP_SIZE).zip(self.operations.chunks(GROUP_SIZE));
        for (number, (methods, operations)) in chunks.enumerate() {
            self.push_group(&Group { number, methods, operations }, code);
        }
    }

    /// Emits the function that returns the coroutine for one group of methods.
    fn push_group(&self, group: &Group<'_>, code: &mut Code) {
        let Server { service, name: server, generics, bounds, .. } = self.server;
        let Group { number, methods, .. } = *group;
        // With `.module("super::svc")`, the user's paths are relative to the parent of this module.
        let bounds = bounds.replace(" super::", " super::super::");
        lines!(code, "\nmod group_{number} {{\n::doudou_rt::use_parent!();");
        if let (Some(first), Some(last)) = (methods.first(), methods.last()) {
            lines!(
                code,
                "\n/// Calls one of the methods from `{}` to `{}`.",
                first.name,
                last.name
            );
        } else {
            code.push("\n/// Refuses a request, because the service has no methods.");
        }
        if *service.deprecated.get_or_init(|| service.is_deprecated()) {
            code.push("#[allow(deprecated)]");
        }

        let ErrorFormatChoice { statements, format } = ErrorFormatChoice::of(service);
        let scopes = scopes_around_coroutine(service);
        let open_scopes = scopes.concat();
        let close_scopes = ")".repeat(scopes.len());
        let service_variable = variable_name("service", !methods.is_empty());
        let uses_body = methods.iter().any(|method| {
            buffers_body(method) || is_multipart(method) || has_query(service, method)
        });
        let body_variable = variable_name("body", uses_body);
        lines!(
            code,
            "#[inline]
            pub(super) fn serve<{generics}>(
                server: &{server}<{generics}>,
                route: ::core::option::Option<usize>,
                mut head: ::doudou_rt::http::request::Parts,
                mut body: ::doudou_rt::Body,
            ) -> ::doudou_rt::tower::BoxFuture<::doudou_rt::Response>
            {bounds}
            {{
                let server = ::core::clone::Clone::clone(server);{statements}
                ::doudou_rt::tower::allocate().respond({format}, {open_scopes}async move {{
                    let ({service_variable}, parts, {body_variable}) = (&*server.service, &mut head, &mut body);"
        );

        if methods.is_empty() {
            lines!(code, "LOOKUP.operation(route, parts)?;\n{NOT_FOUND}");
        } else {
            self.push_route_lookup(methods, code);
            push_authentication(self.server, methods, code);
            push_body_read(service, methods, code);
            push_unread_body_check(service, group, code);
            push_match(service, group, code);
        }
        lines!(code, "}}){close_scopes}\n}}\n}}");
    }

    /// Emits the statement that binds `operation`, the index of the requested method. If any route of
    /// the service has path parameters, it also binds their `captures`.
    fn push_route_lookup(&self, methods: &[Method], code: &mut Code) {
        let max_captures = self.max_captures;
        if max_captures == 0 {
            code.push("let operation = LOOKUP.operation(route, parts)?;");
            return;
        }

        let has_path_params = methods.iter().any(|method| method.path.params().next().is_some());
        let captures = variable_name("captures", has_path_params);
        // The captures borrow from a copy of the path while `parts` is borrowed mutably.
        lines!(
            code,
            "let mut path = None;
            let (operation, {captures}) = LOOKUP.resolve::<{max_captures}>(route, parts, &mut path)?;"
        );
    }
}

/// The code that chooses the format of a request's errors before its coroutine is created.
struct ErrorFormatChoice {
    /// The statements that must come first, each after a line break.
    statements: String,
    /// The expression for the format.
    format: String,
}

impl ErrorFormatChoice {
    fn of(service: &Service) -> Self {
        let mut statements = String::new();
        if error_format::depends_on_route(service) {
            statements +=
                "\nlet route = route.or_else(|| LOOKUP.route(&head.method, head.uri.path()));";
        }

        let format = error_format::of_request(service, "route");
        if service.envelope.is_none() {
            return Self { statements, format };
        }

        // With an envelope, the expression reads this variable, and so do the calls of the methods.
        let local = envelope::LOCAL;
        statements += &format!("\nlet {local} = ENVELOPE.unless_bridged(&head);");
        statements += &format!("\nlet format = {format};");
        Self { statements, format: "format".to_owned() }
    }
}

/// Lists the calls that wrap a group's coroutine, outermost first. Each is open: it lacks its last
/// argument and its closing parenthesis.
fn scopes_around_coroutine(service: &Service) -> Vec<String> {
    let mut scopes = Vec::new();
    if service.envelope.is_some() {
        // Lets a method call `set_message`.
        scopes.push("::doudou_rt::envelope::scope(".to_owned());
    }
    if service.is_lenient {
        // Lets a method call `set_status`.
        scopes.push("::doudou_rt::imported::with_chosen_status(".to_owned());
    }
    if service.invalid_status != 400 {
        scopes
            .push(format!("::doudou_rt::codec::with_invalid_status({}, ", service.invalid_status));
    }
    scopes
}

/// Emits the check of the calling service for `#[callers]`, and then the authentication for
/// `#[security]`. The latter binds `route` and `caller`, and for event streams also `validity`.
fn push_authentication(server: &Server<'_>, methods: &[Method], code: &mut Code) {
    let service = server.service;
    if methods.iter().any(|method| !method.callers.is_empty()) {
        lines!(
            code,
            "::doudou_rt::with_identity! {{
                ::doudou_rt::identity::admit({:?}, ::doudou_rt::codec::entry(ROUTES, operation), parts)?;
            }}",
            service.callee()
        );
    }
    if !server.is_secured {
        return;
    }

    let uses_caller =
        methods.iter().any(|method| takes_principal(method) || has_keys_per_caller(method));
    let caller = variable_name("caller", uses_caller);
    let (pattern, admit) = if methods.iter().any(|method| is_secured_stream(service, method)) {
        (format!("({caller}, validity)"), "admit_with_validity")
    } else {
        (caller, "admit")
    };
    code.push("let route = ::doudou_rt::codec::entry(ROUTES, operation);");
    lines!(
        code,
        "let {pattern} = ::doudou_rt::codec::{admit}(&*server.auth, route, parts).await?;"
    );
}

/// Emits the statement that reads the request body into `bytes`, if any of the methods buffers one.
/// A server for gRPC first binds `rpc`, the call, which may change the kind of body.
fn push_body_read(service: &Service, methods: &[Method], code: &mut Code) {
    let mut kind = "*::doudou_rt::codec::entry(&BODY_KINDS, operation)".to_owned();
    if service.has_rpcs {
        let uses_rpc =
            methods.iter().any(|method| buffers_body(method) || method.writes_message(service));
        let rpc = variable_name("rpc", uses_rpc);
        lines!(code, "let {rpc} = ::doudou_rt::grpc::Call::of(parts)?;");
        kind = format!("rpc.kind({kind})");
    }

    if methods.iter().any(buffers_body) {
        lines!(code, "let bytes = ::doudou_rt::codec::read({kind}, &parts.headers, body).await?;");
    }
}

/// Emits the check of a body that is sent to a method with only query parameters.
fn push_unread_body_check(service: &Service, group: &Group<'_>, code: &mut Code) {
    let mut arms = String::new();
    for (method, operation) in group.methods.iter().zip(group.operations) {
        if !buffers_body(method) && !is_multipart(method) && has_query(service, method) {
            let table = Table::of_pairs(service, method).path();
            arms += &format!("operation::{operation} => Some(&{table}),\n");
        }
    }
    if arms.is_empty() {
        return;
    }

    lines!(
        code,
        "let in_query = match operation {{
            {arms}_ => None,
        }};
        if let Some(check) = ::doudou_rt::codec::unread_body(in_query, parts, body) {{
            check.await?;
        }}"
    );
}

/// Emits the `match` with one arm for the call of each of a group's methods.
///
/// The arms that give an `Answer` share its conversion to a response, which follows the `match`. If
/// there are such arms, each other arm must `return` its response.
fn push_match(service: &Service, group: &Group<'_>, code: &mut Code) {
    let has_answers = group.methods.iter().any(|method| gives_answer(service, method));
    code.push(if has_answers { "let answer = match operation {" } else { "match operation {" });

    for (method, operation) in group.methods.iter().zip(group.operations) {
        lines!(code, "operation::{operation} => {{");
        let response = push_call(service, method, code);
        if has_answers && !gives_answer(service, method) {
            lines!(code, "return {response};\n}}");
        } else {
            lines!(code, "{response}\n}}");
        }
    }
    lines!(code, "_ => {NOT_FOUND},");

    code.push(if has_answers { "};\nOk(answer?.into_response(head.headers))" } else { "}" });
}

/// Whether a method has named parameters in the query or in a urlencoded form.
fn has_query(service: &Service, method: &Method) -> bool {
    !Table::of_pairs(service, method).params.is_empty()
}

/// Whether a method may read a multipart form.
fn is_multipart(method: &Method) -> bool {
    method.params.iter().any(|param| param.place == Place::Part || param.takes_parts())
}

/// Whether the method keeps idempotency keys per caller.
fn has_keys_per_caller(method: &Method) -> bool {
    method.idempotency_key.is_some() && !method.security.is_empty()
}

/// Returns the name for a generated variable. An unused one starts with `_`, so that rustc doesn't
/// warn of it.
fn variable_name(name: &str, is_used: bool) -> String {
    if is_used { name.to_owned() } else { format!("_{name}") }
}
