//! The log lines and error messages of a schema migration.

use std::collections::BTreeSet;
use std::fmt::{self, Write as _};

use doudou_schema::plan::{Change, Effect, Kept, Object, Progress, Sign, Statement};
use doudou_schema::release::{Difference, Mode, Pass, Release, Survey, Verdict, protection};

use super::steps::Step;
use crate::error::{Error, Result};
use crate::options::Options;

/// Logs the statements, and the work on triggers, views and rows.
pub(super) struct Log;

impl Progress for Log {
    fn committed(&mut self, statements: &[Statement]) {
        let creates = |statement: &&Statement| statement.effect() == Effect::Create;
        // The types, indexes and comments of a new table are part of creating it.
        let created: BTreeSet<_> =
            statements.iter().filter(creates).map(|statement| &statement.table).collect();
        for statement in statements {
            if statement.effect() == Effect::Create || !created.contains(&statement.table) {
                log(statement);
            }
        }
    }

    fn warned(&mut self, text: &str) {
        doudou_text::log!(WARN, "{text}");
    }

    fn noted(&mut self, text: &str) {
        doudou_text::log!(INFO, "{text}");
    }
}

/// Logs a statement that has run.
fn log(statement: &Statement) {
    let verb = match statement.effect() {
        Effect::Create => "created",
        Effect::Rebuild => "rebuilt",
        Effect::Rename | Effect::Alter => "altered",
        Effect::Drop => "dropped",
    };
    let Statement { table, changes, .. } = statement;
    let changes: Vec<String> = changes.iter().filter_map(describe).collect();
    doudou_text::log!(INFO, table, "{verb} the table `{table}`: {}", changes.join("; "));
}

/// Describes a change that has been made. A change of rows is not logged, and gives `None`.
fn describe(change: &Change) -> Option<String> {
    let text = match (change.object(), change.sign()) {
        (Object::Rows, _) => return None,
        (Object::Table, _) => change.edit.to_string(),
        (_, Sign::Add) => format!("added {}", change.title()),
        (_, Sign::Change) => format!("changed {}", change.title()),
        (_, Sign::Remove) => format!("removed {}", change.title()),
    };
    Some(text)
}

/// Logs the differences that remain after a sync.
pub(super) fn log_pending(survey: &Survey) {
    if let Some(text) = survey.second_tenant() {
        Log.noted(&text);
    }
    for difference @ Difference { table, verdict, .. } in survey.differences() {
        match verdict {
            Verdict::Waits { .. } => {
                doudou_text::log!(INFO, table, "postponed: {difference}");
            }
            Verdict::Left(_) => {
                doudou_text::log!(WARN, table, "left as it is: {difference}");
            }
            _ => {}
        }
    }
}

/// Warns of the steps that never run, because another service has used their names.
pub(super) fn log_foreign_steps(steps: &[Step], survey: &Survey, release: &Release) {
    for Step { name, key, .. } in steps {
        if let Some(runner) = survey.other_runner(key, &release.version().service) {
            Log.warned(&format!(
                "the step `{name}` is skipped, because {runner} has run a step with this name; \
                 rename it if it is a different step, and otherwise keep it in only one service"
            ));
        }
    }
}

/// The reason why a sync changes no table.
#[derive(Clone)]
pub(super) enum Restraint {
    /// A development run has found this version in production.
    Production(String),
    /// The database accepts only saved plans.
    Protected { prefix: String },
}

impl fmt::Display for Restraint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Production(version) => write!(
                f,
                "a development run changes nothing here, because {version} uses this database in \
                 production; connect to a database of your own"
            ),
            Self::Protected { prefix } => f.write_str(&protection::refusal(&[], prefix)),
        }
    }
}

/// Returns the error for a step that this sync can't run.
pub(super) fn refuse_step(name: &str, restraint: Option<&Restraint>) -> Error {
    super::failed(match restraint {
        Some(restraint) => format!("the step `{name}` has not run; {restraint}"),
        None => format!("the step `{name}` needs the lock, and a record that it has run"),
    })
}

/// Returns the command `doudou ddl sync` with the table prefix, quoted for a message.
pub(super) fn command(options: &Options) -> String {
    command_with("sync", options)
}

fn command_with(arguments: &str, options: &Options) -> String {
    match &*options.prefix {
        "" => format!("`doudou ddl {arguments}`"),
        prefix => format!("`doudou ddl --pre={prefix} {arguments}`"),
    }
}

