//! The beginning of a plan: all that its reviewer must know, without the statements.

use std::collections::BTreeSet;

use doudou_schema::plan::{Allow, Change, Cost, Effect, Object, Risk, Sign, Statement};
use doudou_schema::release::{Difference, Finding, INVENTED_VALUE, PLANNER};

use super::arguments::{Compare, Sync};
use super::compare::Compared;
use super::{pending, text};

/// A heading, with a line for each item.
pub(crate) type Section = (&'static str, Vec<String>);

/// The place where a plan is read, which decides what it need not repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reader {
    /// It stands alone.
    File,
    /// It follows the warnings of the planner.
    Terminal,
    /// It also precedes the list of all refusals.
    Refused,
}

/// Returns the sections. The short ones come first, so that they are on the screen.
fn sections(compared: &Compared<'_>, reader: Reader) -> Vec<Section> {
    let pass = &compared.pass;
    let shown = pass.remarks().filter(|finding| reader == Reader::File || finding.check != PLANNER);
    let (invented, cautions): (Vec<_>, Vec<_>) =
        shown.partition(|finding| finding.check == INVENTED_VALUE);
    let lines = |findings: Vec<&Finding>| findings.into_iter().map(Finding::to_string).collect();
    let is_listed = reader == Reader::Refused;
    vec![
        ("refused", if is_listed { Vec::new() } else { pending::refusals(pass, Allow::ALL) }),
        ("guards that are off", guards(compared)),
        ("options", options(compared.options, &compared.zone)),
        ("losses", losses(compared, |change| !is_listed || !change.is_refused(&pass.allow))),
        ("invented values", lines(invented)),
        ("blocking or copying", heavy(compared)),
        ("caution", lines(cautions)),
    ]
}

/// Formats the sections that have items, for the terminal.
pub(crate) fn text(compared: &Compared<'_>, reader: Reader) -> String {
    let sections = sections(compared, reader).into_iter();
    sections.map(|(heading, lines)| pending::section(heading, lines)).collect()
}

/// Returns the sections of a document that folds its statements away. They name every change.
pub(crate) fn complete(compared: &Compared<'_>) -> Vec<Section> {
    let mut sections = sections(compared, Reader::File);
    let postponed = pending::lines(&compared.pass.survey, Difference::is_pending);
    sections.push(("other changes", other_changes(compared)));
    sections.push(("postponed or not done", postponed.collect()));
    sections.retain(|(_, lines)| !lines.is_empty());
    sections
}

/// Lists the changes that aren't losses. The parts of a new table are left out.
fn other_changes(Compared { pass, forecast, for_jobs, .. }: &Compared<'_>) -> Vec<String> {
    let created = pass.plan.statements.iter().filter(|one| one.effect() == Effect::Create);
    let created: BTreeSet<_> = created.map(|statement| &*statement.table).collect();
    let line = |table: &str, change: &Change| {
        let is_shown = change.object == Object::Table || !created.contains(table);
        is_shown.then(|| format!("{table}: {} {change}", text::verb(change)))
    };
    let mut lines: Vec<_> =
        for_jobs.iter().map(|table| format!("{}: add table", table.name)).collect();
    for (table, change) in pass.plan.changes_by_table().filter(|(_, change)| !is_loss(change)) {
        lines.extend(line(table, change));
    }
    lines.extend(pass.survey.work());
    for later @ (table, change) in &forecast.changes {
        if !forecast.losses.contains(later) {
            lines.extend(line(table, change).map(|line| line + "; after the backfill"));
        }
    }
    lines.dedup();
    lines
}

/// Returns a line for each guard that the options of a plan turn off, which a saved plan keeps.
pub(crate) fn saved_guards(Compared { options, release, pass, .. }: &Compared<'_>) -> Vec<String> {
    let mut lines = given([
        (
            options.ignore_mentions,
            "`--ignore-mentions`: triggers, views and routines may fail afterwards, and a backfill fires the triggers",
        ),
        (options.ignore_versions, "`--ignore-versions`: the recorded versions may fail afterwards"),
    ]);
    let overridden = release.overridden(&pass.survey).into_iter();
    lines.extend(overridden.map(|change| format!("`--ignore-versions` overrides: {change}")));
    lines
}

