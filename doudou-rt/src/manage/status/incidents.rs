//! Groups findings into incidents: a root cause, followed by its symptoms.
//!
//! A finding is a symptom only if its own clues point to the cause. A route that fails in its code
//! therefore stays an incident of its own while the database is down.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use super::report::{Clues, Finding, LOCKED, PARTLY, UNATTENDED};
use crate::context::blame::Dependency;
use crate::manage::times::Utc;

/// The meaning of a finding. The order is that of the page, and the likelier cause comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Outage,
    Lock,
    /// An outage or a lock that has just ended.
    Earlier,
    NoLogin,
    Unjoined,
    Rejected,
    NoRegistry,
    Absent,
    NoWorker,
    Gone,
    Check,
    BusyDatabase,
    BusyCpu,
    FullPool,
    Limited,
    NoRoute,
    NoAnswer,
    BusyCallee,
    Failing,
    Hanging,
    FailingJob,
    Backlog,
    Other,
    Repeats,
    Slow,
    Silent,
    Export,
}

impl Finding {
    fn role(&self) -> Role {
        match (&*self.kind, &*self.clues.variant) {
            ("outage", _) => Role::Outage,
            ("stuck", LOCKED) => Role::Lock,
            ("earlier", _) => Role::Earlier,
            ("overload", "database" | "login") => Role::NoLogin,
            ("unjoined", _) => Role::Unjoined,
            ("rejected", _) => Role::Rejected,
            ("discovery", _) => Role::NoRegistry,
            ("absent", _) => Role::Absent,
            (_, UNATTENDED) => Role::NoWorker,
            ("gone" | "restarted", _) => Role::Gone,
            ("check", _) => Role::Check,
            ("overload", "pool" | "writer") => Role::BusyDatabase,
            ("overload", "cpu") => Role::BusyCpu,
            ("pool", _) => Role::FullPool,
            ("limited", _) => Role::Limited,
            ("unrouted", _) => Role::NoRoute,
            ("callee", _) => Role::NoAnswer,
            ("overload", "callee") => Role::BusyCallee,
            ("failing", _) => Role::Failing,
            ("stuck", _) => Role::Hanging,
            ("failed" | "retried", _) => Role::FailingJob,
            ("late" | "lag" | "database", _) => Role::Backlog,
            ("slower" | "slow", _) => Role::Slow,
            ("silent", _) => Role::Silent,
            ("repeats", _) => Role::Repeats,
            ("export", _) => Role::Export,
            _ => Role::Other,
        }
    }

    /// Whether other findings can be symptoms of this one. Most notes can have none.
    fn can_be_cause(&self) -> bool {
        !self.note || matches!(self.role(), Role::Absent | Role::Earlier)
    }

    /// Returns the finding's own advice, or for a problem the general advice for its kind.
    fn next_step(&self) -> Option<&str> {
        if let Some(cure) = &self.cure {
            return Some(cure);
        }
        if self.note {
            return None;
        }
        Some(match (&*self.kind, &*self.clues.variant) {
            ("earlier", _) => "look again in a minute, when its symptoms no longer count",
            ("discovery", _) => {
                "check its servers, the network, and the address and login in the settings"
            }
            ("absent", _) => "start the service",
            ("late", UNATTENDED) => "start a worker that has this job, or cancel the jobs",
            ("lag", UNATTENDED) => "start its worker, unless you have removed the subscription",
            ("gone" | "restarted" | "silent", _) => "check the node's log, memory and network",
            ("check", _) => "repair the dependency that this check tests",
            ("limited", _) => "slow down the callers, or raise the limit",
            ("callee", _) => "check that the service runs and can be reached",
            ("failing", PARTLY) => "roll this version back",
            ("failing" | "retried" | "lag", _) => "fix the cause of the error",
            ("failed", _) => "fix the cause of the error, and retry the jobs",
            ("late", _) => "add workers, or raise the job's concurrency",
            ("slower", PARTLY) => "compare these nodes with the other replicas",
            ("slower" | "stuck", _) => "open the example request to see where its time goes",
            ("repeats", _) => "load the rows with one query",
            ("database", _) => "check the database and the connection pool",
            ("tables", _) => "read the error on the page of the tables",
            ("export", _) => "check the collector and its address",
            _ => return None,
        })
    }
}

