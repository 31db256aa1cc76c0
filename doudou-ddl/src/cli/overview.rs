//! The beginning of a plan: all that its reviewer must know, without the statements.

use std::collections::BTreeSet;

use doudou_schema::plan::{Allow, Change, Cost, Effect, Object, Risk, Sign, Statement};
use doudou_schema::release::{INVENTED_VALUE, PLANNER};

use super::arguments::Compare;
use super::compared::Compared;
use super::{pending, text};

/// A heading, with a line for each item.
pub(crate) type Section = (&'static str, Vec<String>);

/// The place where a plan is read, which decides what it need not repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reader {
    /// The plan stands alone, as in a file.
    File,
    /// The plan follows the warnings of the planner.
    Terminal,
    /// Like `Terminal`, and the list of all refusals follows the plan.
    Refused,
}

/// Returns the sections. Those that need a decision come first, so that they are on the screen.
fn sections(compared: &Compared<'_>, reader: Reader) -> Vec<Section> {
    let pass = &compared.pass;
    let mut invented_values = Vec::new();
    let mut cautions = Vec::new();
    for finding in pass.remarks() {
        // On a terminal, the planner's findings have been printed as warnings already.
        if finding.check == PLANNER && reader != Reader::File {
            continue;
        }
        if finding.check == INVENTED_VALUE {
            invented_values.push(finding.to_string());
        } else {
            cautions.push(finding.to_string());
        }
    }

    // `Allow::ALL` leaves the refusals that no flag overrides.
    let refused =
        if reader == Reader::Refused { Vec::new() } else { pending::refusals(pass, Allow::ALL) };
    vec![
        ("refused", refused),
        ("guards that are off", disabled_guards(compared)),
        ("losses", losses(compared, reader)),
        ("caution", cautions),
        ("not done", pending::not_done(&pass.survey)),
        ("invented values", invented_values),
        ("blocking or copying", heavy_statements(compared)),
        ("postponed", pending::postponed(&pass.survey)),
        ("options", saved_options(compared.options, &compared.zone)),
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
    sections.push(("other changes", other_changes(compared)));
    sections.push(("external tables", compared.external.clone()));
    sections.retain(|(_, lines)| !lines.is_empty());
    sections
}

/// Returns the names of the tables that the plan creates.
fn created_tables<'a>(compared: &'a Compared<'_>) -> BTreeSet<&'a str> {
    let statements = compared.pass.plan.statements.iter();
    statements
        .filter(|statement| statement.effect() == Effect::Create)
        .map(|statement| &*statement.table)
        .collect()
}

/// Formats a change after its table and its verb, as in ``user: add column `name` ``.
fn change_line(table: &str, change: &Change) -> String {
    format!("{table}: {} {change}", text::verb(change))
}

/// Lists the changes that aren't losses. The parts of a new table are left out.
fn other_changes(compared: &Compared<'_>) -> Vec<String> {
    let Compared { pass, forecast, own_tables, .. } = compared;
    let created = created_tables(compared);
    let is_part_of_new_table =
        |table: &str, change: &Change| change.object != Object::Table && created.contains(table);

    let mut lines: Vec<_> =
        own_tables.iter().map(|table| format!("{}: add table", table.name)).collect();
    for (table, change) in pass.plan.changes_by_table() {
        if !is_loss(change) && !is_part_of_new_table(table, change) {
            lines.push(change_line(table, change));
        }
    }

    lines.extend(pass.survey.work());
    for later in &forecast.changes {
        let (table, change) = later;
        if !forecast.losses.contains(later) && !is_part_of_new_table(table, change) {
            lines.push(change_line(table, change) + "; after the backfill");
        }
    }

    lines.dedup();
    lines
}

/// Returns a line for each guard that the options of a plan turn off, which a saved plan keeps.
pub(crate) fn saved_guards(compared: &Compared<'_>) -> Vec<String> {
    let Compared { options, release, pass, .. } = compared;
    let mut lines = Vec::new();
    if options.ignore_mentions {
        lines.push(
            "`--ignore-mentions`: triggers, views and routines may fail afterwards, and a \
             backfill fires the triggers"
                .to_owned(),
        );
    }
    if options.ignore_versions {
        lines.push("`--ignore-versions`: the recorded versions may fail afterwards".to_owned());
    }
    for change in release.overridden(&pass.survey) {
        lines.push(format!("`--ignore-versions` overrides: {change}"));
    }
    lines
}

/// Returns a line for each guard that is off: the [`saved_guards`], and then those that the flags
/// of this sync or the settings turn off.
fn disabled_guards(compared: &Compared<'_>) -> Vec<String> {
    let mut lines = saved_guards(compared);
    if let Some(sync) = compared.sync {
        if sync.allowed().contains(&Allow::Drop) {
            lines.push("`--allow-drop`: every drop is allowed".to_owned());
        }
        if sync.allow_data_loss {
            lines.push("`--allow-data-loss`: the counted values may be lost".to_owned());
        }
        if sync.any_database {
            lines.push("`--any-database`: the plan may be for another database".to_owned());
        }
        if sync.no_advisory_lock {
            lines.push("`--no-advisory-lock`: another sync may run at once".to_owned());
        }
    }
    if compared.allows_unsafe_topology {
        lines.push(
            "`DB_ALLOW_UNSAFE_TOPOLOGY`: a cluster on which a guarantee doesn't hold is accepted"
                .to_owned(),
        );
    }
    lines
}

/// Lists the options that a saved plan keeps, except the [`saved_guards`]. `zone` has the time zone
/// parameters of the database, and may be empty.
fn saved_options(options: &Compare, zone: &str) -> Vec<String> {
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

    let mut lines = Vec::new();
    if *prune {
        lines.push("`--prune`".to_owned());
    }
    if *ignore_order {
        lines.push("`--ignore-order`".to_owned());
    }
    lines.extend(drop_table.iter().map(|name| format!("`--drop-table={name}`")));
    lines.extend(keep_column.iter().map(|name| format!("`--keep-column={name}`")));
    if !zone.is_empty() {
        lines.push(format!("the time zone `{zone}`"));
    }
    if let Some(time_zone) = time_zone {
        lines.push(format!("`--time-zone={time_zone}`"));
    }
    lines
}

/// Whether a change is listed under "losses": it loses values, needs a permission, or ends a
/// constraint.
fn is_loss(change: &Change) -> bool {
    let loses_data = change.risk == Risk::LosesData && change.is_refused(&[]);
    // Rows that weren't counted may exist.
    let may_have_rows = change.at_stake.as_ref().is_none_or(|stake| stake.rows != Some(0));
    let needs_permission = match change.allow {
        Some(Allow::Drop) => true,
        Some(_) => may_have_rows,
        None => false,
    };
    loses_data || needs_permission || !change.lost_constraints.is_empty()
}

/// Lists the losses of the plan's statements, and then those of the statements that follow them.
fn losses(compared: &Compared<'_>, reader: Reader) -> Vec<String> {
    let Compared { pass, forecast, .. } = compared;
    // A plan that isn't to run is refused only for what no flag permits.
    let allowed = if compared.sync.is_some() { &pass.allow[..] } else { Allow::ALL };
    let is_among_refusals =
        |change: &Change| reader == Reader::Refused && change.is_refused(allowed);

    let mut lines = Vec::new();
    for (table, change) in pass.plan.changes_by_table() {
        if is_loss(change) && !is_among_refusals(change) {
            lines.push(loss_line(table, change));
        }
    }
    for (table, change) in &forecast.losses {
        if is_among_refusals(change) {
            continue;
        }
        let is_drop = change.sign() == Sign::Remove;
        let when = if is_drop { "; dropped at the end" } else { "; after the backfill" };
        lines.push(loss_line(table, change) + when);
    }
    lines
}

/// Formats a change with the rows at stake and the constraints that it ends.
fn loss_line(table: &str, change: &Change) -> String {
    let mut line = change_line(table, change);
    line += &text::rows(change);
    if let Some(lost) = text::lost_constraints(change) {
        line += &format!("; {lost}");
    }
    line
}

/// Lists the statements that copy a table, or block its writes during a scan: those of the plan,
/// and then those that follow it. Tables that the plan creates are left out.
fn heavy_statements(compared: &Compared<'_>) -> Vec<String> {
    let created = created_tables(compared);
    let mut lines = Vec::new();

    for statement in &compared.pass.plan.statements {
        if created.contains(&*statement.table) {
            continue;
        }
        let Some(cost) = compared.cost(statement).filter(Cost::is_heavy) else { continue };
        let mut line = cost_line(statement, &cost.to_string());
        let other_tables = compared.connection.locked_with(statement).join(", ");
        if !other_tables.is_empty() {
            line += &format!("; also blocks reads and writes of {other_tables}");
        }
        lines.push(line);
    }

    for (statement, cost) in &compared.forecast.heavy {
        if !created.contains(&*statement.table) {
            lines.push(cost_line(statement, &format!("later, {cost}")));
        }
    }
    lines
}

/// Formats a statement as its table with the estimated size, the objects that it changes, and its
/// `cost`.
fn cost_line(statement: &Statement, cost: &str) -> String {
    let table = &statement.table;
    let size = match statement.estimate {
        Some(estimate) => format!(" ({})", text::size(estimate)),
        None => String::new(),
    };
    let objects = text::objects(statement);
    format!("{table}{size}: {objects}: {cost}")
}
