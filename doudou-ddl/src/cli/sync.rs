//! The `sync` command: structs → tables.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::sync::Arc;
use std::time::Duration;

use doudou_schema::connection::Connection;
use doudou_schema::own_tables::{self, Missing};
use doudou_schema::plan::{Allow, ApplyOptions, Change, Error, Plan, RefusedChange, Report};
use doudou_schema::release::{Locking, MigrationLock, Pass, Release, Verdict, protection, records};

use super::arguments::{Compare, Sync};
use super::compare::{Purpose, compare, failure};
use super::compared::Compared;
use super::outcome::{Failure, Outcome, refused};
use super::output::{self, RED, tell};
use super::overview::Reader;
use super::plan_file::{Content, PlanFile};
use super::progress::{Interrupt, Watch};
use super::session::Session;
use super::wrap::wrap;
use super::{overview, pending, text};

/// Compares the database with the structs, shows the plan, and runs it unless it is refused.
pub(crate) async fn sync(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let file = arguments.plan.as_deref().map(PlanFile::read).transpose()?;
    let file = file.as_ref();
    if let Some(file) = file
        && let Some(reason) = mismatch(session, arguments, &file.content)?
    {
        return Ok(refused(&[output::tame(&reason)]));
    }

    let options = match file {
        Some(file) => &file.content.options,
        None => &arguments.compare,
    };
    // The trial that measures the costs says nothing about an algorithm that the user chooses.
    let measures_costs = arguments.algorithm.is_none() && arguments.lock.is_none();
    let online = if measures_costs { Some(&arguments.online) } else { None };
    let work = async |compared: Compared<'_>| {
        Box::pin(review_and_run(session, arguments, file, compared)).await
    };
    Box::pin(compare(session, options, Purpose::Sync(arguments, file), online, work)).await
}

/// Returns the reason why a saved plan is not for this command.
fn mismatch(
    session: &Session<'_>,
    arguments: &Sync,
    saved: &Content,
) -> Result<Option<String>, Failure> {
    let zone = session.database()?.zone_parameters();
    if saved.zone.is_none() && !zone.is_empty() {
        output::warn([format!(
            "the plan's text doesn't show the time zone `{zone}`, which applies"
        )]);
    }

    if saved.prefix != session.prefix {
        return Ok(Some(format!(
            "the plan was saved with another prefix: pass `--pre={}`",
            saved.prefix
        )));
    }
    if let Some(saved_zone) = &saved.zone
        && *saved_zone != zone
    {
        return Ok(Some(format!(
            "the plan was saved with the time zone `{}`, but now it is `{}`",
            zone_or_utc(saved_zone),
            zone_or_utc(&zone)
        )));
    }
    if arguments.compare != Compare::default() && arguments.compare != saved.options {
        return Ok(Some(
            "the plan was saved with other options, such as `--prune`: leave them out".to_owned(),
        ));
    }
    Ok(None)
}

fn zone_or_utc(zone: &str) -> &str {
    if zone.is_empty() { "UTC" } else { zone }
}

/// Shows the plan, runs it if it passes the review, and creates the records for `--records`.
async fn review_and_run(
    session: &Session<'_>,
    arguments: &Sync,
    file: Option<&PlanFile>,
    compared: Compared<'_>,
) -> Result<Outcome, Failure> {
    if file.is_some_and(|file| !file.content.shows_options) {
        let hidden = overview::saved_guards(&compared).into_iter();
        output::warn(hidden.map(|guard| format!("the plan's text doesn't show {guard}")));
    }
    let decision = review(session, arguments, &compared)?;

    let Compared { connection, mut release, declared, pass, own_tables, warnings, .. } = compared;
    let outcome = match decision {
        Decision::Stop(outcome) => outcome,
        Decision::Run { confirmed } => {
            let run = Run {
                options: apply_options(arguments, confirmed),
                takes_lock: !arguments.no_advisory_lock,
                quiet: session.common.quiet,
                declared,
                own_tables,
                printed_warnings: warnings,
            };
            run_plan(connection, &mut release, pass, &run, file).await?
        }
    };

    if arguments.records && !arguments.dry_run && outcome == Outcome::Done {
        records::begin(connection, release.version()).await?;
    }
    Ok(outcome)
}

