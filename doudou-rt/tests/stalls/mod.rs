//! Support for tests with short timeouts on a machine that may stall.

use std::time::Duration;

/// Runs a scenario that needs a timeout longer than a local request. An overloaded machine can
/// exceed any short timeout, so a failed run is repeated with a longer one. The last run decides.
pub(crate) async fn with_growing_timeout<F>(scenario: impl Fn(Duration) -> F)
where
    F: Future<Output = ()> + Send + 'static,
{
    for millis in [100, 1000] {
        if tokio::spawn(scenario(Duration::from_millis(millis))).await.is_ok() {
            return;
        }
    }
    scenario(Duration::from_secs(5)).await;
}
