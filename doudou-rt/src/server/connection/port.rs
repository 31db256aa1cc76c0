//! The state that the connections of one port share.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use http::{HeaderMap, HeaderValue};
use hyper::server::conn::http1;
use tokio::sync::watch;

use super::head::HeadLimit;
use super::http2::Http2;
use super::limit::ConnectionLimit;
use super::tls::Tls;
use crate::Config;
use crate::context::callee::X_CALLEE;
use crate::manage::{Endpoints, Health};
use crate::server::pipeline::Pipeline;
use crate::server::pipeline::cors::Cors;
use crate::server::stack::fallback::Fallback;

/// State shared by all connections of a server.
pub(crate) struct Shared {
    pub(crate) config: Config,
    pub(crate) http1: http1::Builder,
    pub(crate) http2: Http2,
    pub(crate) pipeline: Pipeline,
    pub(crate) manage: Option<Arc<Endpoints>>,
    pub(crate) health: Arc<Health>,
    /// Whether requests get the [`Peer`](crate::Peer) extension.
    pub(crate) needs_peer: bool,
    /// Whether this port serves only the management pages.
    pub(crate) only_manage: bool,
    /// Whether a request ends when its client closes its side.
    pub(crate) cancel_on_disconnect: bool,
    /// Whether connections may copy responses; see [`pieces`](super::pieces).
    pub(crate) may_copy: bool,
    /// Whether the services are generated, and no setting adds a step before them.
    pub(crate) is_direct: bool,
    pub(crate) cors: Option<Cors>,
    pub(crate) fallback: Option<Fallback>,
    callees: Vec<HeaderValue>,
    #[cfg(feature = "mcp")]
    pub(crate) tools: Option<Arc<crate::mcp::Endpoint>>,
    #[cfg(feature = "grpc")]
    pub(crate) rpcs: Option<Arc<crate::grpc::endpoint::Endpoint>>,
    /// Set during shutdown. Each HTTP/1 response then closes its connection.
    pub(crate) draining: AtomicBool,
    /// Becomes true when the server stops listening, which ends the event streams.
    pub(crate) stop_streams: watch::Sender<bool>,
    pub(crate) connection_limit: ConnectionLimit,
    pub(crate) tls: Option<Arc<Tls>>,
}

/// Options for the connections of one port.
#[derive(Default)]
pub(crate) struct PortOptions {
    pub(crate) cancel_on_disconnect: bool,
    pub(crate) per_core: bool,
    /// Whether requests get the [`Peer`](crate::Peer) extension.
    pub(crate) needs_peer: bool,
    /// Whether this port serves only the management pages.
    pub(crate) only_manage: bool,
    pub(crate) cors: Option<Cors>,
    pub(crate) fallback: Option<Fallback>,
    /// The values of [`X_CALLEE`] that mean this node.
    pub(crate) callees: Vec<HeaderValue>,
}

impl Shared {
    pub(crate) fn new(
        config: Config,
        pipeline: Pipeline,
        manage: Option<Endpoints>,
        health: Arc<Health>,
        options: PortOptions,
        tls: Option<Arc<Tls>>,
    ) -> Self {
        let http1 = http1(&config, &options);
        let http2 = Http2::new(config.http2_streams, HeadLimit::of(&config));
        let draining = AtomicBool::new(false);
        let connection_limit = ConnectionLimit::new(config.max_connections);
        let PortOptions {
            needs_peer,
            only_manage,
            cors,
            fallback,
            per_core,
            cancel_on_disconnect,
            callees,
            ..
        } = options;

        // A copy slows down files, and the access log would count copied bytes as sent.
        let has_files = !pipeline.router.sends_only_json || fallback.is_some();
        let may_copy = (per_core || !has_files) && !config.access_log;

        // The second path of the readiness check precedes routes with parameters.
        let is_route = |path: &str| pipeline.router.has_path(&http::Method::GET, path);
        let is_direct = pipeline.router.is_generated()
            && !pipeline.ready_path.as_deref().is_some_and(is_route)
            && !pipeline.has_optional_steps()
            && config.route_root_path.is_empty()
            && cors.is_none()
            && !only_manage;

        Self {
            config,
            http1,
            http2,
            pipeline,
            manage: manage.map(Arc::new),
            health,
            needs_peer,
            only_manage,
            cancel_on_disconnect,
            may_copy,
            is_direct,
            cors,
            fallback,
            callees,
            #[cfg(feature = "mcp")]
            tools: None,
            #[cfg(feature = "grpc")]
            rpcs: None,
            draining,
            stop_streams: watch::Sender::new(false),
            connection_limit,
            tls,
        }
    }

    /// Adds the endpoint of the tools. Its paths precede routes with parameters.
    #[cfg(feature = "mcp")]
    pub(crate) fn with_tools(mut self, tools: Option<crate::mcp::Endpoint>) -> Self {
        if tools.as_ref().is_some_and(|tools| tools.overlaps(&self.pipeline.router)) {
            self.is_direct = false;
        }
        Self { tools: tools.map(Arc::new), ..self }
    }

    /// Adds the gRPC methods. Their paths precede routes with parameters.
    #[cfg(feature = "grpc")]
    pub(crate) fn with_rpcs(mut self, rpcs: Option<crate::grpc::endpoint::Endpoint>) -> Self {
        let is_route = |path: &String| self.pipeline.router.has_path(&http::Method::POST, path);
        if rpcs.as_ref().is_some_and(|rpcs| rpcs.paths().any(is_route)) {
            self.is_direct = false;
        }
        Self { rpcs: rpcs.map(Arc::new), ..self }
    }

    /// Whether a discovered call was meant for this node. Removes its header, which a handler that
    /// forwards its headers would send to another service.
    #[inline(never)]
    pub(crate) fn is_callee(&self, headers: &mut HeaderMap) -> bool {
        headers.remove(X_CALLEE).is_some_and(|callee| self.callees.contains(&callee))
    }

    /// Returns `http` or `https`.
    pub(crate) fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }
}

/// Configures hyper for HTTP/1.
fn http1(config: &Config, options: &PortOptions) -> http1::Builder {
    /// The bytes that are read at once. An idle connection keeps the buffer of its largest request.
    const BUFFER: usize = 128 << 10;
    let mut http1 = http1::Builder::new();
    // With `half_close` hyper doesn't read ahead to notice a client that leaves, which would
    // take an 8 KiB buffer and a system call for every request. The timeout for the head is
    // kept by `Activity`; hyper's allocates a timer for every request.
    http1.half_close(!options.cancel_on_disconnect).header_read_timeout(None);

    let limit = HeadLimit::of(config);
    http1.max_header_size(limit.0);
    http1.max_buf_size(limit.0.max(BUFFER));
    if let Some(count) = limit.max_headers() {
        http1.max_headers(count);
    }
    http1
}
