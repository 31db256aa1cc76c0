//! Schedules the further attempts of a load-balanced call.
//!
//! A *retry* follows a failed attempt. A *hedge* or a *backup* overlaps a slow one: a hedge after
//! the hedge delay, and a backup after the attempt timeout or the loss of its node.
//! [`ClientBuilder`](super::ClientBuilder) documents the rules.
//!
//! reqwest's own retries aren't used: they go to the same node, have no budget and copy every
//! request. Few calls need the state of this module, so it is boxed to keep their futures small.
//!
//! A slow attempt isn't cancelled, so a call that its node would finish is never lost.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use futures_util::future::BoxFuture;
use http::StatusCode;
use tokio::time::{Instant, sleep, timeout_at};

use super::attempt::{Attempt, Running};
use super::balance::{NodeId, Pick, PickRequest};
use super::connections::Connection;
use super::failure::{Failure, Repeat};
use super::metrics::AttemptResult;
use super::pacing::{Refusal, backoff};
use super::spec::CallSpec;
use super::timeouts::NO_LIMIT;
use super::{Answer, ClientError};
use crate::Problem;
use crate::context::blame::{self, Dependency};

/// An attempt that the call's deadline cuts shorter than this does not count towards an ejection.
const MIN_TIME_FOR_EJECTION: Duration = Duration::from_secs(1);

/// Shortest and longest pause after a backup found no node or no budget.
const MIN_BACKUP_RETRY_DELAY: Duration = Duration::from_millis(10);
const MAX_BACKUP_RETRY_DELAY: Duration = Duration::from_secs(1);

type Finished = Result<Answer, ClientError<Problem>>;

/// The state of a call whose first attempt failed or is slow.
pub(super) struct Attempts<'a> {
    spec: &'a CallSpec,
    /// The attempts in progress, oldest first.
    running: Vec<Running<'a>>,
    /// The node of each attempt so far.
    tried: Vec<NodeId>,
    /// The number of those that lacked the route. They don't use up the call's attempts.
    unrouted: usize,
    hedge_at: Option<Instant>,
    backup_at: Option<Instant>,
    /// Completes when the node of the newest running attempt is lost.
    loss: Option<BoxFuture<'static, ()>>,
    /// A non-retryable error that is returned unless a running attempt does better.
    held: Option<ClientError<Problem>>,
    /// The pacing gap before this call's last retry.
    gap: Option<Duration>,
    /// The connection for further attempts.
    connection: Connection,
}

impl<'a> Attempts<'a> {
    /// Completes a call. `ended` is the result of its first attempt, if it has one.
    pub(super) async fn resume(
        spec: &'a CallSpec,
        first: Running<'a>,
        ended: Option<Attempt>,
    ) -> Finished {
        let mut this = Self {
            spec,
            running: Vec::new(),
            tried: Vec::new(),
            unrouted: 0,
            hedge_at: None,
            backup_at: None,
            loss: None,
            held: None,
            gap: None,
            connection: Connection::Pooled,
        };
        this.add(first);
        let mut ended = ended.map(|attempt| (0, attempt));
        loop {
            let result = match ended {
                Some((index, attempt)) => this.on_end(index, attempt).await,
                None => this.on_timer(),
            };
            if let Some(result) = result {
                return result.map_err(|error| error.after(this.count()));
            }
            ended = this.next_end().await;
        }
    }

    fn add(&mut self, running: Running<'a>) {
        self.tried.push(running.pick.node());
        let has_attempts_left = self.has_attempts_left();
        // The first attempt is hedged even if retries are off.
        let may_hedge = self.running.is_empty() && (has_attempts_left || self.count() == 1);
        let after = |delay| running.began + delay;
        self.hedge_at = self.spec.hedge_delay().filter(|_| may_hedge).map(after);
        self.backup_at = self.spec.attempt_timeout.filter(|_| has_attempts_left).map(after);
        self.running.push(running);
        self.watch_for_loss();
    }

    fn watch_for_loss(&mut self) {
        let may_back_up = self.spec.repeat == Repeat::Overlapping
            && self.has_attempts_left()
            && self.held.is_none();
        let newest = self.running.last().filter(|_| may_back_up);
        self.loss = newest.map(|running| self.spec.nodes.loss_of(&running.pick));
    }

