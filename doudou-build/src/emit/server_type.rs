//! Generates the server's struct, its constructors and its trait implementations.

use super::code::{Code, lines};
use super::{Products, error_format, idempotency, tools};
use crate::model::{BodyFormat, Method, Service};

/// The function of `Service` that returns the tables of gRPC.
const RPCS: &str =
    "\n\nfn rpcs() -> ::core::option::Option<&'static ::doudou_rt::grpc::Rpcs> {\nSome(&RPCS)\n}";

/// The properties of the generated server type.
pub(super) struct Server<'a> {
    pub(super) service: &'a Service,
    pub(super) name: String,
    /// Whether any method requires authentication. The server then also holds an authenticator `A`.
    pub(super) is_secured: bool,
    /// The type parameters: `S` or `S, A`.
    pub(super) generics: &'static str,
    /// The `where` clause for the type parameters.
    pub(super) bounds: String,
}

/// The pieces of code that depend on whether the server holds an authenticator beside the service.
struct Members {
    /// The names of the struct's fields, separated by commas.
    fields: &'static str,
    /// The type from which `From` builds a server.
    shared_type: &'static str,
    /// The pattern that binds a value of that type to the names of the fields.
    pattern: &'static str,
    /// The expression that clones the fields of `self` into a value of that type.
    cloned: &'static str,
}

const SERVICE_ONLY: Members = Members {
    fields: "service",
    shared_type: "::std::sync::Arc<S>",
    pattern: "service",
    cloned: "::std::sync::Arc::clone(&self.service)",
};

const SERVICE_AND_AUTH: Members = Members {
    fields: "service, auth",
    shared_type: "(::std::sync::Arc<S>, ::std::sync::Arc<A>)",
    pattern: "(service, auth)",
    cloned: "(::std::sync::Arc::clone(&self.service), ::std::sync::Arc::clone(&self.auth))",
};

impl<'a> Server<'a> {
    /// Describes the server of a service. `name` is the name of its type.
    pub(super) fn new(service: &'a Service, name: String) -> Self {
        let is_secured = service.is_secured();
        let generics = if is_secured { "S, A" } else { "S" };

        let mut bounds = format!("where\nS: {},", service.rust);
        if is_secured {
            // If a method takes a `Context<P>`, the authenticator must produce that `P`.
            let principal = match service.caller() {
                Some(principal) => format!("<Principal = {principal}>"),
                None => String::new(),
            };
            bounds += &format!("\nA: ::doudou_rt::Authenticate{principal},");
        }
        bounds += &idempotency::bounds(service);

        Self { service, name, is_secured, generics, bounds }
    }

    /// Emits the struct, with its `new`, `From` and `Clone`.
    pub(super) fn push_type(&self, products: &Products, code: &mut Code) {
        self.push_struct(products, code);
        self.push_new(code);
        self.push_from_and_clone(code);
    }

    /// Emits the struct, with the attributes that the build script adds to it.
    fn push_struct(&self, products: &Products, code: &mut Code) {
        let Self { service, name: server, generics, .. } = self;
        let name = &service.name;
        let rust = &service.rust;
        lines!(code, "\n/// Serves an implementation of [`{name}`]({rust}) over HTTP.");
        products.push_attributes(code, server);
        lines!(
            code,
            "#[derive(Debug)]\npub struct {server}<{generics}> {{\nservice: ::std::sync::Arc<S>,"
        );
        if self.is_secured {
            code.push("auth: ::std::sync::Arc<A>,");
        }
        code.push("}");
    }

    /// Emits the `impl` block with the constructor `new`.
    fn push_new(&self, code: &mut Code) {
        let Self { name: server, generics, .. } = self;
        lines!(code, "\nimpl<{generics}> {server}<{generics}> {{");
        if self.is_secured {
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
        code.push("}");
    }

    /// Emits `From` for the shared values that the server holds, and `Clone`. A derived `Clone` would
    /// need the type parameters to be `Clone` too.
    fn push_from_and_clone(&self, code: &mut Code) {
        let Self { service, name: server, generics, .. } = self;
        let Members { fields, shared_type, pattern, cloned } =
            if self.is_secured { SERVICE_AND_AUTH } else { SERVICE_ONLY };
        // Every server is built by `from`, so this runs before its first request.
        let enable = if error_format::is_used(service) {
            "::doudou_rt::codec::ErrorFormat::enable();\n"
        } else {
            ""
        };
        lines!(
            code,
            "
            impl<{generics}> ::core::convert::From<{shared_type}> for {server}<{generics}> {{
                fn from({pattern}: {shared_type}) -> Self {{
                    {enable}Self {{ {fields} }}
                }}
            }}

            impl<{generics}> ::core::clone::Clone for {server}<{generics}> {{
                fn clone(&self) -> Self {{
                    Self::from({cloned})
                }}
            }}"
        );
    }

    /// Emits the implementations of doudou's `Service` and of tower's. `dispatch` is the body of
    /// `call_routed`.
    pub(super) fn push_service_impls(&self, products: &Products, dispatch: &str, code: &mut Code) {
        self.push_doudou_service(products, dispatch, code);
        self.push_tower_service(code);
    }

    /// Emits the implementation of `doudou_rt::Service`, which the runtime serves.
    fn push_doudou_service(&self, products: &Products, dispatch: &str, code: &mut Code) {
        let Self { service, name: server, generics, bounds, .. } = self;
        let name = &service.name;
        let openapi = if products.openapi { "Some(OPENAPI)" } else { "None" };
        // Only a `Context` and an authenticator read request metadata, such as the peer's address.
        let peer = self.is_secured || service.methods.iter().any(|method| method.context.is_some());

        // Each of these items is empty if the service keeps the trait's default.
        let only_json =
            if sends_only_json(service) { "\nconst SENDS_ONLY_JSON: bool = true;" } else { "" };
        let error_format = error_format::service_function(service);
        let tools = tools::service_function(service);
        let rpcs = if service.has_rpcs { RPCS } else { "" };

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
            }}"
        );
    }

    /// Emits the implementation of tower's `Service`, which delegates to the runtime.
    fn push_tower_service(&self, code: &mut Code) {
        let Self { name: server, generics, bounds, .. } = self;
        lines!(
            code,
            "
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
            }}"
        );
    }
}

/// Whether no method sends a file, bytes or text.
fn sends_only_json(service: &Service) -> bool {
    let other_formats = [BodyFormat::Download, BodyFormat::Bytes, BodyFormat::Text];
    let sends_other_format =
        |method: &Method| other_formats.iter().any(|&format| method.may_send(service, format));
    !service.methods.iter().any(sends_other_format)
}
