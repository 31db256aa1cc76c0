//! The retry loop of a load-balanced call.
//!
//! [`ClientBuilder`](super::ClientBuilder) documents the rules. A request is also retried, whatever
//! its method, if its pooled connection closed before it was written.
//!
//! A stopping node may close an idle connection while a request is being written. The client cannot
//! know whether the node read it, so a non-idempotent request fails with
//! [`ClientError::Transport`]. This is rare, because nodes announce that they are draining first.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_cluster::syntax::redact_url;
use tokio::time::{sleep, timeout_at};

use super::balance::{NodeId, Outcome, Pick};
use super::exchange::{self, ReadMode};
use super::failure::{self, Failure};
use super::metrics::{AttemptResult, CallResult, InFlight};
use super::nodes::Nodes;
use super::request::{Prepared, Request};
use super::{Answer, ClientError};
use crate::Problem;

/// Default timeout of a retryable attempt, used unless the attempt or the call has its own.
pub(super) const ATTEMPT: Duration = Duration::from_secs(15);

/// An attempt that the call's deadline cuts shorter than this does not count against the node.
const FAIR: Duration = Duration::from_secs(1);

/// Initial and maximum backoff before retrying on the same node.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));

/// The parts of a call that all attempts share.
pub(super) struct CallSpec {
    pub(super) nodes: Arc<Nodes>,
    request: Prepared,
    /// The value already in the request's timeout header.
    header_timeout: Duration,
    mode: ReadMode,
    idle_timeout: Duration,
    pub(super) key: Option<u64>,
    pub(super) deadline: Instant,
    /// Whether the request is safe to repeat.
    pub(super) idempotent: bool,
    /// Timeout of an attempt that can be retried.
    attempt_timeout: Option<Duration>,
}

/// The attempts made so far.
#[derive(Default)]
pub(super) struct Progress {
    /// Nodes that another attempt should avoid.
    pub(super) tried: Vec<NodeId>,
    /// Number of attempts started.
    pub(super) attempts: u32,
}

/// The result of one attempt.
pub(super) struct Attempt {
    pub(super) answer: Result<Answer, ClientError<Problem>>,
    /// The cause, if the failure may be retryable.
    pub(super) failure: Option<Failure>,
    outcome: Option<Outcome>,
}

impl Nodes {
    /// Prepares a request and computes its deadline and retry rules.
    pub(super) fn spec(
        self: Arc<Self>,
        request: Request,
        mode: ReadMode,
        start: Instant,
    ) -> Result<CallSpec, ClientError<Problem>> {
        let (options, given) =
            (request.options(), request.inherited_timeout().map(|left| start + left));
        let own =
            start + options.timeout.unwrap_or(self.limits.timeout).min(super::timeouts::NO_LIMIT);
        let mut request = request.prepare().map_err(ClientError::Request)?;
        let deadline = given.map_or(own, |given| given.min(own));
        let header_timeout = deadline.saturating_duration_since(start);
        request.overrides_timeout = options.timeout.is_some() || mode.is_streamed();
        let by_method = failure::is_idempotent(&request.method);
        let default_timeout = options.timeout.is_none().then_some(ATTEMPT);
        let idempotent = options.idempotent.unwrap_or(by_method);
        let attempt_timeout =
            self.limits.attempt_timeout.or(default_timeout).filter(|_| idempotent);
        let header_timeout =
            attempt_timeout.map_or(header_timeout, |limit| limit.min(header_timeout));
        self.set_timeout_header(request.headers_mut(), header_timeout).inspect_err(|_| {
            InFlight::begin(self.metrics.as_ref(), start).end(CallResult::TimedOut);
        })?;
        Ok(CallSpec {
            idle_timeout: options.idle_timeout.unwrap_or(super::timeouts::idle(own - start)),
            nodes: self,
            request,
            header_timeout,
            mode,
            key: options.key,
            deadline,
            idempotent,
            attempt_timeout,
        })
    }
}

impl CallSpec {
    /// Performs the call and records its metrics.
    pub(super) async fn call(&self, start: Instant) -> Result<Answer, ClientError<Problem>> {
        let in_flight = InFlight::begin(self.nodes.metrics.as_ref(), start);
        self.nodes.budget.request(start);
        let mut progress = Progress::default();
        let answer = self.run(start, &mut progress).await;
        if let (Some(latencies), true) = (&self.nodes.latencies, answer.is_ok()) {
            latencies.add(start.elapsed());
        }
        in_flight.end(CallResult::of(&answer));
        answer.map_err(|error| error.after(progress.attempts))
    }

