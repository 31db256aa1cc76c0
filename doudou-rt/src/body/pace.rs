//! The read timeout and the minimum rate of a request body.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep};

/// Minimum rate of a request body, in bytes per second.
pub(super) const MIN_RATE: u32 = 500;

/// A time budget that waiting for the client spends and received bytes refill, up to the timeout.
/// The time that the service takes between two reads is not counted.
pub(super) struct Pace {
    timeout: Duration,
    budget: Duration,
    timer: Pin<Box<Sleep>>,
    is_waiting: bool,
}

impl Pace {
    /// Starts the first wait.
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, budget: timeout, timer: Box::pin(sleep(timeout)), is_waiting: true }
    }

    /// Waits until the budget is spent.
    pub(super) fn poll_expired(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.budget.is_zero() {
            return Poll::Ready(());
        }
        if !self.is_waiting {
            self.is_waiting = true;
            self.timer.set(sleep(self.budget));
        }
        self.timer.as_mut().poll(context)
    }

    /// Records that `count` bytes have arrived.
    pub(super) fn received(&mut self, count: u64) {
        if self.is_waiting {
            self.is_waiting = false;
            self.budget = self.timer.deadline().saturating_duration_since(Instant::now());
        }
        let earned = Duration::from_secs(count) / MIN_RATE;
        self.budget = self.budget.saturating_add(earned).min(self.timeout);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::poll_fn;

    #[tokio::test(start_paused = true)]
    async fn only_a_stall_or_a_low_rate_expires() {
        // Seconds between frames, bytes per frame, seconds of work per frame, and frames received.
        for (pause, bytes, work, expected) in
            [(1, 500, 0, 100), (14, 7_000, 60, 100), (16, 1 << 30, 0, 0), (4, 1_000, 0, 6)]
        {
            let mut pace = Pace::new(Duration::from_secs(15));
            pace.received(1 << 30);
            let mut frames = 0;
            while frames < 100 {
                tokio::select! {
                    () = sleep(Duration::from_secs(pause)) => pace.received(bytes),
                    () = poll_fn(|context| pace.poll_expired(context)) => break,
                }
                sleep(Duration::from_secs(work)).await;
                frames += 1;
            }
            assert_eq!(frames, expected, "{bytes} bytes every {pause} s");
        }
    }
}
