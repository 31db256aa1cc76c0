//! The settings of `#[idempotency_key]`.

use std::time::Duration;

/// The rules for the header `Idempotency-Key` of a method.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct IdempotencyKey {
    /// Whether a request without a key is refused.
    pub(crate) required: bool,
    /// The time for which a key and its answer are kept.
    pub(crate) keep: Duration,
}

impl IdempotencyKey {
    pub(crate) const HEADER: &str = "Idempotency-Key";

    /// The default of `keep`. It outlasts the retries of an outbox call.
    pub(crate) const DEFAULT_RETENTION: Duration = Duration::from_hours(7 * 24);

    /// Describes `keep` in its largest whole unit, such as `7 days`.
    pub(crate) fn kept_for(self) -> String {
        let seconds = self.keep.as_secs();
        let mut units = [(86_400, "day"), (3_600, "hour"), (60, "minute")].into_iter();
        let (size, unit) =
            units.find(|&(size, _)| seconds.is_multiple_of(size)).unwrap_or((1, "second"));
        match seconds / size {
            1 => format!("1 {unit}"),
            count => format!("{count} {unit}s"),
        }
    }
}