/// The result of reviewing a plan.
enum Decision {
    /// The plan doesn't run: it is empty, refused or declined, or this is a dry run.
    Stop(Outcome),
    /// The plan runs. If it has been `confirmed`, no riskier plan may run in its place.
    Run { confirmed: Option<Plan> },
}

/// Shows the plan and decides whether it runs.
fn review(
    session: &Session<'_>,
    arguments: &Sync,
    compared: &Compared<'_>,
) -> Result<Decision, Failure> {
    let pass = &compared.pass;
    let later_losses = &compared.forecast.losses;
    let quiet = session.common.quiet;
    if let Some(text) = compared.nothing_to_do() {
        compared.warn();
        if !quiet {
            output::print(&text)?;
        }
        return Ok(Decision::Stop(Outcome::Done));
    }

    let needs_saved_plan = compared.is_protected && arguments.plan.is_none();
    let refusals = all_refusals(compared);
    let lists_refusals = !refusals.is_empty() && !needs_saved_plan;
    let reader = if lists_refusals { Reader::Refused } else { Reader::Terminal };
    let plan_text = format!("{}{}\n", compared.text(reader), compared.summary());
    if !quiet || arguments.dry_run {
        output::print(&plan_text)?;
    }

    if needs_saved_plan {
        let refusal = protection::refusal(&session.database_options(), &session.prefix);
        return Ok(Decision::Stop(refused(&[output::tame(&refusal)])));
    }
    for name in compared.release.idle_drops(pass, later_losses) {
        output::warn([format!("`--allow-drop={name}` names nothing that is dropped")]);
    }
    if !refusals.is_empty() {
        if !quiet && let Some(hint) = allow_drop_hint(pass, later_losses) {
            output::print(&hint)?;
        }
        return Ok(Decision::Stop(refused(&refusals)));
    }
    if arguments.dry_run {
        if arguments.plan.is_some() {
            session.note("the saved plan still fits; nothing was changed");
        }
        return Ok(Decision::Stop(Outcome::Done));
    }

    confirm(session, arguments, compared, &plan_text)
}

/// Returns the refusals of the plan, and then those of the changes that follow it.
fn all_refusals(compared: &Compared<'_>) -> Vec<String> {
    let allowed = &compared.pass.allow;
    let mut refusals = pending::refusals(&compared.pass, allowed);
    for (table, change) in &compared.forecast.losses {
        if change.is_refused(allowed) {
            let change = RefusedChange { table: table.clone(), change: change.clone() };
            refusals.push(text::refusal(&change));
        }
    }
    refusals
}

/// Suggests the flag that allows only the plan's drops, if one of them is refused.
fn allow_drop_hint(pass: &Pass, later: &[(String, Change)]) -> Option<String> {
    let later = later.iter().map(|(table, change)| (&**table, change));
    let changes = pass.plan.changes_by_table().chain(later);
    let drops: Vec<_> = changes.filter(|(_, change)| change.allow == Some(Allow::Drop)).collect();
    if !drops.iter().any(|(_, change)| change.is_refused(&pass.allow)) {
        return None;
    }

    let paths: BTreeSet<_> = drops.iter().map(|(table, change)| change.path(table)).collect();
    let paths = paths.into_iter().collect::<Vec<_>>().join(",");
    let quoted = shlex::try_quote(&paths).ok()?;
    Some(output::tame(&format!("to allow only these drops: --allow-drop={quoted}\n")))
}

