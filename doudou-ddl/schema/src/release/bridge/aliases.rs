//! Renames tables without downtime. While the old name is still needed, the table keeps it, and a
//! view provides the new name.

use std::collections::HashMap;

use super::others::held_by;
use super::state::TableDiff;
use crate::declared::Table;
use crate::declared::names::{fits, foreign_key_name};
use crate::naming::TableKey;
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::model::transition::{Action, Purpose, Stage, Transition};
use crate::release::model::usage::former_name;
use crate::release::model::version::Version;

impl<'a> TableDiff<'a> {
    /// Decides on a table's rename, and keeps the old name while a version or an unmanaged object
    /// needs it. Returns the transition for the view that must provide the new name meanwhile, if any.
    pub(super) fn rename_table(&mut self) -> Option<Transition> {
        let recorded =
            self.transitions.iter().copied().find(|transition| transition.is_alias()).cloned();
        if !self.has_former_name() {
            self.refuse_late_table_rename();
            if let Some(transition) = recorded {
                self.remove_alias(transition);
            }
            return None;
        }

        let old = &self.actual.name;
        let change = format!("rename the table from `{old}`");

        // A `fill` must first read the table under its old name.
        if self.keeps_old_table_name() {
            // The indexes that the new ones replace stay too.
            self.bridge.keeps_undeclared = true;
            self.plan_old_table_name();
            self.need(change, Verdict::Next);
            return None;
        }

        let readers = self.table_readers(&self.key(self.actual));
        let advice = format!("move that to `{}`", self.own.name);
        let hold =
            Verdict::waits(&readers).or_else(|| held_by(self.broken_by_rename(old), old, &advice));

        // If another table takes over the old name, this table's transitions would seem to belong
        // to that one.
        let would_lose_transitions = !self.transitions.is_empty() && self.is_old_name_reused();
        if hold.is_none() && recorded.is_none() && !would_lose_transitions {
            self.need(change, Verdict::Now);
            return None;
        }

        self.plan_old_table_name();
        if let Some(problem) = self.alias_problem(recorded.as_ref()) {
            let verdict = self.alias_refusal(&readers, problem);
            self.need(change, verdict);
            return None;
        }
        self.rename_with_alias(change, recorded, hold)
    }

    /// Gives the planned table the name of the existing one.
    fn plan_old_table_name(&mut self) {
        self.table.name.clone_from(&self.actual.name);
        self.table.renamed_from = None;
    }

    /// Begins, continues or finishes a rename in which a view provides the new name. `hold` is the
    /// reason why the old name must stay. Returns the view's transition, unless the rename finishes.
    fn rename_with_alias(
        &mut self,
        change: String,
        recorded: Option<Transition>,
        hold: Option<Verdict>,
    ) -> Option<Transition> {
        let is_faulty = recorded.as_ref().is_some_and(|alias| self.fault(alias).is_some());
        let is_created = recorded.as_ref().is_some_and(|alias| alias.stage > Stage::Filling);
        let is_usable = is_created && !is_faulty;
        let hold = hold.or_else(|| self.needs_command());
        let can_finish = is_usable && hold.is_none();

        // This version uses the new name, so it can't work without the view.
        let difference = self.note(change, hold.unwrap_or(Verdict::Next));
        difference.is_needed = !is_usable;
        difference.is_repair = is_faulty;

        // The view's columns are listed later, when the planned table has them.
        let purpose = Purpose::Alias { columns: Vec::new() };
        let transition =
            recorded.unwrap_or_else(|| Transition::new(self.actual, &self.own.name, purpose));
        if can_finish {
            self.plan(transition, Action::ReplaceAlias);
            return None;
        }
        Some(transition)
    }

    /// Returns the refusal of a rename for which no view can be used because of `problem`. It names
    /// what needs the old name: `readers`, an unmanaged object or another transition.
    fn alias_refusal(&self, readers: &[&Version], problem: &str) -> Verdict {
        let advice = format!(
            "uses the old name, and {problem}; to rename only the struct, keep the table's \
             name with `#[dd(name = \"…\")]`"
        );
        if !readers.is_empty() {
            return Verdict::unless_used(readers, &advice);
        }

        let unmanaged_object = self.broken_by_rename(&self.actual.name).pop();
        let user = unmanaged_object.as_deref().unwrap_or("an unfinished change");
        Verdict::refused(format!("{user} {advice}"))
    }

