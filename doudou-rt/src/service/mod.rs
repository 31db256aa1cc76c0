//! The interface between the server and a service: description, routing and request handling.

pub(crate) mod admission;
#[cfg(any(feature = "grpc", feature = "mcp"))]
pub(crate) mod arguments;
pub(crate) mod auth;
#[cfg(any(feature = "jwt", feature = "logins"))]
pub(crate) mod csrf;
pub(crate) mod hook;
mod route_error;
mod router;
#[cfg(feature = "grpc")]
pub(crate) mod rpc;
#[cfg(feature = "mcp")]
pub(crate) mod tools;
mod tuple;
pub(crate) mod version;

pub use route_error::RouteError;
pub(crate) use router::{Match, Router};

use crate::{Body, BoxError, Scheme};
use bytes::Bytes;
use std::convert::Infallible;
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;

/// The HTTP response of a service.
pub type Response = http::Response<Body>;

/// The future of a service that is called through tower, where the type must have a name.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Memory for a future.
#[derive(Debug)]
pub struct Allocation<F>(Box<MaybeUninit<F>>);

/// Allocates before a future is created, so that the compiler can build it in place. `Box::pin`
/// builds it on the stack and copies it.
#[inline]
pub fn allocate<F>() -> Allocation<F> {
    Allocation(Box::new_uninit())
}

impl<F> Allocation<F> {
    /// Stores the future.
    #[inline]
    pub fn pin(self, future: F) -> Pin<Box<F>> {
        Box::into_pin(Box::write(self.0, future))
    }
}

/// Adapts [`Service::call`] to the signature of a tower service.
pub fn call<S: Service, B: RequestBody>(
    service: S,
    request: http::Request<B>,
) -> BoxFuture<Result<Response, Infallible>> {
    let answer = service.call(request.map(Body::new));
    Box::pin(async move {
        let mut response = answer.await;
        crate::envelope::hide_status(&mut response);
        Ok(response)
    })
}

/// An HTTP method and path of a service, with its attributes from `svc.rs`.
///
/// ```
/// use doudou_rt::{Route, Scheme};
///
/// const ROUTE: Route = Route::new("delete_user", "DELETE", "/user")
///     .secured(&[Scheme::Bearer], &["ADMIN"])
///     .annotated(&[("audit", "strict")]);
/// assert_eq!(ROUTE.annotation("audit"), Some("strict"));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Route {
    /// The name of the trait's method, such as `list_posts`.
    pub name: &'static str,
    /// The HTTP method in capitals, such as `GET`.
    pub method: &'static str,
    /// The path with its parameters in braces, such as `/users/{id}/posts`.
    pub path: &'static str,
    /// Whether the workspace's public address may reach the route: `#[expose]`.
    pub is_exposed: bool,
    /// Accepted authentication schemes, from `#[security(…)]`. Any one is enough. Empty for a
    /// public route.
    pub security: &'static [Scheme],
    /// Whether a secured route also accepts requests without credentials: `#[security(none | …)]`.
    pub anonymous: bool,
    /// Required roles, from `#[roles(…)]`. Any one is enough. If empty, every authenticated caller
    /// is allowed.
    pub roles: &'static [&'static str],
    /// Required scopes, from `#[scopes(…)]`. The caller needs all of them.
    pub scopes: &'static [&'static str],
    /// Key-value pairs from `#[annotation(key = "…")]`, for use by layers.
    pub annotations: &'static [(&'static str, &'static str)],
    /// Whether this is the endpoint of MCP. A method may have the same name and path.
    pub(crate) is_mcp: bool,
    /// Recognises the service's error enums in the error of an `Authenticate`.
    pub(crate) variants: crate::error::Variants,
}

impl Route {
    /// Creates a public route.
    pub const fn new(name: &'static str, method: &'static str, path: &'static str) -> Self {
        Self {
            name,
            method,
            path,
            is_exposed: false,
            security: &[],
            anonymous: false,
            roles: &[],
            scopes: &[],
            annotations: &[],
            is_mcp: false,
            variants: crate::error::Variants(|_| None),
        }
    }

    /// Creates the route of the MCP messages that call no tool.
    #[doc(hidden)]
    pub const fn mcp() -> Self {
        Self { is_mcp: true, ..Self::new("mcp", "POST", "/mcp") }
    }

    /// Requires authentication by one of the schemes and, unless `roles` is empty, one of the
    /// roles.
    #[must_use]
    pub const fn secured(
        self,
        security: &'static [Scheme],
        roles: &'static [&'static str],
    ) -> Self {
        Self { security, roles, ..self }
    }

    /// Sets the function that returns the response for a variant of the service's error enums.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_variants(self, find: fn(&crate::Error) -> Option<crate::Problem>) -> Self {
        Self { variants: crate::error::Variants(find), ..self }
    }

    /// Requires all of these scopes.
    #[must_use]
    pub const fn scoped(self, scopes: &'static [&'static str]) -> Self {
        Self { scopes, ..self }
    }

    /// Makes authentication optional.
    #[must_use]
    pub const fn or_anonymous(self) -> Self {
        Self { anonymous: true, ..self }
    }

    /// Sets the annotations.
    #[must_use]
    pub const fn annotated(self, annotations: &'static [(&'static str, &'static str)]) -> Self {
        Self { annotations, ..self }
    }

    /// Lets the public address reach the route.
    #[must_use]
    pub const fn exposed(self) -> Self {
        Self { is_exposed: true, ..self }
    }

    /// The services that may call, from `#[callers(…)]`. If empty, the caller needn't be a service.
    ///
    /// They are among the annotations, under the key `#[callers]`.
    // A field would make `ServeError` so large that clippy warns in users' programs.
    pub fn callers(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.annotations.iter().filter(|(key, _)| *key == "#[callers]").map(|(_, name)| *name)
    }

    /// The value of an annotation.
    pub fn annotation(&self, key: &str) -> Option<&'static str> {
        self.annotations.iter().find(|(name, _)| *name == key).map(|(_, value)| *value)
    }
}

