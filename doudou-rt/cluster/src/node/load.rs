//! Computes a node's weight from CPU load and probe health.

use std::fs;
use std::time::Duration;

use crate::TARGET;

/// Minimum interval between weight updates.
pub(super) const MIN_UPDATE_INTERVAL: Duration = Duration::from_secs(1);

/// Weight of an idle, healthy node.
const MAX_WEIGHT: u32 = 100;

/// Samples the idle share of CPU time.
#[derive(Debug, Default)]
pub(super) struct Load {
    last: Option<Ticks>,
    has_warned: bool,
}

/// CPU time since boot, in kernel ticks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Ticks {
    idle: u64,
    all: u64,
}

impl Load {
    /// Returns the idle share (0 to 1) since the previous call, or since boot on the first call.
    /// Returns 1 if `/proc/stat` is unavailable, and warns once.
    pub(super) fn idle(&mut self) -> f64 {
        let now = fs::read_to_string("/proc/stat").ok().and_then(|text| Ticks::read(&text));
        let Some(now) = now else {
            if !self.has_warned {
                self.has_warned = true;
                tracing::warn!(
                    target: TARGET,
                    "this system has no /proc/stat, so the node's weight ignores the CPU load; \
                     set GDD_WEIGHT for a fixed weight"
                );
            }
            return 1.0;
        };
        let last = self.last.replace(now).unwrap_or(Ticks { idle: 0, all: 0 });
        let idle = now.idle.saturating_sub(last.idle);
        let all = now.all.saturating_sub(last.all);
        if all == 0 { 1.0 } else { (idle as f64 / all as f64).clamp(0.0, 1.0) }
    }
}

impl Ticks {
    fn read(text: &str) -> Option<Self> {
        let line = text.lines().find_map(|line| line.strip_prefix("cpu "))?;
        // The columns are user, nice, system, idle, iowait, irq, softirq and steal. Later columns
        // are skipped, because their time is already included in these.
        let ticks = line.split_ascii_whitespace().take(8).map(str::parse);
        let ticks = ticks.collect::<Result<Vec<u64>, _>>().ok()?;
        let io_wait = ticks.get(4).unwrap_or(&0);
        let idle = ticks.get(3)? + io_wait;
        Some(Self { idle, all: ticks.iter().sum() })
    }
}

/// Computes a weight from the idle share and the health score (recently missed probes, 0 to 8).
///
/// Health counts 60 % and CPU 40 %, as in go-doudou.
pub(super) fn weight(idle: f64, missed: u64) -> u32 {
    let health = 1.0 - missed.min(8) as f64 / 8.0;
    let share = 0.6 * health + 0.4 * idle.clamp(0.0, 1.0);
    ((share * f64::from(MAX_WEIGHT)).round() as u32).clamp(1, MAX_WEIGHT)
}

/// Returns whether the weight differs from the announced one by at least 10 %.
pub(super) fn is_significant(announced: u32, weight: u32) -> bool {
    announced.abs_diff(weight) * 10 >= announced.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_weight_follows_health_and_load() {
        assert_eq!(weight(1.0, 0), 100);
        assert_eq!(weight(0.5, 0), 80);
        assert_eq!(weight(1.0, 4), 70);
        assert_eq!(weight(0.0, 99), 1);
    }

    #[test]
    fn changes_below_ten_percent_are_insignificant() {
        assert!(!is_significant(100, 91) && !is_significant(50, 50));
        assert!(is_significant(100, 90) && is_significant(1, 2) && is_significant(0, 1));
    }

    #[test]
    fn the_ticks_of_all_processors_are_read() {
        let text = "cpu  1 2 3 40 5 6 7 8 100 100\ncpu0 0 0 0 0\nintr 5\n";
        assert_eq!(Ticks::read(text), Some(Ticks { idle: 45, all: 72 }));
        for wrong in ["", "cpu  1 2", "cpu  a b c d", "cpu0 1 2 3 4"] {
            assert_eq!(Ticks::read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_idle_ratio_is_between_zero_and_one() {
        let mut load = Load::default();
        for _ in 0..2 {
            assert!((0.0..=1.0).contains(&load.idle()));
        }
    }
}
