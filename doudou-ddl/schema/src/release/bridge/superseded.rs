//! Keeps an older version from migrating a table back after a later version has declared it
//! differently. A hotfix of the older version may only add columns, indexes and harmless
//! constraints.

use super::creation::create;
use super::state::TableDiff;
use super::{Bridge, Situation};
use crate::declared::{Column, Table};
use crate::is_required;
use crate::release::model::difference::{Difference, Verdict};
use crate::release::model::rule::{Rule, remove_column};
use crate::release::model::transition::{Action, Purpose, Task, Transition};
use crate::release::model::version::Version;

/// Decides on the struct `own` when the later version `successor` has declared its table
/// differently. The table stays as it is, except for a hotfix's additions and for repairs.
pub(super) fn superseded(
    situation: &Situation<'_>,
    own: &Table,
    actual: Option<&Table>,
    successor: &Version,
) -> Bridge {
    let Some(actual) = actual else { return create_for_hotfix(situation, own, successor) };

    // Start from the existing table, and plan only what undoes nothing.
    let mut diff = TableDiff::new(situation, own, actual);
    diff.table = Table { renamed_from: None, ..actual.clone() };
    let mut remainder =
        if situation.has_ancestor { diff.add_hotfix_additions() } else { own.clone() };
    diff.refuse_longer_rows();
    diff.repair_transitions();

    // Ignore the indexes and constraints that the later version or a running one declares too. If
    // one of them is missing, it was postponed, and not removed by the later version.
    for rule in Rule::all(own) {
        if diff.is_shared(rule, successor) {
            rule.remove_from(&mut remainder);
        }
    }

    // Compare the rest of the struct as usual, to learn whether this version can use the table. Of
    // the resulting work, only the repairs are done.
    let preview = TableDiff::new(situation, &remainder, actual).preview();
    let can_repair = diff.adopt_repairs(preview.tasks);

    let TableDiff { mut bridge, table, .. } = diff;
    if table != *actual || !bridge.tasks.is_empty() {
        bridge.tables.push(table);
    }
    bridge.keeps_undeclared = true;
    bridge.keeps_tables = true;
    report_differences(&mut bridge, own, successor, preview.differences, can_repair);
    bridge
}

/// Decides on a superseded struct that has no table. Only a hotfix may create it, and only if no
/// version has had it before.
fn create_for_hotfix(situation: &Situation<'_>, own: &Table, successor: &Version) -> Bridge {
    let versions = &situation.facts.records.versions;
    let has_existed =
        versions.iter().any(|version| version.was_applied() && version.table(own).is_some());

    let mut bridge = create(situation, own);
    if !situation.has_ancestor || has_existed {
        // The only difference is the table's creation.
        bridge.differences[0].verdict = undoing_refusal(successor);
    }
    bridge
}

/// Adds to `bridge` those of a preview's `differences` that matter although the table stays as it
/// is: repairs, changes that this version needs, and values that it can't read.
fn report_differences(
    bridge: &mut Bridge,
    own: &Table,
    successor: &Version,
    differences: Vec<Difference>,
    can_repair: bool,
) {
    let later = later_version(successor);
    let left =
        Verdict::Left(format!("the table has the form of {later}, and this version can use it"));

    let mut has_named_successor = false;
    for mut difference in differences {
        if difference.is_repair && can_repair {
            bridge.differences.push(difference);
        } else if difference.is_needed || difference.unreadable.is_some() {
            difference.verdict =
                if difference.is_needed { undoing_refusal(successor) } else { left.clone() };
            bridge.differences.push(difference);
            has_named_successor = true;
        }
    }

    if !has_named_successor {
        bridge.note(own, "the differences from this version's struct".to_owned(), left);
    }
}

fn undoing_refusal(successor: &Version) -> Verdict {
    let later = later_version(successor);
    Verdict::refused(format!(
        "this would undo a change for {later}; run that version, or release this code under a higher version number"
    ))
}

