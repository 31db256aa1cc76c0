//! Default timeouts. [`Client`](super::Client) documents the rule.

use std::time::Duration;

/// Default timeout of a call.
pub(super) const DEFAULT_CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Stands in for "no timeout". Unlike `Duration::MAX`, it can be added to an `Instant`.
pub(super) const NO_LIMIT: Duration = Duration::from_secs(30 * 365 * 24 * 60 * 60);

/// Returns the default idle timeout of a stream. A short call timeout must not undercut the
/// server's keep-alive interval.
pub(super) fn idle(call_timeout: Duration) -> Duration {
    call_timeout.max(DEFAULT_CALL_TIMEOUT)
}

/// Returns the default attempt timeout for a call that has `limit` in total. A call with its own
/// long timeout is expected to be slow.
pub(super) fn attempt(limit: Duration, has_own_timeout: bool) -> Duration {
    let total = if has_own_timeout { limit } else { limit.min(DEFAULT_CALL_TIMEOUT) };
    total / 4
}

/// Returns the shorter of two timeouts. `None` means no limit.
pub(super) fn shorter(first: Option<Duration>, second: Option<Duration>) -> Option<Duration> {
    match (first, second) {
        (Some(first), Some(second)) => Some(first.min(second)),
        (Some(only), None) | (None, Some(only)) => Some(only),
        (None, None) => None,
    }
}
