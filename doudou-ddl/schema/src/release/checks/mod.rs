//! Reviews a pass. Each check reads it, changes nothing, and returns findings.
//!
//! A new check is a function in a file of this folder, and a row in `table`. The row gives it its
//! level and its line in the manual, and all front ends print its findings.

mod clocks;
mod drops;
mod external;
mod firing;
mod hidden;
mod hidden_code;
mod letter_case;
mod logins;
mod lookalikes;
mod narrow;
mod planner;
mod prefix;
mod references;
mod sources;
mod table;
mod unreadable;
mod values;
mod variants;
mod verdicts;

use std::fmt::Write as _;
use std::pin::Pin;

use self::table::CHECKS;
pub use self::table::{INVENTED_VALUE, ON_STANDARD_ERROR, PLANNER};
use crate::Connection;
use crate::plan::{Conflict, Error};
use crate::release::model::finding::{Finding, Level};
use crate::release::survey::TableStatements;
use crate::release::{Pass, Release, Role, Survey};

/// The input of a check.
struct Review<'a> {
    release: &'a Release,
    connection: &'a mut Connection,
    pass: &'a Pass,
    /// The existing tables that the plan changes.
    changed_tables: &'a [TableStatements],
}

type Findings = Result<Vec<Finding>, Error>;

/// A test that needs no database.
type Prediction = fn(&Release, &Survey) -> Vec<Finding>;

/// A test that may query the database.
type Query = for<'a> fn(Review<'a>) -> Pin<Box<dyn Future<Output = Findings> + Send + 'a>>;

/// The time at which a check runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Before the planner runs. After a refusal, the planner is skipped.
    Survey,
    /// When the statements are final.
    Plan,
}

/// The function that carries out a check, by the input that it needs.
enum Test {
    /// It reads only the verdicts, before the planner and in `doudou diff`.
    Verdicts(Prediction),
    /// It needs the database.
    Database(Phase, Query),
    /// It reads the plan. `doudou diff` has none, and uses the prediction.
    PlanOr(Query, Prediction),
}

/// A row of the table of checks.
struct Check {
    name: &'static str,
    /// The line in the manual.
    finds: &'static str,
    /// The level of its findings in `doudou ddl sync`. `None` turns the check off.
    command: Option<Level>,
    /// The same in a program's own sync.
    service: Option<Level>,
    test: Test,
}

impl Check {
    /// Returns the level of the check's findings in this sync, or `None` if the check is off.
    fn level(&self, release: &Release) -> Option<Level> {
        if release.role == Role::Command { self.command } else { self.service }
    }

    /// Gives the findings of this check its name and their level.
    fn label(&self, level: Level, findings: Vec<Finding>) -> impl Iterator<Item = Finding> {
        findings.into_iter().map(move |finding| Finding { check: self.name, level, ..finding })
    }

    /// Returns the form of the test that needs no database, if there is one.
    fn prediction(&self) -> Option<Prediction> {
        match self.test {
            Test::Verdicts(test) | Test::PlanOr(_, test) => Some(test),
            Test::Database(..) => None,
        }
    }
}

/// Runs the checks of a phase, and adds their findings to the pass. Fails on the level `Error`.
pub(crate) async fn run(
    phase: Phase,
    release: &Release,
    connection: &mut Connection,
    pass: &mut Pass,
    changed_tables: &[TableStatements],
) -> Result<(), Error> {
    for check in CHECKS {
        let Some(level) = check.level(release) else { continue };
        let review = Review { release, connection, pass, changed_tables };
        let findings = match check.test {
            Test::Verdicts(test) if phase == Phase::Survey => test(release, &pass.survey),
            Test::Database(its_phase, query) if phase == its_phase => query(review).await?,
            Test::PlanOr(query, _) if phase == Phase::Plan => query(review).await?,
            _ => continue,
        };

        if level == Level::Error && !findings.is_empty() {
            let conflicts = findings.into_iter().map(|finding| Conflict {
                table: finding.table.unwrap_or_default(),
                message: finding.text,
            });
            return Err(Error::Conflicts(conflicts.collect()));
        }
        pass.findings.extend(check.label(level, findings));
    }
    Ok(())
}

/// Returns the findings of the checks that need no database.
pub(crate) fn predict(release: &Release, survey: &Survey) -> Vec<Finding> {
    predict_with(CHECKS.iter(), release, survey)
}

/// Returns the findings that follow from the verdicts alone. Unlike [`predict`], it leaves out the
/// checks that read the plan when there is one.
pub(crate) fn of_verdicts(release: &Release, survey: &Survey) -> Vec<Finding> {
    let checks = CHECKS.iter().filter(|check| matches!(check.test, Test::Verdicts(_)));
    predict_with(checks, release, survey)
}

/// Runs the predictions of `checks`, and skips the checks that are off or have none.
fn predict_with(
    checks: impl Iterator<Item = &'static Check>,
    release: &Release,
    survey: &Survey,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for check in checks {
        if let (Some(level), Some(test)) = (check.level(release), check.prediction()) {
            findings.extend(check.label(level, test(release, survey)));
        }
    }
    findings
}

/// Returns the manual's table of the checks, in Markdown.
#[must_use]
pub fn checks_table() -> String {
    let mut table =
        "| Check | Finds | Command | Service | `doudou diff` |\n|---|---|---|---|---|\n".to_owned();
    for check in CHECKS {
        let Check { name, finds, .. } = check;
        let command = check.command.map_or("none", Level::name);
        let service = check.service.map_or("none", Level::name);
        let diff = if check.prediction().is_some() { "yes" } else { "no" };
        let _ = writeln!(table, "| `{name}` | {finds} | {command} | {service} | {diff} |");
    }
    table
}
