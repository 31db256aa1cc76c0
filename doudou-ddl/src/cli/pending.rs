//! Formats the part of a sync that isn't in its statements: further work, and postponed changes.

use doudou_schema::plan::Allow;
use doudou_schema::release::{Difference, Pass, Survey, Verdict};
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

/// Returns the word for a verdict, unless the change is among the statements.
fn state(verdict: &Verdict) -> Option<&'static str> {
    Some(match verdict {
        Verdict::Next => "next",
        Verdict::Waits { .. } => "postponed",
        Verdict::Left(_) => "left",
        Verdict::Refused(_) => "refused",
        _ => return None,
    })
}

pub(crate) fn list(survey: &Survey) -> Vec<Pending<'_>> {
    let pending =
        survey.differences().iter().filter_map(|Difference { table, change, verdict, .. }| {
            let waits_for = match verdict {
                Verdict::Waits { versions, .. } => &versions[..],
                _ => &[],
            };
            Some(Pending {
                table,
                change,
                state: state(verdict)?,
                reason: verdict.to_string(),
                waits_for,
            })
        });
    pending.collect()
}

/// Formats lines under a heading. Empty if there are none.
pub(crate) fn section(heading: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines: String =
        lines.into_iter().map(|line| format!("  {}\n", tame(&line).replace('\n', " "))).collect();
    if lines.is_empty() { lines } else { format!("{heading}:\n{lines}\n") }
}

pub(crate) fn lines(
    survey: &Survey,
    test: fn(&Difference) -> bool,
) -> impl Iterator<Item = String> {
    survey.differences().iter().filter(move |it| test(it)).map(Difference::to_string)
}

/// Formats the changes that remain after a sync. Empty if there are none.
pub(crate) fn remaining(survey: &Survey) -> String {
    let waiting =
        section("postponed", lines(survey, |it| matches!(it.verdict, Verdict::Waits { .. })));
    waiting + &section("not done", lines(survey, |it| matches!(it.verdict, Verdict::Left(_))))
}

/// Says whether a second tenant may be admitted. Empty unless the tables are getting tenants.
pub(crate) fn tenants(survey: &Survey) -> String {
    section("tenants", survey.second_tenant())
}

/// Formats the work that follows a plan's statements, and what remains. Empty if there is nothing.
pub(crate) fn text(survey: &Survey, forecast: &[String]) -> String {
    let next = survey.work().into_iter().chain(lines(survey, |it| it.verdict == Verdict::Next));
    [
        section("then", next),
        section("with these statements", forecast.iter().map(|sql| format!("{sql};"))),
        remaining(survey),
        tenants(survey),
    ]
    .concat()
}

/// Returns one line per change that would break a version, or that is refused under `allowed`.
pub(crate) fn refusals(Pass { survey, plan, .. }: &Pass, allowed: &[Allow]) -> Vec<String> {
    let line = |refusal: &&Difference| {
        let text = tame(&refusal.to_string());
        match refusal.verdict.ids() {
            [] => text,
            _ => text + "; or stop that version, and pass --ignore-versions",
        }
    };
    survey.refusals().iter().map(line).chain(super::text::refusals(plan, allowed)).collect()
}
