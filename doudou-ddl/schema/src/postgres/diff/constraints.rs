//! Adds, validates, renames and drops checks and foreign keys.
//!
//! On a table with rows, a constraint is added as `NOT VALID` and validated after the commit.

use super::step::{Slot, Step};
use super::{Diff, pair_keys};
use crate::plan::options::KeyKind;
use crate::plan::{Change, Edit, Kept, Object, TableLock, Work};
use crate::postgres::expression::mentions;
use crate::postgres::model::{Check, ForeignKey, Oid, Placement, Reference, Table, write};
use crate::postgres::names::{LEFTOVER, identifier, range_check};

fn alter(table: &Table, slot: Slot, clause: &str, change: Change) -> Step {
    Step::new(slot, format!("ALTER TABLE {} {clause}", table.name), [change])
}

pub(super) fn validate(table: &Table, slot: Slot, name: &str, change: Change) -> Step {
    let step = alter(table, slot, &format!("VALIDATE CONSTRAINT {}", identifier(name)), change);
    step.lock(TableLock::ShareUpdateExclusive).work(Work::Scan)
}

fn add_clause(name: &str, definition: &str, is_valid: bool) -> String {
    format!(
        "ADD CONSTRAINT {} {definition}{}",
        identifier(name),
        if is_valid { "" } else { " NOT VALID" }
    )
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

    fn rename_constraint(
        &mut self,
        at: usize,
        object: Object<&str>,
        oid: Oid,
        [from, to]: [&str; 2],
    ) {
        let table = self.wanted_table(at);
        let spare = format!("{LEFTOVER}{oid}");
        let renames = if from == to {
            vec![]
        } else if is_wanted(table, from) {
            vec![(Slot::MoveAway, from, &*spare), (Slot::RenameKeys, &*spare, to)]
        } else {
            vec![(Slot::RenameKeys, from, to)]
        };
        for (slot, from, to) in renames {
            let clause = format!("RENAME CONSTRAINT {} TO {}", identifier(from), identifier(to));
            let edit = Edit::replace(format!("`{from}`"), format!("`{to}`"));
            let renamed = Change { follows_rename: true, ..Change::new(object, edit) };
            self.add(at, alter(table, slot, &clause, renamed));
        }
    }

    pub(super) fn plan_checks(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let existing = old.map_or(&[][..], |old| &old.checks);
        let state = &self.states[at];
        let alike = |new: &Check, old: &Check| {
            let mut changed = state.dropped.iter().chain(&state.converted);
            new.is_like(old)
                && (new.name == old.name || self.renames_constraints(at))
                && !changed.any(|name| mentions(&old.condition.text, name))
        };
        let named = |new: &Check, old: &Check| new.name == old.name && alike(new, old);
        let sources = pair_keys(&new.checks, existing, &[&named, &alike]);
        for (_, check) in
            existing.iter().enumerate().filter(|(position, _)| !sources.contains(&Some(*position)))
        {
            self.drop_check(at, check);
        }
        for (check, source) in new.checks.iter().zip(sources) {
            let name = &check.name;
            let object = Object::Check(Some(&*check.name));
            let mut validated = Change::new(object, Edit::Add("validated".into()));
            if let Some(source) = source.map(|position| &existing[position]) {
                self.rename_constraint(at, object, source.oid, [&source.name, name]);
                if source.is_valid || !check.is_valid {
                    continue;
                }
                validated = self.with_failing(at, validated, check);
            } else if old.is_none() && check.is_valid {
                continue;
            } else {
                let mut added = Change::new(object, Edit::Add(check.condition.text.clone()));
                if check.is_valid {
                    added = self.with_failing(at, added, check);
                }
                let at_once = check.is_valid && !self.is_online(at);
                let step = alter(
                    new,
                    Slot::Tables,
                    &add_clause(name, &write::check(check), at_once),
                    added,
                );
                self.add(at, step.work(if at_once { Work::Scan } else { Work::None }));
                if at_once || !check.is_valid {
                    continue;
                }
            }
            self.add(at, validate(new, Slot::ValidateChecks, name, validated));
        }
    }

    fn drop_check(&mut self, at: usize, check: &Check) {
        let ((new, Some(old)), name) = (self.pair(at), &check.name) else { return };
        let is_own = name.starts_with(LEFTOVER)
            || old
                .columns
                .iter()
                .any(|column| *name == range_check(&old.stored.name, &column.stored));
        let loses_column =
            self.states[at].dropped.iter().any(|column| mentions(&check.condition.text, column));
        if self.options.keep_undeclared && !is_own && !loses_column && !is_wanted(new, name) {
            return self.keep(&new.name, Kept::undeclared("check", name));
        }
        let removed =
            Change::new(Object::Check(Some(name)), Edit::Drop(check.condition.text.clone()));
        self.add(
            at,
            alter(new, Slot::DropKeys, &format!("DROP CONSTRAINT {}", identifier(name)), removed),
        );
    }

    /// Whether a column on either side of a key is dropped, moved or gets other values.
    fn is_disturbed(&self, at: usize, reference: &Reference) -> bool {
        let changes = |at: usize, names: &[String]| {
            let state = &self.states[at];
            self.moved.contains(&at)
                || [&state.dropped, &state.retyped, &state.converted]
                    .iter()
                    .any(|set| names.iter().any(|name| set.contains(name)))
        };
        changes(at, &reference.columns)
            || self
                .positions
                .get(&reference.parent)
                .is_some_and(|parent| changes(*parent, &reference.references))
    }

    /// Whether a key must wait for the unique indexes of its parent.
    fn is_late(&self, reference: &Reference) -> bool {
        self.positions
            .get(&reference.parent)
            .is_some_and(|parent| self.states[*parent].has_late_keys)
    }

    pub(super) fn plan_foreign_keys(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let existing = old.map_or(&[][..], |old| &old.foreign_keys);
        let alike = |new: &ForeignKey, old: &ForeignKey| {
            new.reference == old.reference
                && (new.name == old.name || self.renames_constraints(at))
                && !self.is_disturbed(at, &old.reference)
                && !self.dropped_indexes.contains_key(&old.index)
        };
        let named = |new: &ForeignKey, old: &ForeignKey| new.name == old.name && alike(new, old);
        let sources = pair_keys(&new.foreign_keys, existing, &[&named, &alike]);
        let added = || {
            new.foreign_keys.iter().zip(&sources).filter(|pair| pair.1.is_none()).map(|pair| pair.0)
        };
        for (_, key) in
            existing.iter().enumerate().filter(|(position, _)| !sources.contains(&Some(*position)))
        {
            let reference = &key.reference;
            let is_wanted = is_wanted(new, &key.name);
            let successor =
                added().find(|candidate| candidate.reference.columns == reference.columns);
            let loses_column =
                reference.columns.iter().any(|name| self.states[at].dropped.contains(name));
            let uses = |name: &str| reference.columns.iter().any(|own| own == name);
            let is_replaced = successor.is_some()
                || self.options.replaces(&self.key(&new.name), KeyKind::Foreign, uses);
            if self.options.keep_undeclared && !loses_column && !is_wanted && !is_replaced {
                self.keep(&new.name, Kept::undeclared("foreign key", &key.name));
                continue;
            }
            // It holds until its successor does.
            let waits = successor.is_some_and(|successor| {
                self.is_late(&successor.reference) && (successor.name == key.name || !is_wanted)
            }) && self.positions.contains_key(&reference.parent)
                && !self.is_disturbed(at, reference)
                && self.dropped_indexes.get(&key.index) != Some(&Slot::DropKeys);
            let slot = if waits { Slot::LateDropForeignKeys } else { Slot::DropForeignKeys };
            self.drop_foreign_key(old.unwrap_or(new), key, slot);
        }
        for (key, source) in new.foreign_keys.iter().zip(&sources) {
            let Some(source) = source.map(|position| &existing[position]) else {
                self.add_foreign_key(at, key);
                continue;
            };
            let object = Object::ForeignKey(&*key.name);
            self.rename_constraint(at, object, source.oid, [&source.name, &key.name]);
            if key.is_valid && !source.is_valid {
                let validated = Change::new(object, Edit::Add("validated".into()));
                let validated = self.with_orphans(at, validated, &key.reference);
                self.add(at, validate(new, Slot::ValidateForeignKeys, &key.name, validated));
            }
        }
    }

    pub(super) fn drop_foreign_key(&mut self, table: &Table, key: &ForeignKey, slot: Slot) {
        let reason = format!("to `{}`", self.label(&key.reference.parent));
        let removed = Change::new(Object::ForeignKey(&key.name), Edit::Drop(reason));
        let mut step =
            alter(table, slot, &format!("DROP CONSTRAINT {}", identifier(&key.name)), removed);
        step.tables.extend(self.existing_oid(&key.reference.parent));
        self.add_on(table, step);
    }

    fn add_foreign_key(&mut self, at: usize, key: &ForeignKey) {
        let (table, old) = self.pair(at);
        let reference = &key.reference;
        let object = Object::ForeignKey(&*key.name);
        let added =
            Change::new(object, Edit::Add(format!("to `{}`", self.label(&reference.parent))));
        let added = if key.is_valid { self.with_orphans(at, added, reference) } else { added };
        let is_late = self.is_late(reference);
        let can_wait = table.partition_key.is_none() || self.compared.version >= 18;
        let waits = can_wait
            && if is_late { old.is_some_and(|old| self.has_rows(old)) } else { self.is_online(at) };
        let at_once = key.is_valid && !waits;
        let slot = if !self.moved.is_empty() {
            Slot::RestoreForeignKeys
        } else if is_late {
            Slot::LateForeignKeys
        } else {
            Slot::ForeignKeys
        };
        let step = alter(
            table,
            slot,
            &add_clause(&key.name, &write::reference(reference), at_once),
            added,
        );
        let mut step = step.lock(TableLock::ShareRowExclusive).work(if at_once {
            Work::Scan
        } else {
            Work::None
        });
        step.tables.extend(self.existing_oid(&reference.parent));
        self.add(at, step);
        if key.is_valid && waits {
            self.add(
                at,
                validate(
                    table,
                    Slot::ValidateForeignKeys,
                    &key.name,
                    Change::new(object, Edit::Add("validated".into())),
                ),
            );
        }
    }
}
