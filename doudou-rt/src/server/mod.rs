//! The HTTP server: connections, limits, startup and shutdown.
//!
#![doc = include_str!("server.md")]
//!
#![doc = include_str!("limits.md")]

mod bound;
mod cluster;
mod connection;
mod error;
#[cfg(feature = "etcd")]
mod etcd;
mod handle;
#[cfg_attr(not(feature = "jobs"), path = "no_jobs.rs")]
mod jobs;
mod listen;
mod observers;
mod panic;
mod pipeline;
mod process;
mod registration;
mod request;
mod services;
mod stack;
mod start;
mod worker;

use std::convert::Infallible;
use std::fmt;
use std::marker::PhantomData;

use http::Request;
use serde::Serialize;
use tower_layer::Layer;

pub use bound::Bound;
use bound::Hook;
use cluster::NodeMetadata;
pub use error::{Conflict, ServeError, TlsError, WrongAnnotation};
use handle::EndGuard;
pub use handle::Handle;
pub use process::exit::exit_code;
pub use process::logging::init_logging;
use services::Services;
use stack::Layers;
pub use stack::Stack;
use stack::fallback::Fallback;
use stack::handler::Handler;

pub use crate::body::Incoming;
use crate::layer::Defaults;
use crate::manage::Check;
use crate::registry::Registry;
use crate::{BoxError, Config, Service};

/// Serves a [`Service`] over HTTP/1.1 and HTTP/2 (with prior knowledge) on one port.
///
/// ```no_run
/// # use doudou_rt::{Body, Description, Response, ServeError, Server, Service, http};
/// # #[derive(Clone)] struct UsersvcServer;
/// # impl Service for UsersvcServer {
/// #     fn descriptions() -> impl Iterator<Item = Description> { std::iter::empty() }
/// #     fn route(_: &http::Method, _: &str) -> Option<usize> { None }
/// #     async fn call(self, _: http::Request<Body>) -> Response { Response::default() }
/// # }
/// #[tokio::main]
/// async fn main() -> Result<(), ServeError> {
///     Server::new(UsersvcServer).run().await
/// }
/// ```
///
/// Pass a tuple to serve several services: `Server::new((users, posts))`. Routes are matched in
/// that order. Startup fails if one service shadows a route of a later one.
///
/// Without [`config`](Self::config) the settings come from [`Config::from_env`].
///
/// # Slow and broken clients
///
/// A request head must be complete within `GDD_READ_TIMEOUT` of its first byte, or of the connect.
/// The server responds with 408 if a request body stalls for that time, or falls that far behind a
/// rate of 500 bytes per second. A client that reads nothing of a response for `GDD_WRITE_TIMEOUT`
/// is disconnected. After a burst of data, the client gets more time to empty its own buffers: one
/// such timeout per 512 KiB, and at most 16. An idle connection is closed after `GDD_IDLE_TIMEOUT`.
/// Timeouts are checked once per tick (a quarter of the shortest timeout, at most one second), so
/// they can fire up to two ticks late.
///
/// An HTTP/2 connection without requests is idle even if it sends pings; it gets a GOAWAY before it
/// is closed. Over HTTP/2, at least one waiting response must make progress within
/// `GDD_WRITE_TIMEOUT`.
///
/// # Limits
///
/// A head above `GDD_HEADER_LIMIT` gets 431. HTTP/1 allows 100 headers; a limit above 64 KiB allows
/// one per 64 bytes, up to 10,000. A URL above the limit or above 64 KiB gets 414. Refused heads
/// are logged and counted. A body above `GDD_BODY_LIMIT` gets 413.
///
/// An HTTP/2 connection may have `GDD_HTTP2_STREAMS` concurrent requests (default: 4,096). It is
/// closed if the client resets too many pending streams, or causes too many resets by the server
/// (CVE-2023-44487, CVE-2025-8671). Both limits are twice `GDD_HTTP2_STREAMS`, and at least 1,024.
///
/// Connections beyond `GDD_MAX_CONNECTIONS` wait in the backlog. While the server is full, it
/// closes connections that have been idle for two ticks. A separate management port is not limited.
///
/// Over HTTP/1, a handler runs to completion even if its client disconnects; see
/// [`cancel_on_disconnect`](Self::cancel_on_disconnect). An HTTP/2 stream reset cancels the
/// handler.
///
/// A panic in the service or in a layer is logged and answered with 500, and the connection stays
/// open. A panic in a response body is logged and aborts the response.
///
/// # TLS
///
/// With the feature `tls`, `GDD_TLS_CERT` and `GDD_TLS_KEY`, all ports use TLS 1.2 or 1.3 (rustls
/// with ring). ALPN selects HTTP/2 or HTTP/1.1. A handshake may take `GDD_READ_TIMEOUT`. On SIGHUP,
/// [`run`](Self::run) reloads both files; if they are invalid, it logs the error and keeps the old
/// certificate.
///
/// # Service discovery
///
/// With `GDD_MODE=micro` the server joins a cluster when it starts serving, and advertises its
/// services and address. A [`Registry`] lists the other nodes. Cluster failures never stop the
/// services. [`announce`](Self::announce) lists the server in an external registry.
///
/// # Graceful shutdown
///
/// After SIGINT or SIGTERM, `/go-doudou/health/ready` fails and each HTTP/1 response closes its
/// connection. The server keeps accepting for `GDD_SHUTDOWN_DELAY`, so that load balancers can
/// react. A cluster node announces that it is draining, serves for at least `GDD_MEM_DRAIN`, and
/// then leaves within a second.
///
/// The server then accepts its backlog, stops listening, ends the event streams and finishes the
/// open requests within `GDD_GRACE_TIMEOUT`. Idle connections get half a second to send one more
/// request. Finally the [`on_shutdown`](Self::on_shutdown) hooks run. A second signal stops the
/// server immediately.
pub struct Server<S> {
    service: S,
    services: Services,
    config: Option<Config>,
    options: Options,
}