/// Whether a finding explains a later one of its own service.
fn explains_nearby(cause: &Finding, symptom: &Finding) -> bool {
    let blames = &symptom.clues.blames;
    let needs_database = blames.contains(&Dependency::Database)
        || matches!(symptom.role(), Role::FullPool | Role::Backlog);
    let has_same_blame = !blames.is_empty() && *blames == cause.clues.blames;
    let has_same_error = cause.cause.is_some() && cause.cause == symptom.cause;
    let has_same_nodes = symptom.clues.variant == PARTLY
        && cause.clues.variant == PARTLY
        && cause.nodes == symptom.nodes;
    match (cause.role(), symptom.role()) {
        (Role::Outage | Role::Earlier, Role::Earlier)
        | (Role::Absent | Role::Gone, Role::Gone | Role::Silent)
        | (Role::Limited, Role::Limited) => true,
        (
            Role::Outage
            | Role::Lock
            | Role::Earlier
            | Role::NoLogin
            | Role::BusyDatabase
            | Role::FullPool,
            _,
        ) => needs_database,
        (Role::BusyCpu, Role::Slow | Role::Hanging) => blames.is_empty(),
        (Role::BusyCpu, _) => blames.contains(&Dependency::Cpu),
        (Role::Unjoined, _) => blames.iter().any(|blame| matches!(blame, Dependency::Service(_))),
        (Role::NoRoute, Role::Failing | Role::FailingJob)
        | (Role::NoRegistry, Role::NoAnswer)
        | (Role::NoAnswer | Role::BusyCallee, _) => !blames.is_disjoint(&cause.clues.blames),
        (Role::Failing, Role::Failing) => has_same_nodes || has_same_error,
        (Role::Repeats, Role::Slow) => needs_database && cause.subject == symptom.subject,
        (Role::Slow, Role::Slow) => has_same_nodes || has_same_blame,
        (Role::Failing | Role::Hanging, Role::Hanging | Role::Slow)
        | (Role::FailingJob | Role::NoWorker, Role::FailingJob | Role::Backlog) => {
            cause.subject == symptom.subject
                && (cause.role() != Role::NoWorker || symptom.kind != "failed")
        }
        _ => false,
    }
}

/// Whether a finding of a service explains one of its callers.
fn explains_caller(cause: &Finding, symptom: &Finding) -> bool {
    match (cause.role(), symptom.role()) {
        (role, Role::NoWorker) => role == Role::Absent,
        (
            Role::Absent
            | Role::BusyDatabase
            | Role::BusyCpu
            | Role::BusyCallee
            | Role::FullPool
            | Role::Outage
            | Role::Lock
            | Role::NoLogin
            | Role::Hanging
            | Role::Slow,
            _,
        )
        | (Role::Failing | Role::Limited, Role::Failing | Role::FailingJob | Role::Slow)
        | (Role::Gone | Role::Silent, Role::NoAnswer | Role::Hanging | Role::Slow) => true,
        _ => false,
    }
}

/// Whether two findings, of any services, show the same trouble.
fn is_shared(cause: &Finding, symptom: &Finding) -> bool {
    match (cause.role(), symptom.role()) {
        (Role::Outage | Role::Earlier, Role::Outage | Role::Earlier)
        | (Role::NoRegistry, Role::NoRegistry)
        | (Role::NoAnswer, Role::NoAnswer) => cause.subject == symptom.subject,
        (Role::Lock, Role::Lock) => cause.cause == symptom.cause,
        (Role::NoWorker, Role::NoWorker) => symptom.clues.blames.is_subset(&cause.clues.blames),
        (Role::NoWorker, Role::Gone) => {
            cause.clues.blames.contains(&Dependency::service(&symptom.service))
        }
        // An older release sends no clues.
        _ => {
            cause.key() == symptom.key()
                && (cause.clues.variant.is_empty() || symptom.clues.variant.is_empty())
        }
    }
}

/// Returns the index of the root cause of each finding. They must be sorted by their roles.
fn roots(findings: &[Finding]) -> Vec<usize> {
    // At first, each finding is its own root cause.
    let mut roots: Vec<_> = (0..findings.len()).collect();
    let services: Vec<_> =
        findings.iter().map(|finding| Dependency::service(&finding.service)).collect();
    for index in 0..findings.len() {
        let Some(cause) = direct_cause(index, findings, &services, &roots) else { continue };
        // The finding joins the incident of its cause, together with its own symptoms.
        let new_root = roots[cause];
        for root in &mut roots {
            if *root == index {
                *root = new_root;
            }
        }
    }
    roots
}

