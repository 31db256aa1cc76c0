//! Limits the rate at which a method begins requests, while those that can't be shed pile up.
//!
//! Requests may reach their queue long after they began. If the method were only paused, a flood
//! would enter each time before the queue could show it.

use std::time::{Duration, Instant};

use super::backlog::Backlog;
use super::order::{MAX_SHEDDABLE_WAIT, OBSERVATION_INTERVAL};
use super::ticket::Resource;

/// The time without a queue, or without a refusal, after which the limit ends.
const LIMIT_IDLE_TIMEOUT: Duration = Duration::from_secs(3);

/// The limit of one method. The default admits all requests.
#[derive(Debug, Default)]
pub struct Throttle(Option<Limit>);

/// A token bucket whose rate follows the method's backlog.
#[derive(Debug)]
struct Limit {
    resource: Resource,
    /// The time that each request adds to the backlog.
    step: Duration,
    /// The time at which the backlog is expected to be gone.
    drains_at: Instant,
    /// The last time that the limit was needed.
    needed_at: Instant,
    /// The requests that could begin at `counted_at`.
    tokens: f64,
    counted_at: Instant,
}

impl Limit {
    /// Whether the backlog has been gone, or the limit not needed, for [`LIMIT_IDLE_TIMEOUT`].
    fn is_idle(&self, now: Instant) -> bool {
        now > self.drains_at.min(self.needed_at) + LIMIT_IDLE_TIMEOUT
    }

    /// Returns the requests per second that may begin.
    fn rate(&self, now: Instant) -> f64 {
        // At a wait of one interval, the rate is the capacity, which is one request per step. It
        // falls to zero at a wait that is two seconds longer.
        let excess_wait = (self.drains_at - now).as_secs_f64() - OBSERVATION_INTERVAL.as_secs_f64();
        let share_of_capacity = (1.0 - excess_wait / 2.0).max(0.0);
        share_of_capacity / self.step.as_secs_f64().max(1e-6)
    }

    /// Adds the tokens that were earned since the last call.
    fn refill(&mut self, now: Instant) {
        let rate = self.rate(now);
        let earned = rate * (now - self.counted_at).as_secs_f64();
        let max_tokens = 2.0 + rate / 4.0;
        self.tokens = (self.tokens + earned).min(max_tokens);
        self.counted_at = now;
    }
}

impl Throttle {
    /// Whether there is a limit.
    pub fn is_active(&self) -> bool {
        self.0.is_some()
    }

    /// Begins or adjusts the limit.
    pub fn note(&mut self, resource: Resource, backlog: Backlog, now: Instant) {
        let Backlog { wait, step, is_long } = backlog;
        let drains_at = now + wait.min(MAX_SHEDDABLE_WAIT);
        if let Some(limit) = self.0.as_mut().filter(|limit| limit.resource == resource) {
            // A queue that has just formed underestimates the step.
            limit.step = step.max(limit.step * 15 / 16);
            limit.drains_at = drains_at;
        } else if is_long {
            self.0 = Some(Limit {
                resource,
                step,
                drains_at,
                needed_at: now,
                tokens: 0.0,
                counted_at: now,
            });
        }
    }

    /// Counts a new request. Returns the overloaded resource if the request must be refused.
    pub fn refuses(&mut self, now: Instant) -> Option<Resource> {
        let limit = self.0.as_mut()?;
        if limit.is_idle(now) {
            self.0 = None;
            return None;
        }

        limit.refill(now);
        if limit.tokens >= 1.0 {
            limit.tokens -= 1.0;
            return None;
        }
        limit.needed_at = now;
        Some(limit.resource)
    }
}
