//! Puts the steps of a sync in order: a backfill follows those that it reads, and whatever would
//! destroy its sources or constrain its column follows it.
//!
//! `survey::order` finds the destructive changes in a plan. This module leaves them out of the next.

use std::collections::BTreeSet;

use super::Bridge;
use super::state::TableDiff;
use crate::declared::{Column, IndexKey, Table};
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
    /// Whether the tables without a struct stay. One alone can't, because it may refer to others.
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
    /// A column that lacks its values or its name.
    Column(Field),
}

impl<'a> TableDiff<'a> {
    fn field(&self, name: &str) -> Field {
        (self.key(self.own), name.to_owned())
    }

    /// Returns `changed`, or else the present definition `old` if a `fill` must read that first.
    /// `known` is the number of differences before those of this column.
    pub(super) fn unless_late(&mut self, changed: Column, old: &Column, known: usize) -> Column {
        if !self.situation.late.values.contains(&self.field(&changed.name)) {
            return changed;
        }
        let differences = self.bridge.differences[known..].iter_mut();
        for difference in differences.filter(|difference| difference.verdict == Verdict::Now) {
            difference.verdict = Verdict::Next;
        }
        let Column { name, renamed_from, .. } = changed;
        Column { name, renamed_from, renamed_labels: Vec::new(), ..old.clone() }
    }

    pub(super) fn keeps_old_name(&self, column: &str) -> bool {
        self.situation.late.names.contains(&self.field(column))
    }

    /// Whether the column of a field gets its values, its type or its name only after this pass.
    fn is_unready(&self, column: &str) -> bool {
        self.unfilled.contains(&column)
            || self.keeps_old_name(column)
            || self.situation.late.values.contains(&self.field(column))
    }

    pub(super) fn keeps_old_table_name(&self) -> bool {
        self.situation.late.tables.contains(&self.key(self.own))
    }

    /// Whether a new index or constraint must wait for one of its columns, or for the table's new
    /// name, from which it may get its own.
    pub(super) fn must_wait(&self, rule: Rule<'_>) -> bool {
        if self.keeps_old_table_name() {
            return true;
        }
        let fields = || self.own.columns.iter();
        let is_computed_from = |field: &Column, input: &Column| {
            let expression = field.generated.as_ref().map(|generated| &generated.expression);
            rule.restricts() && expression.is_some_and(|sql| mentions(sql, &input.name))
        };
        fields().filter(|field| self.is_unready(&field.name)).any(|unready| {
            rule.uses(&unready.name)
                || fields().any(|field| is_computed_from(field, unready) && rule.uses(&field.name))
        })
    }

    /// Keeps the parts of the table that depend on an unready column as they are. Call it when all
    /// fields have their columns.
    pub(super) fn hold_dependents(&mut self) {
        self.hold_primary_key();
        for field in &self.own.columns {
            if !self.is_unready(&field.name) {
                continue;
            }
            self.bridge.unready.push(Unready::Column(self.field(&field.name)));
            let uses_it = |sql: &String| mentions(sql, &field.name);
            if self.own.partition_by.iter().any(uses_it) {
                self.table.partition_by.clone_from(&self.actual.partition_by);
            }
            if !self.keeps_old_name(&field.name) {
                continue;
            }
            self.bridge.keeps_undeclared = true;
            let columns = std::mem::take(&mut self.table.columns).into_iter();
            let columns = columns.filter_map(|column| match &column.generated {
                Some(generated) if uses_it(&generated.expression) => {
                    self.actual.column(&column.name).cloned()
                }
                _ => Some(column),
            });
            self.table.columns = columns.collect();
        }
        if self.situation.late.partitions.contains(&self.key(self.own)) {
            self.table.partition_by.clone_from(&self.actual.partition_by);
        }
    }

    /// Keeps the present primary key while a column of the new one isn't ready.
    fn hold_primary_key(&mut self) {
        let is_unready = |name: &&str| {
            let is_nullable =
                |table: &Table| table.column(name).is_some_and(|column| column.nullable);
            self.is_unready(name) || is_nullable(&self.table) && !is_nullable(self.own)
        };
        let awaited = self.own.key_columns().find(is_unready);
        let is_replaced = self.own.key_columns().ne(self.actual.key_columns());
        if awaited.is_none() && !(self.keeps_old_table_name() && is_replaced) {
            return;
        }
        let delay = awaited.and_then(|column| self.delay(&[], Some(column)));
        self.key_delay = Some(delay.unwrap_or(Verdict::Next));
        self.bridge.keeps_undeclared = true;
        let mut key = self.actual.primary_key.clone();
        for part in key.iter_mut().flat_map(|key| &mut key.parts) {
            let IndexKey::Column(name) = &mut part.key else { continue };
            let Some(old) = self.actual.column(name) else { continue };
            let columns = &mut self.table.columns;
            let renamed =
                columns.iter().position(|column| column.renamed_from.as_ref() == Some(name));
            let at = columns.iter().position(|column| column.name == *name).or(renamed);
            if let Some(column) = at.map(|at| &mut columns[at]) {
                column.nullable = old.nullable;
                column.auto = old.auto;
                name.clone_from(&column.name);
            }
        }
        self.table.primary_key = key;
        // A counter needs its key.
        for field in self.own.columns.iter().filter(|field| field.auto.is_some()) {
            let mut names = field.renamed_from.iter().chain([&field.name]);
            if names.all(|name| self.actual.column(name).is_none()) {
                self.table.columns.retain(|column| column.name != field.name);
                self.unfilled.push(&field.name);
            }
        }
    }

