//! Generates the server: the route table and the dispatch of requests to methods.
//!
//! Coroutines are expensive to compile, and the cost of one grows faster than its size. Decoding
//! and encoding are therefore plain functions, and methods share coroutines in small groups.
//! These coroutines aren't nested, because each level would copy the response.
//!
//! One coroutine per method would cost 5 to 6 ms each in `cargo check`. For the same reason, the
//! calls of a client share one boxed future type.
//!
//! A request is authenticated first, then its body is read, and then its parameters are decoded, so
//! that one function reads all bodies. A multipart form is read after the parameters, because it
//! may be large.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use super::fields::{self, Table};
use super::{Products, decode, envelope, error_format, idempotency, replies, survey, wire_names};
use crate::model::names::unique;
use crate::model::{BodyFormat, Method, Place, Scheme, Service, Type};

/// Number of methods that share a coroutine.
const GROUP: usize = 16;

/// The default of `GDD_BODY_LIMIT`, in bytes. The server warns if it caps a higher `#[limit]`.
const DEFAULT_BODY_LIMIT: u64 = 10 << 20;

/// The result for a request without a method.
const NOT_FOUND: &str = "Err(::doudou_rt::codec::RouteError::NotFound.into())";

/// The function of `Service` that returns the tables of gRPC.
const RPCS: &str =
    "\n\nfn rpcs() -> ::core::option::Option<&'static ::doudou_rt::grpc::Rpcs> {\nSome(&RPCS)\n}";

/// Methods of prelude traits that would make `service.name(…)` ambiguous.
const PRELUDE_METHODS: [&str; 5] = ["clone", "clone_into", "into", "to_owned", "try_into"];

/// The name of the server's type.
pub(crate) fn type_name(service: &Service) -> String {
    format!("{}Server", service.name)
}

pub(super) fn emit(service: &Service, products: &Products, code: &mut Code) {
    push_routes(service, code);
    let server = Server::of(service);
    server.push_operations(code);
    server.push_type(products, code);
    server.push_service(products, code);
    push_body_kinds(service, code);
    fields::emit(service, code);
    super::rules::with_garde(service, code, |code| {
        wire_names::emit(service, code);
        survey::emit(service, code);
    });
    if service.methods.is_empty() {
        server.push_group(0, &[], code);
    }
    for (number, methods) in service.methods.chunks(GROUP).enumerate() {
        server.push_group(number, methods, code);
    }
    for method in &service.methods {
        decode::emit(service, method, code);
        replies::encode::push_function(service, method, code);
    }
}

fn push_routes(service: &Service, code: &mut Code) {
    code.push("\n/// The routes of the service, in the order of the trait.");
    code.push("pub const ROUTES: &[::doudou_rt::Route] = &[");
    for method in &service.methods {
        let name = &method.name;
        let verb = method.verb.as_str();
        let path = method.path.to_string();
        let mut route = format!("::doudou_rt::Route::new({name:?}, {verb:?}, {path:?})");
        if !method.security.is_empty() {
            let schemes: Vec<String> = method.security.iter().map(scheme).collect();
            let schemes = schemes.join(", ");
            let roles = &method.roles;
            route.push_str(&format!(".secured(&[{schemes}], &{roles:?})"));
        }
        if !method.scopes.is_empty() {
            route.push_str(&format!(".scoped(&{:?})", method.scopes));
        } else if service.has_edition && method.accepts_keys() {
            route.push_str(".refusing_scoped_keys()");
        }
        if method.anonymous {
            route.push_str(".or_anonymous()");
        }
        let callers = method.callers.iter().map(|name| ("#[callers]".to_owned(), name.clone()));
        let limit = method.params.iter().filter_map(|param| param.limit).max();
        let limit = limit.filter(|limit| *limit > DEFAULT_BODY_LIMIT);
        let limit = limit.map(|limit| ("#[limit]".to_owned(), limit.to_string()));
        let annotations = method.annotations.iter().cloned().chain(callers).chain(limit);
        let annotations: Vec<_> = annotations.collect();
        if !annotations.is_empty() {
            route.push_str(&format!(".annotated(&{annotations:?})"));
        }
        if method.is_exposed() {
            route.push_str(".exposed()");
        }
        lines!(code, "{route},");
    }
    code.push(
        "];

        /// Finds the route and the path parameters of a request.
        static LOOKUP: ::doudou_rt::codec::Lookup = ::doudou_rt::codec::Lookup::new(ROUTES);",
    );
}

