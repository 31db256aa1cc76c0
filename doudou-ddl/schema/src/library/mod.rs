//! The library of doudou-ddl. It plans and applies through [`Release`], as the command does, and so
//! has the same guards.

#[cfg(feature = "mysql")]
pub mod mysql;
#[cfg(feature = "sqlite")]
pub mod sqlite;

use std::time::Duration;

use crate::Connection;
use crate::declared::Schema;
use crate::plan::{
    Allow, ApplyOptions, Conflict, Error, Kept, Options, Plan, Progress, RefusedChange, Report,
    refused,
};
use crate::release::{
    COMMAND_VERSION, Finding, Forecast, Locking, MigrationLock, Pass, Release, Role, Settings,
    Verdict, Version,
};

/// The work that makes a database match the structs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
#[non_exhaustive]
pub struct Planned {
    /// The statements that run first, with row counts and table size estimates. [`Plan::kept`] also
    /// lists the tables that can't be read, and the changes that wait for a running version.
    pub plan: Plan,
    /// The SQL that follows: triggers, backfills, and the changes that need their values. It may
    /// have entries although `plan` is empty.
    pub later_statements: Vec<String>,
}

/// Plans a sync without changing the database.
async fn plan(
    connection: &mut Connection,
    schema: &Schema,
    options: &Options,
) -> Result<Planned, Error> {
    let mut release = release(connection, schema, options)?;
    let mut pass = Box::pin(release.plan(connection, &[])).await?;
    let forecast = review(&release, connection, &mut pass).await?;

    let plan = Plan { kept: kept(&pass), ..pass.plan };
    Ok(Planned { plan, later_statements: forecast.statements })
}

/// Plans a sync, and runs it unless it is refused. Also returns the differences that it leaves.
async fn apply(
    connection: &mut Connection,
    schema: &Schema,
    options: &Options,
    apply: &ApplyOptions,
    locking: Locking,
    progress: &mut dyn Progress,
) -> Result<(Report, Vec<Kept>), Error> {
    let mut release = release(connection, schema, options)?;
    let mut lock = MigrationLock::new(locking);
    let mut pass = Box::pin(release.prepare(connection, &mut lock, &apply.allow, progress)).await?;
    let forecast = review(&release, connection, &mut pass).await?;
    require_permissions(&pass, forecast, &apply.allow)?;
    for difference in pass.survey.differences().iter().filter(|one| one.is_pending()) {
        progress.noted(&difference.to_string());
    }
    let kept = kept(&pass);
    if pass.is_empty() {
        return Ok((Report::default(), kept));
    }

    let (report, rest) = Box::pin(release.run(connection, &lock, pass, apply, progress)).await?;
    if report.failed.is_none() && !report.interrupted {
        require_end(&rest)?;
    }
    Ok((report, kept))
}

fn release(connection: &Connection, schema: &Schema, options: &Options) -> Result<Release, Error> {
    if schema.has_errors {
        let message = "the structs have errors: fix those that `Parsed::diagnostics` lists";
        return Err(Error::Options(message.to_owned()));
    }
    if options.prune && !schema.external_tables.is_empty() {
        let message = "`Options::prune` would drop the tables of the program that owns the \
                       `external-tables` of Cargo.toml: name your own in `Options::dropped_tables`";
        return Err(Error::Options(message.to_owned()));
    }

    let mut options = options.clone();
    options.add_declarations(schema);
    let settings = Settings {
        numbered_enums: schema.numbered_enums(),
        external_tables: schema.external_tables.clone(),
        ..Settings::default()
    };
    let tables = &schema.tables;
    let version = Version::new("", COMMAND_VERSION, connection.kind(), tables, Duration::ZERO);
    Ok(Release::new(tables.clone(), options, Role::Command, version).with_settings(settings))
}

/// Returns the work that follows the first pass, and leaves the remarks of the checks in the
/// connection's warnings. Fails if a check refuses the pass, because its plan may then be empty.
async fn review(
    release: &Release,
    connection: &mut Connection,
    pass: &mut Pass,
) -> Result<Forecast, Error> {
    if pass.has_refusals() {
        return Err(Error::Conflicts(pass.refusals().map(to_conflict).collect()));
    }

    // A forecast discards the warnings of the connection.
    let mut warnings = connection.take_warnings();
    warnings.extend(pass.remarks().map(Finding::to_string));
    let forecast = Box::pin(release.forecast(connection, pass)).await?;
    connection.set_warnings(warnings);

    let naming = connection.naming();
    pass.plan.kept.retain(|kept| forecast.keeps(&naming, kept));
    Ok(forecast)
}

/// Returns the differences that the planner leaves unchanged, and the postponed changes.
fn kept(pass: &Pass) -> Vec<Kept> {
    let mut kept = pass.plan.kept.clone();
    for difference in pass.survey.differences().iter().filter(|one| one.is_pending()) {
        let reason = format!("{}: {}", difference.change, difference.verdict);
        kept.push(Kept { table: difference.table.clone(), reason });
    }
    kept
}

fn to_conflict(finding: &Finding) -> Conflict {
    let message = match &finding.change {
        Some(change) => format!("{change}: {}", finding.text),
        None => finding.text.clone(),
    };
    Conflict { table: finding.table.clone().unwrap_or_default(), message }
}

/// Fails if a change of the first pass, or one that would follow it, is refused.
fn require_permissions(pass: &Pass, forecast: Forecast, allow: &[Allow]) -> Result<(), Error> {
    let mut changes = refused(&pass.plan, allow);
    for (table, change) in forecast.losses {
        if change.is_refused(allow) {
            changes.push(RefusedChange { table, change });
        }
    }
    if changes.is_empty() { Ok(()) } else { Err(Error::Refused(changes)) }
}

/// Fails if the pass at which a sync has ended has changes that need a person.
fn require_end(rest: &Pass) -> Result<(), Error> {
    let mut reasons = Vec::new();
    for difference in rest.survey.differences() {
        if matches!(difference.verdict, Verdict::Left(_)) && !difference.is_external {
            reasons.push(difference.to_string());
        }
    }
    reasons.extend(rest.refusals().map(Finding::to_string));
    reasons.extend(refused(&rest.plan, &rest.allow).iter().map(RefusedChange::to_string));
    if reasons.is_empty() { Ok(()) } else { Err(Error::Unfinished(reasons)) }
}