    async fn run(
        &self,
        start: Instant,
        progress: &mut Progress,
    ) -> Result<Answer, ClientError<Problem>> {
        let mut now = start;
        let mut pick = match self.nodes.pick_at_once(self.key, start) {
            Some(pick) => pick,
            None => {
                let pick = Box::pin(self.nodes.pick(self.key, &[], start, self.deadline)).await?;
                now = Instant::now();
                pick
            }
        };
        loop {
            let Attempt { answer, failure, .. } = match self.hedge_delay(progress) {
                Some(delay) => Box::pin(self.hedged(pick, now, delay, progress)).await,
                None => Box::pin(self.send(pick, now, progress)).await,
            };
            let next = match (&answer, failure) {
                (Err(_), Some(failure)) => Box::pin(self.next(failure, progress)).await,
                _ => None,
            };
            match next {
                Some(next) => (pick, now) = (next, Instant::now()),
                None => return answer,
            }
        }
    }

    /// Makes one attempt and reports its outcome.
    async fn send(&self, pick: Pick, now: Instant, progress: &mut Progress) -> Attempt {
        let limit = self.begin(now, progress);
        let attempt = self.attempt(pick.base_url(), now, limit).await;
        if attempt.failure.is_some() {
            progress.tried.push(pick.node());
        }
        self.settle(pick, &attempt);
        attempt
    }

    /// Counts a new attempt and returns its timeout.
    pub(super) fn begin(&self, now: Instant, progress: &mut Progress) -> Duration {
        progress.attempts += 1;
        let left = self.deadline.saturating_duration_since(now);
        match self.attempt_timeout {
            Some(limit) if self.has_attempts_left(progress) => limit.min(left),
            _ => left,
        }
    }

    pub(super) async fn attempt(&self, base_url: &str, now: Instant, limit: Duration) -> Attempt {
        // Consume the request before the first await, to keep the future small.
        let sending = match self.start(base_url, limit) {
            Ok(sending) => sending,
            Err(attempt) => return *attempt,
        };
        let mut failure = None;
        let until = (now + limit).into();
        let answer = timeout_at(until, self.finish(base_url, sending, &mut failure)).await;
        match answer {
            Ok(answer) => Attempt::new(answer, failure),
            Err(_) => {
                let error = ClientError::TimedOut { attempts: 1 };
                let is_fair = limit >= FAIR || self.attempt_timeout.is_some_and(|it| it == limit);
                let attempt = Attempt::failed(error, Failure::TimedOut);
                if is_fair { attempt } else { Attempt { outcome: None, ..attempt } }
            }
        }
    }

    /// Sends the request to a node.
    fn start(
        &self,
        base_url: &str,
        limit: Duration,
    ) -> Result<impl Future<Output = reqwest::Result<reqwest::Response>> + use<>, Box<Attempt>>
    {
        let fail = |error, failure| Err(Box::new(Attempt::failed(error, failure)));
        let mut request = match self.request.to(base_url) {
            Ok(request) => request,
            // Treat an endpoint with an invalid URL as unreachable.
            Err(text) => return fail(ClientError::Request(text), Failure::Unreachable),
        };
        // Keep the existing header if it is accurate to a millisecond.
        let is_current =
            limit <= self.header_timeout && self.header_timeout - limit < Duration::from_millis(1);
        if !is_current
            && let Err(error) = exchange::set_timeout_header(request.headers_mut(), limit)
        {
            return fail(error, Failure::TimedOut);
        }
        Ok(self.nodes.http.send(request))
    }

    /// Reads the response and classifies any failure.
    async fn finish(
        &self,
        base_url: &str,
        sending: impl Future<Output = reqwest::Result<reqwest::Response>>,
        failure: &mut Option<Failure>,
    ) -> Result<Answer, ClientError<Problem>> {
        let response = match sending.await {
            Ok(response) if response.status().is_redirection() => {
                Box::pin(self.nodes.http.follow(&self.request, base_url, response)).await?
            }
            Ok(response) => response,
            Err(error) => {
                *failure = Failure::of_error(&error);
                return Err(ClientError::transport(error));
            }
        };
        *failure = Failure::of_answer(response.status(), response.headers());
        let idle_timeout = Some(self.idle_timeout);
        let answer = exchange::read(response, self.mode, idle_timeout).await;
        if let Err(ClientError::Transport(error)) = &answer {
            // The head arrived, so the node has processed the request.
            *failure = Some(Failure::of_body(error));
        }
        answer
    }

