//! The balancer's clock and random numbers, replaceable in tests.

use std::cell::Cell;
use std::time::{Duration, Instant};

/// A monotonic clock and a random number generator.
pub(crate) trait Environment: Clone + Send + Sync + 'static {
    /// Returns monotonic nanoseconds since an arbitrary origin. Never 0.
    fn now(&self) -> u64;

    /// Converts an `Instant` to nanoseconds since the origin that `now` uses.
    fn at(&self, moment: Instant) -> u64;

    /// Returns 64 fast, non-cryptographic random bits.
    fn random(&self) -> u64;
}

/// tokio's clock and a thread-local xorshift generator.
#[derive(Debug, Clone)]
pub(crate) struct System {
    start: Instant,
}

impl Default for System {
    fn default() -> Self {
        Self { start: tokio::time::Instant::now().into_std() }
    }
}

thread_local! {
    static STATE: Cell<u64> = const { Cell::new(0) };
}

impl Environment for System {
    fn now(&self) -> u64 {
        self.at(tokio::time::Instant::now().into_std())
    }

    fn at(&self, moment: Instant) -> u64 {
        let time =
            moment.saturating_duration_since(self.start).saturating_add(Duration::from_nanos(1));
        time.as_secs() * 1_000_000_000 + u64::from(time.subsec_nanos())
    }

    fn random(&self) -> u64 {
        STATE.with(|state| {
            let mut bits = state.get();
            if bits == 0 {
                bits = doudou_context::random() | 1;
            }
            state.set(xorshift(bits));
            // The multiplication (xorshift*) improves the output.
            bits.wrapping_mul(0x2545_f491_4f6c_dd1d)
        })
    }
}

/// Advances a xorshift64 state, which must not be 0.
pub(super) fn xorshift(mut state: u64) -> u64 {
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    state
}
