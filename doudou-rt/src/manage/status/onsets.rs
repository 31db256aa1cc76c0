//! Remembers when this node first had each problem, and the causes that have just ended.

use std::time::Instant;

use super::FAILURE_RETENTION;
use super::report::{Finding, LOCKED};
use crate::manage::times::Span;

/// Each recent problem, with the first and the last time at which it was found.
#[derive(Default)]
pub(super) struct Onsets(Vec<(Finding, Instant, Instant)>);

impl Onsets {
    /// Dates the problems. Adds the outages and locks that are over, because their symptoms still
    /// count, and would otherwise be taken for causes.
    pub(super) fn update(&mut self, findings: &mut Vec<Finding>, now: Instant) {
        self.0.retain(|(.., last)| now - *last < FAILURE_RETENTION);
        for finding in findings.iter_mut().filter(|finding| !finding.note) {
            let known = self.0.iter().position(|(old, ..)| old.is_like(finding));
            let first = known.map_or(now, |index| self.0.remove(index).1);
            finding.seconds = finding.seconds.max((now - first).as_secs());
            self.0.push((finding.clone(), first, now));
        }
        for (old, _, last) in self.0.iter().filter(|(.., last)| *last < now) {
            let trouble = match (&*old.kind, &*old.clues.variant) {
                ("outage", _) => "was unavailable",
                ("stuck", LOCKED) => "hung in a statement",
                _ => continue,
            };
            let text = format!("{trouble} {} ago", Span(now - *last));
            let kind = "earlier".into();
            findings.push(Finding { kind, text, cure: None, note: true, ..old.clone() });
        }
    }
}