/// A change of one setting by a builder method.
type ConfigChange = Box<dyn FnOnce(&mut Config) + Send>;

/// Options set through the builder methods.
struct Options {
    end_guard: EndGuard,
    defaults: Defaults,
    /// Whether any layer was added.
    layered: bool,
    fallback: Option<Fallback>,
    hooks: Vec<Hook>,
    jobs: jobs::Jobs,
    checks: Vec<Check>,
    per_core: bool,
    /// The address given to [`Server::listen`].
    address: Option<String>,
    cancel_on_disconnect: bool,
    metadata: NodeMetadata,
    announcers: Vec<registration::Announcer>,
    /// They are applied in order when the server binds.
    changes: Vec<ConfigChange>,
    /// Whether [`Server::run`] has started the server.
    owns_process: bool,
    /// Whether the server listens on loopback, because nothing names its address.
    is_local_only: bool,
}

impl Options {
    fn new() -> Self {
        Self {
            end_guard: EndGuard::new(),
            defaults: Defaults::default(),
            layered: false,
            fallback: None,
            hooks: Vec::new(),
            jobs: jobs::Jobs::default(),
            checks: Vec::new(),
            per_core: false,
            address: None,
            cancel_on_disconnect: false,
            metadata: NodeMetadata::default(),
            announcers: Vec::new(),
            changes: Vec::new(),
            owns_process: false,
            is_local_only: false,
        }
    }
}

impl Server<()> {
    /// Creates a server without layers for a service or a tuple of services.
    pub fn new<T: Service>(
        service: T,
    ) -> Server<
        impl tower_service::Service<
            Request<Incoming>,
            Response = crate::Response,
            Error = Infallible,
            Future: Send,
        > + Clone
        + Send
        + Sync
        + 'static,
    > {
        let services = Services::of(service);
        Server {
            service: Handler(services.router.clone()),
            services,
            config: None,
            options: Options::new(),
        }
    }
}

