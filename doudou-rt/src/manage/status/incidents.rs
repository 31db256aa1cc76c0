//! Groups findings into incidents: a root cause, followed by its symptoms.
//!
//! A finding is a symptom only if its own clues point to the cause. A route that fails in its code
//! therefore stays an incident of its own while the database is down.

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

    fn next_step(&self) -> Option<&str> {
        if let Some(cure) = &self.cure {
            return Some(cure);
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
        .filter(|_| !self.note)
    }
}

/// Whether a finding explains a later one of its own service.
fn explains_nearby(cause: &Finding, symptom: &Finding) -> bool {
    let blames = &symptom.clues.blames;
    let needs_database = blames.contains(&Dependency::Database)
        || matches!(symptom.role(), Role::FullPool | Role::Backlog);
    let has_same_blame = *blames == cause.clues.blames;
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
        (Role::Failing, Role::Failing) => {
            has_same_nodes || cause.cause.is_some() && cause.cause == symptom.cause
        }
        (Role::Repeats, Role::Slow) => needs_database && cause.subject == symptom.subject,
        (Role::Slow, Role::Slow) => has_same_nodes || has_same_blame && !blames.is_empty(),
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
    let mut roots: Vec<_> = (0..findings.len()).collect();
    let services: Vec<_> =
        findings.iter().map(|finding| Dependency::service(&finding.service)).collect();
    for (index, symptom) in findings.iter().enumerate() {
        // A finding's own symptoms can't be its cause, although services may call each other.
        let causes = findings.iter().enumerate().filter(|(at, cause)| {
            roots[*at] != index
                && (!cause.note || matches!(cause.role(), Role::Absent | Role::Earlier))
        });
        let nearby = causes.clone().take_while(|(at, _)| *at < index).find(|(_, cause)| {
            is_shared(cause, symptom)
                || cause.service == symptom.service && explains_nearby(cause, symptom)
        });
        let called = causes.filter(|(at, cause)| {
            symptom.clues.blames.contains(&services[*at]) && explains_caller(cause, symptom)
        });
        let called = called.min_by_key(|(_, cause)| cause.role() != symptom.role());
        if let Some((cause, _)) = nearby.or(called) {
            let root = roots[cause];
            roots.iter_mut().filter(|own| **own == index).for_each(|own| *own = root);
        }
    }
    roots
}

/// Returns each root cause followed by its symptoms, with the notes last.
pub(super) fn group(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_cached_key(|finding| {
        let weight = std::cmp::Reverse((finding.clues.counts, finding.clues.blames.len()));
        (finding.role(), finding.note, finding.service.clone(), weight)
    });
    let roots = roots(&findings);
    let mut incidents = vec![Vec::new(); findings.len()];
    for (index, (finding, root)) in findings.into_iter().zip(roots).enumerate() {
        let place = if index == root { 0 } else { incidents[root].len() };
        incidents[root].insert(place, finding);
    }
    incidents.retain_mut(|incident| {
        let Some((root, symptoms)) = incident.split_first_mut() else { return false };
        symptoms.sort_by_key(|symptom| (symptom.note, symptom.kind != "failing"));
        for symptom in symptoms {
            root.note &= symptom.note;
            if symptom.role() == Role::Outage {
                root.nodes.extend_from_slice(&symptom.nodes);
            }
            // A probe runs only on request, so an outage is dated by its effects.
            if root.role() <= Role::Earlier && !symptom.note && symptom.role() <= Role::Hanging {
                root.seconds = root.seconds.max(symptom.seconds);
            }
            // Advice for a symptom would mislead.
            symptom.cure = None;
            symptom.caused_by = Some(root.key().map(str::to_owned));
        }
        root.advice = root.next_step().map(str::to_owned);
        let start = SystemTime::now().checked_sub(Duration::from_secs(root.seconds));
        root.since = start.filter(|_| !root.note).map(|start| format!("{:#}", Utc(start)));
        !root.note || root.role() != Role::Earlier
    });
    incidents.sort_by_key(|incident| {
        (incident[0].note, matches!(&incident[..], [only] if only.role() == Role::Repeats))
    });
    incidents
        .into_iter()
        .flatten()
        .map(|finding| Finding { clues: Clues::default(), ..finding })
        .collect()
}
