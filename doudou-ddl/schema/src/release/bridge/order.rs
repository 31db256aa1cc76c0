//! Puts the steps of a sync in order. A backfill runs after the backfills of the columns that it
//! reads. A change that would destroy its inputs, or constrain its column, runs after it.
//!
//! `survey::order` finds the destructive changes in a plan, and lists them in [`Late`]. This module
//! leaves them out when the pass is planned again.

use std::collections::BTreeSet;

use super::Bridge;
use super::state::TableDiff;
use crate::declared::{Column, ForeignKey, IndexKey, Table};
use crate::naming::TableKey;
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::expression::mentions;
use crate::release::model::rule::Rule;
use crate::release::model::transition::{Action, Task};

/// A field, as the key of its struct's table and its own name.
pub(crate) type Field = (TableKey, String);

/// The changes that a pass leaves to a later one, because a `fill` still reads what they destroy.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Late {
    /// Whether the tables without a struct stay. They stay together, because one may refer to
    /// another.
    pub(crate) table_drops: bool,
    /// The columns without a field that stay, each with the name of its struct's table.
    pub(crate) columns: BTreeSet<Field>,
    /// The structs whose tables keep their partitions.
    pub(crate) partitions: BTreeSet<TableKey>,
    /// The fields whose columns keep their definitions.
    pub(crate) values: BTreeSet<Field>,
    /// The fields whose columns keep their names too.
    pub(crate) names: BTreeSet<Field>,
    /// The structs whose tables keep their names.
    pub(crate) tables: BTreeSet<TableKey>,
}

impl Late {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The columns that a new foreign key can't refer to yet.
#[derive(Debug)]
pub(crate) enum Unready {
    /// A primary key or a unique index that is postponed.
    Key(TableKey, Vec<String>, Verdict),
    /// A column that gets its values, its type or its name only after this pass.
    Column(Field),
}

impl<'a> TableDiff<'a> {
    fn field(&self, name: &str) -> Field {
        (self.key(self.own), name.to_owned())
    }

    /// Returns `changed`, or else the present definition `old` if a `fill` must read that first.
    /// In that case, the column's changes move to the next pass. They follow the first `earlier`
    /// entries of the differences.
    pub(super) fn unless_late(&mut self, changed: Column, old: &Column, earlier: usize) -> Column {
        if !self.situation.late.values.contains(&self.field(&changed.name)) {
            return changed;
        }

        for difference in &mut self.bridge.differences[earlier..] {
            if difference.verdict == Verdict::Now {
                difference.verdict = Verdict::Next;
            }
        }

        let Column { name, renamed_from, .. } = changed;
        Column { name, renamed_from, renamed_labels: Vec::new(), ..old.clone() }
    }

    /// Whether the rename of a field's column waits, because a `fill` reads the old name.
    pub(super) fn keeps_old_name(&self, column: &str) -> bool {
        self.situation.late.names.contains(&self.field(column))
    }

    /// Whether the column of a field gets its values, its type or its name only after this pass.
    fn is_unready(&self, column: &str) -> bool {
        self.unfilled.contains(&column)
            || self.keeps_old_name(column)
            || self.situation.late.values.contains(&self.field(column))
    }

    /// Whether the table's rename waits, because a `fill` reads the old name.
    pub(super) fn keeps_old_table_name(&self) -> bool {
        self.situation.late.tables.contains(&self.key(self.own))
    }

    /// Whether a new index or constraint must wait for one of its columns, or for the table's
    /// rename, because its default name may contain the table's.
    pub(super) fn must_wait(&self, rule: Rule<'_>) -> bool {
        if self.keeps_old_table_name() {
            return true;
        }
        let mut unready = self.own.columns.iter().filter(|field| self.is_unready(&field.name));
        unready.any(|field| rule.uses(&field.name) || self.constrains_result_of(rule, &field.name))
    }

    /// Whether `rule` restricts a generated column that is computed from the column `input`.
    fn constrains_result_of(&self, rule: Rule<'_>, input: &str) -> bool {
        rule.restricts()
            && self
                .own
                .columns
                .iter()
                .any(|field| is_computed_from(field, input) && rule.uses(&field.name))
    }