impl<S> Server<S> {
    /// Wraps the services, and the layers added so far, into one more layer: the last one added
    /// sees a request first and its response last.
    ///
    /// A layer may change the type of the response's body. It may also fail: the server then logs
    /// the error and responds with 500. Requests under `/go-doudou/` bypass the layers. The 500
    /// after a panic of the service passes through the layers, and so do requests that the server
    /// rejects.
    ///
    /// Layers and services see a request's path without `GDD_ROUTE_ROOT_PATH`.
    pub fn layer<L: Layer<S>>(self, layer: L) -> Server<L::Service> {
        let Self { service, services, config, mut options } = self;
        options.layered = true;
        Server { service: layer.layer(service), services, config, options }
    }

    /// Passes requests whose path has no route to a tower service, such as an axum `Router` or
    /// tower-http's `ServeDir`. A later call replaces it.
    ///
    /// ```no_run
    /// # async fn serve(service: impl doudou_rt::Service) -> Result<(), doudou_rt::ServeError> {
    /// let old = axum::Router::new().route("/old", axum::routing::get(async || "still here"));
    /// doudou_rt::Server::new(service).fallback(old).run().await
    /// # }
    /// ```
    ///
    /// A path that has a route for another method still gets its 405. The fallback also receives
    /// the paths outside `GDD_ROUTE_ROOT_PATH`, and always sees the full path. It runs inside all
    /// layers and limits, but without the service's authentication. Its requests have the
    /// [`Peer`](crate::Peer) extension, and an error or panic is logged and answered with 500.
    /// It never gets the paths under `/go-doudou/`.
    ///
    /// It may upgrade an HTTP/1.1 connection, for example to WebSocket. That connection has no idle
    /// timeout, but counts towards `GDD_MAX_CONNECTIONS`. Its I/O fails after `GDD_WRITE_TIMEOUT`.
    /// At shutdown, it fails after about three seconds without output, or after
    /// `GDD_GRACE_TIMEOUT`; use [`Handle::stopping`] to close it properly before that.
    ///
    /// The fallback's responses are sent unchanged, such as axum's 400 for a body above
    /// `GDD_BODY_LIMIT`. Only panics and rejections by layers have the service's error format. The
    /// client's address is not in axum's `ConnectInfo`. Metrics count the fallback's requests with
    /// the label `path="unmatched"`.
    ///
    /// For static files, `ServeDir` can return `index.html` for every unknown path, as client-side
    /// routing needs. It also has options for a 404 page and pre-compressed files. To embed files
    /// in the program instead, use `include_str!` or a crate such as rust-embed.
    #[must_use]
    pub fn fallback(mut self, service: impl Stack) -> Self {
        self.options.fallback = Some(Fallback::new(service));
        self
    }

    /// Selects the built-in steps that run before all layers. By default all are enabled.
    #[must_use]
    pub fn defaults(mut self, defaults: Defaults) -> Self {
        self.options.defaults = defaults;
        self
    }

    /// Disables the built-in steps, except limits, timeouts and panic handling. Equivalent to
    /// [`defaults`](Self::defaults) with [`Defaults::NOTHING`].
    #[must_use]
    pub fn bare(self) -> Self {
        self.defaults(Defaults::NOTHING)
    }

    /// Uses these settings instead of those from the environment. The methods that set a single
    /// setting, such as [`cors_origins`](Self::cors_origins), win over them in any order of calls.
    ///
    /// The server warns of each variable that `config` contradicts, and
    /// [refuses to start](crate::config#overriding-settings-in-code) without the values of two.
    #[must_use]
    pub fn config(mut self, config: Config) -> Self {
        self.config = Some(config);
        self
    }

    /// Stores a change until the server binds, so that a later [`config`](Self::config) keeps it.
    fn change(mut self, change: impl FnOnce(&mut Config) + Send + 'static) -> Self {
        self.options.changes.push(Box::new(change));
        self
    }

    /// Listens on `address` instead of `GDD_HOST` and `GDD_PORT`. All other settings still apply.
    ///
    /// Takes a [`SocketAddr`](std::net::SocketAddr) or a string: `127.0.0.1:8080`, `[::1]:8080`,
    /// `localhost:8080`, or `:8080` for all interfaces. Port 0 picks a free port. A socket passed
    /// by systemd takes precedence.
    ///
    /// If the address is invalid or unavailable, startup fails with [`ServeError::Listen`].
    #[must_use]
    pub fn listen(mut self, address: impl fmt::Display) -> Self {
        self.options.address = Some(address.to_string());
        self
    }

