//! Creates, renames and drops indexes and the constraints that are made of one.
//!
//! An index that is replaced serves until its successor is built. It only frees its name.

use super::dependents::Needed;
use super::step::{Slot, Step};
use super::{Diff, pair_keys};
use crate::Program;
use crate::declared::Deferral;
use crate::plan::options::KeyKind;
use crate::plan::{Change, Conflict, Edit, IndexState, Kept, Object, TableLock, Work};
use crate::postgres::expression::mentions;
use crate::postgres::model::{Index, Role, Shape, Table, write};
use crate::postgres::names::{LEFTOVER, identifier};

fn object(index: &Index) -> Object<&str> {
    match index.role {
        Role::Primary => Object::PrimaryKey,
        Role::Exclusion => Object::Exclusion(&index.name),
        _ => Object::Index(&index.name),
    }
}

fn state(index: &Index, summary: String) -> IndexState {
    IndexState { is_constraint: index.role != Role::Plain && index.is_valid, summary }
}

fn definition(index: &Index) -> String {
    let unique = matches!(index.role, Role::Unique | Role::UniqueConstraint);
    format!("{}{}", if unique { "unique " } else { "" }, write::shape(&index.shape))
}

/// Whether the constraint `new` can take over the index `old`.
fn can_adopt(new: &Index, old: &Index) -> bool {
    matches!(new.role, Role::UniqueConstraint | Role::Primary)
        && old.role == Role::Unique
        && old.parent.is_none()
        && old.shape == Shape { deferral: Deferral::Never, ..new.shape.clone() }
}