    /// Waits until an attempt ends. Returns `None` if a timer is due first.
    async fn next_end(&mut self) -> Option<(usize, Attempt)> {
        let until =
            self.hedge_at.into_iter().chain(self.backup_at).fold(self.spec.deadline, Ord::min);
        let any = poll_fn(|context| {
            for (index, running) in self.running.iter_mut().enumerate() {
                if let Poll::Ready(attempt) = running.result.as_mut().poll(context) {
                    return Poll::Ready(Some((index, attempt)));
                }
            }
            // The attempt goes on, because its node may only have paused.
            if self.loss.take_if(|loss| loss.as_mut().poll(context).is_ready()).is_some() {
                self.backup_at = Some(Instant::now());
                return Poll::Ready(None);
            }
            Poll::Pending
        });
        timeout_at(until, any).await.ok().flatten()
    }

    fn on_timer(&mut self) -> Option<Finished> {
        let spec = self.spec;
        let now = Instant::now();
        if now >= spec.deadline {
            let attempt_timeout = spec.nodes.limits.attempt_timeout;
            let min_time =
                attempt_timeout.unwrap_or(MIN_TIME_FOR_EJECTION).min(MIN_TIME_FOR_EJECTION);
            self.running.drain(..).for_each(|running| spec.time_out(running, min_time));
            return Some(Err(self.held.take().unwrap_or(ClientError::TimedOut { attempts: 1 })));
        }
        if self.hedge_at.take_if(|at| *at <= now).is_some() {
            self.hedge(now);
        }
        if self.backup_at.is_some_and(|at| at <= now) {
            self.backup_at = spec
                .attempt_timeout
                .map(|time| now + time.clamp(MIN_BACKUP_RETRY_DELAY, MAX_BACKUP_RETRY_DELAY));
            self.back_up();
        }
        None
    }

    async fn on_end(&mut self, index: usize, attempt: Attempt) -> Option<Finished> {
        let Running { mut pick, .. } = self.running.remove(index);
        if attempt.failure.is_none() && (self.running.is_empty() || self.decides(index, &attempt)) {
            self.cancel_others(index);
            return Some(self.spec.conclude(pick, attempt));
        }
        self.spec.settle(&mut pick, &attempt);
        let unrouted_calls = &self.spec.nodes.unrouted_calls;
        if attempt.failure == Some(Failure::NoRoute) {
            self.unrouted += 1;
            unrouted_calls.note_attempt(self.spec.as_unrouted());
        }
        let is_outdated = pick.is_outdated();
        drop(pick);
        let Some(failure) = attempt.failure else {
            self.held = attempt.answer.err();
            self.hedge_at = None;
            self.backup_at = None;
            self.loss = None;
            return None;
        };
        if failure == Failure::Broken {
            self.connection = Connection::New;
        }
        if let Some(oldest) = self.running.first() {
            // Replace the failed attempt as soon as the remaining one is overdue.
            let wait = failure.retry_after().unwrap_or_else(|| backoff(self.count()));
            let earliest = Instant::now() + wait.min(NO_LIMIT);
            let timeout = self.backup_at.and(self.spec.attempt_timeout);
            self.backup_at = timeout.map(|timeout| earliest.max(oldest.began + timeout));
            self.watch_for_loss();
            return None;
        }
        if let Some(held) = self.held.take() {
            return Some(Err(held));
        }
        let Some(pick) = self.retry(failure, is_outdated).await else {
            if failure == Failure::NoRoute {
                unrouted_calls.note_failure(self.spec.as_unrouted());
                // The overview groups the failures of the calling route by this.
                blame::dependency(Dependency::service(&self.spec.nodes.service));
            }
            return Some(attempt.answer);
        };
        self.add_retry(pick);
        None
    }

    /// Returns whether a response ends the call although other attempts are running.
    fn decides(&self, index: usize, attempt: &Attempt) -> bool {
        let Err(error) = &attempt.answer else { return true };
        match error.answered() {
            None | Some(StatusCode::TOO_MANY_REQUESTS) => false,
            Some(status) if status.is_server_error() => false,
            // A repeated write may get a 404 or 409 because the earlier one is taking effect.
            Some(_) => index == 0 || self.spec.request.method.is_safe(),
        }
    }

    /// Cancels the running attempts. An overdue one that began before the winner is a failure.
    fn cancel_others(&mut self, winner: usize) {
        let timeout = self.spec.attempt_timeout.unwrap_or(NO_LIMIT);
        for (index, mut running) in self.running.drain(..).enumerate() {
            running.pick.is_expected = index < winner;
            if index < winner && running.began.elapsed() >= timeout {
                self.spec.time_out(running, timeout);
            } else if let Some(metrics) = &self.spec.nodes.metrics {
                metrics.attempt(AttemptResult::Cancelled);
            }
        }
    }

