//! Formats the part of a sync that isn't in its statements: further work, and postponed changes.

use std::collections::BTreeSet;

use doudou_schema::plan::Allow;
use doudou_schema::release::{Difference, Finding, Pass, Survey, Verdict};
use serde::Serialize;

use super::output::tame;

/// A change that isn't among the statements, in a JSON document.
#[derive(Debug, Serialize)]
pub(crate) struct Pending<'a> {
    table: &'a str,
    change: &'a str,
    state: &'static str,
    reason: String,
    waits_for: &'a [String],
}

/// Returns the word for a verdict, unless the change is among the statements or the findings.
fn state(verdict: &Verdict) -> Option<&'static str> {
    Some(match verdict {
        Verdict::Next => "next",
        Verdict::Waits { .. } => "postponed",
        Verdict::Left(_) => "left",
        _ => return None,
    })
}

/// Lists the changes that aren't among the statements, and then the refused ones.
pub(crate) fn list(pass: &Pass) -> Vec<Pending<'_>> {
    let mut list = Vec::new();
    for Difference { table, change, verdict, .. } in pass.survey.differences() {
        let Some(state) = state(verdict) else { continue };
        let waits_for = match verdict {
            Verdict::Waits { versions, .. } => &versions[..],
            _ => &[],
        };
        list.push(Pending { table, change, state, reason: verdict.to_string(), waits_for });
    }
    for Finding { table, change, text, .. } in pass.refusals() {
        let (Some(table), Some(change)) = (table, change) else { continue };
        list.push(Pending {
            table,
            change,
            state: "refused",
            reason: text.clone(),
            waits_for: &[],
        });
    }
    list
}

/// Formats lines under a heading. Empty if there are none.
pub(crate) fn section(heading: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines: String =
        lines.into_iter().map(|line| format!("  {}\n", tame(&line).replace('\n', " "))).collect();
    if lines.is_empty() { lines } else { format!("{heading}:\n{lines}\n") }
}

/// Formats each difference that passes `test`.
pub(crate) fn lines(
    survey: &Survey,
    test: fn(&Difference) -> bool,
) -> impl Iterator<Item = String> {
    survey
        .differences()
        .iter()
        .filter(move |difference| test(difference))
        .map(Difference::to_string)
}

/// Returns the changes that wait for a running version.
pub(crate) fn postponed(survey: &Survey) -> Vec<String> {
    lines(survey, |change| matches!(change.verdict, Verdict::Waits { .. })).collect()
}

/// Returns the changes that are left to an operator.
pub(crate) fn not_done(survey: &Survey) -> Vec<String> {
    lines(survey, |change| matches!(change.verdict, Verdict::Left(_)) && !change.is_external)
        .collect()
}

/// Formats the changes that remain after a sync. Empty if there are none.
pub(crate) fn remaining(survey: &Survey) -> String {
    section("not done", not_done(survey)) + &section("postponed", postponed(survey))
}

/// Returns the differences in the tables of another program that stop no sync, and then the advice
/// on fixing them, without duplicates.
pub(crate) fn external(survey: &Survey) -> Vec<String> {
    let mut lines = Vec::new();
    let mut advice = BTreeSet::new();
    for difference in survey.differences() {
        if difference.is_external && difference.is_pending() {
            lines.push(format!("{}: {}", difference.table, difference.change));
            advice.insert(difference.verdict.to_string());
        }
    }
    lines.extend(advice);
    lines
}

/// Says whether a second tenant may be admitted. Empty unless the tables are getting tenants.
pub(crate) fn tenants(survey: &Survey) -> String {
    section("tenants", survey.second_tenant())
}

/// Formats the work that follows a plan's statements. Empty if there is nothing.
pub(crate) fn text(survey: &Survey, forecast: &[String]) -> String {
    let next = survey
        .work()
        .into_iter()
        .chain(lines(survey, |difference| difference.verdict == Verdict::Next));
    [
        section("then", next),
        section("with these statements", forecast.iter().map(|sql| format!("{sql};"))),
        tenants(survey),
    ]
    .concat()
}

/// Returns one line per refusal of a check, and per change that is refused under `allowed`.
pub(crate) fn refusals(pass: &Pass, allowed: &[Allow]) -> Vec<String> {
    let findings = pass.refusals().map(|finding| tame(&finding.to_string()));
    findings.chain(super::text::refusals(&pass.plan, allowed)).collect()
}