    /// Whether another struct takes the name that the renamed table has now.
    fn is_old_name_reused(&self) -> bool {
        self.situation.facts.struct_of(&self.key(self.actual)).is_some()
    }

    /// Whether the view for a table rename exists now or after this pass. No column can be dropped
    /// then, because the view selects all of them.
    pub(super) fn has_view(&self) -> bool {
        self.key(&self.table) != self.key(self.own)
            || self.transitions.iter().any(|transition| transition.is_alias())
    }

    fn table_readers(&self, table: &TableKey) -> Vec<&'a Version> {
        let mut readers = self.situation.readers.clone();
        readers.retain(|version| version.tables.has(table));
        readers
    }

    /// Plans the removal of a table rename's view and record, if the rename has finished, or was
    /// rolled back and no version uses the new name any more.
    fn remove_alias(&mut self, transition: Transition) {
        let view = transition.view_key(&self.situation.facts.naming);
        if view == self.key(self.own) {
            self.plan(transition, Action::Forget);
        } else if self.situation.finishes_renames && self.table_readers(&view).is_empty() {
            self.plan(transition, Action::DropAlias);
        }
    }

    /// Returns the reason why a view can't provide the table's new name, or `None` if it can.
    fn alias_problem(&self, transition: Option<&Transition>) -> Option<&'static str> {
        let Table { partition_by, partition_of, inherits, .. } = self.own;
        let naming = &self.situation.facts.naming;
        if !self.kind().has_writable_views() {
            Some("this database can't write through a view")
        } else if self.is_old_name_reused() {
            Some("another struct takes that name")
        } else if partition_by.is_some() || partition_of.is_some() || !inherits.is_empty() {
            Some("the table is partitioned or inherits")
        } else if transition.is_some_and(|alias| alias.view_key(naming) != self.key(self.own)) {
            Some("an earlier rename still waits")
        } else {
            None
        }
    }

    /// Refuses a table's `rename_from` if the old and the new table both exist, because the new one
    /// was created before the attribute was added.
    fn refuse_late_table_rename(&mut self) {
        let Some(old) = former_name(self.own) else { return };
        let facts = self.situation.facts;
        let old_key = facts.naming.key(&old);
        let is_left_behind =
            facts.existing(&old_key).is_some() && facts.struct_of(&old_key).is_none();

        // Don't refuse if a recorded version has already made this rename. The table with the old
        // name is then a different one.
        let was_renamed = self.applied().any(|(_, used)| {
            facts.naming.parse(&used.name) == self.key(self.own) && used.renamed_from.is_some()
        });
        if is_left_behind && !was_renamed {
            let new = self.own.full_name().to_string();
            let verdict = self.both_exist(&old.name, &new);
            self.need(format!("rename the table from `{old}`"), verdict);
        }
    }
}

/// Makes foreign keys refer to the old names of the tables whose renames haven't finished.
/// `former_names` maps the key of each such struct to the name that its table has in this pass.
pub(super) fn refer_to_former_names(
    facts: &Facts,
    tables: &mut [Table],
    former_names: &HashMap<TableKey, String>,
) {
    if former_names.is_empty() {
        return;
    }

    let mut keys_per_name = HashMap::<_, usize>::new();
    for key in tables.iter().flat_map(|table| &table.foreign_keys) {
        *keys_per_name.entry(key.name.to_lowercase()).or_default() += 1;
    }

    for key in tables.iter_mut().flat_map(|table| &mut table.foreign_keys) {
        let Some(former) = former_names.get(&facts.naming.key(&key.parent)) else { continue };
        key.parent.name.clone_from(former);

        // A planner makes a key's name short enough and unique only if it is the default name, which
        // contains the parent's. So an unusable name must become the default for the old parent.
        let is_usable = fits(&key.name) && keys_per_name[&key.name.to_lowercase()] == 1;
        if facts.kind.limits_key_names() && !key.is_named && !is_usable {
            key.name = foreign_key_name(&key.columns, former, &key.references);
        }
    }
}
