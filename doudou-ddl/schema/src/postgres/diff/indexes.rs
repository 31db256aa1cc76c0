//! Creates, renames and drops indexes and the constraints that are made of one.
//!
//! An index that is replaced serves until its successor is built. It only frees its name.

use super::dependents::Needed;
use super::step::{Slot, Step};
use super::{Diff, pair_keys, unpaired_keys};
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

/// Describes one side of an index's change. An invalid index counts as no constraint.
fn index_state(index: &Index, summary: String) -> IndexState {
    IndexState { is_constraint: index.role != Role::Plain && index.is_valid, summary }
}

/// Returns the definition of an index as a plan shows it.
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
    /// Drops the existing indexes of a table that no wanted one can use, and then creates, renames
    /// or keeps each wanted one.
    pub(super) fn plan_indexes(&mut self, at: usize) {
        let (new, old) = self.pair(at);
        let existing = old.map_or(&[][..], |old| &old.indexes);
        let sources = self.pair_indexes(at, existing);
        let unpaired = unpaired_keys(existing, &sources);

        // No duplicate may get in between the end of a unique index and its successor. So if one
        // must go early, the new ones are built under the same lock.
        let builds_unique = new
            .indexes
            .iter()
            .zip(&sources)
            .any(|(index, source)| index.role.is_unique() && source.is_none());
        if builds_unique
            && unpaired
                .iter()
                .any(|index| index.role.is_unique() && self.blocks_column_changes(at, index))
        {
            self.states[at].is_locked = true;
        }

        if let Some(old) = old {
            for index in &unpaired {
                self.drop_index(at, old, index);
            }
        }

        for (index, source) in new.indexes.iter().zip(sources) {
            let source = source.map(|position| &existing[position]);
            let slot = match source {
                Some(source) => self.reuse_index(at, index, source),
                None => self.create_index(at, index),
            };

            if !index.is_inherited {
                let name = &index.name;
                let target = format!("INDEX {}", new.name.beside(name));
                let old_comment = source.map_or("", |source| &source.comment);
                self.plan_comment(at, slot, &target, Some(name), old_comment, &index.comment);
            }
            if source.is_none()
                && let Some(previous) = unpaired.iter().find(|old| old.name == index.name)
            {
                self.restore_table_settings(at, slot, previous);
            }
        }
    }

    /// Returns for each wanted index the position of the existing one that it reuses, if any.
    ///
    /// The best source is an equal index of the same name, then one of another name, and last a
    /// unique index that a constraint can take over.
    fn pair_indexes(&self, at: usize, existing: &[Index]) -> Vec<Option<usize>> {
        let table = self.wanted_table(at);
        let same_definition =
            |new: &Index, old: &Index| new.is_like(old) && self.is_usable(at, old);
        let same_name =
            |new: &Index, old: &Index| new.name == old.name && same_definition(new, old);
        // The server has no `ADD CONSTRAINT … USING INDEX` for a partitioned table.
        let adoptable = |new: &Index, old: &Index| {
            table.partition_key.is_none() && can_adopt(new, old) && self.is_usable(at, old)
        };
        pair_keys(&table.indexes, existing, &[&same_name, &same_definition, &adoptable])
    }

    /// Whether an existing index can stay through the plan's changes.
    fn is_usable(&self, at: usize, index: &Index) -> bool {
        let goes_with_parent =
            index.parent.is_some_and(|parent| self.dropped_indexes.contains_key(&parent));
        if !index.is_valid || goes_with_parent || self.loses_column(at, index) {
            return false;
        }

        // An index is built again if a converted column is in an expression, or if it is unique and
        // has that column. Building it again counts the duplicates first.
        let shape = &index.shape;
        !self.states[at].converted.iter().any(|column| {
            let may_get_duplicates = index.role.is_unique() && shape.uses(column);
            may_get_duplicates || shape.expressions().any(|sql| mentions(&sql.text, column))
        })
    }

    /// Whether the plan drops a column that an existing index uses.
    fn loses_column(&self, at: usize, index: &Index) -> bool {
        self.states[at].dropped.iter().any(|column| index.shape.uses(column))
    }

    /// Whether an index must be gone before the columns change.
    fn blocks_column_changes(&self, at: usize, index: &Index) -> bool {
        let state = &self.states[at];
        if state.retyped.iter().chain(&state.converted).any(|column| index.shape.uses(column)) {
            return true;
        }

        // A column can't lose `NOT NULL` while it is in the primary key.
        let columns = &self.wanted_table(at).columns;
        index.role == Role::Primary
            && columns.iter().any(|column| !column.is_required && index.shape.uses(&column.name))
    }

    /// Drops an index of the existing `table` that no wanted one reuses, unless it is undeclared and
    /// such objects are kept.
    fn drop_index(&mut self, at: usize, table: &Table, index: &Index) {
        let mut name = table.name.beside(&index.name);
        let is_name_needed = self.wanted_names.contains(&name);

        // The index of a partition goes with that of the partitioned table, or stays with it.
        if let Some(parent) = index.parent {
            let Some(slot) = self.dropped_indexes.get(&parent).copied() else { return };
            self.dropped_indexes.insert(index.oid, slot);
            if is_name_needed && slot > Slot::MoveAway {
                self.move_index_away(at, index);
            }
            return;
        }

        if self.options.keep_undeclared
            && !self.loses_column(at, index)
            && !self.is_index_replaced(at, index)
        {
            if is_name_needed {
                let message = format!(
                    "its index `{}` has the name of a declared one: run `{Program} sync`",
                    index.name
                );
                self.conflicts.push(Conflict { table: self.label(&table.name), message });
            }
            self.keep(&table.name, Kept::undeclared("index", &index.name));
            return;
        }

        let slot = self.slot_for_index_drop(at, table, index);
        self.dropped_indexes.insert(index.oid, slot);
        self.states[at].has_late_keys |= slot == Slot::LateDropKeys;

        // An index that goes late still exists when another object takes its name.
        if is_name_needed && slot != Slot::DropKeys {
            name = table.name.beside(&self.move_index_away(at, index));
        }

        let removed = self.index_removal(index);
        let step = if index.role.is_constraint() {
            let sql =
                format!("ALTER TABLE {} DROP CONSTRAINT {}", table.name, identifier(&name.name));
            Step::new(slot, sql, [removed])
        } else if slot == Slot::Sweep {
            let sql = format!("DROP INDEX CONCURRENTLY {name}");
            Step::new(slot, sql, [removed]).lock(TableLock::ShareUpdateExclusive)
        } else {
            Step::new(slot, format!("DROP INDEX {name}"), [removed])
        };
        self.add(at, step);
    }

    /// Whether an existing index has a successor, or is left over from an unfinished run. Such an
    /// index is dropped even if undeclared ones are kept.
    fn is_index_replaced(&self, at: usize, index: &Index) -> bool {
        let table = self.wanted_table(at);
        let has_successor = table.indexes.iter().any(|wanted| {
            let are_both_primary = wanted.role == Role::Primary && index.role == Role::Primary;
            wanted.name == index.name || are_both_primary
        });
        if has_successor || index.name.starts_with(LEFTOVER) {
            return true;
        }

        let kind = KeyKind::Index { is_unique: index.role.is_unique() };
        index.role != Role::Exclusion
            && self.options.replaces(&self.key(&table.name), kind, |name| index.shape.uses(name))
    }

    /// Chooses when an index of the existing `table` is dropped: as late as the other changes allow,
    /// so that it serves until its successor is built.
    fn slot_for_index_drop(&mut self, at: usize, table: &Table, index: &Index) -> Slot {
        if self.loses_column(at, index)
            || index.role == Role::Exclusion
            || self.blocks_column_changes(at, index)
            || !self.is_online(at)
        {
            return Slot::DropKeys;
        }

        // A unique index goes in the transaction that completes its successor. The server can't drop
        // a partitioned index concurrently.
        let enforces_uniqueness = index.role != Role::Plain && index.is_valid;
        if enforces_uniqueness || table.partition_key.is_some() {
            Slot::LateDropKeys
        } else {
            Slot::Sweep
        }
    }

    /// Returns the change that drops an index. It is refused if the index is unique and objects
    /// outside the plan, such as foreign keys, depend on it.
    fn index_removal(&mut self, index: &Index) -> Change {
        let summary = if index.is_valid {
            definition(index)
        } else {
            "left invalid by an unfinished build".into()
        };
        let edit = Edit::Index { from: Some(index_state(index, summary)), to: None };
        let removed = Change::new(object(index), edit);
        if !index.role.is_unique() {
            return removed;
        }
        self.refusal_by_dependents(&removed, Needed::Index(index)).unwrap_or(removed)
    }

    fn rename_index(&mut self, at: usize, slot: Slot, from: &str, to: &str) {
        let old_name = self.wanted_table(at).name.beside(from);
        let sql = format!("ALTER INDEX {old_name} RENAME TO {}", identifier(to));
        let renamed = Change::new(Object::Index(to), Edit::Rename { from: from.to_owned() });
        self.add(at, Step::new(slot, sql, [renamed]).unlocked());
    }

    /// Frees the name of an index, and returns its new one.
    fn move_index_away(&mut self, at: usize, index: &Index) -> String {
        let spare = format!("{LEFTOVER}{}", index.oid);
        self.rename_index(at, Slot::MoveAway, &index.name, &spare);
        spare
    }

    /// Makes the existing index `old` the wanted one, by renaming it or turning it into a constraint
    /// where that is needed. Returns the slot from which the index is complete.
    fn reuse_index(&mut self, at: usize, new: &Index, old: &Index) -> Slot {
        let old_name = self.wanted_table(at).name.beside(&old.name);
        let is_old_name_needed = self.wanted_names.contains(&old_name);
        // No struct names a partition's copy of its parent's index, so any lasting name will do.
        let keeps_name = new.is_inherited
            && new.role == old.role
            && !is_old_name_needed
            && !old.name.starts_with(LEFTOVER);
        if new.name != old.name && !keeps_name {
            // The detour over a spare name lets indexes trade names in any order.
            let from =
                if is_old_name_needed { self.move_index_away(at, old) } else { old.name.clone() };
            self.rename_index(at, Slot::RenameKeys, &from, &new.name);
        }

        if new.role == old.role {
            return Slot::Indexes;
        }
        let slot = if self.is_online(at) { Slot::LateIndexes } else { Slot::Indexes };
        self.adopt(at, slot, new);
        slot
    }

    /// Adds a wanted constraint, which takes over the unique index that has its name by then.
    fn adopt(&mut self, at: usize, slot: Slot, index: &Index) {
        let table = &self.wanted_table(at).name;
        let sql = format!("ALTER TABLE {table} ADD {}", write::constraint(index, true));
        let adopted =
            Change::new(object(index), Edit::Add("the index becomes a constraint".into()));
        self.add_index_step(at, Step::new(slot, sql, [adopted]));
    }

    /// Adds a step that runs for partitions before their parents, because a partitioned table
    /// attaches the indexes that its partitions already have.
    fn add_index_step(&mut self, at: usize, step: Step) {
        self.add(at, Step { rank: -self.states[at].depth, ..step });
    }

    /// Builds a wanted index or constraint. Returns the slot from which it is complete.
    fn create_index(&mut self, at: usize, index: &Index) -> Slot {
        let (table, old) = self.pair(at);
        // A new table gets its primary key from its `CREATE TABLE`.
        if old.is_none() && index.role == Role::Primary {
            return Slot::Indexes;
        }

        let edit = Edit::Index { from: None, to: Some(index_state(index, definition(index))) };
        let mut added = Change::new(object(index), edit);
        // The duplicates in a partition are counted with the index of its parent.
        if index.role.is_unique() && !index.is_inherited {
            added = self.with_duplicates(at, added, index);
        }

        // The server can't build an exclusion constraint concurrently.
        let is_online = index.role != Role::Exclusion && self.is_online(at);
        self.states[at].has_late_keys |= is_online && index.role.is_unique();
        if is_online && table.partition_key.is_none() {
            self.build_concurrently(at, index, added);
            return Slot::LateIndexes;
        }

        // Only a partitioned table is online here. Its index attaches those that were built on the
        // partitions, and so reads no rows.
        let (slot, work) =
            if is_online { (Slot::LateIndexes, Work::None) } else { (Slot::Indexes, Work::Scan) };
        let step = if index.role.is_constraint() {
            let sql = format!("ALTER TABLE {} ADD {}", table.name, write::constraint(index, false));
            Step::new(slot, sql, [added])
        } else {
            let sql = write::create_index(&table.name, index, "");
            Step::new(slot, sql, [added]).lock(TableLock::Share)
        };
        self.add_index_step(at, step.work(work));
        slot
    }

    /// Builds an index without blocking writes. A constraint takes it over afterwards.
    fn build_concurrently(&mut self, at: usize, index: &Index, added: Change) {
        let table = &self.wanted_table(at).name;
        let sql = write::create_index(table, index, "CONCURRENTLY ");
        let mut step = Step::new(Slot::Build, sql, [added])
            .lock(TableLock::ShareUpdateExclusive)
            .work(Work::Scan);
        // A failed build leaves an invalid index behind.
        step.cleanup =
            Some(format!("DROP INDEX CONCURRENTLY IF EXISTS {}", table.beside(&index.name)));
        self.add(at, step);

        if index.role.is_constraint() {
            self.adopt(at, Slot::LateIndexes, index);
        }
    }

    /// Lets a new index identify rows for replication, and order the table, if the dropped index of
    /// the same name did.
    fn restore_table_settings(&mut self, at: usize, slot: Slot, previous: &Index) {
        let table = &self.wanted_table(at).name;
        let settings = [
            (previous.is_replica_identity, "REPLICA IDENTITY USING INDEX"),
            (previous.is_clustered, "CLUSTER ON"),
        ];
        for (was_set, clause) in settings {
            if was_set {
                let sql = format!("ALTER TABLE {table} {clause} {}", identifier(&previous.name));
                let restored = Change::new(object(previous), Edit::Step(clause.to_lowercase()));
                self.add(at, Step::new(slot, sql, [restored]));
            }
        }
    }
}