/// Asks whether to run the plan, unless `--yes` is set or there is no terminal.
fn confirm(
    session: &Session<'_>,
    arguments: &Sync,
    compared: &Compared<'_>,
    plan_text: &str,
) -> Result<Decision, Failure> {
    let plan = &compared.pass.plan;
    let quiet = session.common.quiet;
    if quiet {
        // The plan wasn't printed, so its risks become warnings.
        output::warn(text::constraint_risks(plan));
        compared.warn();
        // Without a saved plan, the user has just turned these guards off on the command line.
        if arguments.plan.is_some() {
            output::warn(overview::saved_guards(compared));
        }
    }

    let asks = !arguments.yes && output::can_ask();
    if asks {
        if quiet || !io::stdout().is_terminal() {
            // The question must follow the plan on the same terminal.
            tell(plan_text.trim_end());
        }
        if !output::confirm("apply?")? {
            tell("nothing was changed");
            return Ok(Decision::Stop(Outcome::Refused));
        }
    }

    // `--allow-data-loss` allows only the loss in the rows that this plan has counted.
    let is_confirmed = asks || arguments.allow_data_loss || arguments.plan.is_some();
    let confirmed = if is_confirmed { Some(plan.clone()) } else { None };
    Ok(Decision::Run { confirmed })
}

/// The settings of a confirmed run.
struct Run {
    options: ApplyOptions,
    /// Whether the run takes the migration lock.
    takes_lock: bool,
    quiet: bool,
    declared: doudou_ddl::Parsed,
    /// The tables to create for jobs, logins and topics.
    own_tables: Vec<Missing>,
    printed_warnings: Vec<String>,
}

fn apply_options(arguments: &Sync, confirmed: Option<Plan>) -> ApplyOptions {
    ApplyOptions {
        allow: arguments.allowed(),
        confirmed,
        algorithm: arguments.algorithm,
        lock: arguments.lock,
        wait: arguments.waits().run.unwrap_or(ApplyOptions::default().wait),
    }
}

/// Applies the pass, and then creates doudou's own tables. For a saved plan, also updates the
/// progress file, from which an unfinished run continues.
async fn run_plan(
    connection: &mut Connection,
    release: &mut Release,
    pass: Pass,
    run: &Run,
    file: Option<&PlanFile>,
) -> Result<Outcome, Failure> {
    if let Some(file) = file {
        file.note_progress(None);
    }

    // Unboxed, the nested futures would exceed rustc's recursion limit.
    let mut outcome = Box::pin(apply(connection, release, pass, run)).await;
    // These tables come last, because until now the sync could be refused.
    if matches!(outcome, Ok(Outcome::Done)) {
        outcome = create_own_tables(connection, run).await;
    }

    if let Some(file) = file {
        if matches!(outcome, Ok(Outcome::Done)) {
            file.finish();
        } else {
            let tables = release.tables_of(connection, &file.content.plan).await.ok();
            file.note_progress(tables.as_ref());
        }
    }
    outcome
}

async fn create_own_tables(connection: &mut Connection, run: &Run) -> Result<Outcome, Failure> {
    own_tables::create(connection, &run.own_tables).await?;
    if !run.quiet {
        for table in &run.own_tables {
            tell(&output::tame(&format!("created the table {}", table.name)));
        }
    }
    Ok(Outcome::Done)
}

