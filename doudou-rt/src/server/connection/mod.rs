//! The state of ports and connections, and the streams below hyper.

pub(super) mod activity;
mod departure;
mod framing;
pub(super) mod head;
mod http2;
pub(super) mod intercept;
pub(super) mod limit;
pub(super) mod pieces;
pub(super) mod ping;
pub(super) mod port;
mod public;
pub(super) mod request_body;
pub(super) mod root_path;
pub(super) mod socket;
#[cfg_attr(not(feature = "tls"), path = "no_tls.rs")]
pub(super) mod tls;
pub(super) mod upgrade;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http::{Request, Version};

use super::pipeline::headers::Present;
use crate::body::ServerConnection;
use crate::context::callee;
use crate::service::Router;
use crate::{Config, Problem};
use activity::Activity;
use head::HeadLimit;
use port::Shared;
use request_body::RequestBody;
use root_path::RootStripper;
use upgrade::Upgrade;

/// State shared by a connection's socket and requests.
pub(super) struct Connection {
    pub(super) shared: Arc<Shared>,
    pub(super) peer: SocketAddr,
    pub(super) activity: Activity,
    pub(super) request_body: RequestBody,
    pub(super) root_path: RootStripper,
    /// Set once a request has used HTTP/1.0, which has no chunked responses.
    pub(super) is_http_10: AtomicBool,
    /// The response to a head that hyper refused. The next request is its substitute.
    pub(super) bad_head: OnceLock<Box<Problem>>,
    /// Set once a response has switched protocols, or to `None` when HTTP ends without that.
    pub(super) upgrade: OnceLock<Option<Box<Upgrade>>>,
}

impl ServerConnection for Connection {
    fn peer(&self) -> SocketAddr {
        self.peer
    }

    fn config(&self) -> &Config {
        &self.shared.config
    }

    fn router(&self) -> &Router {
        &self.shared.pipeline.router
    }

    fn timeouts(&self) -> &[Option<Duration>] {
        &self.shared.pipeline.timeouts
    }

    #[cfg(feature = "otel")]
    fn scheme(&self) -> &'static str {
        self.shared.scheme()
    }

    #[cfg(feature = "otel")]
    fn loggable_path(&self, method: &http::Method, path: String) -> String {
        self.shared.pipeline.loggable_path(method, path)
    }

    fn end_body(&self) {
        self.request_body.end();
    }

    fn leave_unread(&self, body: hyper::body::Incoming) {
        self.activity.leave_unread();
        self.request_body.leave(body);
    }
}

impl Connection {
    pub(super) fn new(shared: Arc<Shared>, peer: SocketAddr, activity: Activity) -> Self {
        Self {
            shared,
            peer,
            activity,
            request_body: RequestBody::default(),
            root_path: RootStripper::default(),
            is_http_10: AtomicBool::new(false),
            bad_head: OnceLock::new(),
            upgrade: OnceLock::new(),
        }
    }

    /// Records that the response switches protocols. From then on the connection counts as an
    /// event stream: it is never idle, and doesn't make a shutdown fail.
    #[cold]
    pub(super) fn begin_upgrade(&self) {
        if !self.activity.is_multiplexed() && self.upgrade.set(Some(Box::default())).is_ok() {
            self.activity.begin();
            self.activity.begin_event_stream();
        }
    }

    /// Whether a head is known to pass [`check_head`](Self::check_head).
    #[inline]
    pub(super) fn is_plain_head<B>(&self, request: &Request<B>, present: Present) -> bool {
        self.bad_head.get().is_none()
            && present.hosts == 1
            && !present.transfer_encoding
            && !present.public
            && !present.callee
            && request.version() == Version::HTTP_11
    }

    /// Returns the problem for a head that is too large, malformed or ambiguous, that asks the
    /// public address for a private route, or that was meant for another node.
    #[inline]
    pub(super) fn check_head(
        &self,
        request: &Request<hyper::body::Incoming>,
        present: Present,
    ) -> Option<Box<Problem>> {
        if present.callee {
            return Some(callee::refusal());
        }
        if present.public && !self.shared.is_public(request.method(), request.uri().path()) {
            return Some(Box::new(Problem::new(404).with_detail("this route is not public")));
        }
        if let Some(problem) = self.bad_head.get() {
            return Some(problem.clone());
        }
        if self.is_plain_head(request, present) {
            return None;
        }
        if request.version() == Version::HTTP_10 {
            self.is_http_10.store(true, Ordering::Relaxed);
        }
        let too_large = || HeadLimit::of(&self.shared.config).check(request);
        framing::refusal(request).or_else(too_large).map(Box::new)
    }
}
