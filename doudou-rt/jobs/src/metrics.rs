//! The Prometheus metrics of the attempts in this process.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `job_attempts_total` | counter | `kind`, `outcome` | Attempts that this process has run, by outcome: `done`, `retry`, `snoozed` or `failed` (no more retries follow). |
//! | `job_attempt_seconds` | histogram | `kind` | Duration of attempts. |
//! | `job_wait_seconds` | histogram | `kind` | Time from when a job becomes due until its attempt starts. |

use std::sync::LazyLock;

use prometheus::proto::MetricFamily;
use prometheus::{HistogramOpts, HistogramVec, IntCounterVec, Opts, Registry};

pub(crate) struct Metrics {
    registry: Registry,
    pub(crate) attempts: IntCounterVec,
    pub(crate) durations: HistogramVec,
    pub(crate) waits: HistogramVec,
}

pub(crate) static METRICS: LazyLock<Metrics> =
    LazyLock::new(|| Metrics::new().expect("the names are valid and distinct"));

impl Metrics {
    fn new() -> prometheus::Result<Self> {
        let buckets = vec![0.005, 0.025, 0.1, 0.5, 2.5, 10.0, 60.0, 300.0, 3600.0];
        let times = |name, help| {
            HistogramVec::new(HistogramOpts::new(name, help).buckets(buckets.clone()), &["kind"])
        };
        let attempts = Opts::new("job_attempts_total", "Ended attempts of jobs.");
        let attempts = IntCounterVec::new(attempts, &["kind", "outcome"])?;
        let durations = times("job_attempt_seconds", "Duration of attempts.")?;
        let waits = times("job_wait_seconds", "Time from being due until an attempt starts.")?;
        let registry = Registry::new();
        registry.register(Box::new(attempts.clone()))?;
        registry.register(Box::new(durations.clone()))?;
        registry.register(Box::new(waits.clone()))?;
        Ok(Self { registry, attempts, durations, waits })
    }
}

/// Returns the current metrics, or none if no job has run.
pub fn gather() -> Vec<MetricFamily> {
    LazyLock::get(&METRICS).map_or_default(|metrics| metrics.registry.gather())
}
