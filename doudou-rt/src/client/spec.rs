//! A load-balanced call: its limits and its first attempt.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use super::balance::PickRequest;
use super::connections::Connection;
use super::exchange::ReadMode;
use super::failure::Repeat;
use super::metrics::{CallResult, InFlight};
use super::missing_routes::UnroutedCall;
use super::nodes::Nodes;
use super::request::{Prepared, Request};
use super::retry::Attempts;
use super::timeouts::{self, NO_LIMIT};
use super::transport::Channel;
use super::{Answer, ClientError};
use crate::Problem;

/// Body size in bytes above which a request has no default attempt timeout. Parallel attempts would
/// compete for bandwidth.
const LARGE_BODY: u64 = 1 << 20;

/// Time after which a call that may overlap begins to watch whether its node is lost. Faster calls
/// pay nothing for that.
const WATCH_DELAY: Duration = Duration::from_secs(1);

/// The parts of a call that all attempts share.
pub(super) struct CallSpec {
    pub(super) nodes: Arc<Nodes>,
    /// The request to send. Its timeout header holds the time from `start` to `deadline`.
    pub(super) request: Prepared,
    pub(super) mode: ReadMode,
    key: Option<u64>,
    route: u64,
    pub(super) start: Instant,
    pub(super) deadline: Instant,
    pub(super) repeat: Repeat,
    /// Time after which an attempt is overdue and a backup attempt starts.
    pub(super) attempt_timeout: Option<Duration>,
    pub(super) idle_timeout: Duration,
}

impl CallSpec {
    /// Prepares a request and computes its deadline and retry rules.
    pub(super) fn new(
        nodes: Arc<Nodes>,
        request: Request,
        mode: ReadMode,
    ) -> Result<Self, ClientError<Problem>> {
        let start = Instant::now();
        let limits = &nodes.limits;
        let options = request.options();
        let inherited = request.inherited_timeout();
        let mut request = request.prepare().map_err(ClientError::Request)?;
        let configured = options.timeout.or(limits.timeout);
        let own = configured.unwrap_or(timeouts::DEFAULT_CALL_TIMEOUT);
        let limit = own.min(inherited.unwrap_or(NO_LIMIT));
        request.overrides_timeout = matches!(nodes.channels.main, Channel::Custom(_))
            && (configured.is_some() || mode.is_streamed());
        nodes.set_timeout_header(request.headers_mut(), limit).inspect_err(|_| {
            InFlight::begin(nodes.metrics.as_ref(), start).end(CallResult::TimedOut);
        })?;
        let repeat = options.repeat(&request.method, || {
            limits.hedge.is_some()
                || limits.attempt_timeout.is_some()
                || request.has_idempotency_key()
        });
        let attempt_timeout = match limits.attempt_timeout {
            _ if repeat != Repeat::Overlapping => None,
            None if request.body_size() > LARGE_BODY => None,
            None => Some(timeouts::attempt(limit, options.timeout.is_some())),
            configured => configured,
        };
        Ok(Self {
            idle_timeout: options
                .idle_timeout
                .or(limits.idle_timeout)
                .unwrap_or(timeouts::idle(own)),
            nodes,
            request,
            mode,
            key: options.key,
            route: options.route,
            start,
            deadline: start + limit,
            repeat,
            attempt_timeout,
        })
    }

    /// Performs the call and records its metrics.
    pub(super) async fn call(&self) -> Result<Answer, ClientError<Problem>> {
        let in_flight = InFlight::begin(self.nodes.metrics.as_ref(), self.start);
        self.nodes.budget.request(self.start);
        let answer = self.run().await;
        if let (Some(latencies), true) = (&self.nodes.latencies, answer.is_ok()) {
            latencies.add(self.start.elapsed());
        }
        in_flight.end(CallResult::of(&answer));
        answer
    }

    /// Makes the first attempt. Only a call that needs more pays for the state of [`Attempts`].
    async fn run(&self) -> Result<Answer, ClientError<Problem>> {
        let now = Some(self.start.into_std());
        let mut first = match self.nodes.try_pick(&PickRequest { now, ..self.pick_request() }) {
            Some(pick) => self.attempt(pick, self.start, Connection::Pooled),
            None => {
                let pick = Box::pin(self.nodes.pick(self.pick_request(), self.deadline)).await?;
                self.attempt(pick, Instant::now(), Connection::Pooled)
            }
        };
        let watch_delay = (self.repeat == Repeat::Overlapping).then_some(WATCH_DELAY);
        let delay =
            self.hedge_delay().into_iter().chain(self.attempt_timeout).chain(watch_delay).min();
        let until = delay.map_or(self.deadline, |delay| self.deadline.min(first.began + delay));
        let rest = match timeout_at(until, &mut first.result).await {
            Ok(attempt) if attempt.failure.is_none() => return self.conclude(first.pick, attempt),
            ended => Box::pin(Attempts::resume(self, first, ended.ok())),
        };
        rest.await
    }

    pub(super) fn pick_request(&self) -> PickRequest<'static> {
        PickRequest { key: self.key, route: self.route, ..PickRequest::default() }
    }

    pub(super) fn as_unrouted(&self) -> UnroutedCall {
        UnroutedCall { route: self.route, summary: self.request.summary() }
    }

    pub(super) fn channel(&self) -> &Channel {
        match &self.nodes.channels.unrepeatable {
            Some(channel) if self.repeat != Repeat::Overlapping || self.mode.is_streamed() => {
                channel
            }
            _ => &self.nodes.channels.main,
        }
    }
}
