//! The Prometheus metrics of jobs.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `job_oldest_due_seconds` | gauge | `kind` | How long the oldest due job has been waiting to start. **Alert on it**: it grows with a backlog, and also if no running version of the service knows this kind of job. Jobs that only wait for earlier jobs with the same key are not counted, unless no job of that kind is running or ready to start. |
//! | `subscription_lag_seconds` | gauge | `name` | How far a subscription is behind its topic: all events older than this many seconds have been stored as jobs. A healthy subscription without new events shows up to 10. **Alert on it.** |
//! | `job_oldest_retried_seconds` | gauge | `kind` | The age of the oldest job that is still being retried, counted from its first failed attempt. **Alert on it**: it grows while a service that the job calls is down. |
//! | `job_stored` | gauge | `kind`, `state` | The number of jobs in the database, by state: `due`, `delayed`, `running` or `failed`. A job that waits for its next retry is `delayed`. If the table is empty, a process without a worker reports zeros with an empty `kind`. |
//! | `job_workers` | gauge | | The number of workers in this process, one per pool. It is absent if there is none. |

use std::time::Duration;

use doudou_jobs::Count;
use prometheus::core::Collector as _;
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, IntGauge, Opts};
use tokio::time::{Instant, timeout_at};

use super::queue::Queue;

/// The time after which the metrics are served without those of the stored jobs.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(5);

/// The gauges of the stored jobs, over all queues.
struct Gauges {
    stored: GaugeVec,
    oldest_due: GaugeVec,
    oldest_retried: GaugeVec,
}

impl Gauges {
    fn new() -> prometheus::Result<Self> {
        let stored = Opts::new("job_stored", "Jobs in the database.");
        let oldest_due =
            Opts::new("job_oldest_due_seconds", "Time for which the oldest due job has waited.");
        let oldest_retried =
            Opts::new("job_oldest_retried_seconds", "Age of the oldest job that is being retried.");
        Ok(Self {
            stored: GaugeVec::new(stored, &["kind", "state"])?,
            oldest_due: GaugeVec::new(oldest_due, &["kind"])?,
            oldest_retried: GaugeVec::new(oldest_retried, &["kind"])?,
        })
    }

    /// Adds one kind of one queue. If several queues have the kind, their numbers are summed, and
    /// the greatest age is kept.
    fn add(&self, count: &Count) {
        let kind = count.kind.as_str();
        for (state, jobs) in [
            ("due", count.due),
            ("delayed", count.delayed),
            ("running", count.running),
            ("failed", count.failed),
        ] {
            self.stored.with_label_values(&[kind, state]).add(jobs as f64);
        }
        for (gauge, millis) in
            [(&self.oldest_due, count.oldest), (&self.oldest_retried, count.oldest_retried)]
        {
            let age = gauge.with_label_values(&[kind]);
            age.set(age.get().max(millis as f64 / 1000.0));
        }
    }
}

/// Returns the metrics of the attempts in this process, and of the jobs in the queues.
pub(crate) async fn gather(queues: &[Queue]) -> prometheus::Result<Vec<MetricFamily>> {
    let gauges = Gauges::new()?;
    let workers = IntGauge::new("job_workers", "Workers that this process runs.")?;
    workers.set(queues.iter().filter(|queue| queue.has_worker()).count() as i64);

    let deadline = Instant::now() + DATABASE_TIMEOUT;
    for queue in queues {
        let counts = timeout_at(deadline, counts(queue)).await;
        let Ok(Ok(counts)) = counts else {
            tracing::warn!("the metrics lack the stored jobs, which can't be counted now");
            continue;
        };
        for count in &counts {
            gauges.add(count);
        }
    }

    let mut families = [
        doudou_jobs::gather(),
        gauges.stored.collect(),
        gauges.oldest_due.collect(),
        gauges.oldest_retried.collect(),
    ]
    .concat();
    if workers.get() > 0 {
        families.extend(workers.collect());
    }
    #[cfg(feature = "topics")]
    families.extend(lags(queues, deadline).await?);
    families.retain(|family| !family.get_metric().is_empty());
    Ok(families)
}

/// Counts an empty table as a kind without a name, because alerts take absent series for an error.
async fn counts(queue: &Queue) -> doudou_db::Result<Vec<Count>> {
    if !queue.exists().await? {
        return Ok(Vec::new());
    }
    let counts = queue.backlog().await?;
    Ok(if counts.is_empty() { vec![Count::default()] } else { counts })
}

/// Returns the metric of the subscriptions.
#[cfg(feature = "topics")]
async fn lags(queues: &[Queue], deadline: Instant) -> prometheus::Result<Vec<MetricFamily>> {
    let help = "Time since the moment up to which a subscription has all events.";
    let lags = GaugeVec::new(Opts::new("subscription_lag_seconds", help), &["name"])?;
    for queue in queues {
        let Ok(Ok(standings)) = timeout_at(deadline, queue.subscriptions()).await else {
            tracing::warn!("the metrics lack the subscriptions, which can't be read now");
            continue;
        };
        for standing in standings {
            lags.with_label_values(&[&standing.name]).set(standing.lag as f64 / 1000.0);
        }
    }
    Ok(lags.collect())
}
