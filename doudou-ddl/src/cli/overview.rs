//! The beginning of a plan: all that its reviewer must know, without the statements.

use std::collections::BTreeSet;

use doudou_schema::plan::{Allow, Change, Cost, Effect, Risk, Sign, Statement};
use doudou_schema::release::{Finding, INVENTED_VALUE};

use super::arguments::{Compare, Sync};
use super::compare::Compared;
use super::{pending, text};

/// A heading, with a line for each item.
pub(crate) type Section = (&'static str, Vec<String>);

/// Returns the sections that have items. The short ones come first, so that they are on the screen.
pub(crate) fn sections(compared: &Compared<'_>) -> Vec<Section> {
    let pass = &compared.pass;
    let (invented, cautions): (Vec<_>, Vec<_>) =
        pass.remarks().partition(|finding| finding.check == INVENTED_VALUE);
    let lines = |findings: Vec<&Finding>| findings.into_iter().map(Finding::to_string).collect();
    let all = [
        ("refused", pending::refusals(pass, Allow::ALL)),
        ("guards that are off", guards(compared)),
        ("options", options(compared.options, &compared.zone)),
        ("losses", losses(compared)),
        ("invented values", lines(invented)),
        ("blocking or copying", heavy(compared)),
        ("caution", lines(cautions)),
    ];
    all.into_iter().filter(|(_, lines)| !lines.is_empty()).collect()
}

/// Formats the sections for the terminal.
pub(crate) fn text(compared: &Compared<'_>) -> String {
    let sections = sections(compared).into_iter();
    sections.map(|(heading, lines)| pending::section(heading, lines)).collect()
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
        (has(|it| it.allowed().contains(&Allow::Drop)), "`--allow-drop`: every drop is allowed"),
        (has(|it| it.allow_data_loss), "`--allow-data-loss`: the counted values may be lost"),
        (has(|it| it.any_database), "`--any-database`: the plan may be for another database"),
        (has(|it| it.no_advisory_lock), "`--no-advisory-lock`: another sync may run at once"),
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

fn losses(Compared { pass, forecast, .. }: &Compared<'_>) -> Vec<String> {
    let is_loss = |change: &Change| {
        let has_rows = change.at_stake.as_ref().is_none_or(|stake| stake.rows != Some(0));
        change.risk == Risk::LosesData
            || change.allow.is_some_and(|allow| allow == Allow::Drop || has_rows)
            || !change.lost_constraints.is_empty()
    };
    let first = pass.plan.changes_by_table().map(|(table, change)| (table, change, ""));
    let later = forecast.losses.iter().map(|(table, change)| {
        let is_drop = change.sign() == Sign::Remove;
        (&**table, change, if is_drop { "; dropped at the end" } else { "; after the backfill" })
    });
    let line = |(table, change, time): (&str, &Change, &str)| {
        let verb = if change.sign() == Sign::Remove { "drop" } else { "change" };
        let lost = text::lost_constraints(change).map(|lost| format!("; {lost}"));
        let (rows, lost) = (text::rows(&change.render()), lost.unwrap_or_default());
        format!("{table}: {verb} {change}{rows}{lost}{time}")
    };
    first.chain(later).filter(|(_, change, _)| is_loss(change)).map(line).collect()
}

fn heavy(compared: &Compared<'_>) -> Vec<String> {
    let statements = &compared.pass.plan.statements;
    let created = statements.iter().filter(|one| one.effect() == Effect::Create);
    let created = BTreeSet::from_iter(created.map(|one| &one.table));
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
        let size = statement.estimate.map(|it| format!(" ({})", text::size(it)));
        let (table, objects) = (&statement.table, text::objects(statement));
        format!("{table}{}: {objects}: {cost}", size.unwrap_or_default())
    };
    first.chain(later).filter(|(one, _)| !created.contains(&one.table)).map(line).collect()
}
