//! Makes the report of this node, for its own pages and for other members.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak, mpsc};
use std::time::Instant;

use doudou_cluster::Members;
use doudou_context::boxed;
use doudou_context::recording::INTERVAL;
use tokio::sync::watch::Receiver;

use super::onsets::Onsets;
use super::report::{Finding, Report};
use super::restarts::Restarts;
use super::{FAILURE_WINDOW, Failures, counters, membership, recorded, registries};
use crate::config::host_name;
use crate::context::blame::Dependency;
use crate::manage::Health;
use crate::metrics::{Metrics, Reading};
use crate::recording::{Peers, Question, Records};

/// The parts of a server that a report reads.
pub(crate) struct Sources {
    pub(crate) service: String,
    pub(crate) peers: Option<Arc<Peers>>,
    /// `None` if the server doesn't record.
    pub(crate) records: Option<Arc<Records>>,
    pub(crate) export_error: Option<Arc<Mutex<Option<String>>>>,
    pub(crate) metrics: Option<Arc<Metrics>>,
    pub(crate) health: Arc<Health>,
    pub(crate) failures: Arc<Failures>,
    /// Whether the databases of the process are this server's.
    pub(crate) owns_process: bool,
    #[cfg(feature = "jobs")]
    pub(crate) queues: Vec<crate::jobs::Queue>,
}

impl Sources {
    fn reading(&self) -> Reading {
        Reading::take(self.metrics.as_deref(), &self.failures.counter)
    }
}

pub(crate) struct Watch {
    pub(crate) sources: Sources,
    /// The metrics at each interval of the last minute, from the newest.
    readings: Mutex<VecDeque<Reading>>,
    restarts: Mutex<Restarts>,
    onsets: Mutex<Onsets>,
    #[cfg(feature = "jobs")]
    jobs: super::jobs::Cache,
}

impl Watch {
    /// Reads the metrics regularly and answers other members, until the result is dropped.
    pub(crate) fn start(sources: Sources) -> Arc<Self> {
        let watch = Arc::new(Self {
            readings: Mutex::new([sources.reading()].into()),
            sources,
            restarts: Mutex::default(),
            onsets: Mutex::default(),
            #[cfg(feature = "jobs")]
            jobs: super::jobs::Cache::default(),
        });
        let weak = Arc::downgrade(&watch);
        let runtime = tokio::runtime::Handle::current();
        runtime.spawn(boxed(Self::follow(weak.clone())));
        if let Some(peers) = &watch.sources.peers {
            runtime
                .spawn(boxed(Self::follow_members(weak.clone(), peers.registry.watch_members())));
            peers.answer_with(move |question| {
                let watch = weak.upgrade()?;
                if !matches!(question, Question::Status) {
                    return watch.sources.records.as_ref()?.reply(question);
                }
                // Unlike `block_on`, this ends without a panic when the runtime stops.
                let (sender, receiver) = mpsc::channel();
                runtime.spawn(boxed(async move { _ = sender.send(watch.report().await) }));
                serde_json::to_vec(&receiver.recv().ok()?).ok()
            });
        }
        watch
    }

