//! Collects the current problems of the whole cluster.
//!
//! Each node reports on itself when it is asked, and the asking node joins the reports. A member
//! without a report is a problem, so that silence never looks like health.

mod counters;
mod failures;
mod html;
mod incidents;
#[cfg(feature = "jobs")]
mod jobs;
mod map;
mod membership;
mod onsets;
mod recorded;
mod registries;
mod report;
mod restarts;
mod routes;
#[cfg(test)]
mod tests;
mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use doudou_cluster::{EventKind, MemberState, Members, Record};
pub(crate) use failures::Failures;
use report::{Finding, Report};
use serde::Serialize;
pub(crate) use watch::{Sources, Watch};

use crate::context::blame::Dependency;
use crate::recording::{Peers, Question};

/// The time over which failures are counted.
const FAILURE_WINDOW: Duration = Duration::from_mins(1);

/// The longest time for which a past event is reported.
const EVENT_RETENTION: Duration = Duration::from_mins(5);

/// The longest time for which a counter shows a failure: a minute and one interval.
const FAILURE_RETENTION: Duration = Duration::from_secs(70);

/// The longest time for which a service without a node is reported.
const ABSENCE_RETENTION: Duration = Duration::from_hours(24);

/// The latest record of each running or former member, by its name.
type MemberRecords = BTreeMap<Arc<str>, Arc<Record>>;

/// Whether failures are frequent enough for a problem: one in twenty.
fn is_frequent(failures: u64, all: u64) -> bool {
    failures > 0 && failures * 20 >= all
}

/// The state of a cluster.
#[derive(Default, Serialize)]
pub(super) struct Status {
    /// The problems, and then the notes. Each root cause is followed by its symptoms.
    findings: Vec<Finding>,
    /// The service and the name of each node that has reported.
    nodes: Vec<(String, String)>,
    routes: Vec<routes::Row>,
    #[serde(skip)]
    edges: BTreeSet<(String, String)>,
    /// The name of each trait, by which clients may call it, with the service that serves it.
    #[serde(skip)]
    aliases: BTreeSet<(Dependency, Dependency)>,
}

impl Status {
    pub(super) async fn read(watch: &Watch) -> Self {
        let mut status = Self::default();
        let others = async {
            match &watch.sources.peers {
                Some(peers) => status.ask(peers, &watch.sources.service).await,
                None => Vec::new(),
            }
        };
        let (own_report, mut reports) = tokio::join!(watch.report(), others);
        reports.insert(0, own_report);
        status.merge(reports);
        status
    }

    /// Joins the reports of all nodes, and groups their findings into incidents.
    fn merge(&mut self, reports: Vec<Report>) {
        self.routes = routes::judge(&reports, &mut self.findings);
        let mut minor = Vec::new();
        for report in reports {
            for finding in report.findings {
                self.add(finding);
            }
            minor.extend(report.minor);
            self.edges.extend(report.edges);
            self.nodes.push((report.service, report.node));
        }

        // Minor counts only add to a finding that exists already.
        for finding in minor {
            if self.findings.iter().any(|old| old.is_like(&finding)) {
                self.add(finding);
            }
        }

        self.remove_duplicate_jobs();
        self.resolve_aliases();
        self.findings = incidents::group(std::mem::take(&mut self.findings));
    }

    /// Removes each finding without a service whose subject a service reports as its own. Services
    /// that share a database see each other's jobs.
    fn remove_duplicate_jobs(&mut self) {
        let has_service = |finding: &Finding| !finding.service.is_empty();
        let claimed_subjects: BTreeSet<String> = self
            .findings
            .iter()
            .filter(|finding| has_service(finding))
            .map(|finding| finding.subject.clone())
            .collect();
        self.findings
            .retain(|finding| has_service(finding) || !claimed_subjects.contains(&finding.subject));
    }

    /// Makes each finding that blames a trait also blame the service that serves it.
    fn resolve_aliases(&mut self) {
        for Finding { clues, .. } in &mut self.findings {
            for (name, service) in &self.aliases {
                if clues.blames.contains(name) {
                    clues.blames.insert(service.clone());
                }
            }
        }
    }

    /// Adds a finding, or only its node and its counts if another replica has reported the same.
    fn add(&mut self, new: Finding) {
        match self.findings.iter_mut().find(|old| old.is_like(&new)) {
            Some(old) => old.absorb(new),
            None => self.findings.push(new),
        }
    }

