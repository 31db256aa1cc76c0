//! The state and the helper methods for comparing one struct with its existing table.

use super::{Bridge, ObstacleKey, Role, Situation};
use crate::Kind;
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::dialect::Health;
use crate::naming::TableKey;
use crate::release::model::difference::{Difference, Verdict, cost};
use crate::release::model::reads::Reads;
use crate::release::model::transition::{Action, Stage, Task, Transition};
use crate::release::model::usage::{ColumnUse, TableUse};
use crate::release::model::version::Version;
use crate::storage::Storage as _;

/// The comparison of one struct (`own`) with its existing table (`actual`). The sibling modules add
/// the methods for each kind of change.
pub(super) struct TableDiff<'a> {
    pub(super) situation: &'a Situation<'a>,
    pub(super) own: &'a Table,
    pub(super) actual: &'a Table,
    /// The other running versions that use the table, each with its declaration of it.
    pub(super) users: Vec<(&'a Version, &'a TableUse)>,
    pub(super) transitions: Vec<&'a Transition>,
    /// The definition that the table gets in this pass. It is built up during the comparison.
    pub(super) table: Table,
    /// The columns that are backfilled only after this pass's statements have run.
    pub(super) unfilled: Vec<&'a str>,
    /// The reason why the table keeps its present primary key in this pass, if it does.
    pub(super) key_delay: Option<Verdict>,
    /// Whether a later version has declared the table differently.
    pub(super) is_superseded: bool,
    pub(super) bridge: Bridge,
}

impl<'a> TableDiff<'a> {
    /// Begins the comparison. The planned table is the struct, still without any column.
    pub(super) fn new(situation: &'a Situation<'a>, own: &'a Table, actual: &'a Table) -> Self {
        let users =
            situation.running.iter().filter_map(|version| Some((*version, version.table(own)?)));
        Self {
            situation,
            own,
            actual,
            users: users.collect(),
            transitions: situation.facts.transitions_of(own, actual),
            table: Table { columns: Vec::new(), ..own.clone() },
            unfilled: Vec::new(),
            key_delay: None,
            is_superseded: false,
            bridge: Bridge::default(),
        }
    }

