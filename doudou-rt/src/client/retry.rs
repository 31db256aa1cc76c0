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
use super::nodes::ExtraAttempt;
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
    deferred_error: Option<ClientError<Problem>>,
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
            deferred_error: None,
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

    /// Tracks an attempt that has started, and sets the timers for a hedge and a backup of it.
    fn add(&mut self, running: Running<'a>) {
        self.tried.push(running.pick.node());
        let has_attempts_left = self.has_attempts_left();
        // The first attempt is hedged even if retries are off.
        let may_hedge = self.running.is_empty() && (has_attempts_left || self.count() == 1);
        self.hedge_at = match self.spec.hedge_delay() {
            Some(delay) if may_hedge => Some(running.began + delay),
            _ => None,
        };
        self.backup_at = match self.spec.attempt_timeout {
            Some(timeout) if has_attempts_left => Some(running.began + timeout),
            _ => None,
        };
        self.running.push(running);
        self.watch_for_loss();
    }

    /// Watches the node of the newest attempt, if a backup could follow the loss of that node.
    fn watch_for_loss(&mut self) {
        let may_back_up = self.spec.repeat == Repeat::Overlapping
            && self.has_attempts_left()
            && self.deferred_error.is_none();
        self.loss = match self.running.last() {
            Some(newest) if may_back_up => Some(self.spec.nodes.loss_of(&newest.pick)),
            _ => None,
        };
    }

    /// Returns the time of the next hedge or backup, or the deadline if that is earlier.
    fn next_timer(&self) -> Instant {
        let deadline = self.spec.deadline;
        let hedge_at = self.hedge_at.unwrap_or(deadline);
        let backup_at = self.backup_at.unwrap_or(deadline);
        deadline.min(hedge_at).min(backup_at)
    }

    /// Waits until an attempt ends, and returns it with its index in `running`. Returns `None` if a
    /// timer is due first.
    async fn next_end(&mut self) -> Option<(usize, Attempt)> {
        let until = self.next_timer();
        let next_event = poll_fn(|context| {
            for (index, running) in self.running.iter_mut().enumerate() {
                if let Poll::Ready(attempt) = running.result.as_mut().poll(context) {
                    return Poll::Ready(Some((index, attempt)));
                }
            }
            // The loss of the node makes the backup due at once. The attempt goes on, because its
            // node may only have paused.
            if let Some(loss) = &mut self.loss
                && loss.as_mut().poll(context).is_ready()
            {
                self.loss = None;
                self.backup_at = Some(Instant::now());
                return Poll::Ready(None);
            }
            Poll::Pending
        });
        timeout_at(until, next_event).await.ok().flatten()
    }

    /// Starts a hedge or a backup that is due. Returns the call's result if its deadline is over.
    fn on_timer(&mut self) -> Option<Finished> {
        let now = Instant::now();
        if now >= self.spec.deadline {
            self.time_out_all();
            let error = self.deferred_error.take().unwrap_or(ClientError::TimedOut { attempts: 1 });
            return Some(Err(error));
        }
        if self.hedge_at.is_some_and(|at| at <= now) {
            self.hedge_at = None;
            self.hedge(now);
        }
        if self.backup_at.is_some_and(|at| at <= now) {
            // Schedule another try, in case this one finds no node or no budget. A backup that does
            // start replaces this timer.
            self.backup_at = self
                .spec
                .attempt_timeout
                .map(|time| now + time.clamp(MIN_BACKUP_RETRY_DELAY, MAX_BACKUP_RETRY_DELAY));
            self.back_up();
        }
        None
    }

    /// Cancels all running attempts at the call's deadline.
    fn time_out_all(&mut self) {
        let min_time = match self.spec.nodes.limits.attempt_timeout {
            Some(configured) => configured.min(MIN_TIME_FOR_EJECTION),
            None => MIN_TIME_FOR_EJECTION,
        };
        for running in self.running.drain(..) {
            self.spec.time_out(running, min_time);
        }
    }

    /// Handles the end of the attempt at `index`. Returns the call's result if the call is over.
    async fn on_end(&mut self, index: usize, attempt: Attempt) -> Option<Finished> {
        let Running { mut pick, .. } = self.running.remove(index);
        let ends_call = attempt.failure.is_none()
            && (self.running.is_empty() || self.is_conclusive(index, &attempt));
        if ends_call {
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
            // The error isn't retryable. Wait for the running attempts, but start no further one.
            self.deferred_error = attempt.answer.err();
            self.hedge_at = None;
            self.backup_at = None;
            self.loss = None;
            return None;
        };
        if failure == Failure::Broken {
            self.connection = Connection::New;
        }
        if let Some(oldest) = self.running.first() {
            let oldest_began = oldest.began;
            self.reschedule_backup(failure, oldest_began);
            self.watch_for_loss();
            return None;
        }
        if let Some(error) = self.deferred_error.take() {
            return Some(Err(error));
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

    /// Moves a pending backup, so that it replaces a failed attempt as soon as the oldest remaining
    /// one is overdue. It still waits for `Retry-After` or the backoff.
    fn reschedule_backup(&mut self, failure: Failure, oldest_began: Instant) {
        let wait = failure.retry_after().unwrap_or_else(|| backoff(self.count()));
        let earliest = Instant::now() + wait.min(NO_LIMIT);
        self.backup_at = match self.spec.attempt_timeout {
            Some(timeout) if self.backup_at.is_some() => Some(earliest.max(oldest_began + timeout)),
            _ => None,
        };
    }

    /// Returns whether a response ends the call although other attempts are running.
    fn is_conclusive(&self, index: usize, attempt: &Attempt) -> bool {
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
            let began_before_winner = index < winner;
            running.pick.is_expected = began_before_winner;
            if began_before_winner && running.began.elapsed() >= timeout {
                self.spec.time_out(running, timeout);
            } else if let Some(metrics) = &self.spec.nodes.metrics {
                metrics.attempt(AttemptResult::Cancelled);
            }
        }
    }

    fn hedge(&mut self, now: Instant) {
        let nodes = &self.spec.nodes;
        let Some(pick) = nodes.try_pick(&self.pick_request()) else { return };
        if self.is_untried(&pick) && nodes.take_from_budget(ExtraAttempt::Hedge) {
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
        // A backup needs no budget if the nodes of all running attempts were ejected or removed.
        let is_free = self.running.iter().all(|running| running.pick.is_outdated());
        if may_help && (is_free || nodes.take_from_budget(ExtraAttempt::Retry)) {
            self.add_retry(pick);
        }
    }

    /// Waits out any delay and picks a node for a retry. Returns `None` if no retry is allowed.
    ///
    /// `is_outdated` is whether the failed attempt's node was ejected or removed while it ran.
    async fn retry(&mut self, failure: Failure, is_outdated: bool) -> Option<Pick> {
        let CallSpec { nodes, deadline, repeat, .. } = self.spec;
        let left = *deadline - Instant::now();
        if !repeat.allows(failure) || left.is_zero() {
            return None;
        }
        match failure {
            Failure::NoRoute => return self.node_with_route(),
            Failure::Shed { .. } => return self.node_for_shed_call(),
            Failure::ShedFurtherOn => return None,
            _ => {}
        }
        if !self.has_attempts_left() {
            return None;
        }

        // An untried node gets the retry without a delay. A rate limit is the exception, because
        // all nodes may share it.
        if !matches!(failure, Failure::TooMany(_)) {
            let is_desperate = failure.retry_after().is_none();
            let pick = nodes.try_pick(&PickRequest { is_desperate, ..self.pick_request() })?;
            if self.is_untried(&pick) {
                return if self.pay_for_retry(failure, is_outdated) { Some(pick) } else { None };
            }
        }

        if let Some(retry_after) = failure.retry_after() {
            let is_last = self.count() + 1 == nodes.limits.retries.attempts;
            let refusal = Refusal { retry_after, gap: self.gap, is_last, deadline: *deadline };
            self.gap = Some(nodes.pacer.wait(refusal).await?);
        } else {
            let wait = backoff(self.count());
            if wait >= left || !self.pay_for_retry(failure, is_outdated) {
                return None;
            }
            sleep(wait).await;
        }
        nodes.try_pick(&self.pick_request())
    }

    /// Charges a retry to the budget, unless it is exempt. Returns `false` if the budget is spent.
    fn pay_for_retry(&self, failure: Failure, is_outdated: bool) -> bool {
        // Such a retry moves load instead of multiplying it.
        if failure.is_safe() || is_outdated {
            return true;
        }
        self.spec.nodes.take_from_budget(ExtraAttempt::Retry)
    }

    /// Picks a node that isn't known to lack the route. A single canary may be behind many such
    /// nodes, so the budget allows more attempts than usual.
    fn node_with_route(&self) -> Option<Pick> {
        let nodes = &self.spec.nodes;
        let pick = nodes.try_pick(&self.pick_request())?;
        if pick.lacks_route() {
            return None;
        }
        let max_attempts = nodes.limits.retries.attempts as usize;
        if self.tried.len() < max_attempts {
            return Some(pick);
        }
        let has_retries = max_attempts > 1;
        if has_retries && nodes.take_from_budget(ExtraAttempt::Retry) { Some(pick) } else { None }
    }

    /// Picks an untried node for a call that was shed.
    fn node_for_shed_call(&self) -> Option<Pick> {
        let nodes = &self.spec.nodes;
        let was_retried = self.count() > 1;
        if was_retried {
            nodes.budget.note_overload(Instant::now());
        }
        if !self.has_attempts_left() {
            return None;
        }
        let pick = nodes.try_pick(&self.pick_request())?;
        if self.is_untried(&pick) && nodes.take_from_budget(ExtraAttempt::Retry) {
            return Some(pick);
        }
        None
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
