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
use super::nodes::{Limits, Nodes};
use super::options::Options;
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
        let call_timeout = configured.unwrap_or(timeouts::DEFAULT_CALL_TIMEOUT);
        let limit = call_timeout.min(inherited.unwrap_or(NO_LIMIT));
        // The total timeout of a custom HTTP client would also cut off a streamed body.
        request.overrides_timeout = matches!(nodes.channels.main, Channel::Custom(_))
            && (configured.is_some() || mode.is_streamed());
        if let Err(error) = nodes.set_timeout_header(request.headers_mut(), limit) {
            // No time is left. The call never runs, so it is counted here.
            InFlight::begin(nodes.metrics.as_ref(), start).end(CallResult::TimedOut);
            return Err(error);
        }

        let repeat = options.repeat(&request.method, || {
            limits.hedge.is_some()
                || limits.attempt_timeout.is_some()
                || request.has_idempotency_key()
        });
        let attempt_timeout = match repeat {
            Repeat::Overlapping => attempt_timeout(limits, &options, &request, limit),
            Repeat::Never | Repeat::InTurn => None,
        };
        let idle_timeout =
            options.idle_timeout.or(limits.idle_timeout).unwrap_or(timeouts::idle(call_timeout));
        Ok(Self {
            nodes,
            request,
            mode,
            key: options.key,
            route: options.route,
            start,
            deadline: start + limit,
            repeat,
            attempt_timeout,
            idle_timeout,
        })
    }

    /// Performs the call and records its metrics.
    pub(super) async fn call(&self) -> Result<Answer, ClientError<Problem>> {
        let in_flight = InFlight::begin(self.nodes.metrics.as_ref(), self.start);
        self.nodes.budget.request(self.start);
        let answer = self.run().await;
        if answer.is_ok()
            && let Some(latencies) = &self.nodes.latencies
        {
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
        let until = self.first_timer(first.began);
        let rest = match timeout_at(until, &mut first.result).await {
            Ok(attempt) if attempt.failure.is_none() => return self.conclude(first.pick, attempt),
            ended => Box::pin(Attempts::resume(self, first, ended.ok())),
        };
        rest.await
    }

    /// Returns the time at which [`Attempts`] takes over a first attempt that is still running.
    fn first_timer(&self, began: Instant) -> Instant {
        // Without overlap there is neither a hedge nor a backup.
        if self.repeat != Repeat::Overlapping {
            return self.deadline;
        }
        let hedge_delay = self.hedge_delay().unwrap_or(NO_LIMIT);
        let attempt_timeout = self.attempt_timeout.unwrap_or(NO_LIMIT);
        let delay = WATCH_DELAY.min(hedge_delay).min(attempt_timeout);
        self.deadline.min(began + delay)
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

/// Returns the attempt timeout of a call whose attempts may overlap. `limit` is its total time.
fn attempt_timeout(
    limits: &Limits,
    options: &Options,
    request: &Prepared,
    limit: Duration,
) -> Option<Duration> {
    if let Some(configured) = limits.attempt_timeout {
        return Some(configured);
    }
    if request.body_size() > LARGE_BODY {
        return None;
    }
    let has_own_timeout = options.timeout.is_some();
    Some(timeouts::attempt(limit, has_own_timeout))
}