    /// Sets the origins that may make cross-origin (CORS) requests. Overrides `GDD_CORS_ORIGINS`.
    ///
    /// An origin looks like `https://app.example.org`. `["*"]` allows all, and an empty list none.
    /// If an origin is invalid, startup fails with [`ServeError::Config`].
    ///
    /// Without origins, responses have no `Access-Control-Allow-Origin` header. The listed origins
    /// may use any HTTP method and request header, and read every response header of your methods
    /// except `set-cookie`. Errors have the CORS headers too.
    ///
    /// The server responds to preflight requests before any layer or authentication, with 403 for
    /// an unlisted origin. Browsers cache the result for ten minutes.
    ///
    /// The setting applies to all routes and static files. For a rule that a list can't express,
    /// such as a wildcard for subdomains, use `layer::cors` instead.
    #[must_use]
    pub fn cors_origins(self, origins: impl IntoIterator<Item: Into<String>>) -> Self {
        let origins = origins.into_iter().map(Into::into).collect();
        self.change(move |config| config.cors_origins = origins)
    }

    /// Sets whether the allowed CORS origins may send cookies. Overrides `GDD_CORS_CREDENTIALS`.
    ///
    /// With `true`, startup fails with [`ServeError::Config`] unless the origins are listed by
    /// name.
    #[must_use]
    pub fn cors_credentials(self, allow: bool) -> Self {
        self.change(move |config| config.cors_credentials = allow)
    }

    /// Sets the public URL of `/mcp`. Overrides `GDD_MCP_URL`. MCP clients then sign in at the
    /// identity provider of the service's `Jwt`.
    ///
    /// If the URL is not among the audiences of that `Jwt`, startup fails with
    /// [`ServeError::Config`].
    #[cfg(feature = "mcp")]
    #[must_use]
    pub fn mcp_url(self, url: impl Into<String>) -> Self {
        let url = url.into();
        self.change(move |config| config.mcp_url = url)
    }

    /// Sets the maximum size of an MCP message and of a tool's result. Overrides `GDD_MCP_LIMIT`.
    ///
    /// With less than 1 KiB, startup fails with [`ServeError::Config`].
    #[cfg(feature = "mcp")]
    #[must_use]
    pub fn mcp_limit(self, bytes: usize) -> Self {
        self.change(move |config| config.mcp_limit = bytes as u64)
    }

    /// Sets whether the server serves the health checks under `/go-doudou/health/`. Overrides
    /// `GDD_HEALTH_ENABLE`.
    #[must_use]
    pub fn health_checks(self, serve: bool) -> Self {
        self.change(move |config| config.health_enable = serve)
    }

    /// Serves the readiness check under a second path too, such as `/actuator/health`. Overrides
    /// `GDD_READY_PATH`. Default: none.
    ///
    /// It answers as Spring Boot does: 200 with `{"status":"UP"}`, or 503 with `DOWN` while a check
    /// fails and with `OUT_OF_SERVICE` during the shutdown. Like the other health checks, it is below
    /// `GDD_ROUTE_ROOT_PATH`, and on `GDD_MANAGE_PORT` if the server has one.
    ///
    /// Startup fails with [`ServeError::Config`] if a method has this path, or if the health checks
    /// are off.
    #[must_use]
    pub fn ready_path(self, path: impl Into<String>) -> Self {
        let path = path.into();
        self.change(move |config| config.ready_path = path)
    }

    /// Names the headers of a request that its calls pass on, such as `sw8` or `baggage`. Overrides
    /// `GDD_PROPAGATE_HEADERS`. Default: none.
    ///
    /// They pass from a handler and from [`spawn`](crate::spawn) to the services that discovery
    /// finds. A client with a URL needs `with_propagated_headers(true)`. Jobs, events and calls
    /// through the outbox never have them.
    ///
    /// Startup fails with [`ServeError::Config`] for these names:
    ///
    /// - a credential, such as `authorization`, `cookie`, `x-token` or a header of `#[security]`;
    /// - a header of one connection or message, such as `connection`, `host`, `content-type` or
    ///   `x-forwarded-for`;
    /// - a header that doudou sets, such as `traceparent`, `x-request-id` or `idempotency-key`.
    #[must_use]
    pub fn propagate_headers(self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let names = names.into_iter().map(Into::into).collect();
        self.change(move |config| config.propagate_headers = names)
    }