pub(super) fn scheme(scheme: &Scheme) -> String {
    match scheme {
        Scheme::Basic => "::doudou_rt::Scheme::Basic".to_owned(),
        Scheme::Bearer => "::doudou_rt::Scheme::Bearer".to_owned(),
        Scheme::Token { prefix } => format!("::doudou_rt::Scheme::Token {{ prefix: {prefix:?} }}"),
        Scheme::ApiKey { place, name } => {
            let place = match *place {
                "query" => "Query",
                "cookie" => "Cookie",
                _ => "Header",
            };
            format!(
                "::doudou_rt::Scheme::ApiKey {{ place: ::doudou_rt::KeyPlace::{place}, name: {name:?} }}"
            )
        }
    }
}

fn push_body_kinds(service: &Service, code: &mut Code) {
    if service.methods.iter().any(takes_body) {
        lines!(
            code,
            "\n/// The kind of request body that each method expects.\nconst BODY_KINDS: [::doudou_rt::codec::BodyKind; {}] = [",
            service.methods.len()
        );
        for method in &service.methods {
            lines!(code, "::doudou_rt::codec::BodyKind::{},", body_kind(method));
        }
        code.push("];");
    }
}

/// Whether the body is buffered before the parameters are decoded.
fn takes_body(method: &Method) -> bool {
    body_kind(method) != "NOTHING"
}

fn body_kind(method: &Method) -> String {
    let taken = method.params.iter().find_map(|param| match param.place {
        Place::Body if param.takes_parts() => None,
        // The decoding function checks declared media types.
        Place::Body if !param.media_types.is_empty() => Some(("ANY_JSON", param.limit)),
        Place::Body if param.is_optional_body() => Some(("OPTIONAL_JSON", param.limit)),
        Place::Body => Some(("JSON", param.limit)),
        Place::Form => Some(("FORM", None)),
        Place::Text if param.media_types.is_empty() => Some(("TEXT", param.limit)),
        Place::Text | Place::Bytes => Some(("BYTES", param.limit)),
        _ => None,
    });
    match taken {
        None => "NOTHING".to_owned(),
        Some((content, None)) => content.to_owned(),
        Some((content, Some(limit))) => format!("{content}.at_most({limit})"),
    }
}

/// The properties of the generated server type.
struct Server<'a> {
    service: &'a Service,
    name: String,
    /// Whether any method requires authentication.
    secured: bool,
    /// Whether any method takes a `Context`.
    contexts: bool,
    /// Maximum number of path parameters in a route.
    captures: usize,
    /// The type parameters: `S` or `S, A`.
    generics: &'static str,
    /// The `where` clause for the type parameters.
    bounds: String,
    /// The name of the index constant of each method.
    operations: Vec<String>,
}

impl<'a> Server<'a> {
    fn of(service: &'a Service) -> Self {
        let secured = service.is_secured();
        let caller = service.caller().map(|caller| format!("<Principal = {caller}>"));
        let auth = format!("\nA: ::doudou_rt::Authenticate{},", caller.unwrap_or_default());
        let mut taken = BTreeSet::new();
        let operations =
            service.methods.iter().map(|method| unique(&method.name.to_uppercase(), &mut taken));
        Self {
            operations: operations.collect(),
            service,
            name: type_name(service),
            secured,
            contexts: service.methods.iter().any(|method| method.context.is_some()),
            captures: service
                .methods
                .iter()
                .map(|method| method.path.params().count())
                .max()
                .unwrap_or_default(),
            generics: if secured { "S, A" } else { "S" },
            bounds: format!(
                "where\nS: {},{}{}",
                service.rust,
                if secured { &auth } else { "" },
                idempotency::bounds(service)
            ),
        }
    }

