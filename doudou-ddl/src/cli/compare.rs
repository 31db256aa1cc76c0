//! Compares structs and database: the `plan` and `check` commands.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use doudou_ddl::Parsed;
use doudou_ddl::parse::{has_jobs, has_logins, has_topics};
use doudou_schema::connection::{Connection, Waits};
use doudou_schema::fills;
use doudou_schema::jobs::{self, Feature, Missing};
use doudou_schema::plan::{Allow, Error};
use doudou_schema::release::{Pass, Release, Role, Verdict, Version};

use super::arguments::{self, Compare, Online, PlanFormat};
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{document, domain, output, pending, script, selection, text};

/// The result of a comparison, with the inputs needed to apply it.
#[derive(Debug)]
pub(crate) struct Compared<'a> {
    pub(crate) declared: Parsed,
    /// The database's address for display, without the password.
    pub(crate) database: String,
    pub(crate) connection: &'a mut Connection,
    pub(crate) release: Release,
    pub(crate) pass: Pass,
    /// The statements that follow those of the pass.
    forecast: Vec<String>,
    /// The tables that the package's jobs lack.
    pub(crate) for_jobs: Vec<Missing>,
    /// The warnings that have been printed.
    pub(crate) warnings: Vec<String>,
}

impl Compared<'_> {
    /// Returns the line that names the plan's database.
    fn heading(&self) -> String {
        output::tame(&format!("database: {}", self.database)).replace('\n', " ")
    }

    /// Formats the plan under its heading, without the summary.
    pub(crate) fn text(&self) -> String {
        let Pass { plan, allow, survey, .. } = &self.pass;
        let plan = text::plan(plan, allow, &|statement| self.connection.cost(statement));
        let jobs = self.for_jobs.iter().map(|table| {
            format!("create the table {} for {}\n\n", table.name, table.feature.name())
        });
        let jobs = output::tame(&String::from_iter(jobs));
        format!("{}\n\n{jobs}{plan}{}", self.heading(), pending::text(survey, &self.forecast))
    }

    /// Counts the tables to create, change and drop.
    pub(crate) fn summary(&self) -> String {
        let next = self.pass.survey.differences().iter().filter(|it| it.verdict == Verdict::Next);
        let later = Vec::from_iter(next.map(|it| &*it.table));
        text::summary(&self.pass.plan, self.for_jobs.len(), &later)
    }

    /// Returns the report for a sync that has nothing to run, or `None` if it has.
    pub(crate) fn nothing_to_do(&self) -> Option<String> {
        let (kept, pending) =
            (text::kept(&self.pass.plan.kept), pending::remaining(&self.pass.survey));
        let summary = match self.declared.declared.len() {
            _ if !pending.is_empty() => "nothing to do now".to_owned(),
            1 => "nothing to do: the table matches its struct".to_owned(),
            tables => format!("nothing to do: {tables} tables match their structs"),
        };
        (self.pass.is_empty() && self.for_jobs.is_empty() && !self.pass.is_refused())
            .then(|| format!("{kept}{pending}{}{summary}\n", pending::tenants(&self.pass.survey)))
    }
}

/// The use of a comparison.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose<'a> {
    /// A report of drift. It shows no stored values, because CI keeps its output.
    Check,
    /// A script. It shows none either, because it may be committed.
    Script,
    /// A plan for a person or a tool to read.
    Review,
    /// A plan to run, with these waits and permissions.
    Sync(Waits, &'a [Allow]),
}

