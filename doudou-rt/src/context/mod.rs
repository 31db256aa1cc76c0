//! Request metadata: new ids, the client address, and the secrets to keep out of logs. The id, trace
//! and deadline of the current request are in `doudou-context`.

pub(crate) mod blame;
pub(crate) mod bookmark;
pub(crate) mod callee;
#[cfg(feature = "quotas")]
pub(crate) mod charges;
pub(crate) mod forwarded;
#[cfg_attr(not(all(feature = "client", feature = "jobs")), allow(dead_code))]
pub(crate) mod idempotency_key;
pub(crate) mod input;
pub(crate) mod no_route;
pub(crate) mod propagation;
pub(crate) mod redact;
pub(crate) mod request_id;
pub(crate) mod secrets;
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
pub(crate) mod sent_field;
pub(crate) mod status;
pub(crate) mod task;

pub(crate) use doudou_context::{Current, X_REQUEST_ID, deadline};
pub use doudou_context::{SpanId, TraceContext, TraceId};
#[cfg(feature = "client")]
pub(crate) use doudou_context::{TRACEPARENT, deadline::X_REQUEST_TIMEOUT};
pub use forwarded::Forwarded;

use crate::Route;
use crate::service::auth;
use http::request::Parts;
use http::{HeaderMap, Method, Uri};
use std::fmt;
use std::net::SocketAddr;
use std::time::Instant;

/// The request extension that names the service whose token `#[callers]` has accepted.
#[derive(Clone, Copy)]
pub(crate) struct CallingService(pub(crate) &'static str);

impl CallingService {
    /// Returns the name of the calling service; always `None` for a route without `#[callers]`.
    pub(crate) fn of(route: &Route, parts: &Parts) -> Option<&'static str> {
        route.callers().next()?;
        parts.extensions.get().map(|&Self(name)| name)
    }
}

/// Request metadata. A method receives it by declaring a first parameter `context`.
///
/// `P` is the [`Principal`](crate::Authenticate::Principal) of a service with `#[security(…)]`.
pub struct Context<P = ()> {
    route: &'static Route,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    peer: Option<SocketAddr>,
    forwarded: Option<Forwarded>,
    deadline: Option<Instant>,
    /// The exported span of the request, which no header names.
    #[cfg(feature = "otlp")]
    own_trace: Option<Box<TraceContext>>,
    /// The headers that calls pass on.
    #[cfg(feature = "client")]
    pub(crate) propagated: Option<std::sync::Arc<HeaderMap>>,
    calling_service: Option<&'static str>,
    #[cfg(feature = "logins")]
    pub(crate) cors: Option<crate::config::origin::AdmittedByCors>,
    principal: P,
}

impl<P> Context<P> {
    /// Creates the context of a request. Moves the headers out of `parts`, so decode header
    /// parameters first.
    pub fn new(route: &'static Route, parts: &mut Parts, principal: P) -> Self {
        Self {
            route,
            deadline: Current::deadline(&parts.headers),
            #[cfg(feature = "otlp")]
            own_trace: Current::own_trace(),
            #[cfg(feature = "client")]
            propagated: Current::propagated(),
            method: parts.method.clone(),
            uri: parts.uri.clone(),
            headers: std::mem::take(&mut parts.headers),
            peer: auth::peer(parts),
            forwarded: parts.extensions.remove(),
            calling_service: CallingService::of(route, parts),
            #[cfg(feature = "logins")]
            cors: parts.extensions.get().copied(),
            principal,
        }
    }

    /// The matched route, with its roles and annotations.
    pub fn route(&self) -> &'static Route {
        self.route
    }

    /// The HTTP method. It can be HEAD on a GET route.
    pub fn method(&self) -> &Method {
        &self.method
    }

    /// The path, without `GDD_ROUTE_ROOT_PATH`, and the query.
    pub fn uri(&self) -> &Uri {
        &self.uri
    }

    /// Returns the request headers.
    pub fn headers(&self) -> &HeaderMap {
        &self.headers
    }

    /// The address of the client, or of the nearest proxy outside `GDD_TRUSTED_PROXIES`. The port
    /// is 0 if a trusted proxy omitted it. `None` if the request has no [`Peer`](crate::Peer);
    /// [`Server`](crate::Server) and the test client always add one.
    pub fn peer(&self) -> Option<SocketAddr> {
        self.peer
    }

    /// The original request as reported by a proxy in `GDD_TRUSTED_PROXIES`.
    pub fn forwarded(&self) -> Option<&Forwarded> {
        self.forwarded.as_ref()
    }

    /// The header `x-request-id`, if it is text. Through a [`Server`](crate::Server) every request
    /// has one, unless that is [switched off](crate::layer::Defaults::request_id).
    pub fn request_id(&self) -> Option<&str> {
        self.headers.get(X_REQUEST_ID)?.to_str().ok()
    }

    /// The trace context from a valid `traceparent` header, or else of the trace that the server
    /// has started for its export.
    pub fn trace(&self) -> Option<TraceContext> {
        let trace = TraceContext::from_headers(&self.headers);
        #[cfg(feature = "otlp")]
        let trace = trace.or_else(|| self.own_trace.as_deref().cloned());
        trace
    }

    /// The caller's deadline, from the header `x-request-timeout`. Outgoing calls of the method
    /// fail at this time. The method itself isn't cancelled.
    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// The service that has called a method with `#[callers]`. `None` in all other methods.
    pub fn calling_service(&self) -> Option<&'static str> {
        self.calling_service
    }

    /// The token in `Authorization: Bearer`, for a client's `with_bearer`. It is verified only if it
    /// is what the method's `#[security]` has accepted.
    pub fn bearer_token(&self) -> Option<&str> {
        let header = self.headers.get(http::header::AUTHORIZATION)?;
        str::from_utf8(auth::after_scheme(header, "bearer")?).ok()
    }

    /// The authenticated caller.
    pub fn principal(&self) -> &P {
        &self.principal
    }

    /// Consumes the context and returns the authenticated caller.
    pub fn into_principal(self) -> P {
        self.principal
    }
}

impl<P> fmt::Debug for Context<P> {
    /// Omits the headers and query, which may hold secrets, and the principal, which may not
    /// implement [`fmt::Debug`].
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("route", &self.route.name)
            .field("method", &self.method)
            .field("path", &self.uri.path())
            .field("peer", &self.peer)
            .field("request_id", &self.request_id())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Peer;
    use http::Request;

    #[test]
    fn a_context_has_the_head_of_its_request() {
        static ROUTE: Route = Route::new("get_user", "GET", "/user");
        let peer: SocketAddr = "10.0.0.1:80".parse().unwrap();
        let request = Request::get("/user?key=secret")
            .header("x-request-id", "r-1")
            .header("x-tenant", "acme")
            .extension(Peer(peer));
        let (mut parts, ()) = request.body(()).unwrap().into_parts();
        let context = Context::new(&ROUTE, &mut parts, "ann");
        assert_eq!(context.route().name, "get_user");
        assert_eq!((context.method(), context.uri().path()), (&Method::GET, "/user"));
        assert_eq!(context.headers()["x-tenant"], "acme");
        assert_eq!((context.peer(), context.request_id()), (Some(peer), Some("r-1")));
        let shown = format!("{context:?}");
        assert!(!shown.contains("secret") && !shown.contains("acme"), "{shown}");
        assert_eq!(*context.principal(), "ann");
        assert_eq!(context.into_principal(), "ann");
    }
}