    fn push_type(&self, products: &Products, code: &mut Code) {
        let Self { service, name: server, generics, .. } = self;
        let name = &service.name;
        let rust = &service.rust;
        lines!(code, "\n/// Serves an implementation of [`{name}`]({rust}) over HTTP.");
        products.push_attributes(code, server);
        lines!(
            code,
            "#[derive(Debug)]\npub struct {server}<{generics}> {{\nservice: ::std::sync::Arc<S>,"
        );
        if self.secured {
            code.push("auth: ::std::sync::Arc<A>,");
        }
        lines!(code, "}}\n\nimpl<{generics}> {server}<{generics}> {{");
        if self.secured {
            code.push(
                "/// Creates a server for `service` that authenticates callers with `auth`.
                pub fn new(service: S, auth: A) -> Self {
                Self::from((::std::sync::Arc::new(service), ::std::sync::Arc::new(auth)))
                }",
            );
        } else {
            code.push(
                "/// Creates a server for `service`.
                pub fn new(service: S) -> Self {
                Self::from(::std::sync::Arc::new(service))
                }",
            );
        }
        let (parts, pattern, clone) = if self.secured {
            (
                "(::std::sync::Arc<S>, ::std::sync::Arc<A>)",
                "(service, auth)",
                "(::std::sync::Arc::clone(&self.service), ::std::sync::Arc::clone(&self.auth))",
            )
        } else {
            ("::std::sync::Arc<S>", "service", "::std::sync::Arc::clone(&self.service)")
        };
        let fields = if self.secured { "service, auth" } else { "service" };
        let enable = if error_format::is_used(service) {
            "::doudou_rt::codec::ErrorFormat::enable();\n"
        } else {
            ""
        };
        lines!(
            code,
            "}}

            impl<{generics}> ::core::convert::From<{parts}> for {server}<{generics}> {{
                fn from({pattern}: {parts}) -> Self {{
                    {enable}Self {{ {fields} }}
                }}
            }}

            impl<{generics}> ::core::clone::Clone for {server}<{generics}> {{
                fn clone(&self) -> Self {{
                    Self::from({clone})
                }}
            }}"
        );
    }

    fn push_service(&self, products: &Products, code: &mut Code) {
        let Self { service, name: server, generics, bounds, .. } = self;
        lines!(
            code,
            "
            impl<{generics}> ::doudou_rt::Service for {server}<{generics}>
            {bounds}
            {{
                const IS_GENERATED: bool = true;{only_json}

                fn descriptions() -> impl ::core::iter::Iterator<Item = ::doudou_rt::Description> {{
                    ::std::iter::once(::doudou_rt::Description {{
                        name: {name:?},
                        routes: ROUTES,
                        openapi: {openapi},
                        peer: {peer},
                    }})
                }}

                fn route(method: &::doudou_rt::http::Method, path: &str) -> ::core::option::Option<usize> {{
                    LOOKUP.route(method, path)
                }}{error_format}{tools}{rpcs}

                fn call(
                    self,
                    request: ::doudou_rt::http::Request<::doudou_rt::Body>,
                ) -> impl ::core::future::Future<Output = ::doudou_rt::Response> + ::core::marker::Send {{
                    let (parts, body) = request.into_parts();
                    self.call_routed(None, parts, body)
                }}

                #[inline]
                fn call_routed(
                    &self,
                    route: ::core::option::Option<usize>,
                    parts: ::doudou_rt::http::request::Parts,
                    body: ::doudou_rt::Body,
                ) -> ::doudou_rt::tower::BoxFuture<::doudou_rt::Response> {{
                    {dispatch}
                }}
            }}

            impl<{generics}, B> ::doudou_rt::tower::Service<::doudou_rt::http::Request<B>> \
                for {server}<{generics}>
            {bounds}
                B: ::doudou_rt::RequestBody,
            {{
                type Response = ::doudou_rt::Response;
                type Error = ::std::convert::Infallible;
                type Future = ::doudou_rt::tower::BoxFuture<::core::result::Result<Self::Response, Self::Error>>;

                fn poll_ready(
                    &mut self,
                    _: &mut ::std::task::Context<'_>,
                ) -> ::std::task::Poll<::core::result::Result<(), Self::Error>> {{
                    ::std::task::Poll::Ready(Ok(()))
                }}

                fn call(&mut self, request: ::doudou_rt::http::Request<B>) -> Self::Future {{
                    ::doudou_rt::tower::call(self.clone(), request)
                }}
            }}",
            name = service.name,
            only_json = if sends_only_json(service) { "\nconst SENDS_ONLY_JSON: bool = true;" } else { "" },
            error_format = error_format::service_function(service),
            tools = super::tools::service_function(service),
            dispatch = self.dispatch(),
            rpcs = if service.has_rpcs { RPCS } else { "" },
            openapi = if products.openapi { "Some(OPENAPI)" } else { "None" },
            peer = self.contexts || self.secured,
        );
    }