impl Diff<'_> {
    pub(super) fn plan_indexes(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let existing = old.map_or(&[][..], |old| &old.indexes);
        let usable = |old: &Index| self.is_usable(at, old);
        let named =
            |new: &Index, old: &Index| new.name == old.name && new.is_like(old) && usable(old);
        let alike = |new: &Index, old: &Index| new.is_like(old) && usable(old);
        let adopts = |index: &Index, old: &Index| {
            new.partition_key.is_none() && can_adopt(index, old) && usable(old)
        };
        let sources = pair_keys(&new.indexes, existing, &[&named, &alike, &adopts]);

        let unpaired = (0..existing.len()).filter(|position| !sources.contains(&Some(*position)));
        let unpaired: Vec<_> = unpaired.map(|position| &existing[position]).collect();
        let builds_unique = new
            .indexes
            .iter()
            .zip(&sources)
            .any(|(index, old)| index.role.is_unique() && old.is_none());
        // No duplicate may get in between the end of a unique index and its successor.
        if builds_unique
            && unpaired.iter().any(|index| index.role.is_unique() && self.hinders(at, index))
        {
            self.states[at].is_locked = true;
        }
        if let Some(old) = old {
            unpaired.iter().for_each(|index| self.drop_index(at, old, index));
        }
        for (index, source) in new.indexes.iter().zip(sources) {
            let source = source.map(|position| &existing[position]);
            let slot = match source {
                Some(source) => self.reuse_index(at, index, source),
                None => self.create_index(at, index),
            };
            let name = new.name.beside(&index.name);
            if !index.is_inherited {
                let target = format!("INDEX {name}");
                let old_comment = source.map_or("", |source| &source.comment);
                self.plan_comment(
                    at,
                    slot,
                    &target,
                    Some(&index.name),
                    old_comment,
                    &index.comment,
                );
            }
            if let Some(previous) =
                unpaired.iter().find(|old| source.is_none() && old.name == index.name)
            {
                self.pass_duties(at, slot, previous);
            }
        }
    }

    /// Whether an existing index can stay through the plan's changes.
    fn is_usable(&self, at: usize, index: &Index) -> bool {
        let state = &self.states[at];
        let shape = &index.shape;
        let in_expression =
            |name: &String| shape.expressions().any(|sql| mentions(&sql.text, name));
        index.is_valid
            && index.parent.is_none_or(|parent| !self.dropped_indexes.contains_key(&parent))
            && !state.dropped.iter().any(|name| shape.uses(name))
            // Building it again counts the duplicates first.
            && !state.converted.iter().any(|name| index.role.is_unique() && shape.uses(name) || in_expression(name))
    }

    /// Whether an index must be gone before the columns change.
    fn hinders(&self, at: usize, index: &Index) -> bool {
        let state = &self.states[at];
        let table = self.wanted_table(at);
        let mut nullable = table.columns.iter().filter(|column| !column.is_required);
        state.retyped.iter().chain(&state.converted).any(|name| index.shape.uses(name))
            || index.role == Role::Primary && nullable.any(|column| index.shape.uses(&column.name))
    }

    fn drop_index(&mut self, at: usize, table: &Table, index: &Index) {
        let new = self.wanted_table(at);
        let name = table.name.beside(&index.name);
        let is_wanted = self.wanted_names.contains(&name);
        if let Some(parent) = index.parent {
            // It goes with the index of the partitioned table.
            let Some(slot) = self.dropped_indexes.get(&parent).copied() else { return };
            self.dropped_indexes.insert(index.oid, slot);
            if is_wanted && slot > Slot::MoveAway {
                self.move_index_away(at, index);
            }
            return;
        }
        let loses_column = self.states[at].dropped.iter().any(|name| index.shape.uses(name));
        let succeeds = |candidate: &Index| {
            candidate.name == index.name
                || candidate.role == Role::Primary && index.role == candidate.role
        };
        let kind = KeyKind::Index { is_unique: index.role.is_unique() };
        let is_replaced = new.indexes.iter().any(succeeds)
            || index.role != Role::Exclusion
                && self.options.replaces(&self.key(&new.name), kind, |name| index.shape.uses(name))
            || index.name.starts_with(LEFTOVER);
        if self.options.keep_undeclared && !loses_column && !is_replaced {
            if is_wanted {
                let message = format!(
                    "its index `{}` has the name of a declared one: run `{Program} sync`",
                    index.name
                );
                self.conflicts.push(Conflict { table: self.label(&table.name), message });
            }
            return self.keep(&table.name, Kept::undeclared("index", &index.name));
        }
        let slot = if loses_column
            || index.role == Role::Exclusion
            || self.hinders(at, index)
            || !self.is_online(at)
        {
            Slot::DropKeys
        } else if index.role != Role::Plain && index.is_valid || table.partition_key.is_some() {
            Slot::LateDropKeys
        } else {
            Slot::Sweep
        };
        self.dropped_indexes.insert(index.oid, slot);
        self.states[at].has_late_keys |= slot == Slot::LateDropKeys;
        let name = if is_wanted && slot != Slot::DropKeys {
            table.name.beside(&self.move_index_away(at, index))
        } else {
            name
        };
        let reason = if index.is_valid {
            definition(index)
        } else {
            "left invalid by an unfinished build".into()
        };
        let removed =
            Change::new(object(index), Edit::Index { from: Some(state(index, reason)), to: None });
        let refusal = if index.role.is_unique() {
            self.refusal_by_dependents(&removed, Needed::Index(index))
        } else {
            None
        };
        let step = |sql| Step::new(slot, sql, [refusal.unwrap_or(removed)]);
        let step = match slot {
            Slot::Sweep if !index.role.is_constraint() => {
                step(format!("DROP INDEX CONCURRENTLY {name}"))
                    .lock(TableLock::ShareUpdateExclusive)
            }
            _ if !index.role.is_constraint() => step(format!("DROP INDEX {name}")),
            _ => step(format!(
                "ALTER TABLE {} DROP CONSTRAINT {}",
                table.name,
                identifier(&name.name)
            )),
        };
        self.add(at, step);
    }

    fn rename_index(&mut self, at: usize, slot: Slot, [from, to]: [&str; 2]) {
        let sql = format!(
            "ALTER INDEX {} RENAME TO {}",
            self.wanted_table(at).name.beside(from),
            identifier(to)
        );
        let renamed = Change::new(Object::Index(to), Edit::Rename { from: from.to_owned() });
        self.add(at, Step::new(slot, sql, [renamed]).unlocked());
    }

    /// Frees the name of an index, and returns its new one.
    fn move_index_away(&mut self, at: usize, index: &Index) -> String {
        let spare = format!("{LEFTOVER}{}", index.oid);
        self.rename_index(at, Slot::MoveAway, [&index.name, &spare]);
        spare
    }

    /// Returns the slot from which the index is complete.
    fn reuse_index(&mut self, at: usize, new: &Index, old: &Index) -> Slot {
        let is_wanted = self.wanted_names.contains(&self.wanted_table(at).name.beside(&old.name));
        let keeps_name = new.is_inherited
            && new.role == old.role
            && !is_wanted
            && !old.name.starts_with(LEFTOVER);
        if new.name != old.name && !keeps_name {
            let from = if is_wanted { self.move_index_away(at, old) } else { old.name.clone() };
            self.rename_index(at, Slot::RenameKeys, [&from, &new.name]);
        }
        if new.role == old.role {
            return Slot::Indexes;
        }
        let slot = if self.is_online(at) { Slot::LateIndexes } else { Slot::Indexes };
        self.adopt(at, slot, new);
        slot
    }

    fn adopt(&mut self, at: usize, slot: Slot, index: &Index) {
        let sql = format!(
            "ALTER TABLE {} ADD {}",
            self.wanted_table(at).name,
            write::constraint(index, true)
        );
        let adopted =
            Change::new(object(index), Edit::Add("the index becomes a constraint".into()));
        self.add_index_step(at, Step::new(slot, sql, [adopted]));
    }

    /// A partitioned table attaches the indexes that its partitions have, so these come first.
    fn add_index_step(&mut self, at: usize, step: Step) {
        self.add(at, Step { rank: -self.states[at].depth, ..step });
    }

    /// Returns the slot from which the index is complete.
    fn create_index(&mut self, at: usize, index: &Index) -> Slot {
        let (table, old) = self.pair(at);
        if old.is_none() && index.role == Role::Primary {
            return Slot::Indexes;
        }
        let mut added = Change::new(
            object(index),
            Edit::Index { from: None, to: Some(state(index, definition(index))) },
        );
        if index.role.is_unique() && !index.is_inherited {
            added = self.with_duplicates(at, added, index);
        }
        let is_online = index.role != Role::Exclusion && self.is_online(at);
        self.states[at].has_late_keys |= is_online && index.role.is_unique();
        if is_online && table.partition_key.is_none() {
            let sql = write::create_index(&table.name, index, "CONCURRENTLY ");
            let step = Step::new(Slot::Build, sql, [added]).lock(TableLock::ShareUpdateExclusive);
            let cleanup =
                format!("DROP INDEX CONCURRENTLY IF EXISTS {}", table.name.beside(&index.name));
            self.add(at, Step { cleanup: Some(cleanup), ..step.work(Work::Scan) });
            if index.role.is_constraint() {
                self.adopt(at, Slot::LateIndexes, index);
            }
            return Slot::LateIndexes;
        }
        let (slot, work) =
            if is_online { (Slot::LateIndexes, Work::None) } else { (Slot::Indexes, Work::Scan) };
        let step = if index.role.is_constraint() {
            Step::new(
                slot,
                format!("ALTER TABLE {} ADD {}", table.name, write::constraint(index, false)),
                [added],
            )
        } else {
            Step::new(slot, write::create_index(&table.name, index, ""), [added])
                .lock(TableLock::Share)
        };
        self.add_index_step(at, step.work(work));
        slot
    }

    /// Lets the successor of an index identify rows for replication, and order the table.
    fn pass_duties(&mut self, at: usize, slot: Slot, previous: &Index) {
        let duties = [
            (previous.is_replica_identity, "REPLICA IDENTITY USING INDEX"),
            (previous.is_clustered, "CLUSTER ON"),
        ];
        for (_, duty) in duties.into_iter().filter(|duty| duty.0) {
            let sql = format!(
                "ALTER TABLE {} {duty} {}",
                self.wanted_table(at).name,
                identifier(&previous.name)
            );
            self.add(
                at,
                Step::new(
                    slot,
                    sql,
                    [Change::new(object(previous), Edit::Step(duty.to_lowercase()))],
                ),
            );
        }
    }
}
