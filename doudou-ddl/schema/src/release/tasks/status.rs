//! The progress messages of a backfill.

use std::time::Duration;

use crate::release::model::difference::rough;

/// The interval between two progress messages of a backfill, whether it runs or is paused.
pub(super) const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Formats a backfill's progress message. `total` is an estimated row count, so `done` can exceed
/// it.
pub(super) fn status(done: u64, total: u64, elapsed: Duration) -> String {
    if done >= total {
        return format!("{done} rows are done");
    }
    let left = rough(elapsed.mul_f64((total - done) as f64 / done as f64));
    format!("{done} of about {total} rows are done ({}%), about {left} left", done * 100 / total)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_follows_the_rate_so_far() {
        let minute = Duration::from_mins(1);
        assert_eq!(
            status(1000, 4000, minute),
            "1000 of about 4000 rows are done (25%), about 3 min left"
        );
        assert_eq!(status(5000, 4000, minute), "5000 rows are done");
    }
}
