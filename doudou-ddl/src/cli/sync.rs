//! The `sync` command: structs → tables.

use std::io::{self, IsTerminal as _};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

use doudou_schema::connection::Waits;
use doudou_schema::plan::{ApplyOptions, Error, Plan, RefusedChange, Report, Statement};

use super::arguments::Sync;
use super::compare::{Compared, compare, failure, nothing_to_do};
use super::outcome::{Failure, Outcome};
use super::output::{self, RED, tell};
use super::progress::{Interrupt, Watch};
use super::session::Session;
use super::text;
use super::wrap::wrap;

pub(crate) async fn sync(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let seconds = |seconds: Option<u32>| seconds.map(|it| Duration::from_secs(it.into()));
    let waits = Waits { run: seconds(arguments.wait), table: seconds(arguments.lock_wait_timeout) };
    let run = async |compared: Compared<'_>| {
        let confirmed = match review(session, arguments, &compared)? {
            Continue(confirmed) => confirmed,
            Break(outcome) => return Ok(outcome),
        };
        let options = ApplyOptions {
            allow: arguments.allowed(),
            confirmed,
            algorithm: arguments.algorithm,
            lock: arguments.lock,
            wait: waits.run.unwrap_or(ApplyOptions::default().wait),
        };
        apply(compared, &options, !arguments.no_advisory_lock, session.common.quiet).await
    };
    compare(session, &arguments.compare, waits, run).await
}

/// Shows the plan and decides whether it runs. Continues with the plan if the user confirmed it.
fn review(
    session: &Session<'_>,
    arguments: &Sync,
    compared: &Compared<'_>,
) -> Result<ControlFlow<Outcome, Option<Plan>>, Failure> {
    let (allow, quiet) = (arguments.allowed(), session.common.quiet);
    if compared.plan.is_empty() {
        if !quiet {
            let kept = text::kept(&compared.plan.kept);
            output::print(&format!("{kept}{}\n", nothing_to_do(&compared.declared)))?;
        }
        return Ok(Break(Outcome::Done));
    }
    let asks = !arguments.yes && io::stdin().is_terminal() && io::stderr().is_terminal();
    let shown = format!("{}{}\n", compared.text(&allow), text::summary(&compared.plan));
    if !quiet || arguments.dry_run {
        output::print(&shown)?;
    }
    let refusals = text::refusals(&compared.plan, &allow);
    if !refusals.is_empty() {
        return Ok(Break(refused(&refusals)));
    }
    if arguments.dry_run {
        return Ok(Break(Outcome::Done));
    }

    if asks && (quiet || !io::stdout().is_terminal()) {
        // The question must follow the plan on the same terminal.
        tell(shown.trim_end());
    }
    if asks && !output::confirm("apply?")? {
        tell("nothing was changed");
        return Ok(Break(Outcome::Refused));
    }
    Ok(Continue(asks.then(|| compared.plan.clone())))
}

fn refused(refusals: &[String]) -> Outcome {
    tell(&format!("{RED}refused{RED:#}: nothing was changed\n  {}", refusals.join("\n  ")));
    Outcome::Refused
}

async fn apply(
    mut compared: Compared<'_>,
    options: &ApplyOptions,
    lock: bool,
    quiet: bool,
) -> Result<Outcome, Failure> {
    let mut watch = Watch::new(Interrupt::listen(), quiet);
    let Compared { connection, declared, options: diff, .. } = &mut compared;
    let applied = match lock {
        true => connection.apply(&declared.declared, diff, options, &mut watch).await,
        false => connection.apply_without_lock(&declared.declared, diff, options, &mut watch).await,
    };
    drop(watch);
    let warnings = compared.connection.take_warnings().into_iter();
    output::warn(warnings.filter(|warning| !compared.warnings.contains(warning)));
    match applied {
        Ok(report) => Ok(print_report(&report, quiet)),
        Err(Error::Refused(changes)) => Ok(refused(&lines(&changes))),
        Err(Error::Graver(changes)) => {
            tell("the database has changed since the confirmation, and the plan is now riskier:");
            Ok(refused(&lines(&changes)))
        }
        Err(error @ Error::Conflicts(_)) => {
            let failure = failure(&error, &compared.declared.places);
            Err(Failure::new(format!("{failure}\nnothing was changed")))
        }
        Err(error) => Err(failure(&error, &compared.declared.places)),
    }
}

fn lines(changes: &[RefusedChange]) -> Vec<String> {
    changes.iter().map(text::refusal).collect()
}

/// Prints the result of a run.
fn print_report(report: &Report, quiet: bool) -> Outcome {
    let done = report.done.len();
    let statements = if done == 1 { "1 statement" } else { &format!("{done} statements") };
    if let Some(failed) = &report.failed {
        let all = done + 1 + report.not_tried.len();
        output::tell_error(&format!(
            "statement {} of {all} failed: {}\n{}",
            done + 1,
            failed.message,
            indented(&wrap(&failed.statement.sql))
        ));
        tell(&format!("{statements} done before it{}", not_tried(&report.not_tried)));
        tell("run again to continue");
        return Outcome::Failed;
    }
    if report.interrupted {
        tell(&format!("stopped: {statements} done{}", not_tried(&report.not_tried)));
        tell("run again to continue");
        return Outcome::Interrupted;
    }
    if !quiet && done == 0 {
        tell("nothing is left to do: another run did it");
    } else if !quiet {
        let took: Duration = report.done.iter().map(|done| done.took).sum();
        tell(&format!("{statements} done in {:.2} s", took.as_secs_f64()));
    }
    Outcome::Done
}

fn not_tried(statements: &[Statement]) -> String {
    if statements.is_empty() {
        return String::new();
    }
    let lines = statements.iter().map(|one| format!("\n  {}", text::statement(one)));
    format!("; not tried:{}", lines.collect::<String>())
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("  {line}\n")).collect::<String>().trim_end().to_owned()
}