    /// Sets the maximum number of concurrent requests and streams on one HTTP/2 connection.
    /// Overrides `GDD_HTTP2_STREAMS`. Default: 4,096.
    ///
    /// With 0, startup fails with [`ServeError::Config`].
    #[must_use]
    pub fn http2_streams(self, count: u32) -> Self {
        self.change(move |config| config.http2_streams = count)
    }

    /// Turns load shedding on or off. With it, the server rejects excess requests with 503 during a
    /// sustained [overload](crate::overload). Overrides `GDD_LOAD_SHEDDING`. Default: off.
    #[must_use]
    pub fn load_shedding(self, shed: bool) -> Self {
        self.change(move |config| config.load_shedding = shed)
    }

    /// Runs a worker for [background jobs](mod@crate::jobs) that are stored in `db`. This method
    /// may be called several times.
    ///
    /// At shutdown, no new job starts, and running jobs get `GDD_GRACE_TIMEOUT` to finish. Startup
    /// fails with [`ServeError::Jobs`] if a cron schedule is invalid, two jobs have the same name,
    /// or a table is missing.
    #[cfg(feature = "jobs")]
    #[must_use]
    #[doc(alias("background jobs", "cron", "task queue"))]
    pub fn jobs(mut self, worker: impl Into<crate::jobs::Worker>, db: crate::db::Db) -> Self {
        self.options.jobs.add(worker.into(), db);
        self
    }

    /// Sets whether the server records its recent requests and jobs for `/go-doudou/requests`.
    /// Overrides `GDD_RECORD`.
    ///
    #[doc = include_str!("record.md")]
    #[must_use]
    pub fn record(self, record: bool) -> Self {
        self.change(move |config| config.record = Some(record))
    }

    /// Sets the memory limit for recorded requests, in bytes. Overrides `GDD_RECORD_LIMIT`.
    ///
    /// With less than 1 MiB, startup fails with [`ServeError::Config`].
    #[must_use]
    pub fn record_limit(self, bytes: usize) -> Self {
        self.change(move |config| config.record_limit = bytes as u64)
    }

    /// Adds a hook that runs at shutdown after the last response, for example to close a pool.
    ///
    /// Hooks run in the order they were added. Each has the rest of `GDD_GRACE_TIMEOUT`, but at
    /// least three seconds. A panic is logged and does not stop the other
    /// hooks. [`Handle::shutdown_now`] and a second signal skip all hooks.
    ///
    /// ```no_run
    /// # use doudou_rt::{Body, Description, Response, ServeError, Server, Service, http};
    /// # #[derive(Clone)] struct UsersvcServer;
    /// # impl Service for UsersvcServer {
    /// #     fn descriptions() -> impl Iterator<Item = Description> { std::iter::empty() }
    /// #     fn route(_: &http::Method, _: &str) -> Option<usize> { None }
    /// #     async fn call(self, _: http::Request<Body>) -> Response { Response::default() }
    /// # }
    /// # struct Pool;
    /// # impl Pool { async fn close(&self) {} }
    /// # async fn run(pool: Pool) -> Result<(), ServeError> {
    /// Server::new(UsersvcServer).on_shutdown(async move { pool.close().await }).run().await
    /// # }
    /// ```
    #[must_use]
    #[doc(alias("graceful shutdown"))]
    pub fn on_shutdown(mut self, hook: impl Future<Output = ()> + Send + 'static) -> Self {
        self.options.hooks.push(Box::pin(hook));
        self
    }

    /// Sets whether an HTTP/1 disconnect drops the handler's future. Default: false. An HTTP/2
    /// stream reset always does.
    ///
    /// Detecting a disconnect costs an 8 KiB buffer and a system call for each request that is not
    /// answered immediately. A client that half-closes after its request counts as disconnected.
    #[must_use]
    pub fn cancel_on_disconnect(mut self, cancel: bool) -> Self {
        self.options.cancel_on_disconnect = cancel;
        self
    }

