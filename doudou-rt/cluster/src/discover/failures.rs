//! Counts the failures of providers, and lists their outages for the overview.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `gdd_discover_failures_total` | counter | `provider`, `failure` | Failures of service discovery through DNS or a registry. `failure` names the operation that failed. |

use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use std::time::Duration;

use prometheus::{IntCounterVec, Opts};
use tokio::time::Instant;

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

/// The outages of this process. The references are weak, so an outage ends when its reporter drops
/// it.
static OUTAGES: Mutex<Vec<Weak<Outage>>> = Mutex::new(Vec::new());

/// Requests to a provider that keep failing.
#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub struct Outage {
    /// The provider's name in lower case.
    pub provider: &'static str,
    /// The service whose discovery fails. `None` stands for the registration of this node.
    pub service: Option<String>,
    /// The latest error.
    pub cause: String,
    /// The time of the first error.
    pub since: Instant,
}

/// Returns the current outages of this process.
#[doc(hidden)]
pub fn outages() -> Vec<Arc<Outage>> {
    let outages = OUTAGES.lock().unwrap_or_else(PoisonError::into_inner);
    outages.iter().filter_map(Weak::upgrade).collect()
}

/// Reports the outage of one background task. Dropping it ends the outage.
pub(super) struct OutageReporter {
    provider: &'static str,
    service: Option<String>,
    current: Option<Arc<Outage>>,
}

impl OutageReporter {
    pub(super) fn of_discovery(provider: &'static str, service: &str) -> Self {
        Self { provider, service: Some(service.to_owned()), current: None }
    }

    pub(super) fn of_registration(provider: &'static str) -> Self {
        Self { provider, service: None, current: None }
    }

    /// Begins an outage, or updates its cause.
    pub(super) fn report(&mut self, cause: String) {
        let since = self.current.as_ref().map_or_else(Instant::now, |outage| outage.since);
        let outage =
            Outage { provider: self.provider, service: self.service.clone(), cause, since };
        let mut outages = OUTAGES.lock().unwrap_or_else(PoisonError::into_inner);
        let outage = Arc::new(outage);
        outages.push(Arc::downgrade(&outage));
        // This drops the previous report, so that its entry is removed below.
        self.current = Some(outage);
        outages.retain(|outage| outage.strong_count() > 0);
    }

    /// Returns the duration of the outage, which is zero if there was none.
    pub(super) fn end(&mut self) -> Duration {
        self.current.take().map_or_default(|outage| outage.since.elapsed())
    }
}