    /// Keeps the parts of the table that depend on an unready column as they are. Call it when all
    /// fields have their columns.
    pub(super) fn hold_dependents(&mut self) {
        self.hold_primary_key();

        for field in &self.own.columns {
            let name = &field.name;
            if !self.is_unready(name) {
                continue;
            }

            self.bridge.unready.push(Unready::Column(self.field(name)));
            if self.own.partition_by.as_ref().is_some_and(|sql| mentions(sql, name)) {
                self.table.partition_by.clone_from(&self.actual.partition_by);
            }
            if self.keeps_old_name(name) {
                self.bridge.keeps_undeclared = true;
                self.hold_generated_columns(name);
            }
        }

        if self.situation.late.partitions.contains(&self.key(self.own)) {
            self.table.partition_by.clone_from(&self.actual.partition_by);
        }
    }

    /// Postpones the changes of the generated columns that read `input`, a name that no column has
    /// yet. An existing column keeps its definition, and a new one is left out.
    fn hold_generated_columns(&mut self, input: &str) {
        for column in std::mem::take(&mut self.table.columns) {
            if !is_computed_from(&column, input) {
                self.table.columns.push(column);
            } else if let Some(existing) = self.actual.column(&column.name) {
                self.table.columns.push(existing.clone());
            }
        }
    }

    /// Keeps the present primary key while a column of the new one isn't ready, or the table's
    /// rename waits.
    fn hold_primary_key(&mut self) {
        let own = self.own;
        let awaited = own.key_columns().find(|name| {
            let is_not_required_yet = is_nullable(&self.table, name) && !is_nullable(own, name);
            self.is_unready(name) || is_not_required_yet
        });
        let is_replaced = own.key_columns().ne(self.actual.key_columns());
        let awaits_table_name = is_replaced && self.keeps_old_table_name();
        if awaited.is_none() && !awaits_table_name {
            return;
        }

        let delay = awaited.and_then(|column| self.delay(&[], Some(column)));
        self.key_delay = Some(delay.unwrap_or(Verdict::Next));
        self.bridge.keeps_undeclared = true;
        self.restore_primary_key();

        // An auto-incremented column needs its key, so a new one is added only together with that.
        for field in &own.columns {
            if field.auto.is_some() && self.lacks_column_for(field) {
                self.table.columns.retain(|column| column.name != field.name);
                self.unfilled.push(&field.name);
            }
        }
    }

    /// Gives the planned table the existing primary key. Its columns keep their nullability and
    /// their counters, and the key follows their renames.
    fn restore_primary_key(&mut self) {
        let mut key = self.actual.primary_key.clone();
        for part in key.iter_mut().flat_map(|key| &mut key.parts) {
            let IndexKey::Column(name) = &mut part.key else { continue };
            let Some(existing) = self.actual.column(name) else { continue };

            let columns = &mut self.table.columns;
            let same_name = columns.iter().position(|column| column.name == *name);
            let renamed =
                columns.iter().position(|column| column.renamed_from.as_ref() == Some(name));
            let Some(position) = same_name.or(renamed) else { continue };

            let planned = &mut columns[position];
            planned.nullable = existing.nullable;
            planned.auto = existing.auto;
            name.clone_from(&planned.name);
        }
        self.table.primary_key = key;
    }

    /// Whether the drop of a column waits, because a `fill` reads it.
    pub(super) fn is_dropped_later(&self, column: &str) -> bool {
        self.situation.late.columns.contains(&self.field(column))
    }

    /// Keeps the indexes of the columns that are dropped later, because a `fill` may search them.
    /// Their other constraints are dropped now, so that they hold back no other change.
    pub(super) fn keep_late_indexes(&mut self) {
        for index in &self.actual.indexes {
            let has_late_column = index.columns().any(|name| self.is_dropped_later(name));
            let keeps_all_columns = index.columns().all(|name| self.table.column(name).is_some());
            let is_replaced = self.table.indexes.iter().any(|other| other.name == index.name);
            if has_late_column && keeps_all_columns && !is_replaced {
                self.table.indexes.push(index.clone());
            }
        }
    }

