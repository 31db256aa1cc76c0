//! Middleware: the server's built-in request processing and optional tower layers.
//!
//! # Built-in processing
//!
//! Before any layer runs, the server assigns a request id, resolves the client address behind
//! trusted proxies, and starts metrics and logging. [`Defaults`] disables single steps, and
//! [`Server::bare`](crate::Server::bare) disables all.
//!
//! | step | enabled by |
//! |---|---|
//! | the id of a request, in the header `x-request-id` of request and response | always |
//! | the client behind proxies, for [`Peer`](crate::Peer) and the log | `GDD_TRUSTED_PROXIES` |
//! | metrics | `GDD_MANAGE_ENABLE` |
//! | the access log, target `doudou_rt::access`, level info | `GDD_ACCESS_LOG` |
//! | bodies, target `doudou_rt::bodies`, level debug | `GDD_LOG_BODIES` |
//!
//! **Ids.** A client's id is kept if it is one header of 1 to 128 visible ASCII characters.
//! Otherwise the server creates a version 4 UUID. Methods read it with
//! [`Context::request_id`](crate::Context::request_id), layers from the headers. It appears in the
//! response, the access log and the logs of panics and errors. A new id is added to the request
//! headers only if a layer or a method can read them.
//!
//! **Traces.** The headers `traceparent` and `tracestate` identify the trace of a request
//! ([`TraceContext`], [`Context::trace`](crate::Context::trace)). Only the `otel` layer and the
//! export of the feature `otlp` start new traces.
//!
//! **Deadlines.** The header `x-request-timeout` is the caller's remaining time in milliseconds,
//! capped at one day ([`Context::deadline`](crate::Context::deadline)). After the deadline the
//! handler keeps running, but its outgoing calls fail immediately. The header is a duration because
//! the clocks of machines differ.
//!
//! **Calls.** Outgoing calls of a handler propagate the id, the deadline and the trace, with a new
//! span id per call. In a spawned task, pass them on with the client's `with_context`.
//!
//! **Proxies.** For requests from `GDD_TRUSTED_PROXIES`, the server reads `Forwarded` (RFC 7239) or
//! `X-Forwarded-For`, `X-Forwarded-Proto` and `X-Forwarded-Host`. The client is the last address
//! that isn't a trusted proxy. If the two kinds of headers name different clients, both are
//! ignored, because the client may have forged one. The proxy then counts as the client, and the
//! management pages need a password. If trusted proxies are configured, these headers are removed
//! from all other requests. Otherwise they are passed on unchanged.
//!
//! **The access log** gets one line per request, when its response is complete or `aborted`:
//! `request_id`, `trace_id`, `peer`, `method`, `route`, `operation` (the trait method), `path`,
//! `status`, `ms`, `bytes` (of the response body as sent) and `user_agent`. Query parameters named
//! in `GDD_LOG_REDACT` are hidden.
//!
//! **The body log** shows the headers and the first 4 KiB of JSON, urlencoded and text bodies.
//! Headers, fields and JSON members named in `GDD_LOG_REDACT` are hidden. For other bodies,
//! including compressed ones, only the size is logged.
//!
//! # Layers to add
//!
//! [`Server::layer`](crate::Server::layer) accepts any tower layer. The layers below reject
//! requests with problem details (RFC 9457). They also work with other body types, for example in
//! an axum application.
//!
//! | layer | rejects with |
//! |---|---|
//! | [`timeout()`]: time limit for handlers | 504 |
//! | [`concurrency_limit`]: concurrent requests | 503 and `retry-after` |
//! | [`rate_limit`], [`rate_limit_per_client`], [`rate_limit_per`] | 429 and `retry-after` |
#![cfg_attr(feature = "cors", doc = "| [`cors()`] (feature `cors`): cross-origin requests | |")]
#![cfg_attr(
    feature = "compression",
    doc = "| [`compression()`] (feature `compression`): compressed responses | |