    /// Returns the statements that pass a request to its group of methods.
    fn dispatch(&self) -> String {
        let call = |number| format!("serve_{number}(self, route, parts, body)");
        let last = self.service.methods.len().saturating_sub(1) / GROUP;
        if last == 0 {
            return call(0);
        }
        let arms: String = (0..last).map(|at| format!("{at} => {},\n", call(at))).collect();
        format!(
            "let route = route.or_else(|| LOOKUP.route(&parts.method, parts.uri.path()));
            // Any group can refuse a request without a route.
            match route.unwrap_or(0) / {GROUP} {{
                {arms}_ => {},
            }}",
            call(last)
        )
    }

    /// Emits the function that returns the coroutine for one group of methods.
    fn push_group(&self, number: usize, methods: &[Method], code: &mut Code) {
        let Self { service, name: server, generics, bounds, .. } = self;
        match methods.first().zip(methods.last()) {
            Some((Method { name: first, .. }, Method { name: last, .. })) => {
                lines!(code, "\n/// Calls one of the methods from `{first}` to `{last}`.");
            }
            None => code.push("\n/// Refuses a request, because the service has no methods."),
        }
        if *service.deprecated.get_or_init(|| service.is_deprecated()) {
            code.push("#[allow(deprecated)]");
        }
        let reads = methods
            .iter()
            .any(|method| takes_body(method) || is_multipart(method) || has_query(service, method));
        let (before, after) = match service.invalid_status {
            400 => (String::new(), ""),
            status => (format!("::doudou_rt::codec::with_invalid_status({status}, "), ")"),
        };
        let (before, after) = if service.is_lenient {
            (format!("::doudou_rt::imported::with_chosen_status({before}"), format!("{after})"))
        } else {
            (before, after.to_owned())
        };
        let mut format = error_format::of_request(service, "route");
        let (before, after, choose) = if service.envelope.is_some() {
            let local = envelope::LOCAL;
            let choose =
                format!("\nlet {local} = ENVELOPE.unless_bridged(&head);\nlet format = {format};");
            format = "format".to_owned();
            (format!("::doudou_rt::envelope::scope({before}"), format!("{after})"), choose)
        } else {
            (before, after, String::new())
        };
        let find = "\nlet route = route.or_else(|| LOOKUP.route(&head.method, head.uri.path()));";
        let find = if error_format::depends_on_route(service) { find } else { "" };
        lines!(
            code,
            "#[inline]
            fn serve_{number}<{generics}>(
                server: &{server}<{generics}>,
                route: ::core::option::Option<usize>,
                mut head: ::doudou_rt::http::request::Parts,
                mut body: ::doudou_rt::Body,
            ) -> ::doudou_rt::tower::BoxFuture<::doudou_rt::Response>
            {bounds}
            {{
                let server = ::core::clone::Clone::clone(server);{find}{choose}
                ::doudou_rt::tower::allocate().respond({format}, {before}async move {{
                    let ({}service, parts, {}body) = (&*server.service, &mut head, &mut body);",
            unused_unless(!methods.is_empty()),
            unused_unless(reads),
        );
        if methods.is_empty() {
            lines!(code, "LOOKUP.operation(route, parts)?;\n{NOT_FOUND}");
        } else {
            self.push_admission(methods, code);
            self.push_unread_body(number * GROUP, methods, code);
            self.push_match(number * GROUP, methods, code);
        }
        lines!(code, "}}){after}\n}}");
    }

    /// Emits the steps before a method: finding its route, authentication and reading the body.
    fn push_admission(&self, methods: &[Method], code: &mut Code) {
        if self.captures > 0 {
            // The captures borrow from a copy of the path while `parts` is borrowed mutably.
            lines!(
                code,
                "let mut path = None;
                let (operation, {}captures) = LOOKUP.resolve::<{}>(route, parts, &mut path)?;",
                unused_unless(methods.iter().any(|method| method.path.params().next().is_some())),
                self.captures
            );
        } else {
            code.push("let operation = LOOKUP.operation(route, parts)?;");
        }
        if methods.iter().any(|method| !method.callers.is_empty()) {
            lines!(
                code,
                "::doudou_rt::with_identity! {{
                    ::doudou_rt::identity::admit({:?}, ::doudou_rt::codec::entry(ROUTES, operation), parts)?;
                }}",
                self.service.callee()
            );
        }
        if self.secured {
            let is_used = methods.iter().any(|method| knows_caller(method) || scopes_keys(method));
            let caller = format!("{}caller", unused_unless(is_used));
            let call = if methods.iter().any(|method| is_secured_stream(self.service, method)) {
                format!("({caller}, validity) = ::doudou_rt::codec::admit_with_validity")
            } else {
                format!("{caller} = ::doudou_rt::codec::admit")
            };
            code.push("let route = ::doudou_rt::codec::entry(ROUTES, operation);");
            lines!(code, "let {call}(&*server.auth, route, parts).await?;");
        }
        let mut kind = "*::doudou_rt::codec::entry(&BODY_KINDS, operation)".to_owned();
        if self.service.has_rpcs {
            let is_used = methods
                .iter()
                .any(|method| takes_body(method) || method.writes_message(self.service));
            lines!(
                code,
                "let {}rpc = ::doudou_rt::grpc::Call::of(parts)?;",
                unused_unless(is_used)
            );
            kind = format!("rpc.kind({kind})");
        }
        if methods.iter().any(takes_body) {
            lines!(
                code,
                "let bytes = ::doudou_rt::codec::read({kind}, &parts.headers, body).await?;"
            );
        }
    }

    /// Emits the check of a body that is sent to a method with only query parameters.
    fn push_unread_body(&self, first: usize, methods: &[Method], code: &mut Code) {
        let mut arms = String::new();
        for (method, operation) in methods.iter().zip(&self.operations[first..]) {
            if !takes_body(method) && !is_multipart(method) && has_query(self.service, method) {
                let table = Table::of_pairs(self.service, method).path();
                arms += &format!("operation::{operation} => Some(&{table}),\n");
            }
        }
        if !arms.is_empty() {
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
    }

    /// Emits the calls of a group's methods, of which the first has the index `first`.
    fn push_match(&self, first: usize, methods: &[Method], code: &mut Code) {
        let has_answers = methods.iter().any(|method| is_answer(self.service, method));
        code.push(if has_answers { "let answer = match operation {" } else { "match operation {" });
        for (at, method) in methods.iter().enumerate() {
            lines!(code, "operation::{} => {{", self.operations[first + at]);
            let response = self.push_call(method, code);
            if has_answers && !is_answer(self.service, method) {
                lines!(code, "return {response};\n}}");
            } else {
                lines!(code, "{response}\n}}");
            }
        }
        lines!(code, "_ => {NOT_FOUND},");
        code.push(if has_answers { "};\nOk(answer?.into_response(head.headers))" } else { "}" });
    }

    /// Emits a named constant for the index of each method in `ROUTES`.
    fn push_operations(&self, code: &mut Code) {
        if self.operations.is_empty() {
            return;
        }
        code.push("\n/// The index of each method in `ROUTES`.\nmod operation {");
        for (index, name) in self.operations.iter().enumerate() {
            lines!(code, "pub(super) const {name}: usize = {index};");
        }
        code.push("}");
    }

    /// Emits the call of a method, and returns the expression that encodes its result.
    fn push_call(&self, method: &Method, code: &mut Code) -> String {
        const CODEC: &str = "::doudou_rt::codec";
        let Method { name, ident, status, .. } = method;
        let encode = format!("encode_{name}");
        let mut locals = vec!["service", "parts", &encode];
        let rpc = method.writes_message(self.service).then_some("rpc");
        locals.extend(rpc);
        locals.extend(method.has_envelope.then_some(envelope::LOCAL));
        if method.context.is_some() {
            locals.extend(["caller", "context", "headers", "operation"]);
        }
        let has_events = method.may_send(self.service, BodyFormat::Events);
        if has_events {
            locals.push("subscriber");
            lines!(code, "let Some(subscriber) = {CODEC}::Subscriber::of(&parts.headers) else {{");
            lines!(code, "return Ok({CODEC}::Subscriber::finished());\n}};");
        }
        let mut headers = method.params.iter().filter(|param| param.place == Place::Header);
        if has_events && headers.any(|param| param.wire.eq_ignore_ascii_case("last-event-id")) {
            code.push("let subscriber = subscriber.resumable();");
        }
        if is_secured_stream(self.service, method) {
            code.push("let subscriber = subscriber.during(validity, &server.auth, route, parts);");
        }
        if method.idempotency_key.is_some() {
            locals.push(idempotency::LOCAL);
            let body = if takes_body(method) { "&bytes" } else { "&[]" };
            idempotency::push_key(self.service, method, body, code);
        }
        let mut values = decode::push_bindings(self.service, method, &locals, code);
        if method.context.is_some() {
            let principal = if !knows_caller(method) {
                "()"
            } else if method.anonymous {
                "caller"
            } else {
                "::doudou_rt::codec::known(caller)?"
            };
            if is_download(self.service, method) {
                code.push("let headers = parts.headers.clone();");
            }
            let arguments =
                format!("::doudou_rt::codec::entry(ROUTES, operation), parts, {principal}");
            lines!(code, "let context = ::doudou_rt::Context::new({arguments});");
            values.insert(0, "context".to_owned());
        }
        let function = if PRELUDE_METHODS.contains(&&**name) {
            values.insert(0, "service".to_owned());
            format!("{}::{ident}", self.service.rust)
        } else {
            format!("service.{ident}")
        };
        let call = format!("{function}({})", values.join(", "));
        let output = "result.map_err(::doudou_rt::codec::failed)?";
        let headers = if method.context.is_some() { "&headers" } else { "&parts.headers" };
        let mut response = match method.output.as_ref().map(|output| &output.ty) {
            None => format!("{CODEC}::Answer::empty({status}, result)"),
            Some(Type::Download) => {
                format!("{CODEC}::download(&parts.method, {headers}, {status}, {output})")
            }
            Some(Type::Events(_)) if rpc.is_some() => {
                format!("rpc.events(subscriber, {status}, {output})")
            }
            Some(Type::Events(_)) => format!("subscriber.events({status}, {output})"),
            Some(_) if method.reply(self.service).is_some() => {
                let mut arguments = vec![output];
                if is_download(self.service, method) {
                    arguments.extend(["&parts.method", headers]);
                }
                arguments.extend(has_events.then_some("subscriber"));
                arguments.extend(rpc);
                format!("{encode}({})", arguments.join(", "))
            }
            Some(_) if rpc.is_some() => format!("rpc.answer({status}, result, parts)"),
            Some(_) => format!("{CODEC}::Answer::json({status}, result)"),
        };
        if is_plain(self.service, method) && !is_answer(self.service, method) && rpc.is_none() {
            response =
                format!("Ok({response}?.into_response(::doudou_rt::http::HeaderMap::new()))");
        }
        if method.has_envelope {
            response = format!("{response}.map(|response| {})", envelope::wrap("response"));
        }
        if method.idempotency_key.is_none() {
            lines!(code, "let result = {call}.await;");
            return response;
        }
        idempotency::run(&call, &response)
    }
}

fn has_query(service: &Service, method: &Method) -> bool {
    !Table::of_pairs(service, method).params.is_empty()
}

fn is_multipart(method: &Method) -> bool {
    method.params.iter().any(|param| param.place == Place::Part || param.takes_parts())
}

fn is_download(service: &Service, method: &Method) -> bool {
    method.may_send(service, BodyFormat::Download)
}

fn is_secured_stream(service: &Service, method: &Method) -> bool {
    !method.security.is_empty() && method.may_send(service, BodyFormat::Events)
}

/// Whether no method sends a file, bytes or text.
fn sends_only_json(service: &Service) -> bool {
    let raw = [BodyFormat::Download, BodyFormat::Bytes, BodyFormat::Text];
    !service.methods.iter().any(|method| raw.iter().any(|&format| method.may_send(service, format)))
}

/// Whether the method's arm gives an `Answer` instead of a response.
fn is_answer(service: &Service, method: &Method) -> bool {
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

/// Returns the prefix of a variable's name.
fn unused_unless(is_used: bool) -> &'static str {
    if is_used { "" } else { "_" }
}

/// Whether the method keeps idempotency keys per caller.
fn scopes_keys(method: &Method) -> bool {
    method.idempotency_key.is_some() && !method.security.is_empty()
}

fn knows_caller(method: &Method) -> bool {
    method.context.as_deref().is_some_and(|caller| caller != "()")
}
