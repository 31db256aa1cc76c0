//! The `sync` command: structs → tables.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::time::Duration;

use doudou_schema::connection::Connection;
use doudou_schema::own_tables::{self, Missing};
use doudou_schema::plan::rendered::Plan;
use doudou_schema::plan::{Allow, ApplyOptions, Change, Error, RefusedChange, Report};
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

pub(crate) async fn sync(session: &Session<'_>, arguments: &Sync) -> Result<Outcome, Failure> {
    let file = arguments.plan.as_deref().map(PlanFile::read).transpose()?;
    let saved = file.as_ref().map(|file| &file.content);
    if let Some(saved) = saved
        && let Some(reason) = mismatch(session, arguments, saved)?
    {
        return Ok(refused(&[output::tame(&reason)]));
    }
    let work = async |compared: Compared<'_>| {
        if saved.is_some_and(|saved| !saved.shows_options) {
            let hidden = overview::saved_guards(&compared).into_iter();
            output::warn(hidden.map(|guard| format!("the plan's text doesn't show {guard}")));
        }
        let verdict = review(session, arguments, &compared)?;
        let Compared { connection, mut release, declared, pass, for_jobs, warnings, .. } = compared;
        let outcome = match verdict {
            Break(outcome) => outcome,
            Continue(confirmed) => {
                let options = ApplyOptions {
                    allow: if session.has_conflict()? { Vec::new() } else { arguments.allowed() },
                    confirmed,
                    algorithm: arguments.algorithm,
                    lock: arguments.lock,
                    wait: arguments.waits().run.unwrap_or(ApplyOptions::default().wait),
                };
                file.iter().for_each(|file| file.note(None));
                let run = Run {
                    options,
                    lock: !arguments.no_advisory_lock,
                    quiet: session.common.quiet,
                    declared,
                    shown: warnings,
                };
                // Unboxed, the nested futures would exceed rustc's recursion limit.
                let mut outcome = Box::pin(apply(connection, &mut release, pass, &run)).await;
                // Up to here, the sync could be refused.
                if matches!(outcome, Ok(Outcome::Done)) {
                    outcome = create_own_tables(connection, &for_jobs, run.quiet).await;
                }
                if let Some(file) = &file {
                    match outcome {
                        Ok(Outcome::Done) => file.finish(),
                        _ => file.note(
                            release.tables_of(connection, &file.content.plan).await.ok().as_ref(),
                        ),
                    }
                }
                outcome?
            }
        };
        if arguments.records && !arguments.dry_run && outcome == Outcome::Done {
            records::begin(connection, release.version()).await?;
        }
        Ok(outcome)
    };
    // A trial says nothing about an algorithm that the user chooses.
    let online =
        (arguments.algorithm.is_none() && arguments.lock.is_none()).then_some(&arguments.online);
    let options = saved.map_or(&arguments.compare, |saved| &saved.options);
    Box::pin(compare(session, options, Purpose::Sync(arguments, file.as_ref()), online, work)).await
}

async fn create_own_tables(
    connection: &mut Connection,
    tables: &[Missing],
    quiet: bool,
) -> Result<Outcome, Failure> {
    own_tables::create(connection, tables).await?;
    for table in tables.iter().filter(|_| !quiet) {
        tell(&output::tame(&format!("created the table {}", table.name)));
    }
    Ok(Outcome::Done)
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
    Ok(if saved.prefix != session.prefix {
        Some(format!("the plan was saved with another prefix: pass `--pre={}`", saved.prefix))
    } else if let Some(saved) = saved.zone.as_ref().filter(|saved| **saved != zone) {
        let [saved, zone] = [saved, &zone].map(|zone| if zone.is_empty() { "UTC" } else { zone });
        Some(format!("the plan was saved with the time zone `{saved}`, but now it is `{zone}`"))
    } else {
        (arguments.compare != Compare::default() && arguments.compare != saved.options).then(|| {
            "the plan was saved with other options, such as `--prune`: leave them out".to_owned()
        })
    })
}