    pub(super) fn is_dropped_later(&self, column: &str) -> bool {
        self.situation.late.columns.contains(&self.field(column))
    }

    /// Keeps the indexes of the columns that are dropped later, because a `fill` may search them.
    /// Their other rules go now, so that they hold back no other change.
    pub(super) fn keep_late_indexes(&mut self) {
        for index in &self.actual.indexes {
            let is_late = |name| self.is_dropped_later(name);
            let is_replaced = self.table.indexes.iter().any(|other| other.name == index.name);
            if index.columns().any(is_late)
                && !is_replaced
                && index.columns().all(|name| self.table.column(name).is_some())
            {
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

/// Whether `task` is known to read the column that `other` writes.
fn reads(task: &Task, other: &Task) -> bool {
    let column = &other.transition.target;
    match &task.action {
        _ if task.key != other.key => task.reads(&other.key, &other.table.name, column),
        _ if task.transition.target == *column => false,
        Action::Fill(filling) | Action::RepairFill { filling, .. } => {
            filling.value.inputs.contains(column)
        }
        _ => task.transition.reads(column),
    }
}

/// Whether `task` must run after `other`.
fn follows(task: &Task, other: &Task) -> bool {
    let writes_rows = matches!(other.action, Action::Copy | Action::Fill(_));
    reads(task, other)
        || task.reads_unnamed && !other.reads_unnamed && writes_rows && !reads(other, task)
}

/// Returns the position of the first task that follows no other. In a cycle, the known reads decide.
fn next_task(tasks: &[Task]) -> usize {
    let first = |waits: fn(&Task, &Task) -> bool| {
        tasks.iter().position(|task| !tasks.iter().any(|other| waits(task, other)))
    };
    first(follows).or_else(|| first(reads)).unwrap_or(0)
}

/// Orders the tasks of all tables. Those of one table stay together unless two tables read each
/// other.
pub(super) fn order_tables(tasks: &mut Vec<Task>) {
    if tasks.iter().all(|task| task.subquery().is_none() && !task.reads_unnamed) {
        return;
    }
    let mut rest = std::mem::take(tasks);
    while !rest.is_empty() {
        let waits =
            |task: &Task| rest.iter().any(|other| other.key != task.key && follows(task, other));
        let mut tables = rest.chunk_by(|one, next| one.key == next.key);
        match tables.find(|own| !own.iter().any(waits)).map(|own| own[0].key.clone()) {
            Some(table) => tasks.extend(rest.extract_if(.., |task| task.key == table)),
            None => tasks.push(rest.remove(next_task(&rest))),
        }
    }
}

/// Postpones each new foreign key whose referenced columns aren't ready.
pub(super) fn await_parents(facts: &Facts, bridge: &mut Bridge) {
    let mut tables = std::mem::take(&mut bridge.tables);
    // A key knows which versions it waits for, so its verdict comes first.
    bridge.unready.sort_by_key(|unready| matches!(unready, Unready::Column(_)));
    for unready in std::mem::take(&mut bridge.unready) {
        for table in &mut tables {
            let existing = facts.table_of(table).map_or(&[][..], |actual| &actual.foreign_keys);
            let keys = table.foreign_keys.extract_if(.., |key| match &unready {
                Unready::Key(parent, columns, _) => {
                    facts.naming.key(&key.parent) == *parent && key.references == *columns
                }
                Unready::Column((parent, column)) => {
                    let mut same = existing.iter().filter(|old| old.columns == key.columns);
                    facts.naming.key(&key.parent) == *parent
                        && key.references.contains(column)
                        && !same.any(|old| old.references == key.references)
                }
            });
            let verdict = match &unready {
                Unready::Key(.., verdict) => verdict,
                Unready::Column(_) => &Verdict::Next,
            };
            for key in keys.collect::<Vec<_>>() {
                let change = format!("add the {}", Rule::Foreign(&key).text());
                bridge.differences.retain(|other| {
                    other.change != change
                        || facts.naming.parse(&other.table) != facts.naming.of(table)
                });
                bridge.note(table, change, verdict.clone());
            }
        }
    }
    bridge.tables = tables;
}