/// Compares the database with the structs, and passes the result to `then`. With `online`, the
/// server is asked for the costs.
pub(crate) async fn compare(
    session: &Session<'_>,
    compare: &Compare,
    purpose: Purpose<'_>,
    online: Option<&Online>,
    then: impl AsyncFnOnce(Compared<'_>) -> Result<Outcome, Failure>,
) -> Result<Outcome, Failure> {
    let (waits, allowed) = match purpose {
        Purpose::Sync(waits, allowed) => (waits, allowed),
        _ => Default::default(),
    };
    if !matches!(purpose, Purpose::Check) {
        selection::require_prefix(session, compare)?;
    }
    // The structs come first, so that invalid ones create no database file.
    let declared = domain::declared(session)?;
    let target = session.database()?;
    if compare.time_zone.is_some() && !target.kind().computes_in_session_zone() {
        return Err(Failure::new("`--time-zone` has no effect on this database: leave it out"));
    }
    let dropped = compare.drop_table.iter().map(|name| selection::full_name(name, &session.prefix));
    let dropped = Vec::from_iter(dropped);
    let mut options = selection::options(session);
    options.dropped_tables.clone_from(&dropped);
    options.ignored_tables.extend(declared.views.iter().map(|view| view.name.clone()));
    options.time_zone.clone_from(&compare.time_zone);
    options.shows_values = matches!(purpose, Purpose::Review | Purpose::Sync(..));
    options.ignore_order = compare.ignore_order;
    options.reads_zero.clone_from(&declared.reads_zero);
    options.prune = compare.prune;
    options.skips_drop_counts = matches!(purpose, Purpose::Check);
    let version =
        Version::new("", "doudou-ddl sync", target.kind(), &declared.declared, Duration::ZERO);
    let mut release = Release::new(declared.declared.clone(), options, Role::Command, version);
    release.ignores_versions = compare.ignore_versions;
    release.ignores_mentions = compare.ignore_mentions;
    release.replicas = session.variables.replicas()?;
    let wrapper = online.map(Online::wrapper).transpose()?;
    let work = async |connection: &mut Connection| {
        if let Some(wrapper) = wrapper {
            connection.measure_costs(wrapper)?;
        }
        let planned = release.plan(connection, allowed).await;
        let warnings = connection.take_warnings();
        output::warn(warnings.clone());
        let pass = planned.map_err(|error| failure(&error, &declared.places))?;
        let forecast = release.forecast(connection, &pass).await?;
        // An empty table isn't refused, but the next database may have rows.
        let mut fills = fills(&pass.plan, &declared.declared);
        fills.retain(|fill| !fill.is_readable(target.kind(), &declared.reads_zero));
        output::warn(fills.iter().map(ToString::to_string));
        selection::require_drops(&dropped, &pass, &declared.declared)?;
        let folder = domain::folder(session.common.domain.as_deref())?;
        let mut for_jobs = match has_jobs(&folder) {
            true => jobs::missing(Feature::Jobs, connection, &session.prefix).await?,
            false => Vec::new(),
        };
        // The feature doesn't show whether the program has jobs, so their tables are no drift.
        if matches!(purpose, Purpose::Check) {
            output::warn(for_jobs.drain(..).map(|Missing { name, .. }| {
                format!("the table {name} is missing; if the program has jobs, `sync` creates it")
            }));
        }
        let database = target.to_string();
        let others =
            [(has_logins(&folder), Feature::Logins), (has_topics(&folder), Feature::Topics)];
        for (_, feature) in others.into_iter().filter(|(is_on, _)| *is_on) {
            for_jobs.extend(jobs::missing(feature, connection, &session.prefix).await?);
        }
        then(Compared {
            declared,
            database,
            connection,
            release,
            pass,
            forecast,
            for_jobs,
            warnings,
        })
        .await
    };
    session.connected(waits, work).await
}

/// Formats a planning error with the source locations of the structs.
pub(crate) fn failure(error: &Error, places: &BTreeMap<String, String>) -> Failure {
    let (what, tables): (&str, Vec<(&str, &str)>) = match error {
        Error::Unreadable(kept) => (
            "structs map to unsupported or unreadable tables",
            kept.iter().map(|kept| (&*kept.table, &*kept.reason)).collect(),
        ),
        Error::Conflicts(conflicts) => (
            "the structs can't be applied to this database",
            conflicts.iter().map(|it| (&*it.table, &*it.message)).collect(),
        ),
        Error::Definitions(refusals) => (
            "the server rejects the declared tables",
            refusals.iter().map(|it| (&*it.table, &*it.message)).collect(),
        ),
        Error::LockUnavailable(_) => {
            return Failure::new(format!(
                "{error}; pass --no-advisory-lock and make sure that only one sync runs at a time"
            ));
        }
        other => return Failure::new(other.to_string()),
    };
    let lines = tables.into_iter().map(|(table, message)| {
        let place = places.get(table).map(|place| format!("{place}: ")).unwrap_or_default();
        format!("\n  {place}`{table}`: {message}")
    });
    Failure::new(format!("{what}:{}", lines.collect::<String>()))
}

pub(crate) async fn show(
    session: &Session<'_>,
    arguments: &arguments::Plan,
) -> Result<Outcome, Failure> {
    let write = async |compared: Compared<'_>| write_plan(session, arguments, &compared);
    let purpose =
        if arguments.format == PlanFormat::Sql { Purpose::Script } else { Purpose::Review };
    if arguments.format == PlanFormat::Sql && arguments.online.wrapper()?.is_some() {
        return Err(Failure::new(
            "a script can't run `--alter-wrapper`: leave it out, or use `sync`",
        ));
    }
    compare(session, &arguments.compare, purpose, Some(&arguments.online), write).await
}

/// Writes the plan to `--out`, or else to standard output.
fn write_plan(
    session: &Session<'_>,
    arguments: &arguments::Plan,
    compared: &Compared<'_>,
) -> Result<Outcome, Failure> {
    let Compared { connection, database, pass, .. } = compared;
    let plan = &pass.plan;
    let shown = match arguments.format {
        PlanFormat::Text => format!("{}{}\n", compared.text(), compared.summary()),
        PlanFormat::Sql => {
            let statements = connection.script(plan, &|statement, sql| {
                script::statement(statement, sql, connection.cost(statement))
            });
            let body = script::body(&pass.survey, &compared.forecast, &statements);
            let jobs =
                String::from_iter(compared.for_jobs.iter().map(|it| format!("\n{};\n", it.sql)));
            format!("-- {}\n{}{body}{jobs}", compared.heading(), script::head(plan))
        }
        PlanFormat::Json => {
            let costs = plan.statements.iter().filter_map(|it| connection.cost(it)).collect();
            document::plan(pass, &compared.forecast, costs, database, connection.server()).map_err(
                |error| Failure::new(format!("the plan can't be serialised as JSON: {error}")),
            )?
        }
    };
    let Some(file) = &arguments.out else {
        match arguments.format {
            PlanFormat::Text => output::print(&shown)?,
            PlanFormat::Sql | PlanFormat::Json => output::print_raw(&shown)?,
        }
        return Ok(Outcome::Done);
    };
    let shown = match arguments.format {
        PlanFormat::Text => anstream::adapter::strip_str(&shown).to_string(),
        PlanFormat::Sql | PlanFormat::Json => shown,
    };
    fs::write(file, shown)
        .map_err(|error| Failure::new(format!("{} can't be written: {error}", file.display())))?;
    session.note(&format!("{}, written to {}", compared.summary(), file.display()));
    Ok(Outcome::Done)
}

pub(crate) async fn check(session: &Session<'_>, side: &Compare) -> Result<Outcome, Failure> {
    let report = async |compared: Compared<'_>| report_drift(session, &compared);
    compare(session, side, Purpose::Check, None, report).await
}

fn report_drift(session: &Session<'_>, compared: &Compared<'_>) -> Result<Outcome, Failure> {
    if let Some(text) = compared.nothing_to_do().filter(|_| !compared.pass.survey.has_faults()) {
        if !session.common.quiet {
            output::print(&text)?;
        }
        return Ok(Outcome::Done);
    }
    if !session.common.quiet {
        output::print(&compared.text())?;
        output::print(&format!("drift: {}\n", compared.summary()))?;
    }
    Ok(Outcome::Drift)
}