/// The name, routes and OpenAPI document of a service.
#[derive(Debug, Clone, Copy)]
pub struct Description {
    /// The name of the service, such as `Usersvc`.
    pub name: &'static str,
    /// The routes, in the order of the trait.
    pub routes: &'static [Route],
    /// The OpenAPI document as JSON, if there is one.
    pub openapi: Option<&'static str>,
    /// Whether a method reads request metadata besides its parameters. If so, the server adds the
    /// [`Peer`] extension (one allocation) and any missing `x-request-id` header to each request.
    /// With layers, the header is always added.
    pub peer: bool,
}

/// A request extension with the address of the client or the nearest untrusted proxy. The server
/// adds it if [`Description::peer`] is set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Peer(pub SocketAddr);

/// A response extension that marks the 500 after a panic of the service.
#[derive(Clone)]
pub(crate) struct Panicked;

/// A body that can be sent to a service: any [`http_body::Body`] of [`Bytes`] whose errors can be
/// boxed.
///
/// A [`BodyError`](crate::codec::BodyError) while reading gives a 413 or 408. Any other error gives
/// a 400.
pub trait RequestBody:
    http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static
{
}

impl<B> RequestBody for B where
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static
{
}

/// A service that answers HTTP requests. The generated `…Server` types implement it.
///
/// A tuple of services is a service too: `Server::new((users, posts))` serves both. The first
/// service with a matching route handles a request. A shared path allows the methods of all
/// services.
///
/// The server's layers apply to all services of a tuple, and each trait has its own OpenAPI
/// document. Two services may use the same path with different HTTP methods, but startup fails if
/// one service makes a route of a later service unreachable.
///
/// A clone is another handle to the same service and is cheap.
///
#[doc = include_str!("grpc.md")]
///
#[doc = include_str!("tools.md")]
#[diagnostic::on_unimplemented(
    message = "`{Self}` doesn't answer HTTP requests",
    label = "not a server",
    note = "wrap the implementation of your trait in the generated server, as in \
            `UsersvcServer::new(service)`; several servers go into a tuple"
)]
pub trait Service: Clone + Send + Sync + 'static {
    /// Whether doudou-build wrote this implementation. It then matches only its declared routes.
    #[doc(hidden)]
    const IS_GENERATED: bool = false;

    /// Whether all successful responses are JSON or empty. Copying such a body costs little
    /// compared with encoding it.
    #[doc(hidden)]
    const SENDS_ONLY_JSON: bool = false;

    /// Returns one description per contained service.
    fn descriptions() -> impl Iterator<Item = Description>;

    /// Returns the index of the matching route among the [routes](Description::routes) of all
    /// descriptions. Returns `None` for a 404, a 405 or an OPTIONS request.
    fn route(method: &http::Method, path: &str) -> Option<usize>;

    /// Returns the matching route, so that layers can read its roles and annotations.
    ///
    /// It costs a look-up, as [`route`](Self::route) does.
    fn find(method: &http::Method, path: &str) -> Option<&'static Route> {
        let index = Self::route(method, path)?;
        Self::descriptions().flat_map(|description| description.routes).nth(index)
    }

    /// Returns the error format of the service that is responsible for a request.
    #[doc(hidden)]
    fn envelope(_method: &http::Method, _path: &str) -> Option<crate::error::ErrorFormat> {
        None
    }

    /// Returns the methods with `#[tool]`.
    #[cfg(feature = "mcp")]
    #[doc(hidden)]
    fn tools(&self) -> Option<tools::Tools> {
        None
    }

    /// Returns the gRPC form of the service.
    #[cfg(feature = "grpc")]
    #[doc(hidden)]
    fn rpcs() -> Option<&'static rpc::Rpcs> {
        None
    }

    /// Handles a request. Errors are returned as responses.
    ///
    /// Takes `self` by value so that the future borrows nothing. Dropping the future cancels the
    /// work at its current await point.
    fn call(self, request: http::Request<Body>) -> impl Future<Output = Response> + Send;

    /// Like [`call`](Self::call), for a request that [`route`](Self::route) has matched. A tuple
    /// then need not search its remaining services again at every level.
    #[doc(hidden)]
    fn call_matched(self, request: http::Request<Body>) -> impl Future<Output = Response> + Send {
        self.call(request)
    }

    /// Like [`call`](Self::call), with the result of [`route`](Self::route) if that is known. All
    /// work happens when the future is polled, where the server catches panics.
    #[doc(hidden)]
    fn call_routed(
        &self,
        _route: Option<usize>,
        parts: http::request::Parts,
        body: Body,
    ) -> BoxFuture<Response> {
        let service = self.clone();
        allocate().pin(async move { service.call(http::Request::from_parts(parts, body)).await })
    }

    /// Adds this service, or each service of a tuple, to a router.
    #[doc(hidden)]
    fn add_to_router(self, router: &mut Router) {
        router.add(self);
    }
}