    /// Reports an attempt's outcome to the balancer and the metrics.
    pub(super) fn settle(&self, pick: Pick, attempt: &Attempt) {
        if let Err(error) = &attempt.answer {
            let (service, node) = (&*self.nodes.service, redact_url(pick.base_url()));
            tracing::debug!(service, %node, %error, "an attempt failed");
        }
        if let Some(metrics) = &self.nodes.metrics {
            metrics.attempt(attempt.outcome());
        }
        if let Some(outcome) = attempt.outcome {
            pick.finish(outcome);
        }
    }

    /// Waits out any backoff and picks a node for a retry. Returns `None` if no retry is allowed.
    async fn next(&self, failure: Failure, progress: &Progress) -> Option<Pick> {
        if !self.has_attempts_left(progress) || !(self.idempotent || failure.is_safe()) {
            return None;
        }
        let wait = failure.wait().unwrap_or_default();
        if wait >= self.left() || !self.take_from_budget() {
            return None;
        }
        if !wait.is_zero() {
            sleep(wait).await;
        }
        let mut pick = self.pick(progress).await?;
        if progress.tried.contains(&pick.node()) {
            drop(pick);
            let wait = failure.wait_for_node().unwrap_or_default().max(backoff(progress.attempts));
            if wait >= self.left() {
                return None;
            }
            sleep(wait).await;
            pick = self.pick(progress).await?;
        }
        if let Some(metrics) = &self.nodes.metrics {
            metrics.retries.inc();
        }
        Some(pick)
    }

    async fn pick(&self, progress: &Progress) -> Option<Pick> {
        self.nodes.pick(self.key, &progress.tried, Instant::now(), self.deadline).await.ok()
    }

    /// Returns whether the attempt limit allows another attempt.
    pub(super) fn has_attempts_left(&self, progress: &Progress) -> bool {
        progress.attempts < self.nodes.limits.retries.attempts
    }

    pub(super) fn take_from_budget(&self) -> bool {
        let may = self.nodes.budget.take(Instant::now());
        if let (false, Some(metrics)) = (may, &self.nodes.metrics) {
            metrics.exhausted.inc();
        }
        may
    }

    /// Returns the time until the deadline.
    pub(super) fn left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }
}

impl Attempt {
    fn new(answer: Result<Answer, ClientError<Problem>>, failure: Option<Failure>) -> Self {
        let outcome = match (failure, &answer) {
            (Some(Failure::Unreachable), _) => Some(Outcome::Unreachable),
            // The node is closing or at its stream limit, which says nothing about its health.
            (Some(Failure::Unprocessed), _) => None,
            (Some(Failure::Broken | Failure::TimedOut), _) => {
                Some(Outcome::Failed { retry_after: None })
            }
            (Some(Failure::Unavailable(retry_after)), _) => Some(Outcome::Failed { retry_after }),
            (Some(Failure::TooMany(_)), _) | (None, Ok(_)) => Some(Outcome::Success),
            (None, Err(error)) => error.answered().map(|status| {
                if status.is_server_error() {
                    Outcome::Failed { retry_after: None }
                } else {
                    Outcome::Success
                }
            }),
        };
        Self { answer, failure, outcome }
    }

    fn failed(error: ClientError<Problem>, failure: Failure) -> Self {
        Self::new(Err(error), Some(failure))
    }

    fn outcome(&self) -> AttemptResult {
        match (self.failure, self.outcome) {
            (Some(failure), _) => failure.into(),
            (None, Some(Outcome::Success)) => AttemptResult::Answered,
            (None, Some(_)) => AttemptResult::Failed,
            (None, None) => AttemptResult::Broken,
        }
    }
}

/// Returns an exponential backoff with full jitter.
fn backoff(attempts: u32) -> Duration {
    let (first, longest) = BACKOFF;
    let longest = first.saturating_mul(1 << attempts.saturating_sub(1).min(16)).min(longest);
    let share = RandomState::new().hash_one(()) >> 32;
    longest.mul_f64(share as f64 / f64::from(u32::MAX))
}
