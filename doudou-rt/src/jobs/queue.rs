//! The jobs of one database, as the management pages and the metrics see them.

use std::sync::Arc;
use std::time::Duration;

use doudou_jobs::{Count, Store, Worker};
use prometheus::core::Collector as _;
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, Opts};

use crate::context::redact::Redactor;
use crate::context::secrets::SecretNames;

/// The time after which the metrics are served without those of the stored jobs.
const PATIENCE: Duration = Duration::from_secs(5);

/// A database with the worker that this server runs on it.
#[derive(Clone)]
pub(crate) struct Queue {
    pub(crate) worker: Worker,
    pub(crate) store: Store,
    names: Arc<SecretNames>,
}

impl Queue {
    /// Creates a queue whose worker hides the secrets of a job's arguments in its errors.
    pub(crate) fn new(worker: Worker, store: Store, names: &Arc<SecretNames>) -> Self {
        let secret = Arc::clone(names);
        let worker = worker.redact(Arc::new(move |payload, error| {
            let redactor = Redactor::for_text(Arc::clone(&secret), error);
            // This makes the redactor remember the secret values.
            redactor.text(payload);
            redactor.text(&redactor.values().hide(error, false))
        }));
        Self { worker, store, names: Arc::clone(names) }
    }

    pub(crate) fn runs(&self, kind: &str) -> bool {
        self.worker.kinds().any(|own| own == kind)
    }

    /// Returns a payload without its secrets. Those of another service are unknown, so the payload
    /// of a kind that doesn't run here isn't shown at all.
    pub(crate) fn shown(&self, kind: &str, payload: &str) -> Option<String> {
        self.runs(kind).then(|| Redactor::new(Arc::clone(&self.names)).text(payload))
    }

    /// Counts the jobs of each kind that is stored or runs here.
    pub(crate) async fn counts(&self) -> doudou_db::Result<Vec<Count>> {
        let mut counts = self.store.counts().await?;
        for kind in self.worker.kinds() {
            if !counts.iter().any(|count| count.kind == kind) {
                counts.push(Count { kind: kind.to_owned(), ..Count::default() });
            }
        }
        counts.sort_by(|a, b| a.kind.cmp(&b.kind));
        Ok(counts)
    }
}

/// Returns the metrics of the attempts in this process, and of the jobs in the queues.
pub(crate) async fn gather(queues: &[Queue]) -> prometheus::Result<Vec<MetricFamily>> {
    let stored =
        GaugeVec::new(Opts::new("job_stored", "Jobs in the database."), &["kind", "state"])?;
    let oldest =
        Opts::new("job_oldest_due_seconds", "Time for which the oldest due job has waited.");
    let oldest = GaugeVec::new(oldest, &["kind"])?;
    for queue in queues {
        let counts = tokio::time::timeout(PATIENCE, queue.counts()).await;
        let Ok(Ok(counts)) = counts else {
            tracing::warn!("the metrics lack the stored jobs, which can't be counted now");
            continue;
        };
        for Count { kind, due, delayed, running, failed, oldest: millis } in counts {
            let states =
                [("due", due), ("delayed", delayed), ("running", running), ("failed", failed)];
            for (state, count) in states {
                stored.with_label_values(&[&*kind, state]).add(count as f64);
            }
            let age = oldest.with_label_values(&[&*kind]);
            age.set(age.get().max(millis as f64 / 1000.0));
        }
    }
    let mut families = [doudou_jobs::gather(), stored.collect(), oldest.collect()].concat();
    families.retain(|family| !family.get_metric().is_empty());
    Ok(families)
}