    /// Returns each root cause together with its symptoms.
    fn incidents(&self) -> impl Iterator<Item = &[Finding]> {
        self.findings.chunk_by(|_, next| next.caused_by.is_some())
    }

    /// Returns the reports of the other members, and adds those without one as findings.
    async fn ask(&mut self, peers: &Peers, own_service: &str) -> Vec<Report> {
        let members = peers.registry.members();
        let records = peers.records();
        self.add_aliases(&records);
        self.add_dead_members(peers, &members, &records);
        self.add_absent_services(peers);
        self.findings.extend(membership::shared_names(&members));
        self.findings.extend(membership::shared_addresses(&members));

        let replies = peers.ask::<Report>(&Peers::servers(&members), &Question::Status).await;
        let mut reports = Vec::new();
        for (name, reply) in replies {
            match reply {
                Ok(mut report) => {
                    let manage_url = members
                        .get(&name)
                        .and_then(|member| member.record.as_ref()?.manage_url(member.address));
                    resolve_links(&mut report, manage_url.as_deref(), own_service);
                    reports.push(report);
                }
                Err(silence) => {
                    let text = silence.0;
                    let cure = silence.1.map(str::to_owned);
                    self.add(Finding { cure, ..member_finding("silent", &name, text, &records) });
                }
            }
        }
        reports
    }

    fn add_aliases(&mut self, records: &MemberRecords) {
        for record in records.values() {
            for served in &record.services {
                let alias = Dependency::service(&served.name);
                self.aliases.insert((alias, Dependency::service(&record.service)));
            }
        }
    }

    fn add_dead_members(&mut self, peers: &Peers, members: &Members, records: &MemberRecords) {
        // The registry soon forgets a dead member, but keeps the event.
        let deaths = recent_deaths(peers);
        let from_events = deaths.iter().map(|(name, died_at)| (name, *died_at));
        let still_listed = members
            .all
            .iter()
            .filter(|member| member.state == MemberState::Dead)
            .map(|member| (&member.name, member.since));

        for (name, died_at) in from_events.chain(still_listed) {
            let text = "is gone: it crashed, or the network lost it";
            let finding = member_finding("gone", name, text, records);
            self.add(finding.lasting(died_at.elapsed().unwrap_or_default()));
        }
    }

    /// Reports each service without a running node. It is only a note if the last node has left.
    fn add_absent_services(&mut self, peers: &Peers) {
        for (service, last) in peers.vanished() {
            let time = last.since.elapsed().unwrap_or_default();
            if time < ABSENCE_RETENTION {
                let text = format!("has had no node for {}", super::times::Span(time));
                let finding = Finding::new("absent", "The service", text, "registry").lasting(time);
                self.add(Finding { service, note: last.state == MemberState::Left, ..finding });
            }
        }
    }
}

/// Creates a finding about the member `name`, in its service if that is known.
fn member_finding(kind: &str, name: &str, text: &str, records: &MemberRecords) -> Finding {
    let service = match records.get(name) {
        Some(record) => record.service.clone(),
        None => "cluster".to_owned(),
    };
    Finding { service, ..Finding::new(kind, name, text, "registry") }
}

/// Returns the members whose last event is a recent death, each with the time of that event.
fn recent_deaths(peers: &Peers) -> BTreeMap<Arc<str>, SystemTime> {
    let mut events = peers.registry.recent_events();
    events.sort_by_key(|event| event.at);
    let mut deaths = BTreeMap::new();
    for event in events {
        if event.at.elapsed().unwrap_or_default() >= EVENT_RETENTION {
            continue;
        }
        if event.kind == EventKind::Died {
            deaths.insert(event.member, event.at);
        } else {
            deaths.remove(&event.member);
        }
    }
    deaths
}

/// Makes the links in another node's report work from this node's overview. `manage_url` is the
/// URL of that node's management port.
fn resolve_links(report: &mut Report, manage_url: Option<&str>, own_service: &str) {
    for Finding { page, nodes, .. } in &mut report.findings {
        // The reader may be unable to reach other nodes, so links stay here if they can.
        let shows_whole_cluster = page.starts_with("requests") || page == "registry";
        let concerns_own_service = nodes.is_empty() && report.service == own_service;
        let stays_here = shows_whole_cluster || concerns_own_service;
        *page = match manage_url {
            Some(base) if !stays_here => format!("{base}{}{page}", super::PREFIX),
            _ => format!("./{page}"),
        };
    }
}
