//! Adds, validates, renames and drops checks and foreign keys.
//!
//! On a table with rows, a constraint is added as `NOT VALID` and validated after the commit.

use super::step::{Slot, Step};
use super::{Diff, State, pair_keys, unpaired_keys};
use crate::declared::names::KEPT_CHECK;
use crate::plan::options::KeyKind;
use crate::plan::{Change, Edit, Kept, Object, TableLock, Work};
use crate::postgres::expression::mentions;
use crate::postgres::model::{Check, ForeignKey, Oid, Placement, Reference, Table, write};
use crate::postgres::names::{LEFTOVER, identifier, range_check};

/// Returns a step with one clause of `ALTER TABLE`.
fn alter(table: &Table, slot: Slot, clause: &str, change: Change) -> Step {
    Step::new(slot, format!("ALTER TABLE {} {clause}", table.name), [change])
}

/// Returns the step that checks the existing rows against a `NOT VALID` constraint.
pub(super) fn validate(table: &Table, slot: Slot, name: &str, change: Change) -> Step {
    let step = alter(table, slot, &format!("VALIDATE CONSTRAINT {}", identifier(name)), change);
    step.lock(TableLock::ShareUpdateExclusive).work(Work::Scan)
}

/// Returns `ADD CONSTRAINT …`. With `is_valid`, the server checks the existing rows at once.
fn add_clause(name: &str, definition: &str, is_valid: bool) -> String {
    let validity = if is_valid { "" } else { " NOT VALID" };
    format!("ADD CONSTRAINT {} {definition}{validity}", identifier(name))
}

/// Returns the change for the validation of a constraint.
fn validation(object: Object<&str>) -> Change {
    Change::new(object, Edit::Add("validated".into()))
}

/// Whether a wanted check or foreign key has the name.
fn is_wanted(table: &Table, name: &str) -> bool {
    table.checks.iter().any(|check| check.name == name)
        || table.foreign_keys.iter().any(|foreign_key| foreign_key.name == name)
}

