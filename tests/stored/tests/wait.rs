//! Waits for a real worker.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use doudou_test_support::program::WAIT_TIMEOUT;

/// Polls `read` until it returns `wanted`. Fails with the last value after a timeout.
pub(crate) async fn until<T: PartialEq + Debug>(wanted: T, read: impl AsyncFn() -> T) {
    let start = Instant::now();
    while read().await != wanted && start.elapsed() < WAIT_TIMEOUT {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(read().await, wanted);
}