fn guards(compared: &Compared<'_>) -> Vec<String> {
    let has = |test: fn(&Sync) -> bool| compared.sync.is_some_and(test);
    let others = given([
        (
            has(|sync| sync.allowed().contains(&Allow::Drop)),
            "`--allow-drop`: every drop is allowed",
        ),
        (has(|sync| sync.allow_data_loss), "`--allow-data-loss`: the counted values may be lost"),
        (has(|sync| sync.any_database), "`--any-database`: the plan may be for another database"),
        (has(|sync| sync.no_advisory_lock), "`--no-advisory-lock`: another sync may run at once"),
        (
            compared.allows_unsafe_topology,
            "`DB_ALLOW_UNSAFE_TOPOLOGY`: a cluster on which a guarantee doesn't hold is accepted",
        ),
    ]);
    [saved_guards(compared), others].concat()
}

fn given<const N: usize>(all: [(bool, &str); N]) -> Vec<String> {
    all.into_iter().filter(|(is_given, _)| *is_given).map(|(_, line)| line.to_owned()).collect()
}

/// Lists the other options that a saved plan keeps.
fn options(options: &Compare, zone: &str) -> Vec<String> {
    // A new option doesn't compile until a plan shows it.
    let Compare {
        prune,
        drop_table,
        keep_column,
        time_zone,
        ignore_order,
        ignore_versions: _,
        ignore_mentions: _,
    } = options;
    let mut all = given([(*prune, "`--prune`"), (*ignore_order, "`--ignore-order`")]);
    all.extend(drop_table.iter().map(|name| format!("`--drop-table={name}`")));
    all.extend(keep_column.iter().map(|name| format!("`--keep-column={name}`")));
    all.extend((!zone.is_empty()).then(|| format!("the time zone `{zone}`")));
    all.extend(time_zone.iter().map(|zone| format!("`--time-zone={zone}`")));
    all
}

fn is_loss(change: &Change) -> bool {
    let has_rows = change.at_stake.as_ref().is_none_or(|stake| stake.rows != Some(0));
    change.risk == Risk::LosesData && change.is_refused(&[])
        || change.allow.is_some_and(|allow| allow == Allow::Drop || has_rows)
        || !change.lost_constraints.is_empty()
}

fn losses(
    Compared { pass, forecast, .. }: &Compared<'_>,
    is_shown: impl Fn(&Change) -> bool,
) -> Vec<String> {
    let line = |table: &str, change: &Change| {
        let lost = text::lost_constraints(change).map(|lost| format!("; {lost}"));
        let rows = text::rows(&change.render());
        format!("{table}: {} {change}{rows}{}", text::verb(change), lost.unwrap_or_default())
    };
    let first =
        pass.plan.changes_by_table().filter(|(_, change)| is_loss(change) && is_shown(change));
    let mut lines: Vec<_> = first.map(|(table, change)| line(table, change)).collect();
    for (table, change) in forecast.losses.iter().filter(|(_, change)| is_shown(change)) {
        let is_drop = change.sign() == Sign::Remove;
        lines.push(
            line(table, change)
                + if is_drop { "; dropped at the end" } else { "; after the backfill" },
        );
    }
    lines
}

fn heavy(compared: &Compared<'_>) -> Vec<String> {
    let statements = &compared.pass.plan.statements;
    let created = statements.iter().filter(|one| one.effect() == Effect::Create);
    let created: BTreeSet<_> = created.map(|one| &one.table).collect();
    let first = statements.iter().filter_map(|statement| {
        let mut cost = compared.cost(statement).filter(Cost::is_heavy)?.to_string();
        let others = compared.connection.locked_with(statement).join(", ");
        cost.extend(
            (!others.is_empty()).then(|| format!("; also blocks reads and writes of {others}")),
        );
        Some((statement, cost))
    });
    let later = compared.forecast.heavy.iter().map(|(one, cost)| (one, format!("later, {cost}")));
    let line = |(statement, cost): (&Statement, String)| {
        let size = statement.estimate.map(|estimate| format!(" ({})", text::size(estimate)));
        let table = &statement.table;
        let objects = text::objects(statement);
        format!("{table}{}: {objects}: {cost}", size.unwrap_or_default())
    };
    first.chain(later).filter(|(one, _)| !created.contains(&one.table)).map(line).collect()
}