pub(super) fn refuse_foreign(tables: &[String], options: &Options) -> Result<()> {
    if tables.is_empty() {
        return Ok(());
    }
    Err(Error::Schema(format!(
        "another tool made these tables: `{}`; set DB_SYNC=off to use them as they are, \
         or run {} to convert them, after which that tool may fail to write them",
        tables.join("`, `"),
        command(options)
    )))
}

/// Lists the changes of a pass that meet a test, each on a line.
fn lines(pass: &Pass, is_listed: impl Fn(&Change) -> bool) -> String {
    let mut lines = String::new();
    for Statement { table, changes, .. } in &pass.plan.statements {
        for change in changes.iter().filter(|change| is_listed(change)) {
            let verb = match change.sign() {
                Sign::Add => "add",
                Sign::Change => "change",
                Sign::Remove => "drop",
            };
            let rows = if let Some(stake) = &change.at_stake
                && let Some(count) = stake.rows
            {
                format!(" ({stake}: {count}){}", change.how_to_find_rows())
            } else {
                String::new()
            };
            let _ = writeln!(lines, "  {table}: {verb} {}{rows}", change.title());
        }
    }
    lines
}

/// Fails if a pass would break a version, or put data at risk.
pub(super) fn refuse(pass: &Pass, options: &Options) -> Result<()> {
    let refusals: Vec<_> = pass.refusals().map(|finding| format!("\n  {finding}")).collect();
    if !refusals.is_empty() {
        return Err(Error::Schema(format!(
            "this version cannot start on these tables:{}",
            refusals.concat()
        )));
    }

    let lines = lines(pass, |change| change.is_refused(&pass.allow));
    if lines.is_empty() {
        return Ok(());
    }
    // A change that no permission allows has advice of its own.
    let mut refused = pass.plan.changes().filter(|change| change.is_refused(&pass.allow));
    let cure = match refused.find(|change| change.allow.is_none()) {
        Some(change) => change.advice().to_owned(),
        None => format!(
            "run {}, which shows how to allow changes that put data at risk",
            command(options)
        ),
    };
    Err(Error::Schema(format!("the tables differ from the structs:\n{lines}{cure}")))
}

/// Fails unless the version can start after a pass. If the sync may change nothing, the version
/// must be able to start without the pass. Also logs the warnings about the pass.
pub(super) fn review(
    pass: &Pass,
    release: &Release,
    restraint: Option<&Restraint>,
    options: &Options,
) -> Result<()> {
    pass.remarks().for_each(|finding| finding.report(&mut Log));

    if release.settings().mode == Mode::Apply || pass.has_refusals() {
        refuse(pass, options)?;
    } else if !pass.is_empty() {
        let text = describe_unapplied(pass, restraint, options);
        if pass.survey.differences().iter().any(|difference| difference.is_needed) {
            return Err(Error::Schema(text));
        }
        doudou_text::log!(WARN, "{text}");
    }

    log_kept(pass, release);
    Ok(())
}

/// Lists the changes of a pass that the sync may not apply, and says how to get them applied.
fn describe_unapplied(pass: &Pass, restraint: Option<&Restraint>, options: &Options) -> String {
    let changes = lines(pass, |_| true);
    let work: String = pass.survey.work().into_iter().map(|line| format!("  {line}\n")).collect();
    let cure = match restraint {
        Some(restraint @ Restraint::Production(_)) => {
            format!("{restraint}, or run {}", command(options))
        }
        Some(restraint) => restraint.to_string(),
        None => format!(
            "run {}, or set DB_SYNC=apply; if another program migrates these tables, run {}",
            command(options),
            command_with("sync --reverse", options)
        ),
    };
    format!("the tables differ from the structs:\n{changes}{work}{cure}")
}

/// Warns of the differences that a plan leaves unchanged in the tables of this version.
fn log_kept(pass: &Pass, release: &Release) {
    for Kept { table, reason } in &pass.plan.kept {
        // The indexes of a postponed change are logged with that.
        let key = pass.survey.naming().parse(table);
        let is_pending = pass.survey.differences_in(&key).any(Difference::is_pending);
        if !is_pending && pass.survey.naming().find(release.tables(), &key).is_some() {
            doudou_text::log!(WARN, table, "{reason}");
        }
    }
}
