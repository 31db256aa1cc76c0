//! Delays before retries.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use doudou_text::backoff::{exponential, with_jitter};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

/// Initial backoff before retrying on the same node.
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Returns an exponential backoff with full jitter.
pub(super) fn backoff(attempts: u32) -> Duration {
    jitter(exponential(INITIAL_BACKOFF, attempts.saturating_sub(1), MAX_BACKOFF))
}

fn jitter(longest: Duration) -> Duration {
    with_jitter(longest, 1.0)
}

/// A call that got a response with `Retry-After`.
pub(super) struct Refusal {
    pub(super) retry_after: Duration,
    /// The pacing interval before the refused request, if that was already a paced retry.
    pub(super) gap: Option<Duration>,
    /// Whether the retry is the call's last attempt.
    pub(super) is_last: bool,
    pub(super) deadline: Instant,
}

/// Releases a client's refused calls one at a time. Jitter alone leaves too many collisions.
///
/// The server's rate is unknown. The calls are first spread over one `Retry-After` period, and the
/// gap between them doubles when a paced retry is refused.
#[derive(Default)]
pub(super) struct Pacer {
    queue: Mutex<Queue>,
    /// Time of the last release. The lock is fair, so calls leave in order.
    released: tokio::sync::Mutex<Option<Instant>>,
}

/// The pacing state of the waiting calls. It is reset when the last call leaves.
#[derive(Default)]
struct Queue {
    waiting: u32,
    most_waiting: u32,
    /// Minimum interval between released calls, learned from repeated refusals.
    gap: Duration,
}

/// Counts a call as waiting until it is dropped.
struct Waiting<'a>(&'a Pacer);

impl Pacer {
    /// Waits for the call's turn and returns the gap before it, or `None` if time does not allow.
    pub(super) async fn wait(&self, refusal: Refusal) -> Option<Duration> {
        let Refusal { retry_after, deadline, .. } = refusal;
        let spare = (deadline - Instant::now()).saturating_sub(retry_after);
        let _waiting = self.enter(&refusal, spare)?;

        // The jitter separates this client from others.
        let window = retry_after * if refusal.gap.is_some() { 4 } else { 1 };
        sleep(retry_after + jitter(window.min(spare / 4))).await;

        let mut released = timeout_at(deadline, self.released.lock()).await.ok()?;
        let gap = self.next_gap(&refusal);
        if let Some(released) = *released {
            sleep_until(released + gap).await;
        }
        *released = Some(Instant::now());
        Some(gap)
    }

    /// Adds a call to the queue. `spare` is its time between the end of `Retry-After` and its
    /// deadline. Returns `None` if that time is too short.
    fn enter(&self, refusal: &Refusal, spare: Duration) -> Option<Waiting<'_>> {
        let mut queue = self.queue();
        if spare.is_zero() {
            return None;
        }
        if let Some(gap) = refusal.gap {
            // A paced retry was refused, so its gap was too short.
            queue.gap = queue.gap.max(gap * 2);
        } else {
            let expected_wait = queue.gap.saturating_mul(queue.waiting);
            if expected_wait > spare {
                return None;
            }
        }
        queue.waiting += 1;
        queue.most_waiting = queue.most_waiting.max(queue.waiting);
        Some(Waiting(self))
    }

    /// Returns the interval between the last release and that of this call.
    fn next_gap(&self, refusal: &Refusal) -> Duration {
        let mut queue = self.queue();
        let even_spread = refusal.retry_after / queue.most_waiting;
        let mut gap = queue.gap.max(even_spread);
        // The learned gap shrinks again while retries are accepted.
        queue.gap = queue.gap * 63 / 64;
        if refusal.is_last {
            gap *= 4;
        }

        // A whole period, with a margin for network delays, is enough for any rate.
        let longest = refusal.retry_after * 9 / 8;
        let share_of_time_left = (refusal.deadline - Instant::now()) / (queue.waiting + 1);
        gap.min(longest).min(share_of_time_left)
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut queue = self.0.queue();
        queue.waiting -= 1;
        if queue.waiting == 0 {
            *queue = Queue::default();
        }
    }
}