/// Returns the index of the finding that explains the one at `index`. `services` and `roots` have
/// the service of each finding, and its root cause as far as that is known.
fn direct_cause(
    index: usize,
    findings: &[Finding],
    services: &[Dependency],
    roots: &[usize],
) -> Option<usize> {
    let symptom = &findings[index];
    // A finding's own symptoms can't be its cause, although services may call each other.
    let candidates = findings
        .iter()
        .enumerate()
        .filter(|(at, cause)| roots[*at] != index && cause.can_be_cause());

    // The likelier causes come first, so look among the earlier findings.
    for (at, cause) in candidates.clone().take_while(|(at, _)| *at < index) {
        let is_nearby = cause.service == symptom.service;
        if is_shared(cause, symptom) || (is_nearby && explains_nearby(cause, symptom)) {
            return Some(at);
        }
    }

    // Otherwise look in the services that the symptom blames, and prefer a cause with its role.
    let in_callees = candidates.filter(|(at, cause)| {
        symptom.clues.blames.contains(&services[*at]) && explains_caller(cause, symptom)
    });
    let (at, _) = in_callees.min_by_key(|(_, cause)| cause.role() != symptom.role())?;
    Some(at)
}

/// Returns each root cause followed by its symptoms, with the notes last.
pub(super) fn group(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_cached_key(|finding| {
        let heaviest_first = Reverse((finding.clues.counts, finding.clues.blames.len()));
        (finding.role(), finding.note, finding.service.clone(), heaviest_first)
    });

    let mut incidents = incidents(findings);
    for incident in &mut incidents {
        incident.link_symptoms();
        incident.add_advice_and_start();
    }
    // A cause that has ended matters only while one of its symptoms is a problem.
    incidents.retain(|Incident { root, .. }| !root.note || root.role() != Role::Earlier);
    incidents.sort_by_key(|Incident { root, symptoms }| {
        let is_only_repeats = symptoms.is_empty() && root.role() == Role::Repeats;
        (root.note, is_only_repeats)
    });

    let mut grouped = Vec::new();
    for Incident { root, symptoms } in incidents {
        grouped.push(root);
        grouped.extend(symptoms);
    }
    for finding in &mut grouped {
        finding.clues = Clues::default();
    }
    grouped
}

/// Sorts the findings into incidents, which are in the order of their root causes.
fn incidents(findings: Vec<Finding>) -> Vec<Incident> {
    let roots = roots(&findings);
    let mut incidents = BTreeMap::new();
    let mut symptoms = Vec::new();
    for (index, (finding, root)) in findings.into_iter().zip(roots).enumerate() {
        if index == root {
            incidents.insert(root, Incident { root: finding, symptoms: Vec::new() });
        } else {
            symptoms.push((root, finding));
        }
    }

    // The symptoms are added afterwards, because one may precede its root cause.
    for (root, symptom) in symptoms {
        if let Some(incident) = incidents.get_mut(&root) {
            incident.symptoms.push(symptom);
        }
    }
    incidents.into_values().collect()
}

struct Incident {
    root: Finding,
    symptoms: Vec<Finding>,
}

impl Incident {
    /// Sorts the symptoms, points them to the root cause, and adds what they tell about it.
    fn link_symptoms(&mut self) {
        let Self { root, symptoms } = self;
        // Problems come before notes, and failing routes first among each.
        symptoms.sort_by_key(|symptom| (symptom.note, symptom.kind != "failing"));
        for symptom in symptoms {
            if !symptom.note {
                root.note = false;
            }
            if symptom.role() == Role::Outage {
                root.nodes.extend_from_slice(&symptom.nodes);
            }
            // A probe runs only on request, so an outage is dated by its effects.
            let is_outage_or_lock =
                matches!(root.role(), Role::Outage | Role::Lock | Role::Earlier);
            if is_outage_or_lock && !symptom.note && symptom.role() <= Role::Hanging {
                root.seconds = root.seconds.max(symptom.seconds);
            }
            // Advice for a symptom would mislead.
            symptom.cure = None;
            symptom.caused_by = Some(root.key().map(str::to_owned));
        }
    }

    /// Gives the root cause its next step and, unless it is a note, its start time.
    fn add_advice_and_start(&mut self) {
        let root = &mut self.root;
        root.advice = root.next_step().map(str::to_owned);
        root.since = match SystemTime::now().checked_sub(Duration::from_secs(root.seconds)) {
            Some(start) if !root.note => Some(format!("{:#}", Utc(start))),
            _ => None,
        };
    }
}