    /// Returns the running versions whose declaration of `column` satisfies `test`. The test gets
    /// `None` for a version that uses the table but lacks the column.
    pub(super) fn users(
        &self,
        column: &str,
        test: impl Fn(Option<&ColumnUse>) -> bool,
    ) -> Vec<&'a Version> {
        self.having(|used| test(used.column(column)))
    }

    /// Returns the running versions whose declaration of the table satisfies `test`.
    pub(super) fn having(&self, test: impl Fn(&TableUse) -> bool) -> Vec<&'a Version> {
        self.users.iter().filter(|(_, used)| test(used)).map(|(version, _)| *version).collect()
    }

    /// Returns the versions and external readers that use `column`, which therefore can't be
    /// dropped or renamed in place.
    pub(super) fn readers(&self, column: &str) -> Vec<&'a Version> {
        let mut readers = self.situation.readers.clone();
        readers.retain(|version| {
            version.table(self.own).is_some_and(|used| used.column(column).is_some())
        });
        readers
    }

    /// Returns the running versions and the external readers that use `column`.
    pub(super) fn users_and_external_readers(&self, column: &str) -> Vec<&'a Version> {
        let users = self.users(column, |used| used.is_some());
        let external_readers =
            self.readers(column).into_iter().filter(|version| version.is_reader());
        users.into_iter().chain(external_readers).collect()
    }

    /// Returns all recorded versions that have used the table, running or not, each with its
    /// declaration of it.
    pub(super) fn applied(&self) -> impl Iterator<Item = (&'a Version, &'a TableUse)> {
        let versions =
            self.situation.facts.records.versions.iter().filter(|version| version.was_applied());
        versions.filter_map(|version| Some((version, version.table(self.own)?)))
    }

    /// Whether a field of the struct has this column name, either as its own or in its
    /// `rename_from`.
    pub(super) fn is_declared(&self, name: &str) -> bool {
        self.own
            .columns
            .iter()
            .any(|field| field.name == name || field.renamed_from.as_deref() == Some(name))
    }

    /// Whether the existing table has no column for a field, under its name or its `rename_from`.
    pub(super) fn lacks_column_for(&self, field: &Column) -> bool {
        let mut names = field.renamed_from.iter().chain([&field.name]);
        names.all(|name| self.actual.column(name).is_none())
    }

    /// Returns the key of the struct, of its existing table or of the planned one. They differ during
    /// a rename.
    pub(super) fn key(&self, table: &Table) -> TableKey {
        self.situation.facts.naming.of(table)
    }

    /// Whether the existing table still has a former name of the struct.
    pub(super) fn has_former_name(&self) -> bool {
        self.key(self.actual) != self.key(self.own)
    }

    pub(super) fn kind(&self) -> Kind {
        self.situation.facts.kind
    }

    /// Returns the cost of validating a new constraint on this database: a copy or a scan of the
    /// table.
    pub(super) fn validation_cost(&self) -> &'static str {
        if self.kind().alters_by_copy() { cost::COPIES } else { cost::SCANS }
    }

    /// Returns the table's recorded transitions, and the transitions of the tasks planned in this pass.
    pub(super) fn all_transitions(&self) -> impl Iterator<Item = &Transition> {
        self.transitions
            .iter()
            .copied()
            .chain(self.bridge.tasks.iter().map(|task| &task.transition))
    }

    /// Returns the recorded transition (a rename or a backfill) that writes `column`.
    pub(super) fn transition(&self, column: &str) -> Option<&'a Transition> {
        self.transitions.iter().copied().find(|transition| transition.writes(column))
    }

    /// Returns the name of a column or, during an unfinished rename, both its old and its new name.
    pub(super) fn names(&self, column: &str) -> Vec<String> {
        for transition in &self.transitions {
            let Some(old) = transition.twin() else { continue };
            let new = transition.target.as_str();
            if old == column || new == column {
                return vec![old.to_owned(), new.to_owned()];
            }
        }
        vec![column.to_owned()]
    }

    /// Returns `column`, followed by the columns that replace it in other versions and that this
    /// struct lacks. A trigger copies values between them in both directions.
    pub(super) fn with_heirs(&self, column: &str) -> Vec<String> {
        let mut names = vec![column.to_owned()];
        for transition in &self.transitions {
            let is_active = !matches!(transition.stage, Stage::Abandoned | Stage::Closed);
            let replaces_column = transition.twin() == Some(column)
                || transition.down.iter().any(|old| old == column);
            if is_active && replaces_column && !self.is_declared(&transition.target) {
                names.push(transition.target.clone());
            }
        }
        names
    }

    /// Returns the values that a column or field of this table can hold.
    pub(super) fn capacity(&self, column: &Column) -> Capacity {
        self.kind().capacity(self.own, column)
    }

    /// Returns the reason why `column` can't get a stricter definition yet, or `None` if it can.
    ///
    /// Without a column, it answers for the table's keys. The reasons are the versions in
    /// `needing`, unfinished migration steps, and a refusal earlier in this sync.
    pub(super) fn delay(&self, needing: &[&Version], column: Option<&str>) -> Option<Verdict> {
        self.delay_of(&ObstacleKey::new(self.key(&self.table), column), needing)
    }

    /// Like [`delay`](Self::delay), for any part of the table.
    pub(super) fn delay_of(&self, part: &ObstacleKey, needing: &[&Version]) -> Option<Verdict> {
        if let Some(waits) = Verdict::waits(needing) {
            return Some(waits);
        }
        if self.situation.has_steps {
            return Some(Verdict::Next);
        }
        let reason = self.situation.obstacles.get(part)?;
        Some(Verdict::Left(reason.clone()))
    }

    /// Like [`delay`](Self::delay), for a change that might undo a newer version's migration. A
    /// service that doesn't record its version never makes such a change.
    pub(super) fn delay_undoing(&self, needing: &[&Version], column: &str) -> Option<Verdict> {
        if let Some(verdict) = self.delay(needing, Some(column)) {
            return Some(verdict);
        }
        if self.situation.role == Role::Unrecorded {
            let reason = "a newer version may need the current definition";
            return Some(Verdict::Left(reason.to_owned()));
        }
        None
    }

    /// Adds a change to the differences, marked as one that this version can work without.
    pub(super) fn note(&mut self, change: String, verdict: Verdict) -> &mut Difference {
        self.bridge.note(self.own, change, verdict)
    }

    /// Adds a postponed change, with the warning that the current settings apply to this version
    /// too until it is made.
    pub(super) fn postpone(&mut self, change: String, waits: Verdict) -> &mut Difference {
        let difference = self.note(change, waits);
        difference.caution =
            Some("until then, the current settings apply to this version too".to_owned());
        difference
    }

    /// Adds a change to the differences, marked as one that this version can't work without.
    pub(super) fn need(&mut self, change: String, verdict: Verdict) -> &mut Difference {
        let difference = self.note(change, verdict);
        difference.is_needed = true;
        difference
    }

    /// Adds a task, which carries out `action` on a transition after the pass's statements.
    pub(super) fn plan(&mut self, transition: Transition, action: Action) {
        let precedes = self.dependent_trigger(&transition);
        let reads_unnamed = match &action {
            Action::Fill(filling) => {
                let table_names = [&*self.own.name, &*self.actual.name];
                Reads::new(&filling.value.sql, table_names, &self.situation.facts.code)
                    .has_unnamed()
            }
            _ => false,
        };

        self.bridge.tasks.push(Task {
            table: self.table.full_name(),
            key: self.key(&self.table),
            transition,
            action,
            precedes,
            reads_unnamed,
        });
    }

    /// Returns the name of an existing trigger of a later transition that reads the column of the
    /// open `transition`. If the trigger of `transition` is recreated, it must still fire first.
    fn dependent_trigger(&self, transition: &Transition) -> Option<String> {
        if transition.stage != Stage::Open {
            return None;
        }
        for later in &self.transitions {
            let depends_on_it = later.number > transition.number && later.reads(&transition.target);
            let trigger_exists = later.has_trigger
                && later.stage == Stage::Open
                && self.fault(later) != Some(Health::Lost);
            if depends_on_it && trigger_exists {
                return Some(later.name());
            }
        }
        None
    }
}

/// Copies a column, makes the copy nullable and removes its default, so that `NULL` marks the rows
/// which haven't been backfilled.
pub(super) fn blank(column: &Column) -> Column {
    Column { nullable: true, default: None, renamed_from: None, ..column.clone() }
}

/// Copies the type of `other` to `column`.
pub(super) fn retype(column: &mut Column, other: &Column) {
    column.ty.clone_from(&other.ty);
    column.sql_type.clone_from(&other.sql_type);
    column.unsigned = other.unsigned;
    column.zerofill = other.zerofill;
}