| [`decompression()`] (feature `compression`): compressed request bodies | 400, 413, 415 |"
)]
#![cfg_attr(
    feature = "otel",
    doc = "| [`otel()`] (feature `otel`): a span of every request, for OpenTelemetry | |"
)]
//!
//! These rate limits count in one process. `Quota` (feature `quotas`) counts in the database, for
//! all instances together.
//!
//! The last layer that is added sees a request first:
//!
//! ```no_run
//! # use doudou_rt::{Body, Description, Response, ServeError, Server, Service, http};
//! # #[derive(Clone)] struct UsersvcServer;
//! # impl Service for UsersvcServer {
//! #     fn descriptions() -> impl Iterator<Item = Description> { std::iter::empty() }
//! #     fn route(_: &http::Method, _: &str) -> Option<usize> { None }
//! #     async fn call(self, _: http::Request<Body>) -> Response { Response::default() }
//! # }
//! use doudou_rt::layer::{self, Rate};
//! use std::time::Duration;
//!
//! # async fn serve() -> Result<(), ServeError> {
//! Server::new(UsersvcServer)
//!     .layer(layer::timeout(Duration::from_secs(10)))
//!     .layer(layer::concurrency_limit(1000))
//!     .layer(layer::rate_limit_per_client(Rate::per_second(50).burst(100)))
//!     .run()
//!     .await
//! # }
//! ```
//!
//! To replace the built-in processing, use [`Server::bare`](crate::Server::bare) with layers such
//! as `SetRequestIdLayer` and `TraceLayer` of tower-http.
//!
//! # The server's own errors
//!
//! The server's own errors pass the layers too, so they have CORS headers: the 500 after a panic of
//! the service, the 404 outside of `GDD_ROUTE_ROOT_PATH`, and the response to a refused head. A
//! refused request has its full path and an unreadable body, and may lack headers. It never reaches
//! the service, and a layer can't change its status. If a layer itself fails or panics, the 500
//! bypasses the other layers.
//!
//! # Layers in other servers
//!
//! - `timeout`: always uses its default.
//! - `rate_limit_per_client`: needs the request extension `doudou_rt::Peer`; in axum, copy it from
//!   `ConnectInfo`. Without it, the layer logs an error and responds with 500.
//! - `decompression`: reading fails above the limit. A generated server responds with 413; other
//!   handlers choose their own status.
//! - `otel`: spans have no `http.route`. `client.address` comes from `Peer`.
//!
//! # Incomplete responses
//!
//! The access log counts the bytes that the operating system accepted. It marks an incomplete
//! response as `aborted`. Without `Server::cancel_on_disconnect`, the server notices that an HTTP/1
//! client has left only when a write fails, so a small response counts as complete and a quiet
//! stream is logged late.
//!
#![doc = include_str!("layer.md")]

mod answer;
mod any_body;
#[cfg(feature = "compression")]
mod compression;
mod concurrency;
#[cfg(feature = "cors")]
mod cors;
#[cfg(feature = "compression")]
mod decompression;
#[cfg(feature = "otel")]
mod otel;
#[cfg(feature = "quotas")]
mod quota;
mod rate;
mod timeout;

pub use answer::Answer;
#[cfg(feature = "compression")]
pub use compression::{Compressed, Compression, CompressionLayer, ShouldCompress, compression};
pub use concurrency::{
    ConcurrencyLimit, ConcurrencyLimitLayer, Counted, Permitted, concurrency_limit,
};
#[cfg(feature = "cors")]
pub use cors::{CorsLayer, OriginError, cors};
#[cfg(feature = "compression")]
pub use decompression::{Decompression, DecompressionLayer, decompression};
#[cfg(feature = "otel")]
pub use otel::{Otel, OtelLayer, Traced, TracedBody, otel};
#[cfg(feature = "quotas")]
pub use quota::{PerApiKey, Quota};
pub use rate::{
    Rate, RateLimit, RateLimitLayer, rate_limit, rate_limit_per, rate_limit_per_client,
};
pub use timeout::{Timeout, TimeoutFuture, TimeoutLayer, timeout};

pub use crate::context::{Forwarded, SpanId, TraceContext, TraceId};

/// Time for which a browser may cache the response to a CORS preflight.
pub(crate) const PREFLIGHT_MAX_AGE: std::time::Duration = std::time::Duration::from_secs(600);

/// Response headers that CORS always exposes to scripts.
pub(crate) const EXPOSED_HEADERS: &str =
    "x-request-id,content-disposition,content-length,etag,location,retry-after";

/// Switches for the built-in steps that run before all layers. [`Config`](crate::Config) has their
/// settings.
///
/// ```
/// use doudou_rt::layer::Defaults;
///
/// let defaults = Defaults { access_log: false, ..Defaults::default() };
/// assert!(defaults.request_id);
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Defaults {
    /// Assigns each request an id and returns it in the response. Propagates the id, the trace and
    /// the deadline to outgoing calls.
    pub request_id: bool,
    /// Reads the client address from the headers of `GDD_TRUSTED_PROXIES`.
    pub forwarded: bool,
    /// Counts and times requests if `GDD_MANAGE_ENABLE` is on.
    pub metrics: bool,
    /// Logs requests and bodies according to `GDD_ACCESS_LOG` and `GDD_LOG_BODIES`.
    pub access_log: bool,
}

impl Defaults {
    /// Disables all steps.
    pub const NOTHING: Self =
        Self { request_id: false, forwarded: false, metrics: false, access_log: false };
}

impl Default for Defaults {
    /// Enables all steps.
    fn default() -> Self {
        Self { request_id: true, forwarded: true, metrics: true, access_log: true }
    }
}