    /// Runs one single-threaded runtime per core. On Linux each has its own listener
    /// (`SO_REUSEPORT`); elsewhere they share one.
    ///
    /// Requests then never move between threads, and waking a task takes no lock. However, a
    /// handler that computes or blocks delays all connections of its core. Spawned tasks stay on
    /// their core and end with the server. Responses are copied into one buffer, which suits small
    /// ones. Measure before choosing this mode.
    ///
    /// Startup, shutdown and limits are unchanged. `GDD_MAX_CONNECTIONS` applies to all cores
    /// together, and may be exceeded by one per additional core. [`on_shutdown`](Self::on_shutdown)
    /// hooks and a separate management port use the runtime that calls [`run`](Self::run).
    ///
    /// # Response buffers
    ///
    /// If all services are generated and send only JSON, and in per-core mode, HTTP/1 connections
    /// copy a response into one buffer. That is cheaper than a vectored write for small bodies, but
    /// slows down large ones, and the connection keeps a buffer of about 64 KiB. After a body above
    /// 16 KiB, connections that open within about three seconds therefore use vectored writes.
    /// Other servers always use them, and so do those with an access log or, outside per-core mode,
    /// a fallback.
    ///
    /// From its second large JSON response on, a thread reuses the buffer if it has at most 4 MiB.
    /// It frees the buffer after 64 JSON responses in a row that fill less than a quarter of it. An
    /// idle thread keeps it.
    #[cfg(unix)]
    #[must_use]
    pub fn per_core(mut self) -> Self {
        self.options.per_core = true;
        self
    }

    /// Publishes the node's view of the cluster to `registry`, so that clients can be created
    /// before the server starts. With `GDD_MODE=mono` the registry contains only this node.
    #[must_use]
    pub fn registry(mut self, registry: Registry) -> Self {
        self.options.metadata.registry = Some(registry);
        self
    }

    /// Sets the only name under which clients find this server, in place of the names of its traits
    /// and `GDD_SERVICE_NAME`. Overrides `GDD_REGISTER_AS`. An empty name restores the usual ones.
    ///
    /// With other characters than ASCII letters, digits, `-`, `_` and `.`, startup fails with
    /// [`ServeError::Config`].
    #[must_use]
    pub fn register_as(self, name: impl Into<String>) -> Self {
        let name = name.into();
        self.change(move |config| config.register_as = Some(name))
    }

    /// Registers other ports than those on which the node listens, such as `8081:6060,7001:7946`.
    /// Each pair begins with the published port. Overrides `GDD_PUBLISHED_PORTS`.
    ///
    /// Startup fails if a pair is invalid, or if the node doesn't listen on its second port.
    #[must_use]
    pub fn published_ports(self, pairs: impl Into<String>) -> Self {
        let pairs = pairs.into();
        self.change(move |config| config.published_ports = pairs)
    }

    /// Advertises application data as JSON. Other nodes read it from
    /// [`Record::data`](crate::registry::Record::data).
    ///
    /// Only gossip carries it. Nacos and Consul get the pairs of `GDD_NACOS_METADATA` and
    /// `GDD_CONSUL_METADATA` instead.
    ///
    /// In a cluster, startup fails if the data cannot be serialized or the record exceeds 64 KiB.
    #[must_use]
    pub fn data(mut self, data: &impl Serialize) -> Self {
        self.options.metadata.data = Some(serde_json::to_string(data));
        self
    }

    /// Advertises the build user and time to the cluster. A build script can provide them:
    ///
    /// ```no_run
    /// # use doudou_rt::{Server, Service};
    /// # async fn serve(service: impl Service) -> Result<(), doudou_rt::ServeError> {
    /// let user = option_env!("BUILD_USER").unwrap_or_default();
    /// let time = option_env!("BUILD_TIME").unwrap_or_default();
    /// Server::new(service).build_info(user, time).run().await
    /// # }
    /// ```
    #[must_use]
    pub fn build_info(mut self, user: impl Into<String>, time: impl Into<String>) -> Self {
        let metadata = &mut self.options.metadata;
        metadata.build_user = user.into();
        metadata.build_time = time.into();
        self
    }