/// Shows the plan and decides whether it runs. Continues with the plan if the user confirmed it.
fn review(
    session: &Session<'_>,
    arguments: &Sync,
    compared: &Compared<'_>,
) -> Result<ControlFlow<Outcome, Option<Plan>>, Failure> {
    let pass = &compared.pass;
    let quiet = session.common.quiet;
    if let Some(text) = compared.nothing_to_do() {
        compared.warn();
        if !quiet {
            output::print(&text)?;
        }
        return Ok(Break(Outcome::Done));
    }
    let asks = !arguments.yes && output::can_ask();
    let needs_plan = compared.is_protected && arguments.plan.is_none();
    let later = &compared.forecast.losses;
    let mut refusals = compared.refusals(session, &pass.allow)?;
    for (table, change) in later.iter().filter(|(_, change)| change.is_refused(&pass.allow)) {
        refusals
            .push(text::refusal(&RefusedChange { table: table.clone(), change: change.render() }));
    }
    let reader = if refusals.is_empty() || needs_plan { Reader::Terminal } else { Reader::Refused };
    let shown = format!("{}{}\n", compared.text(reader), compared.summary());
    if !quiet || arguments.dry_run {
        output::print(&shown)?;
    }
    if needs_plan {
        let refusal = protection::refusal(&session.database_options(), &session.prefix);
        return Ok(Break(refused(&[output::tame(&refusal)])));
    }
    let idle = compared.release.idle_drops(pass, later);
    output::warn(
        idle.iter().map(|name| format!("`--allow-drop={name}` names nothing that is dropped")),
    );
    if !refusals.is_empty() {
        output::print(&single_drops(pass, later).filter(|_| !quiet).unwrap_or_default())?;
        return Ok(Break(refused(&refusals)));
    }
    if arguments.dry_run {
        if arguments.plan.is_some() {
            session.note("the saved plan still fits; nothing was changed");
        }
        return Ok(Break(Outcome::Done));
    }

    if quiet {
        output::warn(text::constraint_risks(&pass.plan));
        compared.warn();
        // Those of the command line are known.
        output::warn(arguments.plan.iter().flat_map(|_| overview::saved_guards(compared)));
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
    Ok(Continue(
        (asks || arguments.allow_data_loss || arguments.plan.is_some()).then(|| pass.plan.render()),
    ))
}

/// Returns the flag that allows only the plan's drops, if one of them is refused.
fn single_drops(pass: &Pass, later: &[(String, Change)]) -> Option<String> {
    let all =
        pass.plan.changes_by_table().chain(later.iter().map(|(table, change)| (&**table, change)));
    let drops: Vec<_> = all.filter(|(_, change)| change.allow == Some(Allow::Drop)).collect();
    drops.iter().find(|(_, change)| change.is_refused(&pass.allow))?;
    let paths: BTreeSet<_> = drops.iter().map(|(table, change)| change.path(table)).collect();
    let paths = paths.into_iter().collect::<Vec<_>>().join(",");
    Some(output::tame(&format!(
        "to allow only these drops: --allow-drop={}\n",
        shlex::try_quote(&paths).ok()?
    )))
}

/// The settings of a confirmed run.
struct Run {
    options: ApplyOptions,
    lock: bool,
    quiet: bool,
    declared: doudou_ddl::Parsed,
    /// The warnings that have been printed.
    shown: Vec<String>,
}

async fn apply(
    connection: &mut Connection,
    release: &mut Release,
    pass: Pass,
    run: &Run,
) -> Result<Outcome, Failure> {
    let Run { ref options, lock, quiet, ref declared, ref shown } = *run;
    if pass.is_empty() {
        return Ok(Outcome::Done);
    }
    let interrupt = Interrupt::listen(connection.server().is_some());
    let mut watch = Watch::new(Arc::clone(&interrupt), quiet);
    let has_work = !pass.survey.has_only_statements();
    let applied = async {
        let mut migration_lock =
            MigrationLock::new(if lock { Locking::Within(options.wait) } else { Locking::Never });
        // Versions may have started since the plan was shown.
        let pass = release
            .confirm(connection, &mut migration_lock, pass, &options.allow, &mut watch)
            .await?;
        release.run(connection, &migration_lock, pass, options, &mut watch).await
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
                Outcome::Done => verify(connection, release).await,
                Outcome::Failed | Outcome::Interrupted if interrupt.is_aborted() => {
                    tell("aborted: no statement of this sync is running");
                    Ok(interrupt.outcome())
                }
                outcome => Ok(outcome),
            }
        }
        Err(Error::Refused(changes)) => Ok(refused(&lines(&changes))),
        Err(error @ Error::Outdated(_)) => {
            tell(&format!("{RED}not done{RED:#}: {}", output::tame(&error.to_string())));
            Ok(Outcome::Refused)
        }
        Err(Error::Graver(changes)) => {
            tell("the database has changed since the confirmation, and the plan is now riskier:");
            let again = |change| format!("{}; review the new plan", text::with_rows(change));
            Ok(refused(&changes.iter().map(again).collect::<Vec<_>>()))
        }
        Err(error @ Error::Conflicts(_)) if !has_work => {
            let failure = failure(&error, &connection.naming(), &declared.places);
            Err(Failure::new(format!("{failure}\nnothing was changed")))
        }
        Err(error) => Err(failure(&error, &connection.naming(), &declared.places)),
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

fn lines(changes: &[RefusedChange]) -> Vec<String> {
    changes.iter().map(text::refusal).collect()
}

/// Prints the changes that turned out to need a person after the first pass.
fn print_rest(rest: &Pass) -> Outcome {
    let left = rest
        .survey
        .differences()
        .iter()
        .filter(|difference| matches!(difference.verdict, Verdict::Left(_)));
    // The plan has named the differences in another program's tables.
    let lines: Vec<_> = left
        .filter(|difference| !difference.is_external)
        .map(|difference| output::tame(&difference.to_string()))
        .chain(pending::refusals(rest, &rest.allow))
        .collect();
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
