//! Rate limiting for log lines that remote peers can trigger.

use std::collections::BTreeMap;
use std::time::Duration;

/// Minimum interval between log lines with the same reason.
const MIN_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Allows one log line per reason every 10 s.
#[derive(Debug, Default)]
pub(super) struct LogThrottle(BTreeMap<&'static str, Entry>);

#[derive(Debug)]
struct Entry {
    last: Duration,
    suppressed: u64,
}

impl LogThrottle {
    /// Counts an occurrence. If a line is due, returns the occurrences since the last line.
    pub(super) fn allow(&mut self, reason: &'static str, now: Duration) -> Option<u64> {
        match self.0.get_mut(reason) {
            Some(entry) if now < entry.last + MIN_LOG_INTERVAL => {
                entry.suppressed += 1;
                None
            }
            Some(entry) => {
                let times = entry.suppressed + 1;
                *entry = Entry { last: now, suppressed: 0 };
                Some(times)
            }
            None => {
                self.0.insert(reason, Entry { last: now, suppressed: 0 });
                Some(1)
            }
        }
    }
}