/// Describes `successor` for a message.
fn later_version(successor: &Version) -> String {
    if successor.service.is_empty() {
        "the later version that `doudou ddl sync` was run for".to_owned()
    } else {
        format!("the later version {}", successor.label())
    }
}

/// Returns the recorded hash of a backfill's expressions, or `None` for a rename.
fn expression_hash(transition: &Transition) -> Option<u32> {
    match transition.purpose {
        Purpose::Fill { hash, .. } => Some(hash),
        Purpose::Rename { .. } | Purpose::Alias { .. } => None,
    }
}

impl TableDiff<'_> {
    /// Whether `successor` or a running version declares this index or constraint too.
    fn is_shared(&self, rule: Rule<'_>, successor: &Version) -> bool {
        let text = rule.text();
        let running = self.applied().filter(|(version, _)| version.needed_for.is_some());
        let mut declarations = running.map(|(_, used)| used).chain(successor.table(self.own));
        declarations.any(|used| used.rules.contains(&text))
    }

    /// Plans those of `tasks` that recreate a missing view or backfill trigger with its recorded
    /// definition.
    ///
    /// Returns `false` if a later version has changed the backfill's expression, so that this
    /// version can't repair it.
    fn adopt_repairs(&mut self, tasks: Vec<Task>) -> bool {
        for task in tasks {
            let stored = self
                .transitions
                .iter()
                .copied()
                .find(|transition| transition.number == task.transition.number);
            let Some(stored) = stored else { continue };
            // `repair_transitions` has dealt with the triggers of column renames.
            if self.fault(stored).is_none() || stored.twin().is_some() {
                continue;
            }

            let has_same_expressions = expression_hash(stored) == expression_hash(&task.transition);
            match task.action {
                Action::Alias | Action::RepairFill { .. } if has_same_expressions => {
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
    fn add_hotfix_additions(&mut self) -> Table {
        let mut remainder = self.own.clone();
        for field in &self.own.columns {
            if let Some(column) = self.hotfix_column(field) {
                self.table.columns.push(column);
                self.need(format!("add the column `{}`", field.name), Verdict::Now);
                remove_column(&mut remainder, &field.name);
            }
        }

        for rule in Rule::all(self.own) {
            if self.is_new_rule(rule) {
                rule.remove_from(&mut remainder);
                self.add_hotfix_rule(rule);
            }
        }
        remainder
    }

    /// Whether no recorded version has declared an index or constraint, and the table lacks it.
    fn is_new_rule(&self, rule: Rule<'_>) -> bool {
        let text = rule.text();
        let is_recorded = self.applied().any(|(_, used)| used.rules.contains(&text));
        // A unique index also serves as a plain one on the same columns.
        let exists = Rule::all(self.actual)
            .map(Rule::text)
            .any(|existing| existing == text || existing.without_uniqueness() == text);
        !is_recorded && !exists
    }

    /// Adds a hotfix's new index or constraint. It is refused if it could reject another version's
    /// writes, or if an existing one has its name.
    fn add_hotfix_rule(&mut self, rule: Rule<'_>) {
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
        self.note(format!("add the {}", rule.text()), verdict);
    }

    /// Returns the column for a hotfix's new field, with a default if the later version's inserts
    /// need one. Returns `None` if the column isn't new or can't be added safely.
    fn hotfix_column(&self, field: &Column) -> Option<Column> {
        let is_known = self.actual.column(&field.name).is_some()
            || self.applied().any(|(_, used)| used.column(&field.name).is_some());
        let needs_transition = field.fill.is_some() || field.renamed_from.is_some();
        if is_known || needs_transition {
            return None;
        }

        // No column can be added during a table's rename, because the view with the new name
        // wouldn't include it.
        if self.has_former_name() {
            return None;
        }

        let mut column = field.clone();
        if is_required(field) {
            column.default = Some(self.temporary_default(field)?);
        }
        Some(column)
    }
}