    /// Returns a handle to observe and stop the server.
    pub fn handle(&self) -> Handle {
        self.options.end_guard.0.clone()
    }

    /// Adds a readiness check. `/go-doudou/health/ready` responds with 503 while any check fails.
    /// All checks run concurrently.
    ///
    /// ```no_run
    /// # use doudou_rt::{Server, Service};
    /// # async fn ping() -> std::io::Result<()> { Ok(()) }
    /// # async fn serve(service: impl Service) -> Result<(), doudou_rt::ServeError> {
    /// Server::new(service).ready_check("database", || async { ping().await }).run().await
    /// # }
    /// ```
    ///
    /// A check also fails if it panics or exceeds `GDD_READY_TIMEOUT`. The endpoint needs no
    /// password, so results are cached for one second. Only callers with access to the other
    /// management pages see the error text. It is logged when a check starts failing.
    ///
    /// A server that is announced by gossip or in a registry runs the checks every second. While
    /// one fails, clients call it only as a last resort.
    ///
    /// Checks do not run during shutdown, when readiness always fails.
    ///
    /// # Cancel safety
    ///
    /// A check's future is dropped on timeout, or when the probing request is cancelled.
    #[must_use]
    #[doc(alias("health check", "readiness probe"))]
    pub fn ready_check<F, R, E>(mut self, name: impl Into<String>, check: F) -> Self
    where
        F: Fn() -> R + Send + Sync + 'static,
        R: Future<Output = Result<(), E>> + Send + 'static,
        E: Into<BoxError>,
    {
        self.options.checks.push(Check::new(name.into(), check));
        self
    }
}

// With the bound on the block, rustc would report a missing method instead of the advice of `Stack`.
impl<S> Server<S> {
    /// Serves until SIGINT or SIGTERM, then shuts down gracefully. Call this from `main`.
    ///
    /// Sets up logging to standard output and `GDD_LOG_PATH`, unless the program has installed a
    /// subscriber. Adds a panic hook that logs panics; an existing hook still runs. Prints the
    /// banner and the routes, and logs the address.
    ///
    /// Under systemd, reports readiness and shutdown (`NOTIFY_SOCKET`). Passed sockets
    /// (`LISTEN_FDS`) replace `GDD_HOST` and `GDD_PORT`; those named `manage` replace
    /// `GDD_MANAGE_PORT`.
    ///
    /// # Exit codes
    ///
    /// A `main` that returns the result exits with 0 after a complete shutdown. It prints one line
    /// to standard error and exits with 1 after a failed startup, an expired grace timeout or a
    /// second signal. With [`exit_code`], that line follows `GDD_LOG_FORMAT`.
    ///
    /// # Errors
    ///
    /// Startup fails on invalid settings, shadowed routes, an unavailable address or an
    /// unwritable log file. Later, only an incomplete shutdown is an error.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future closes the listener, and each connection at its next await point.
    pub async fn run(self) -> Result<(), ServeError>
    where
        S: Stack,
    {
        self.erase().run_boxed().await
    }

    /// Binds the sockets without serving yet, for tests and embedding. Unlike [`run`](Self::run),
    /// it does not touch signals, logging, the panic hook or systemd.
    ///
    /// # Errors
    ///
    /// Fails on invalid settings, shadowed routes or an unavailable address.
    pub async fn bind(self) -> Result<Bound<S>, ServeError>
    where
        S: Stack,
    {
        Ok(Bound { inner: self.erase().bind_boxed().await?, stack: PhantomData })
    }

    /// Hides the type of the layers.
    fn erase(self) -> Server<Layers>
    where
        S: Stack,
    {
        let Self { service, services, config, options } = self;
        let service = Layers(if options.layered { Some(Box::new(service)) } else { None });
        Server { service, services, config, options }
    }
}

impl<S> fmt::Debug for Server<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server")
            .field("services", &self.services.names())
            .field("config", &self.config)
            .finish_non_exhaustive()
    }
}