impl Diff<'_> {
    /// Whether a table's constraints can be renamed. On Citus they must be added again.
    fn renames_constraints(&self, at: usize) -> bool {
        let cluster = &self.compared.catalog.cluster;
        self.existing_table(at)
            .is_none_or(|old| *cluster.placement(&old.stored) == Placement::Plain)
    }

    /// Renames a check or a foreign key, unless it has its wanted name already.
    fn rename_constraint(
        &mut self,
        at: usize,
        object: Object<&str>,
        oid: Oid,
        from: &str,
        to: &str,
    ) {
        if from == to {
            return;
        }

        let table = self.wanted_table(at);
        let rename = |slot: Slot, from: &str, to: &str| {
            let clause = format!("RENAME CONSTRAINT {} TO {}", identifier(from), identifier(to));
            let edit = Edit::replace(format!("`{from}`"), format!("`{to}`"));
            let renamed = Change { follows_rename: true, ..Change::new(object, edit) };
            alter(table, slot, &clause, renamed)
        };
        if is_wanted(table, from) {
            // Another constraint needs the old name, so that is freed before any is given.
            let spare = format!("{LEFTOVER}{oid}");
            self.add(at, rename(Slot::MoveAway, from, &spare));
            self.add(at, rename(Slot::RenameKeys, &spare, to));
        } else {
            self.add(at, rename(Slot::RenameKeys, from, to));
        }
    }

    /// Drops the existing checks of a table that no wanted one can use, and then adds, renames or
    /// validates each wanted one.
    pub(super) fn plan_checks(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let existing = old.map_or(&[][..], |old| &old.checks);
        let reusable = |new: &Check, old: &Check| self.can_reuse_check(at, new, old);
        let same_name = |new: &Check, old: &Check| new.name == old.name && reusable(new, old);
        let sources = pair_keys(&new.checks, existing, &[&same_name, &reusable]);

        for check in unpaired_keys(existing, &sources) {
            self.drop_check(at, check);
        }
        for (check, source) in new.checks.iter().zip(sources) {
            match source {
                Some(position) => self.reuse_check(at, check, &existing[position]),
                None => self.add_check(at, check),
            }
        }
    }

    /// Whether the existing check `old` can serve as `new`. A check on a converted column can't:
    /// adding it again counts the rows that would fail it.
    fn can_reuse_check(&self, at: usize, new: &Check, old: &Check) -> bool {
        let state = &self.states[at];
        let mut changed_columns = state.dropped.iter().chain(&state.converted);
        new.is_like(old)
            && (new.name == old.name || self.renames_constraints(at))
            && !changed_columns.any(|column| mentions(&old.condition.text, column))
    }

    /// Renames and validates the existing check `old`, as far as `new` asks for it.
    fn reuse_check(&mut self, at: usize, new: &Check, old: &Check) {
        let table = self.wanted_table(at);
        let object = Object::Check(Some(&*new.name));
        self.rename_constraint(at, object, old.oid, &old.name, &new.name);

        if new.is_valid && !old.is_valid {
            let validated = self.with_failing(at, validation(object), new);
            self.add(at, validate(table, Slot::ValidateChecks, &new.name, validated));
        }
    }

    /// Adds a wanted check. On a table that stays in use, it is validated after the commit.
    fn add_check(&mut self, at: usize, check: &Check) {
        let (table, old) = self.pair(at);
        // A new table gets its valid checks from its `CREATE TABLE`.
        if old.is_none() && check.is_valid {
            return;
        }

        let object = Object::Check(Some(&*check.name));
        let mut added = Change::new(object, Edit::Add(check.condition.text.clone()));
        if check.is_valid {
            added = self.with_failing(at, added, check);
        }

        let validates_at_once = check.is_valid && !self.is_online(at);
        let clause = add_clause(&check.name, &write::check(check), validates_at_once);
        let work = if validates_at_once { Work::Scan } else { Work::None };
        self.add(at, alter(table, Slot::Tables, &clause, added).work(work));

        if check.is_valid && !validates_at_once {
            self.add(at, validate(table, Slot::ValidateChecks, &check.name, validation(object)));
        }
    }

    /// Drops an existing check that no wanted one reuses, unless it is undeclared and such objects
    /// are kept.
    fn drop_check(&mut self, at: usize, check: &Check) {
        let (new, Some(old)) = self.pair(at) else { return };
        let name = &check.name;

        // doudou adds temporary checks, and those that keep a column in the range of its field.
        let is_generated = name.starts_with(LEFTOVER)
            || name.starts_with(KEPT_CHECK)
            || old
                .columns
                .iter()
                .any(|column| *name == range_check(&old.stored.name, &column.stored));
        let loses_column =
            self.states[at].dropped.iter().any(|column| mentions(&check.condition.text, column));
        if self.options.keep_undeclared && !is_generated && !loses_column && !is_wanted(new, name) {
            self.keep(&new.name, Kept::undeclared("check", name));
            return;
        }

        let removed =
            Change::new(Object::Check(Some(name)), Edit::Drop(check.condition.text.clone()));
        let clause = format!("DROP CONSTRAINT {}", identifier(name));
        self.add(at, alter(new, Slot::DropKeys, &clause, removed));
    }

    /// Whether a column on either side of a key is dropped, moved or gets other values.
    fn is_disturbed(&self, at: usize, reference: &Reference) -> bool {
        if self.changes_any_column(at, &reference.columns) {
            return true;
        }
        let Some(&parent) = self.positions.get(&reference.parent) else { return false };
        self.changes_any_column(parent, &reference.references)
    }

    /// Whether a table moves to the workers of Citus, or one of `columns` is dropped or converted.
    fn changes_any_column(&self, at: usize, columns: &[String]) -> bool {
        let State { dropped, retyped, converted, .. } = &self.states[at];
        self.moved.contains(&at)
            || columns.iter().any(|name| {
                dropped.contains(name) || retyped.contains(name) || converted.contains(name)
            })
    }

    /// Whether a key must wait for the unique indexes of its parent.
    fn is_late(&self, reference: &Reference) -> bool {
        self.positions
            .get(&reference.parent)
            .is_some_and(|parent| self.states[*parent].has_late_keys)
    }

    /// Drops the existing foreign keys of a table that no wanted one can use, and then adds, renames
    /// or validates each wanted one.
    pub(super) fn plan_foreign_keys(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let existing = old.map_or(&[][..], |old| &old.foreign_keys);
        let reusable =
            |new: &ForeignKey, old: &ForeignKey| self.can_reuse_foreign_key(at, new, old);
        let same_name =
            |new: &ForeignKey, old: &ForeignKey| new.name == old.name && reusable(new, old);
        let sources = pair_keys(&new.foreign_keys, existing, &[&same_name, &reusable]);

        let mut added_keys = Vec::new();
        for (key, source) in new.foreign_keys.iter().zip(&sources) {
            if source.is_none() {
                added_keys.push(key);
            }
        }
        for key in unpaired_keys(existing, &sources) {
            let columns = &key.reference.columns;
            let successor = added_keys.iter().find(|added| added.reference.columns == *columns);
            self.drop_or_keep_foreign_key(at, key, successor.copied());
        }

        for (key, source) in new.foreign_keys.iter().zip(sources) {
            match source {
                Some(position) => self.reuse_foreign_key(at, key, &existing[position]),
                None => self.add_foreign_key(at, key),
            }
        }
    }

    /// Whether the existing key `old` can serve as `new`. It can't outlive the unique index of the
    /// parent on which it depends.
    fn can_reuse_foreign_key(&self, at: usize, new: &ForeignKey, old: &ForeignKey) -> bool {
        new.reference == old.reference
            && (new.name == old.name || self.renames_constraints(at))
            && !self.is_disturbed(at, &old.reference)
            && !self.dropped_indexes.contains_key(&old.index)
    }

    /// Renames and validates the existing key `old`, as far as `new` asks for it.
    fn reuse_foreign_key(&mut self, at: usize, new: &ForeignKey, old: &ForeignKey) {
        let table = self.wanted_table(at);
        let object = Object::ForeignKey(&*new.name);
        self.rename_constraint(at, object, old.oid, &old.name, &new.name);

        if new.is_valid && !old.is_valid {
            let validated = self.with_orphans(at, validation(object), &new.reference);
            self.add(at, validate(table, Slot::ValidateForeignKeys, &new.name, validated));
        }
    }

    /// Drops an existing key that no wanted one reuses, unless it is undeclared and such objects are
    /// kept. `successor` is a key that the plan adds on the same columns.
    fn drop_or_keep_foreign_key(
        &mut self,
        at: usize,
        key: &ForeignKey,
        successor: Option<&ForeignKey>,
    ) {
        let (new, old) = self.pair(at);
        let columns = &key.reference.columns;

        let loses_column = columns.iter().any(|name| self.states[at].dropped.contains(name));
        let uses = |name: &str| columns.iter().any(|column| column == name);
        let is_replaced = successor.is_some()
            || self.options.replaces(&self.key(&new.name), KeyKind::Foreign, uses);
        if self.options.keep_undeclared
            && !loses_column
            && !is_wanted(new, &key.name)
            && !is_replaced
        {
            self.keep(&new.name, Kept::undeclared("foreign key", &key.name));
            return;
        }

        let waits = successor.is_some_and(|successor| self.waits_for_successor(at, key, successor));
        let slot = if waits { Slot::LateDropForeignKeys } else { Slot::DropForeignKeys };
        self.drop_foreign_key(old.unwrap_or(new), key, slot);
    }

    /// Whether an existing key stays until the second transaction, so that the rows are never without
    /// a key. It does if its successor comes only then, and no earlier step needs it gone.
    fn waits_for_successor(&self, at: usize, key: &ForeignKey, successor: &ForeignKey) -> bool {
        let must_free_name =
            successor.name != key.name && is_wanted(self.wanted_table(at), &key.name);
        let loses_index_early = self.dropped_indexes.get(&key.index) == Some(&Slot::DropKeys);
        // A parent that isn't wanted may be dropped in the first transaction.
        let is_parent_wanted = self.positions.contains_key(&key.reference.parent);

        self.is_late(&successor.reference)
            && is_parent_wanted
            && !must_free_name
            && !loses_index_early
            && !self.is_disturbed(at, &key.reference)
    }

    /// Drops a key of the existing `table`. The statement locks the referenced table too.
    pub(super) fn drop_foreign_key(&mut self, table: &Table, key: &ForeignKey, slot: Slot) {
        let summary = format!("to `{}`", self.label(&key.reference.parent));
        let removed = Change::new(Object::ForeignKey(&key.name), Edit::Drop(summary));
        let clause = format!("DROP CONSTRAINT {}", identifier(&key.name));
        let mut step = alter(table, slot, &clause, removed);
        step.tables.extend(self.existing_oid(&key.reference.parent));
        self.add_on(table, step);
    }

    /// Adds a wanted key. On a table that stays in use, it is validated after the commit.
    fn add_foreign_key(&mut self, at: usize, key: &ForeignKey) {
        let table = self.wanted_table(at);
        let reference = &key.reference;
        let object = Object::ForeignKey(&*key.name);

        let summary = format!("to `{}`", self.label(&reference.parent));
        let mut added = Change::new(object, Edit::Add(summary));
        if key.is_valid {
            added = self.with_orphans(at, added, reference);
        }

        let validates_later = self.validates_key_later(at, reference);
        let validates_at_once = key.is_valid && !validates_later;
        let slot = if !self.moved.is_empty() {
            Slot::RestoreForeignKeys
        } else if self.is_late(reference) {
            Slot::LateForeignKeys
        } else {
            Slot::ForeignKeys
        };

        let clause = add_clause(&key.name, &write::reference(reference), validates_at_once);
        let work = if validates_at_once { Work::Scan } else { Work::None };
        let mut step =
            alter(table, slot, &clause, added).lock(TableLock::ShareRowExclusive).work(work);
        step.tables.extend(self.existing_oid(&reference.parent));
        self.add(at, step);

        if key.is_valid && validates_later {
            self.add(at, validate(table, Slot::ValidateForeignKeys, &key.name, validation(object)));
        }
    }

    /// Whether the rows are checked against a new foreign key in a statement of its own, which
    /// doesn't block writes.
    fn validates_key_later(&mut self, at: usize, reference: &Reference) -> bool {
        let (table, old) = self.pair(at);
        // Before version 18, a partitioned table can't have a `NOT VALID` key.
        if table.partition_key.is_some() && self.compared.version < 18 {
            return false;
        }
        // A late key comes after the first transaction, so a long lock in that one doesn't matter.
        if self.is_late(reference) {
            return old.is_some_and(|old| self.has_rows(old));
        }
        self.is_online(at)
    }
}
