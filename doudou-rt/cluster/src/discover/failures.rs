//! Counts discovery failures.

use std::sync::LazyLock;

use prometheus::{IntCounterVec, Opts};

static FAILURES: LazyLock<prometheus::Result<IntCounterVec>> = LazyLock::new(|| {
    let text = "Service discovery failures, by provider and operation.";
    let options = Opts::new("gdd_discover_failures_total", text);
    IntCounterVec::new(options, &["provider", "failure"])
});

/// Returns the process-wide `gdd_discover_failures_total`, to add to a metrics registry.
pub fn failure_counter() -> Option<IntCounterVec> {
    FAILURES.as_ref().ok().cloned()
}

/// Counts a failure of a provider.
pub(super) fn count(provider: &str, failure: &str) {
    // Creating the counter cannot fail: its name and labels are constant.
    if let Ok(counter) = &*FAILURES {
        counter.with_label_values(&[provider, failure]).inc();
    }
}