    /// Orders this table's tasks so that a column is backfilled before any task that reads it.
    pub(super) fn order_fills(&mut self) {
        let mut rest = std::mem::take(&mut self.bridge.tasks);
        while !rest.is_empty() {
            let next = next_task(&rest);
            self.bridge.tasks.push(rest.remove(next));
        }
    }
}

fn is_nullable(table: &Table, column: &str) -> bool {
    table.column(column).is_some_and(|column| column.nullable)
}

/// Whether `column` is generated by an expression that reads the column `input`.
fn is_computed_from(column: &Column, input: &str) -> bool {
    column.generated.as_ref().is_some_and(|generated| mentions(&generated.expression, input))
}

/// Whether `task` is known to read the column that `other` writes.
fn reads(task: &Task, other: &Task) -> bool {
    let column = &other.transition.target;
    if task.key != other.key {
        return task.reads(&other.key, &other.table.name, column);
    }
    // A `fill` may read its own column, but a task doesn't wait for itself.
    if task.transition.target == *column {
        return false;
    }

    match &task.action {
        Action::Fill(filling) | Action::RepairFill { filling, .. } => {
            filling.value.inputs.contains(column)
        }
        _ => task.transition.reads(column),
    }
}

/// Whether `task` must run after `other`.
fn follows(task: &Task, other: &Task) -> bool {
    if reads(task, other) {
        return true;
    }

    // A `fill` that may read any column, as through a view, runs after the backfills whose inputs
    // are known, except those that need its result.
    let writes_rows = matches!(other.action, Action::Copy | Action::Fill(_));
    task.reads_unnamed && !other.reads_unnamed && writes_rows && !reads(other, task)
}

/// Returns the position of the task to run next: the first that must follow no other. If the tasks
/// form a cycle, only their known reads count. If those form one too, the first task runs.
fn next_task(tasks: &[Task]) -> usize {
    first_independent(tasks, follows).or_else(|| first_independent(tasks, reads)).unwrap_or(0)
}

fn first_independent(tasks: &[Task], depends_on: fn(&Task, &Task) -> bool) -> Option<usize> {
    tasks.iter().position(|task| !tasks.iter().any(|other| depends_on(task, other)))
}

/// Orders the tasks of all tables. Those of one table stay together unless two tables read each
/// other.
pub(super) fn order_tables(tasks: &mut Vec<Task>) {
    let may_read_other_tables =
        tasks.iter().any(|task| task.subquery().is_some() || task.reads_unnamed);
    if !may_read_other_tables {
        return;
    }

    let mut rest = std::mem::take(tasks);
    while !rest.is_empty() {
        if let Some(table) = next_table(&rest) {
            tasks.extend(rest.extract_if(.., |task| task.key == table));
        } else {
            // The remaining tables read each other, so their tasks must alternate.
            let next = next_task(&rest);
            tasks.push(rest.remove(next));
        }
    }
}

/// Returns the first table of which no task must follow a task of another table.
fn next_table(tasks: &[Task]) -> Option<TableKey> {
    for tasks_of_table in tasks.chunk_by(|one, next| one.key == next.key) {
        let key = &tasks_of_table[0].key;
        let waits = tasks_of_table
            .iter()
            .any(|task| tasks.iter().any(|other| other.key != *key && follows(task, other)));
        if !waits {
            return Some(key.clone());
        }
    }
    None
}

/// Postpones each new foreign key whose referenced columns aren't ready.
pub(super) fn await_parents(facts: &Facts, bridge: &mut Bridge) {
    let naming = &facts.naming;
    let mut tables = std::mem::take(&mut bridge.tables);

    // The first match gives a foreign key its verdict. Postponed keys come before columns, because
    // only their verdicts name the versions that they wait for.
    bridge.unready.sort_by_key(|unready| matches!(unready, Unready::Column(_)));

    for unready in std::mem::take(&mut bridge.unready) {
        let verdict = match &unready {
            Unready::Key(.., verdict) => verdict,
            Unready::Column(_) => &Verdict::Next,
        };

        for table in &mut tables {
            let actual = facts.table_of(table);
            let postponed: Vec<_> = table
                .foreign_keys
                .extract_if(.., |key| awaits(facts, key, actual, &unready))
                .collect();

            for key in postponed {
                // Replace the verdict that the comparison of the table has given.
                let change = format!("add the {}", Rule::Foreign(&key).text());
                bridge.differences.retain(|other| {
                    other.change != change || naming.parse(&other.table) != naming.of(table)
                });
                bridge.note(table, change, verdict.clone());
            }
        }
    }
    bridge.tables = tables;
}

/// Whether a planned foreign key must wait for `unready`. `actual` is the existing form of its
/// table, if there is one.
fn awaits(facts: &Facts, key: &ForeignKey, actual: Option<&Table>, unready: &Unready) -> bool {
    match unready {
        Unready::Key(parent, columns, _) => {
            facts.naming.key(&key.parent) == *parent && key.references == *columns
        }
        Unready::Column((parent, column)) => {
            let mut existing = actual.into_iter().flat_map(|table| &table.foreign_keys);
            facts.naming.key(&key.parent) == *parent
                && key.references.contains(column)
                && !existing
                    .any(|old| old.columns == key.columns && old.references == key.references)
        }
    }
}