    async fn follow(watch: Weak<Self>) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            let Some(watch) = watch.upgrade() else { return };
            let now = watch.sources.reading();
            watch.date(&mut watch.judge(&now).findings);
            let mut readings = watch.readings();
            readings.truncate((FAILURE_WINDOW.as_secs() / INTERVAL.as_secs()) as usize);
            readings.push_front(now);
        }
    }

    async fn follow_members(watch: Weak<Self>, mut changes: Receiver<Arc<Members>>) {
        while changes.changed().await.is_ok() {
            let Some(watch) = watch.upgrade() else { return };
            let members = changes.borrow_and_update().clone();
            watch.restarts.lock().unwrap_or_else(PoisonError::into_inner).observe(&members);
            watch.sources.peers.iter().for_each(|peers| peers.remember_former());
        }
    }

    fn readings(&self) -> MutexGuard<'_, VecDeque<Reading>> {
        self.readings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn judge(&self, now: &Reading) -> Report {
        let Sources { failures, records, .. } = &self.sources;
        counters::judge(now, self.readings().make_contiguous(), failures, records.is_some())
    }

    fn date(&self, findings: &mut Vec<Finding>) {
        self.onsets.lock().unwrap_or_else(PoisonError::into_inner).update(findings, Instant::now());
    }

    pub(super) async fn report(&self) -> Report {
        let Sources { service, peers, records, export_error, failures, health, .. } = &self.sources;
        // The pool is read before this report uses it.
        let counted = self.judge(&self.sources.reading());
        let mut report = Report { service: service.clone(), node: host_name(), ..counted };
        #[cfg(feature = "jobs")]
        let jobs = self.jobs.findings(&self.sources.queues, service);
        #[cfg(not(feature = "jobs"))]
        let jobs = std::future::ready(Vec::<Finding>::new());
        let outages =
            async { if self.sources.owns_process { outages().await } else { Vec::new() } };
        // In an outage, each of these takes seconds, and the asking node waits only for four.
        let (mut jobs, outages, checks) = tokio::join!(jobs, outages, health.failures());
        report.findings.extend(outages);
        if let Some(members) = peers.as_ref().map(|peers| peers.registry.members()) {
            report.node = members.this.to_string();
            if let Some(record) = members.get(&members.this).and_then(|own| own.record.as_ref()) {
                let mut words: Vec<&str> =
                    record.services.iter().map(|served| &*served.version).collect();
                words.dedup();
                report.version = format!("{} {}", words.join("/"), record.build_time).trim().into();
            }
        }
        let join_status = peers.as_ref().map(|peers| peers.registry.0.join_status());
        let join_status = join_status.unwrap_or_default();
        let has_seeds = peers.as_ref().is_some_and(|peers| peers.has_seeds);
        report.findings.extend(membership::own_join(&join_status, &report.node, has_seeds));
        let plaintext = peers.as_ref().map(|peers| peers.plaintext);
        report.findings.extend(plaintext.and_then(membership::encryption_step));
        report.findings.extend(registries::findings());
        #[cfg(feature = "client")]
        report.findings.extend(missing_routes());
        if let Some(records) = records {
            recorded::add(records, failures, &mut report);
            recorded::blame_jobs(records, &mut jobs);
        }
        for (name, error, may_be_database) in checks {
            let finding = Finding::new("check", name, "fails as a readiness check", "health/ready");
            let finding = finding.blaming(may_be_database.then_some(Dependency::Database));
            report.findings.push(Finding { cause: Some(error), ..finding });
        }
        if let cause @ Some(_) = export_error.as_ref().and_then(|error| error.lock().ok()?.clone())
        {
            let finding = Finding::new("export", "The OTLP export", "loses spans", "");
            report.findings.push(Finding { cause, ..finding });
        }
        self.date(&mut report.findings);
        for finding in report.findings.iter_mut().chain(&mut report.minor) {
            finding.service.clone_from(service);
            finding.nodes.push(report.node.clone());
        }
        report
            .findings
            .extend(self.restarts.lock().unwrap_or_else(PoisonError::into_inner).findings());
        report.findings.extend(membership::rejected_joins(&join_status, &report.node));
        report.findings.extend(jobs);
        report
    }
}

/// Names the nodes that lack a route which this process calls. That is a problem only if all do.
#[cfg(feature = "client")]
fn missing_routes() -> impl Iterator<Item = Finding> {
    crate::client::missing_routes().into_iter().map(|missing| {
        let subject = format!("Calls to {}", missing.service.to_ascii_lowercase());
        let nodes = crate::recording::cut(&missing.nodes.join(", "), 120);
        let finding = if missing.is_everywhere {
            Finding::new("unrouted", &subject, format!("find no route on {nodes}"), "registry")
                .advising("deploy a release of that service which has the method")
        } else {
            let text = format!("go to other nodes, because a route is missing on {nodes}");
            Finding { note: true, ..Finding::new("unrouted", &subject, text, "registry") }
        };
        let finding = finding.blaming([Dependency::service(&missing.service)]);
        Finding { cause: Some(missing.call), ..finding }
    })
}

/// Probes the database servers of the process.
async fn outages() -> Vec<Finding> {
    let mut probes = tokio::task::JoinSet::<Option<Finding>>::new();
    #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
    for db in doudou_db::Db::watched() {
        probes.spawn(async move {
            let subject = format!("The database at {}", db.server()?);
            let error = db.probe().await.err()?;
            let (text, advice) = match error {
                doudou_db::Error::ReadOnly => {
                    ("is read-only", "finish the failover, or let it accept writes again")
                }
                _ => (
                    "is unavailable",
                    "check its server, the network, and its limit of connections",
                ),
            };
            let cause = Some(doudou_text::secret::hide(&error.to_string()));
            Some(Finding {
                cause,
                ..Finding::new("outage", &subject, text, "config").advising(advice)
            })
        });
    }
    let mut found = Vec::new();
    while let Some(result) = probes.join_next().await {
        found.extend(result.ok().flatten());
    }
    found
}
