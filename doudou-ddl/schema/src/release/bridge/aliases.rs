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
        let transition =
            self.transitions.iter().copied().find(|transition| transition.is_alias()).cloned();
        if !self.has_former_name() {
            self.refuse_late_table_rename();
            self.remove_alias(transition?);
            return None;
        }
        let old = &self.actual.name;
        let needing = self.table_readers(&self.key(self.actual));
        let change = format!("rename the table from `{old}`");
        if self.keeps_old_table_name() {
            // The indexes that the new ones replace stay too.
            self.bridge.keeps_undeclared = true;
            self.table.name.clone_from(old);
            self.table.renamed_from = None;
            self.need(change, Verdict::Next);
            return None;
        }
        let advice = format!("move that to `{}`", self.own.name);
        let hold =
            Verdict::waits(&needing).or_else(|| held_by(self.broken_by_rename(old), old, &advice));
        // Rename directly only if nothing needs the old name. Also don't if the table has transitions and
        // another table takes over its name, because those transitions would then seem to belong to the
        // other table.
        if hold.is_none()
            && transition.is_none()
            && (self.transitions.is_empty() || !self.passes_name_on())
        {
            self.need(change, Verdict::Now);
            return None;
        }
        self.table.name.clone_from(old);
        self.table.renamed_from = None;
        if let Some(problem) = self.alias_problem(transition.as_ref()) {
            let advice = format!(
                "uses the old name, and {problem}; to rename only the struct, keep the table's \
                 name with `#[dd(name = \"…\")]`"
            );
            let verdict = match (&needing[..], self.broken_by_rename(old).pop()) {
                ([], object) => Verdict::refused(format!(
                    "{} {advice}",
                    object.as_deref().unwrap_or("an unfinished change")
                )),
                (needing, _) => Verdict::unless_used(needing, &advice),
            };
            self.need(change, verdict);
            return None;
        }
        let hold = hold.or_else(|| self.needs_command());
        let is_ready = transition.as_ref().is_some_and(|transition| {
            transition.stage > Stage::Filling && self.fault(transition).is_none()
        });
        let ends = is_ready && hold.is_none();
        let is_lost =
            transition.as_ref().is_some_and(|transition| self.fault(transition).is_some());
        let difference = self.note(change, hold.unwrap_or(Verdict::Next));
        difference.is_needed = !is_ready;
        difference.is_repair = is_lost;
        let purpose = Purpose::Alias { columns: Vec::new() };
        let transition =
            transition.unwrap_or_else(|| Transition::new(self.actual, &self.own.name, purpose));
        if ends {
            self.plan(transition, Action::ReplaceAlias);
            return None;
        }
        Some(transition)
    }

    fn passes_name_on(&self) -> bool {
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
        if !self.kind().has_writable_views() {
            Some("this database can't write through a view")
        } else if self.passes_name_on() {
            Some("another struct takes that name")
        } else if partition_by.is_some() || partition_of.is_some() || !inherits.is_empty() {
            Some("the table is partitioned or inherits")
        } else {
            transition
                .filter(|transition| {
                    transition.view_key(&self.situation.facts.naming) != self.key(self.own)
                })
                .map(|_| "an earlier rename still waits")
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

/// Points the foreign keys at the names that their parents keep in this pass. `former_names` has
/// those by the keys of the structs.
pub(super) fn refer_to_former_names(
    facts: &Facts,
    tables: &mut [Table],
    former_names: &HashMap<TableKey, String>,
) {
    if former_names.is_empty() {
        return;
    }
    let mut claims = HashMap::<_, usize>::new();
    for key in tables.iter().flat_map(|table| &table.foreign_keys) {
        *claims.entry(key.name.to_lowercase()).or_default() += 1;
    }

    for key in tables.iter_mut().flat_map(|table| &mut table.foreign_keys) {
        let Some(former) = former_names.get(&facts.naming.key(&key.parent)) else { continue };
        key.parent.name.clone_from(former);

        // A planner shortens or qualifies only a default name, which has the key's parent in it.
        let is_usable = fits(&key.name) && claims[&key.name.to_lowercase()] == 1;
        if facts.kind.limits_key_names() && !key.is_named && !is_usable {
            key.name = foreign_key_name(&key.columns, former, &key.references);
        }
    }
}
