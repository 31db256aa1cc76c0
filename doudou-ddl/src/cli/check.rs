//! The `check` command, which reports drift.

use std::collections::BTreeSet;

use doudou_schema::plan::{Risk, Statement};
use doudou_schema::release::Pass;

use super::arguments::Compare;
use super::compare::{Compared, Purpose, compare, failure};
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{output, pending};

pub(crate) async fn run(session: &Session<'_>, side: &Compare) -> Result<Outcome, Failure> {
    let report = async |compared: Compared<'_>| Box::pin(report(session, compared)).await;
    compare(session, side, Purpose::Check, None, report).await
}

async fn report(session: &Session<'_>, mut compared: Compared<'_>) -> Result<Outcome, Failure> {
    session.note_database()?;
    let external = ExternalDrift::find(&mut compared).await?;
    let is_sound = external.tables.is_empty() && !compared.pass.survey.has_faults();
    let (outcome, text) = match compared.nothing_to_do().filter(|_| is_sound) {
        Some(text) => (Outcome::Done, text),
        None => {
            let details = compared.text() + &external.text(&compared);
            let summary = compared.summary() + &external.summary();
            (Outcome::Drift, format!("{details}drift: {summary}\n"))
        }
    };
    if !session.common.quiet {
        output::print(&text)?;
    }
    Ok(outcome)
}

/// The differences in the tables of another program, which an ordinary plan leaves out.
#[derive(Default)]
struct ExternalDrift {
    tables: BTreeSet<String>,
    /// The statements that would make these tables match their structs.
    statements: Vec<Statement>,
}

impl ExternalDrift {
    /// Plans as if the project owned all tables, because only a planner sees every difference.
    async fn find(compared: &mut Compared<'_>) -> Result<Self, Failure> {
        let Compared { release, connection, declared, .. } = compared;
        if release.external_tables.is_empty() {
            return Ok(Self::default());
        }
        let mut owner = release.clone();
        owner.external_tables.clear();
        let pass = owner.plan(connection, &[]).await;
        let pass = pass.map_err(|error| failure(&error, &declared.places))?;
        if pass.is_empty() && !pass.is_refused() {
            return Ok(Self::default());
        }
        let Pass { survey, mut plan, .. } = pass;
        plan.statements.retain(|statement| release.is_external(&statement.table));
        let altered = plan.statements.iter().map(|statement| &statement.table);
        let all = altered.chain(survey.differences().iter().map(|difference| &difference.table));
        let tables = all.filter(|table| release.is_external(table)).cloned().collect();
        Ok(Self { tables, statements: plan.statements })
    }

    /// Formats the tables that the ordinary plan doesn't mention, and the SQL for those that the
    /// structs can't work with. SQL that loses data is left out, because that data is the owner's.
    fn text(&self, Compared { release, pass, .. }: &Compared<'_>) -> String {
        let differences = pass.survey.differences();
        let mentioned = BTreeSet::from_iter(differences.iter().map(|difference| &difference.table));
        let needed = differences.iter().filter(|difference| difference.is_needed);
        let needed = BTreeSet::from_iter(needed.map(|difference| &difference.table));
        let (mut others, mut scripts) = (Vec::new(), Vec::new());
        for Statement { table, changes, sql, .. } in &self.statements {
            if !mentioned.contains(table) {
                let advice = release.external_advice();
                others.extend(changes.iter().map(|change| format!("{table}: {change}: {advice}")));
            } else if needed.contains(table)
                && changes.iter().all(|change| change.risk != Risk::LosesData)
            {
                scripts.push(format!("{sql};"));
            }
        }
        pending::section("other differences", others)
            + &pending::section(
                "SQL for the owner of these tables, if the structs are right",
                scripts,
            )
    }

    fn summary(&self) -> String {
        match self.tables.len() {
            0 => String::new(),
            1 => "; 1 external table differs".to_owned(),
            tables => format!("; {tables} external tables differ"),
        }
    }
}
