//! Compares structs and database: the `plan` and `check` commands.

use std::collections::BTreeMap;
use std::fs;

use doudou_ddl::database::{self, ConnectOptions, Connection, Error};
use doudou_ddl::{Allow, Kept, Options, Parsed, Plan, Server};

use super::arguments::{self, Compare, PlanFormat};
use super::outcome::{Failure, Outcome};
use super::session::Session;
use super::{document, domain, output, script, text};

/// The result of a comparison, with the inputs needed to apply it.
#[derive(Debug)]
pub(crate) struct Compared<C = Connection> {
    pub(crate) declared: Parsed,
    /// The database's address for display, without the password.
    pub(crate) database: String,
    pub(crate) connection: C,
    pub(crate) options: Options,
    pub(crate) plan: Plan,
    /// The warnings that have been printed.
    pub(crate) warnings: Vec<String>,
}

impl<C> Compared<C> {
    /// Returns the line that names the plan's database.
    fn heading(&self) -> String {
        output::tame(&format!("database: {}", self.database)).replace('\n', " ")
    }

    /// Formats the plan under its heading, without the summary.
    pub(crate) fn text(&self, allowed: &[Allow]) -> String {
        format!("{}\n\n{}", self.heading(), text::plan(&self.plan, allowed))
    }
}

/// Compares the database with the structs.
pub(crate) async fn compare(
    session: &Session<'_>,
    compare: &Compare,
    lock_wait_timeout: Option<u32>,
) -> Result<Compared, Failure> {
    let declared = domain::declared(session)?;
    let target: ConnectOptions = session.target()?;
    let mut connection = session.connect(target, lock_wait_timeout).await?;
    let options = options(session, compare);
    let planned = database::plan(&mut connection, &declared.schema, &options).await;
    let warnings = connection.take_warnings();
    output::warn(warnings.clone());
    let planned = planned.map_err(|error| failure(&error, &declared.places))?;
    let mut plan = planned.plan;
    plan.kept.extend(managed(planned.inexpressible, &session.prefix, connection.server()));
    let database = connection.options().to_string();
    Ok(Compared { declared, database, connection, options, plan, warnings })
}

pub(crate) fn options(session: &Session<'_>, compare: &Compare) -> Options {
    let mut options = Options::default();
    options.prefix.clone_from(&session.prefix);
    options.ignore_order = compare.ignore_order;
    options.prune = compare.prune;
    options
}

/// Keeps the entries whose table name has the prefix.
pub(crate) fn managed(mut kept: Vec<Kept>, prefix: &str, server: &Server) -> Vec<Kept> {
    kept.retain(|kept| server.has_prefix(&kept.table, prefix));
    kept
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
    let compared = compare(session, &arguments.compare, None).await?;
    let plan = &compared.plan;
    let shown = match arguments.format {
        PlanFormat::Text => format!("{}{}\n", compared.text(&[]), text::summary(plan)),
        PlanFormat::Sql => format!("-- {}\n{}", compared.heading(), script::plan(plan)),
        PlanFormat::Json => {
            document::plan(plan, &compared.database, Some(compared.connection.server())).map_err(
                |error| Failure::new(format!("the plan can't be serialised as JSON: {error}")),
            )?
        }
    };
    write_plan(session, arguments, plan, shown)
}

/// Writes a formatted plan to `--out`, or else to standard output.
pub(crate) fn write_plan(
    session: &Session<'_>,
    arguments: &arguments::Plan,
    plan: &Plan,
    shown: String,
) -> Result<Outcome, Failure> {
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
    session.note(&format!("{}, written to {}", text::summary(plan), file.display()));
    Ok(Outcome::Done)
}

pub(crate) async fn check(session: &Session<'_>, side: &Compare) -> Result<Outcome, Failure> {
    report_drift(session, &compare(session, side, None).await?)
}

pub(crate) fn report_drift<C>(
    session: &Session<'_>,
    compared: &Compared<C>,
) -> Result<Outcome, Failure> {
    let Compared { declared, plan, .. } = compared;
    if plan.is_empty() {
        if !session.common.quiet {
            output::print(&format!("{}{}\n", text::kept(&plan.kept), nothing_to_do(declared)))?;
        }
        return Ok(Outcome::Done);
    }
    if !session.common.quiet {
        output::print(&compared.text(&[]))?;
        output::print(&format!("drift: {}\n", text::summary(plan)))?;
    }
    Ok(Outcome::Drift)
}

/// Returns the message for an empty plan.
pub(crate) fn nothing_to_do(declared: &Parsed) -> String {
    match declared.schema.tables.len() {
        1 => "nothing to do: the table matches its struct".to_owned(),
        tables => format!("nothing to do: {tables} tables match their structs"),
    }
}
