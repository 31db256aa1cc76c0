//! Keeps an older version from migrating a table back after a later version has declared it
//! differently. A hotfix of the older version may only add columns, indexes and harmless
//! constraints.

use super::additions::is_constrained;
use super::creation::create;
use super::state::TableDiff;
use super::{Bridge, Situation};
use crate::declared::{Column, Table};
use crate::is_required;
use crate::release::model::difference::Verdict;
use crate::release::model::rule::{Rule, remove_column};
use crate::release::model::transition::{Action, Purpose, Task, Transition};
use crate::release::model::usage::zero;
use crate::release::model::version::Version;

/// Decides on the struct `own` when the later version `successor` has declared its table
/// differently. The table stays as it is, except for a hotfix's additions and for repairs.
pub(super) fn superseded(
    situation: &Situation<'_>,
    own: &Table,
    actual: Option<&Table>,
    successor: &Version,
) -> Bridge {
    let later = match &*successor.service {
        "" => "the later version that `doudou ddl sync` was run for".to_owned(),
        _ => format!("the later version {}", successor.label()),
    };
    let undoes = Verdict::refused(format!(
        "this would undo a change for {later}; run that version, or release this code under a higher version number"
    ));
    let Some(actual) = actual else {
        let mut bridge = create(situation, own);
        let mut applied =
            situation.facts.records.versions.iter().filter(|version| version.was_applied());
        if !situation.has_ancestor || applied.any(|version| version.table(own).is_some()) {
            bridge.differences[0].verdict = undoes;
        }
        return bridge;
    };

    let mut pair = TableDiff::new(situation, own, actual);
    pair.table = Table { renamed_from: None, ..actual.clone() };
    let mut rest = if situation.has_ancestor { pair.add_novelties() } else { own.clone() };
    pair.refuse_longer_rows();
    pair.repair_transitions();
    // Ignore the indexes and constraints that the later version or a running one declares too. If
    // one of them is missing, it was postponed, and not removed by the later version.
    let is_shared = |rule: &Rule<'_>| {
        let running = pair.applied().filter(|(version, _)| version.needed_for.is_some());
        running
            .map(|(_, used)| used)
            .chain(successor.table(own))
            .any(|used| used.rules.contains(&rule.text()))
    };
    Rule::all(own).filter(is_shared).for_each(|rule| rule.remove_from(&mut rest));
    let Bridge { differences, tasks, .. } = TableDiff::new(situation, &rest, actual).preview();
    let can_repair = pair.adopt_repairs(tasks);
    let TableDiff { mut bridge, table, .. } = pair;
    if table != *actual || !bridge.tasks.is_empty() {
        bridge.tables.push(table);
    }
    bridge.keeps_undeclared = true;
    bridge.keeps_tables = true;

    let left =
        Verdict::Left(format!("the table has the form of {later}, and this version can use it"));
    let mut is_named = false;
    for mut difference in differences {
        if difference.is_repair && can_repair {
            bridge.differences.push(difference);
        } else if difference.is_needed || difference.unreadable.is_some() {
            difference.verdict = if difference.is_needed { undoes.clone() } else { left.clone() };
            bridge.differences.push(difference);
            is_named = true;
        }
    }
    if !is_named {
        bridge.note(own, "the differences from this version's struct".to_owned(), left);
    }
    bridge
}

impl TableDiff<'_> {
    /// Plans those of `tasks` that recreate a missing view or backfill trigger with its recorded
    /// definition.
    ///
    /// Returns `false` if a later version has changed the backfill's expression, so that this
    /// version can't repair it.
    fn adopt_repairs(&mut self, tasks: Vec<Task>) -> bool {
        let hash = |transition: &Transition| {
            if let Purpose::Fill { hash, .. } = transition.purpose { Some(hash) } else { None }
        };
        for task in tasks {
            let stored = self
                .transitions
                .iter()
                .copied()
                .find(|transition| transition.number == task.transition.number);
            let Some(stored) = stored.filter(|transition| {
                self.fault(transition).is_some() && transition.twin().is_none()
            }) else {
                continue;
            };
            match task.action {
                Action::Alias | Action::RepairFill { .. }
                    if hash(stored) == hash(&task.transition) =>
                {
                    self.plan(stored.clone(), task.action);
                }
                Action::RepairFill { .. } => return false,
                _ => {}
            }
        }
        true
    }

    /// Adds a hotfix's new columns, indexes and constraints: those that no other version has ever
    /// declared, so that adding them undoes nothing. Returns the struct without these additions.
    fn add_novelties(&mut self) -> Table {
        let mut rest = self.own.clone();
        for field in &self.own.columns {
            if let Some(column) = self.novel_column(field) {
                self.table.columns.push(column);
                self.need(format!("add the column `{}`", field.name), Verdict::Now);
                remove_column(&mut rest, &field.name);
            }
        }
        for rule in Rule::all(self.own) {
            let text = rule.text();
            let is_known = self.applied().any(|(_, used)| used.rules.contains(&text));
            if is_known
                || Rule::all(self.actual)
                    .map(Rule::text)
                    .any(|existing| existing == text || existing.without_uniqueness() == text)
            {
                continue;
            }
            rule.remove_from(&mut rest);
            let takes_name = Rule::all(self.actual)
                .any(|existing| existing.name().is_some() && existing.name() == rule.name());
            let is_harmless =
                !rule.restricts() || self.applied().all(|(_, used)| self.leaves_null(used, rule));
            let verdict = if is_harmless && !takes_name {
                rule.add_to(&mut self.table);
                Verdict::Now
            } else {
                Verdict::refused(
                    "a later version doesn't have it; release it under a higher version number",
                )
            };
            self.note(format!("add the {text}"), verdict);
        }
        rest
    }

    /// Returns the column for a hotfix's new field, with a default if the later version's inserts
    /// need one. Returns `None` if the column isn't new or can't be added safely.
    fn novel_column(&self, field: &Column) -> Option<Column> {
        let is_known = self.actual.column(&field.name).is_some()
            || self.applied().any(|(_, used)| used.column(&field.name).is_some());
        // No column can be added during a table's rename, because the view with the new name
        // wouldn't include it.
        if is_known
            || field.fill.is_some()
            || field.renamed_from.is_some()
            || self.has_former_name()
        {
            return None;
        }
        let mut column = field.clone();
        if is_required(field) {
            column.default = Some(
                zero(field, &self.capacity(field))
                    .filter(|_| !is_constrained(self.own, &field.name))?,
            );
        }
        Some(column)
    }
}
