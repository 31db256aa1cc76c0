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
use std::time::Duration;

use doudou_cluster::{EventKind, MemberState};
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
        let (own, mut reports) = tokio::join!(watch.report(), others);
        reports.insert(0, own);
        status.merge(reports);
        status
    }

    fn merge(&mut self, reports: Vec<Report>) {
        self.routes = routes::judge(&reports, &mut self.findings);
        let mut minor = Vec::new();
        for report in reports {
            report.findings.into_iter().for_each(|finding| self.add(finding));
            minor.extend(report.minor);
            self.edges.extend(report.edges);
            self.nodes.push((report.service, report.node));
        }
        for finding in minor {
            if self.findings.iter().any(|old| old.is_like(&finding)) {
                self.add(finding);
            }
        }
        // Services that share a database see each other's jobs.
        let owned = self.findings.iter().filter(|finding| !finding.service.is_empty());
        let owned: BTreeSet<String> = owned.map(|finding| finding.subject.clone()).collect();
        self.findings
            .retain(|finding| !finding.service.is_empty() || !owned.contains(&finding.subject));
        for Finding { clues, .. } in &mut self.findings {
            for (name, service) in &self.aliases {
                if clues.blames.contains(name) {
                    clues.blames.insert(service.clone());
                }
            }
        }
        self.findings = incidents::group(std::mem::take(&mut self.findings));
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
        for record in records.values() {
            let names = record.services.iter().map(|served| Dependency::service(&served.name));
            self.aliases.extend(names.map(|name| (name, Dependency::service(&record.service))));
        }
        let absent = |kind, name: &str, text: &str| {
            let service = records.get(name).map_or("cluster", |record| &record.service).to_owned();
            Finding { service, ..Finding::new(kind, name, text, "registry") }
        };
        // The registry soon forgets a dead member, but keeps the event.
        let mut events = peers.registry.recent_events();
        events.sort_by_key(|event| event.at);
        let mut dead = BTreeMap::new();
        for event in
            events.iter().filter(|event| event.at.elapsed().unwrap_or_default() < EVENT_RETENTION)
        {
            match event.kind {
                EventKind::Died => dead.insert(&event.member, event.at),
                _ => dead.remove(&event.member),
            };
        }
        let listed = members.all.iter().filter(|member| member.state == MemberState::Dead);
        for (name, at) in dead.into_iter().chain(listed.map(|member| (&member.name, member.since)))
        {
            let finding = absent("gone", name, "is gone: it crashed, or the network lost it");
            self.add(finding.lasting(at.elapsed().unwrap_or_default()));
        }
        for (service, last) in peers.vanished() {
            let time = last.since.elapsed().unwrap_or_default();
            if time < Duration::from_hours(24) {
                let text = format!("has had no node for {}", super::times::Span(time));
                let finding = Finding::new("absent", "The service", text, "registry").lasting(time);
                self.add(Finding { service, note: last.state == MemberState::Left, ..finding });
            }
        }
        self.findings.extend(membership::shared_names(&members));
        self.findings.extend(membership::shared_addresses(&members));
        let mut reports = Vec::new();
        for (name, reply) in peers.ask::<Report>(&Peers::servers(&members), &Question::Status).await
        {
            let mut report = match reply {
                Ok(report) => report,
                Err(silence) => {
                    let cure = silence.1.map(str::to_owned);
                    self.add(Finding { cure, ..absent("silent", &name, silence.0) });
                    continue;
                }
            };
            let base = members
                .get(&name)
                .and_then(|member| member.record.as_ref()?.manage_url(member.address));
            for Finding { page, nodes, .. } in &mut report.findings {
                // The reader may be unable to reach other nodes, so links stay here if they can.
                let is_here = page.starts_with("requests")
                    || page == "registry"
                    || nodes.is_empty() && report.service == own_service;
                *page = match &base {
                    Some(base) if !is_here => format!("{base}{}{page}", super::PREFIX),
                    _ => format!("./{page}"),
                };
            }
            reports.push(report);
        }
        reports
    }
}
