//! The `check` command, which reports drift.

use std::collections::BTreeSet;

use doudou_schema::naming::TableKey;
use doudou_schema::plan::{Attribute, Change, Edit, Object, Sign, Statement};
use doudou_schema::release::Pass;

use super::arguments::Compare;
use super::compare::{Purpose, compare, failure};
use super::compared::Compared;
use super::outcome::{Failure, Outcome};
use super::overview::Reader;
use super::session::Session;
use super::{output, pending};

pub(crate) async fn run(session: &Session<'_>, options: &Compare) -> Result<Outcome, Failure> {
    let report = async |compared: Compared<'_>| Box::pin(report(session, compared)).await;
    compare(session, options, Purpose::Check, None, report).await
}

async fn report(session: &Session<'_>, mut compared: Compared<'_>) -> Result<Outcome, Failure> {
    session.note_database()?;
    let external = ExternalDrift::find(&mut compared).await?;
    let is_sound = external.tables.is_empty() && !compared.pass.survey.has_faults();
    compared.external = external.lines(&compared);

    if is_sound && let Some(text) = compared.nothing_to_do() {
        compared.warn();
        if !session.common.quiet {
            output::print(&text)?;
        }
        return Ok(Outcome::Done);
    }

    if session.common.quiet {
        compared.warn();
    } else {
        let keys = pending::section("SQL for the owner to review", external.tenant_keys(&compared));
        let details = compared.text(Reader::Terminal) + &keys;
        let summary = compared.summary() + &external.summary();
        output::print(&format!("{details}drift: {summary}\n"))?;
    }
    Ok(Outcome::Drift)
}

/// The differences in the tables of another program, which an ordinary plan leaves out.
#[derive(Default)]
struct ExternalDrift {
    tables: BTreeSet<TableKey>,
    /// The statements that would make these tables match their structs.
    statements: Vec<Statement>,
}

impl ExternalDrift {
    /// Plans as if the project owned all tables, because only a planner sees every difference.
    async fn find(compared: &mut Compared<'_>) -> Result<Self, Failure> {
        let Compared { release, connection, declared, pass, .. } = compared;
        if release.settings().external_tables.is_empty() {
            return Ok(Self::default());
        }
        let pass = release.as_owner(&pass.survey).plan(connection, &[]).await;
        let pass = pass.map_err(|error| failure(&error, &connection.naming(), &declared.places))?;
        if pass.is_empty() && !pass.is_refused() {
            return Ok(Self::default());
        }

        let Pass { survey, mut plan, .. } = pass;
        for statement in &mut plan.statements {
            // The doc comments of these structs never reach the tables, and a copy is no difference.
            statement.changes.retain(|change| {
                !matches!(change.object, Object::Comment(_) | Object::Rows)
                    && !matches!(change.edit, Edit::Attribute(Attribute::Comment(_)))
            });
        }
        let naming = survey.naming();
        plan.statements.retain(|statement| {
            release.is_external(naming, &naming.parse(&statement.table))
                && !statement.changes.is_empty()
        });

        let altered = plan.statements.iter().map(|statement| &statement.table);
        let differing = survey.differences().iter().map(|difference| &difference.table);
        let tables = altered
            .chain(differing)
            .map(|table| naming.parse(table))
            .filter(|table| release.is_external(naming, table))
            .collect();
        Ok(Self { tables, statements: plan.statements })
    }

    /// Lists all differences, and then the advice on fixing them.
    fn lines(&self, Compared { release, pass, .. }: &Compared<'_>) -> Vec<String> {
        let mut lines = Vec::new();
        for Statement { table, changes, .. } in &self.statements {
            lines.extend(changes.iter().map(|change| match change.sign() {
                Sign::Remove => format!("{table}: only the table has the {change}"),
                Sign::Add => format!("{table}: only the struct has the {change}"),
                Sign::Change => format!("{table}: from the table to the struct: {change}"),
            }));
        }

        // A refusal includes its own advice.
        let refused: BTreeSet<_> = pass
            .refusals()
            .filter_map(|finding| Some(pass.survey.naming().parse(finding.table.as_ref()?)))
            .collect();
        if self.tables.iter().any(|table| !refused.contains(table)) {
            if lines.is_empty() {
                return pending::external(&pass.survey);
            }
            lines.push(release.external_advice());
        }
        lines
    }

    /// Returns the SQL for the keys that `#[dd(tenant)]` implies, if a sync is refused. For any
    /// other difference, the struct should follow the table.
    fn tenant_keys(&self, Compared { release, pass, .. }: &Compared<'_>) -> Vec<String> {
        if !pass.is_refused() {
            return Vec::new();
        }

        let tables = release.tables().iter();
        let tables = tables.filter(|table| table.columns.iter().any(|column| column.is_tenant));
        let naming = pass.survey.naming();
        let with_tenants: BTreeSet<_> = tables.map(|table| naming.of(table)).collect();
        let is_key = |change: &Change| {
            matches!(change.object, Object::PrimaryKey | Object::Index(_) | Object::ForeignKey(_))
        };
        let statements = self.statements.iter().filter(|statement| {
            with_tenants.contains(&naming.parse(&statement.table))
                && statement.changes.iter().all(is_key)
        });
        statements.map(|statement| format!("{};", statement.sql)).collect()
    }

    fn summary(&self) -> String {
        match self.tables.len() {
            0 => String::new(),
            1 => "; 1 external table differs".to_owned(),
            tables => format!("; {tables} external tables differ"),
        }
    }
}
