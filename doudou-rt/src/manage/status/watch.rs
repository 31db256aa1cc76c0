//! Makes the report of this node, for its own pages and for other members.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak, mpsc};
use std::time::Instant;

use doudou_cluster::{JoinStatus, Members, Record};
use doudou_context::boxed;
use doudou_context::recording::INTERVAL;
use tokio::runtime::Handle;
use tokio::sync::watch::Receiver;

use super::onsets::Onsets;
use super::report::{Finding, Report};
use super::restarts::Restarts;
use super::{FAILURE_WINDOW, Failures, counters, membership, recorded, registries};
use crate::config::host_name;
use crate::context::blame::Dependency;
use crate::manage::Health;
use crate::manage::health::CheckError;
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
        let runtime = Handle::current();
        runtime.spawn(boxed(Self::follow_metrics(weak.clone())));
        if let Some(peers) = &watch.sources.peers {
            runtime
                .spawn(boxed(Self::follow_members(weak.clone(), peers.registry.watch_members())));
            peers.answer_with(move |question| weak.upgrade()?.reply(question, &runtime));
        }
        watch
    }

    /// Answers another member's question. For the status, it blocks until the report is made.
    fn reply(self: Arc<Self>, question: Question, runtime: &Handle) -> Option<Vec<u8>> {
        if !matches!(question, Question::Status) {
            return self.sources.records.as_ref()?.reply(question);
        }
        // Unlike `block_on`, this ends without a panic when the runtime stops.
        let (sender, receiver) = mpsc::channel();
        runtime.spawn(boxed(async move { _ = sender.send(self.report().await) }));
        serde_json::to_vec(&receiver.recv().ok()?).ok()
    }

    /// Stores a reading of the metrics at each interval, and notes when their problems begin.
    async fn follow_metrics(watch: Weak<Self>) {
        loop {
            tokio::time::sleep(INTERVAL).await;
            let Some(watch) = watch.upgrade() else { return };
            let now = watch.sources.reading();
            watch.update_onsets(&mut watch.judge(&now).findings);
            let mut readings = watch.readings();
            readings.truncate((FAILURE_WINDOW.as_secs() / INTERVAL.as_secs()) as usize);
            readings.push_front(now);
        }
    }

    async fn follow_members(watch: Weak<Self>, mut changes: Receiver<Arc<Members>>) {
        while changes.changed().await.is_ok() {
            let Some(watch) = watch.upgrade() else { return };
            let members = changes.borrow_and_update().clone();
            watch.restarts().observe(&members);
            if let Some(peers) = &watch.sources.peers {
                peers.remember_former();
            }
        }
    }

    fn readings(&self) -> MutexGuard<'_, VecDeque<Reading>> {
        self.readings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn restarts(&self) -> MutexGuard<'_, Restarts> {
        self.restarts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn judge(&self, now: &Reading) -> Report {
        let Sources { failures, records, .. } = &self.sources;
        counters::judge(now, self.readings().make_contiguous(), failures, records.is_some())
    }

    fn update_onsets(&self, findings: &mut Vec<Finding>) {
        self.onsets.lock().unwrap_or_else(PoisonError::into_inner).update(findings, Instant::now());
    }

    pub(super) async fn report(&self) -> Report {
        let Sources { service, peers, records, failures, health, .. } = &self.sources;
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

        let mut join_status = JoinStatus::default();
        if let Some(peers) = peers {
            let members = peers.registry.members();
            report.node = members.this.to_string();
            if let Some(this) = members.get(&members.this)
                && let Some(record) = &this.record
            {
                report.version = version(record);
            }
            join_status = peers.registry.0.join_status();
        }
        let has_seeds = peers.as_ref().is_some_and(|peers| peers.has_seeds);
        report.findings.extend(membership::own_join(&join_status, &report.node, has_seeds));
        if let Some(peers) = peers {
            report.findings.extend(membership::encryption_step(peers.plaintext));
        }

        report.findings.extend(registries::findings());
        #[cfg(feature = "client")]
        report.findings.extend(missing_routes());
        if let Some(records) = records {
            recorded::add(records, failures, &mut report);
            recorded::blame_jobs(records, &mut jobs);
        }
        for (name, error) in checks {
            report.findings.push(failing_check(name, error));
        }
        report.findings.extend(self.failing_export());

        // The findings so far are about this node. Those that are added later name their services.
        self.update_onsets(&mut report.findings);
        for finding in report.findings.iter_mut().chain(&mut report.minor) {
            finding.service.clone_from(service);
            finding.nodes.push(report.node.clone());
        }

        report.findings.extend(self.restarts().findings());
        report.findings.extend(membership::rejected_joins(&join_status, &report.node));
        report.findings.extend(jobs);
        report
    }

    /// Returns a finding if the export of spans has an error.
    fn failing_export(&self) -> Option<Finding> {
        let last_error = self.sources.export_error.as_ref()?;
        let error = last_error.lock().ok()?.clone()?;
        let finding = Finding::new("export", "The OTLP export", "loses spans", "");
        Some(Finding { cause: Some(error), ..finding })
    }
}

/// Returns the text that tells a node's release from others: the versions of its traits, and its
/// build time.
fn version(record: &Record) -> String {
    let mut versions: Vec<&str> = record.services.iter().map(|served| &*served.version).collect();
    versions.dedup();
    format!("{} {}", versions.join("/"), record.build_time).trim().into()
}

fn failing_check(name: &str, error: CheckError) -> Finding {
    let mut finding = Finding::new("check", name, "fails as a readiness check", "health/ready");
    if error.may_be_database {
        finding = finding.blaming([Dependency::Database]);
    }
    Finding { cause: Some(error.message), ..finding }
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

    let mut findings = Vec::new();
    while let Some(result) = probes.join_next().await {
        if let Ok(Some(outage)) = result {
            findings.push(outage);
        }
    }
    findings
}