/// Runs the pass and those that follow it, and prints their progress and result.
async fn apply(
    connection: &mut Connection,
    release: &mut Release,
    pass: Pass,
    run: &Run,
) -> Result<Outcome, Failure> {
    if pass.is_empty() {
        return Ok(Outcome::Done);
    }
    let interrupt = Interrupt::listen(connection.server().is_some());
    let mut watch = Watch::new(Arc::clone(&interrupt), run.quiet);
    // Tasks are the work on triggers, views and backfills.
    let has_tasks = !pass.survey.has_only_statements();

    let applied = lock_and_run(connection, release, pass, run, &mut watch).await;
    let skipped = match &applied {
        Ok((report, _)) => watch.finish(&report.not_tried),
        Err(_) => watch.finish(&[]),
    };
    let warnings = connection.take_warnings().into_iter();
    output::warn(warnings.filter(|warning| !run.printed_warnings.contains(warning)));
    let (report, rest) = match applied {
        Ok(applied) => applied,
        Err(error) => return explain_error(error, connection, run, has_tasks),
    };

    // The report would say that another run did the work, although this one ran the tasks.
    let ran_only_tasks = has_tasks && report.done.is_empty();
    let mut outcome = print_report(&report, &skipped, run.quiet || ran_only_tasks);
    if outcome == Outcome::Done {
        outcome = print_rest(&rest);
    }
    match outcome {
        Outcome::Done => verify(connection, release).await,
        Outcome::Failed | Outcome::Interrupted if interrupt.is_aborted() => {
            tell("aborted: no statement of this sync is running");
            Ok(interrupt.outcome())
        }
        _ => Ok(outcome),
    }
}

/// Runs the passes under the migration lock, which is released on return. Returns the report, and
/// the first pass that wasn't completed.
async fn lock_and_run(
    connection: &mut Connection,
    release: &mut Release,
    pass: Pass,
    run: &Run,
    watch: &mut Watch,
) -> Result<(Report, Pass), Error> {
    let options = &run.options;
    let locking = if run.takes_lock { Locking::Within(options.wait) } else { Locking::Never };
    let mut lock = MigrationLock::new(locking);
    // Versions may have started since the plan was shown.
    let pass = release.confirm(connection, &mut lock, pass, &options.allow, watch).await?;
    release.run(connection, &lock, pass, options, watch).await
}

/// Prints the error of a run if it is a refusal, and otherwise returns it as a failure.
fn explain_error(
    error: Error,
    connection: &Connection,
    run: &Run,
    has_tasks: bool,
) -> Result<Outcome, Failure> {
    match error {
        Error::Refused(changes) => {
            let refusals: Vec<_> = changes.iter().map(text::refusal).collect();
            Ok(refused(&refusals))
        }
        Error::Outdated(_) => {
            tell(&format!("{RED}not done{RED:#}: {}", output::tame(&error.to_string())));
            Ok(Outcome::Refused)
        }
        Error::Graver(changes) => {
            tell("the database has changed since the confirmation, and the plan is now riskier:");
            let refusals: Vec<_> = changes
                .iter()
                .map(|change| format!("{}; review the new plan", text::with_rows(change)))
                .collect();
            Ok(refused(&refusals))
        }
        Error::Conflicts(_) if !has_tasks => {
            let failure = failure(&error, &connection.naming(), &run.declared.places);
            Err(Failure::new(format!("{failure}\nnothing was changed")))
        }
        _ => Err(failure(&error, &connection.naming(), &run.declared.places)),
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
    tell(text::plan(&rest, Some(&[]), &|_| None).trim_end());
    Ok(Outcome::Failed)
}

/// Prints the changes that turned out to need a person after the first pass.
fn print_rest(rest: &Pass) -> Outcome {
    let mut lines = Vec::new();
    for difference in rest.survey.differences() {
        // The plan has named the differences in another program's tables.
        if matches!(difference.verdict, Verdict::Left(_)) && !difference.is_external {
            lines.push(output::tame(&difference.to_string()));
        }
    }
    lines.extend(pending::refusals(rest, &rest.allow));
    if lines.is_empty() {
        return Outcome::Done;
    }
    tell(&format!("{RED}not done{RED:#}:\n  {}", lines.join("\n  ")));
    Outcome::Refused
}

/// Prints the result of a run. With `quiet`, a success prints nothing.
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
    let lines = statements.iter().map(|statement| format!("\n  {statement}"));
    format!("; not tried:{}", lines.collect::<String>())
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("  {line}\n")).collect::<String>().trim_end().to_owned()
}
