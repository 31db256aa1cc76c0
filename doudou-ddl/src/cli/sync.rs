//! The `sync` command: structs → tables.

use std::io::{self, IsTerminal as _};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;

use doudou_schema::connection::{Connection, Waits};
use doudou_schema::plan::rendered::Plan;
use doudou_schema::plan::{ApplyOptions, Error, RefusedChange, Report};
use doudou_schema::release::{Locking, Pass, Release, Turn, Verdict};

use super::arguments::Sync;
use super::compare::{Compared, Purpose, compare, failure};
use super::outcome::{Failure, Outcome};
use super::output::{self, RED, tell};
use super::progress::{Interrupt, Watch};
use super::session::Session;
use super::wrap::wrap;
use super::{pending, records, text};

pub(crate) async fn sync(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let seconds = |seconds: Option<u32>| seconds.map(|it| Duration::from_secs(it.into()));
    let waits = Waits { run: seconds(arguments.wait), table: seconds(arguments.lock_wait_timeout) };
    let work = async |compared: Compared<'_>| {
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
        // Unboxed, the nested futures would exceed rustc's recursion limit.
        Box::pin(apply(compared, &options, !arguments.no_advisory_lock, session.common.quiet)).await
    };
    // A trial says nothing about an algorithm that the user chooses.
    let online =
        (arguments.algorithm.is_none() && arguments.lock.is_none()).then_some(&arguments.online);
    let outcome = compare(
        session,
        &arguments.compare,
        Purpose::Sync(waits, &arguments.allowed()),
        online,
        work,
    )
    .await?;
    if arguments.records && !arguments.dry_run && outcome == Outcome::Done {
        return records::create(session).await;
    }
    Ok(outcome)
}

/// Shows the plan and decides whether it runs. Continues with the plan if the user confirmed it.
fn review(
    session: &Session<'_>,
    arguments: &Sync,
    compared: &Compared<'_>,
) -> Result<ControlFlow<Outcome, Option<Plan>>, Failure> {
    let (pass, quiet) = (&compared.pass, session.common.quiet);
    if let Some(text) = compared.nothing_to_do() {
        if !quiet {
            output::print(&text)?;
        }
        return Ok(Break(Outcome::Done));
    }
    let asks = !arguments.yes && io::stdin().is_terminal() && io::stderr().is_terminal();
    let shown = format!("{}{}\n", compared.text(), compared.summary());
    if !quiet || arguments.dry_run {
        output::print(&shown)?;
    }
    if pass.is_refused() {
        return Ok(Break(refused(&refusals(pass))));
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
    // The flag allows the loss in the rows that this plan has counted.
    Ok(Continue((asks || arguments.allow_data_loss).then(|| pass.plan.render())))
}

fn refusals(pass: &Pass) -> Vec<String> {
    [pending::refusals(&pass.survey), text::refusals(&pass.plan, &pass.allow)].concat()
}

fn refused(refusals: &[String]) -> Outcome {
    tell(&format!("{RED}refused{RED:#}: nothing was changed\n  {}", refusals.join("\n  ")));
    Outcome::Refused
}

async fn apply(
    compared: Compared<'_>,
    options: &ApplyOptions,
    lock: bool,
    quiet: bool,
) -> Result<Outcome, Failure> {
    let Compared { connection, declared, mut release, pass, for_jobs, warnings: shown, .. } =
        compared;
    doudou_schema::jobs::create(connection, &for_jobs).await?;
    if !quiet {
        for_jobs
            .iter()
            .for_each(|it| tell(&output::tame(&format!("created the table {}", it.name))));
    }
    if pass.is_empty() {
        return Ok(Outcome::Done);
    }
    let mut watch = Watch::new(Interrupt::listen(), quiet);
    let has_work = !pass.survey.has_only_statements();
    let applied = async {
        let mut turn = Turn::new(if lock { Locking::Within(options.wait) } else { Locking::Never });
        // Versions may have started since the plan was shown.
        let pass = release.confirm(connection, &mut turn, pass, &options.allow, &mut watch).await?;
        release.run(connection, &turn, pass, options, &mut watch).await
    }
    .await;
    let skipped = watch.finish(applied.as_ref().map_or(&[], |(report, _)| &report.not_tried));
    let warnings = connection.take_warnings().into_iter();
    output::warn(warnings.filter(|warning| !shown.contains(warning)));
    match applied {
        Ok((report, rest)) => {
            let outcome =
                print_report(&report, &skipped, quiet || has_work && report.done.is_empty());
            match if outcome == Outcome::Done { print_rest(&rest) } else { outcome } {
                Outcome::Done => verify(connection, &mut release).await,
                outcome => Ok(outcome),
            }
        }
        Err(Error::Refused(changes)) => Ok(refused(&lines(&changes))),
        Err(Error::Graver(changes)) => {
            tell("the database has changed since the confirmation, and the plan is now riskier:");
            let again = |change| format!("{}; review the new plan", text::with_rows(change));
            Ok(refused(&Vec::from_iter(changes.iter().map(again))))
        }
        Err(error @ Error::Conflicts(_)) if !has_work => {
            let failure = failure(&error, &declared.places);
            Err(Failure::new(format!("{failure}\nnothing was changed")))
        }
        Err(error) => Err(failure(&error, &declared.places)),
    }
}

/// Fails if the server has accepted all statements, but `check` would still find drift.
async fn verify(connection: &mut Connection, release: &mut Release) -> Result<Outcome, Failure> {
    let rest = release.plan(connection, &[]).await?.plan;
    if rest.is_empty() {
        return Ok(Outcome::Done);
    }
    output::tell_error(
        "all statements ran, but the tables still differ from the structs; `sync --reverse \
         --dry-run` shows what the server has stored",
    );
    tell(text::plan(&rest, &[], &|_| None).trim_end());
    Ok(Outcome::Failed)
}

fn lines(changes: &[RefusedChange]) -> Vec<String> {
    changes.iter().map(text::refusal).collect()
}

/// Prints the changes that turned out to need a person after the first pass.
fn print_rest(rest: &Pass) -> Outcome {
    let left = rest.survey.differences().iter().filter(|it| matches!(it.verdict, Verdict::Left(_)));
    let lines: Vec<_> =
        left.map(|it| output::tame(&it.to_string())).chain(refusals(rest)).collect();
    if lines.is_empty() {
        return Outcome::Done;
    }
    tell(&format!("{RED}not done{RED:#}:\n  {}", lines.join("\n  ")));
    Outcome::Refused
}

/// Prints the result of a run.
fn print_report(report: &Report, skipped: &[String], quiet: bool) -> Outcome {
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
        tell(&format!("{statements} done before it{}", not_tried(skipped)));
        tell("run again to continue");
        return Outcome::Failed;
    }
    if report.interrupted {
        tell(&format!("stopped: {statements} done{}", not_tried(skipped)));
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

fn not_tried(statements: &[String]) -> String {
    if statements.is_empty() {
        return String::new();
    }
    let lines = statements.iter().map(|one| format!("\n  {one}"));
    format!("; not tried:{}", lines.collect::<String>())
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("  {line}\n")).collect::<String>().trim_end().to_owned()
}
