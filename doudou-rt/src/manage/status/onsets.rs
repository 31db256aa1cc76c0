//! Remembers when this node first had each problem, and the causes that have just ended.

use std::time::Instant;

use super::FAILURE_RETENTION;
use super::report::{Finding, LOCKED};
use crate::manage::times::Span;

/// Each recent problem, with the first and the last time at which it was found.
#[derive(Default)]
pub(super) struct Onsets(Vec<Onset>);

struct Onset {
    finding: Finding,
    first_seen: Instant,
    last_seen: Instant,
}

impl Onsets {
    /// Dates the problems. Adds the outages and locks that are over, because their symptoms still
    /// count, and would otherwise be taken for causes.
    pub(super) fn update(&mut self, findings: &mut Vec<Finding>, now: Instant) {
        self.0.retain(|onset| now - onset.last_seen < FAILURE_RETENTION);

        for finding in findings.iter_mut().filter(|finding| !finding.note) {
            let first_seen = match self.0.iter().position(|onset| onset.finding.is_like(finding)) {
                Some(index) => self.0.remove(index).first_seen,
                None => now,
            };
            finding.seconds = finding.seconds.max((now - first_seen).as_secs());
            self.0.push(Onset { finding: finding.clone(), first_seen, last_seen: now });
        }

        for ended in self.0.iter().filter(|onset| onset.last_seen < now) {
            let old = &ended.finding;
            let trouble = match (&*old.kind, &*old.clues.variant) {
                ("outage", _) => "was unavailable",
                ("stuck", LOCKED) => "hung in a statement",
                _ => continue,
            };
            let text = format!("{trouble} {} ago", Span(now - ended.last_seen));
            let kind = "earlier".into();
            findings.push(Finding { kind, text, cure: None, note: true, ..old.clone() });
        }
    }
}
