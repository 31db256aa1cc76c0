//! Generates the ids of jobs and of their helper rows.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use doudou_context::random;

use super::since_1970;

/// Returns a version 7 UUID that sorts after all earlier ones from this process.
pub(super) fn new_id() -> String {
    /// The next timestamp to use: the time in milliseconds, followed by a 12-bit counter.
    static LAST: AtomicU64 = AtomicU64::new(0);
    let now = since_1970(SystemTime::now()).cast_unsigned() << 12;
    LAST.fetch_max(now, Ordering::Relaxed);
    let stamp = LAST.fetch_add(1, Ordering::Relaxed);

    let millis = stamp >> 12;
    let counter = stamp & 0xfff;
    // 48 bits of time, 4 bits for the version, and the counter.
    let high = (millis << 16) | 0x7000 | counter;
    // The variant `10`, and 62 random bits.
    let low = 1 << 63 | random() >> 2;
    uuid::Uuid::from_u64_pair(high, low).to_string()
}