    fn hedge(&mut self, now: Instant) {
        let nodes = &self.spec.nodes;
        let Some(pick) = nodes.try_pick(&self.pick_request()) else { return };
        if self.is_untried(&pick) && nodes.take_from_budget(true) {
            if let Some(metrics) = &nodes.metrics {
                metrics.hedges.inc();
            }
            self.add(self.spec.attempt(pick, now, self.connection));
        }
    }

    fn back_up(&mut self) {
        let nodes = &self.spec.nodes;
        let request = PickRequest { is_backup: true, ..self.pick_request() };
        let Some(pick) = nodes.try_pick(&request) else { return };
        // Only a configured timeout says that the method is usually faster on the same node.
        let may_help = self.is_untried(&pick) || nodes.limits.attempt_timeout.is_some();
        let is_free = self.running.iter().all(|running| running.pick.is_outdated());
        if may_help && (is_free || nodes.take_from_budget(false)) {
            self.add_retry(pick);
        }
    }

    /// Waits out any delay and picks a node for a retry. Returns `None` if no retry is allowed.
    async fn retry(&mut self, failure: Failure, is_outdated: bool) -> Option<Pick> {
        let CallSpec { nodes, deadline, repeat, .. } = self.spec;
        let left = *deadline - Instant::now();
        if !repeat.allows(failure) || left.is_zero() {
            return None;
        }
        if failure == Failure::NoRoute {
            return self.node_with_route();
        }
        if failure.is_overload() {
            return (failure != Failure::ShedFurtherOn).then(|| self.elsewhere())?;
        }
        if !self.has_attempts_left() {
            return None;
        }
        // The first two cases move load instead of multiplying it.
        let is_affordable = || failure.is_safe() || is_outdated || nodes.take_from_budget(false);
        // A rate limit may be shared by all nodes.
        if !matches!(failure, Failure::TooMany(_)) {
            let is_desperate = failure.retry_after().is_none();
            let pick = nodes.try_pick(&PickRequest { is_desperate, ..self.pick_request() })?;
            if self.is_untried(&pick) {
                return is_affordable().then_some(pick);
            }
        }
        if let Some(retry_after) = failure.retry_after() {
            let is_last = self.count() + 1 == nodes.limits.retries.attempts;
            let refusal = Refusal { retry_after, gap: self.gap, is_last, deadline: *deadline };
            self.gap = Some(nodes.pacer.wait(refusal).await?);
        } else {
            let wait = backoff(self.count());
            if wait >= left || !is_affordable() {
                return None;
            }
            sleep(wait).await;
        }
        nodes.try_pick(&self.pick_request())
    }

    /// Picks a node that isn't known to lack the route. A single canary may be behind many such nodes,
    /// so the budget allows more attempts than usual.
    fn node_with_route(&self) -> Option<Pick> {
        let nodes = &self.spec.nodes;
        let pick = nodes.try_pick(&self.pick_request()).filter(|pick| !pick.lacks_route())?;
        let max_attempts = nodes.limits.retries.attempts as usize;
        if self.tried.len() < max_attempts {
            return Some(pick);
        }
        (max_attempts > 1 && nodes.take_from_budget(false)).then_some(pick)
    }

    /// Picks another node for a call that was shed.
    fn elsewhere(&self) -> Option<Pick> {
        let nodes = &self.spec.nodes;
        if self.count() > 1 {
            nodes.budget.note_overload(Instant::now());
        }
        let pick = self.has_attempts_left().then(|| nodes.try_pick(&self.pick_request()))??;
        (self.is_untried(&pick) && nodes.take_from_budget(false)).then_some(pick)
    }

    fn add_retry(&mut self, pick: Pick) {
        if let Some(metrics) = &self.spec.nodes.metrics {
            metrics.retries.inc();
        }
        self.add(self.spec.attempt(pick, Instant::now(), self.connection));
    }

    fn pick_request(&self) -> PickRequest<'_> {
        PickRequest { avoid: &self.tried, ..self.spec.pick_request() }
    }

    fn is_untried(&self, pick: &Pick) -> bool {
        !self.tried.contains(&pick.node())
    }

    /// Returns the number of attempts that count towards the limit.
    fn count(&self) -> u32 {
        u32::try_from(self.tried.len() - self.unrouted).unwrap_or(u32::MAX)
    }

    fn has_attempts_left(&self) -> bool {
        self.count() < self.spec.nodes.limits.retries.attempts
    }
}
