//! Reports the refusals and the risks that `bridge` has found among the running versions.

use crate::release::model::difference::{Difference, Verdict};
use crate::release::model::finding::Finding;
use crate::release::{Release, Role, Survey};

pub(super) fn refused(release: &Release, survey: &Survey) -> Vec<Finding> {
    let mut findings = Vec::new();
    for Difference { table, change, verdict, caution, .. } in survey.differences() {
        let Verdict::Refused(refusal) = verdict else { continue };
        let mut text = refusal.to_string();
        if let Some(caution) = caution {
            text += &format!("; {caution}");
        }
        if release.role == Role::Command && !verdict.ids().is_empty() {
            text += "; or stop that version, and pass --ignore-versions";
        }
        findings.push(Finding::of_change(table, change, text));
    }
    findings
}

pub(super) fn risky(_: &Release, survey: &Survey) -> Vec<Finding> {
    let mut findings = Vec::new();
    for Difference { table, change, verdict, caution, .. } in survey.differences() {
        if *verdict == Verdict::Now
            && let Some(caution) = caution
        {
            findings.push(Finding::of_change(table, change, caution));
        }
    }
    findings
}
