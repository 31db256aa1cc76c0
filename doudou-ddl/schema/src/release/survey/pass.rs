//! One planned round of a sync, with its findings.

use super::Survey;
use crate::plan::{Allow, Plan, refused};
use crate::release::model::finding::Finding;

/// One planned round of a sync: its decisions and its SQL statements.
#[derive(Debug)]
#[non_exhaustive]
pub struct Pass {
    /// The state of the database, and the verdict on each schema change.
    pub survey: Survey,
    /// The statements to run. The plan is empty if a check refuses the survey.
    pub plan: Plan,
    /// The destructive changes that the caller has allowed.
    pub allow: Vec<Allow>,
    /// The results of all checks.
    pub findings: Vec<Finding>,
}

impl Pass {
    /// Creates a pass that has no statements and no findings yet.
    pub(crate) fn new(survey: Survey, allow: &[Allow]) -> Self {
        Self { survey, plan: Plan::default(), allow: allow.to_vec(), findings: Vec::new() }
    }

    /// Returns the findings that keep the sync from running, whatever its permissions.
    pub fn refusals(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.is_refusal())
    }

    /// Returns the findings that don't stop the sync: its warnings and notes.
    pub fn remarks(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| !finding.is_refusal())
    }

    /// Whether the pass has [refusals](Self::refusals).
    #[must_use]
    pub fn has_refusals(&self) -> bool {
        self.refusals().next().is_some()
    }

    /// Whether there is nothing to run.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.plan.is_empty() && self.survey.has_only_statements()
    }

    /// Whether the pass contains a refused change, so that the sync must stop.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        self.has_refusals() || !refused(&self.plan, &self.allow).is_empty()
    }
}
