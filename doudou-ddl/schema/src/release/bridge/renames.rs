//! Renames columns without downtime. While a version needs the old name, both columns exist, and a
//! trigger keeps them equal.

use super::Role;
use super::state::{TableDiff, blank, retype};
use crate::Program;
use crate::declared::Column;
use crate::release::model::difference::{Unreadable, Verdict, cost};
use crate::release::model::expression::mentions;
use crate::release::model::transition::{Action, Purpose, Stage, Transition};
use crate::release::model::usage::TableUse;

impl<'a> TableDiff<'a> {
    /// Whether the column `old` can be renamed to `new` in place, because no version, external
    /// reader, unmanaged object or other transition needs the old name.
    pub(super) fn can_rename_in_place(&self, old: &str, new: &str) -> bool {
        // The transition that writes `new` is this rename itself.
        let is_in_other_transition = self.transitions.iter().any(|transition| {
            !transition.writes(new) && (transition.reads(old) || transition.writes(old))
        });
        self.readers(old).is_empty()
            && self.broken_by_rename(old).is_empty()
            && !is_in_other_transition
    }

    /// Returns the old name of a field's column, if the old and the new column both exist after
    /// this pass.
    pub(super) fn twin_of(&self, field: &'a Column) -> Option<&'a str> {
        let recorded_name = self
            .transition(&field.name)
            .filter(|transition| transition.stage <= Stage::Open)
            .and_then(Transition::twin);
        let old = match recorded_name {
            Some(old) => old,
            // The rename may begin in this pass.
            None if self.actual.column(&field.name).is_none() => field.renamed_from.as_deref()?,
            None => return None,
        };

        if self.actual.column(old).is_none() || self.can_rename_in_place(old, &field.name) {
            return None;
        }
        Some(old)
    }

    /// Decides on renaming the existing column `old` to the field `own`, and adds the resulting
    /// columns to the planned table.
    ///
    /// The column is renamed in place if nothing needs the old name. Otherwise it gets a copy with
    /// the new name, or the rename is refused if no trigger can keep the two equal.
    pub(super) fn rename(&mut self, own: &'a Column, old: &'a Column) {
        let change = format!("rename `{}` to `{}`", old.name, own.name);

        // A `fill` must first read the column under its old name.
        if self.keeps_old_name(&own.name) {
            self.need(change, Verdict::Next);
            self.table.columns.push(old.clone());
            return;
        }

        if self.can_rename_in_place(&old.name, &own.name) {
            self.need(change, Verdict::Now);
            let earlier_differences = self.bridge.differences.len();
            let changed = self.change(own, old);
            let planned = self.unless_late(changed, old, earlier_differences);
            self.table.columns.push(planned);
            return;
        }

        if let Some(problem) = self.rename_problem(own, old) {
            let verdict = self.rename_refusal(&old.name, &problem);
            self.need(change, verdict);
            self.table.columns.push(own.clone());
            return;
        }

        let purpose = Purpose::Rename { from: old.name.clone() };
        let mut transition = Transition::new(&self.table, &own.name, purpose);
        // A killed sync may have recorded the rename, but not yet added the column.
        if let Some(recorded) = self.transition(&own.name) {
            transition.number = recorded.number;
        }
        self.keep_twins(own, old, &transition);
    }

    /// Returns the refusal of a rename whose two columns can't exist together because of `problem`.
    /// It names what needs the name `old`: versions, an unmanaged object or another transition.
    fn rename_refusal(&self, old: &str, problem: &str) -> Verdict {
        let advice = format!(
            "uses the old name, and {problem}; to rename only the field, keep the column with `#[dd(name = \"{old}\")]`"
        );
        let readers = self.readers(old);
        if !readers.is_empty() {
            return Verdict::unless_used(&readers, &advice);
        }

        let unmanaged_object = self.broken_by_rename(old).pop();
        let user = unmanaged_object.as_deref().unwrap_or("an unfinished change");
        Verdict::refused(format!("{user} {advice}"))
    }

    /// Returns the reason why a renamed column can't exist under both names with a trigger, or
    /// `None` if it can.
    fn rename_problem(&self, own: &Column, old: &Column) -> Option<String> {
        if self.own.column(&old.name).is_some() || self.actual.column(&own.name).is_some() {
            return Some("another column uses the old or the new name".to_owned());
        }

        let has_earlier_change = self.transitions.iter().any(|transition| {
            let is_other_rename =
                transition.twin() == Some(old.name.as_str()) && transition.target != own.name;
            transition.writes(&old.name) || transition.down.contains(&old.name) || is_other_rename
        });
        if has_earlier_change {
            return Some(format!(
                "an earlier change of the column lasts until its versions are gone and `{Program} sync` has run"
            ));
        }

        if self.actual.key_columns().any(|key| key == old.name) || self.is_referenced_field(own) {
            return Some("a key can't exist twice".to_owned());
        }
        if is_computed(own) || is_computed(old) || self.is_input_of_expression(&old.name) {
            return Some(
                "the database computes the column, or computes something from it".to_owned(),
            );
        }
        if self.changes_unseen(self.actual, &old.name) != self.changes_unseen(self.own, &own.name) {
            return Some("a foreign key would change only one of the two columns".to_owned());
        }
        if own.nullable != old.nullable {
            return Some("the same release changes whether it is optional".to_owned());
        }

        // The trigger tells by `NULL` which of the two names an insert has left out.
        let is_optional_with_default = own.nullable && (own.has_default() || old.has_default());
        if !own.has_plain_default() || is_optional_with_default {
            return Some(
                "with its default, a trigger can't tell which of the two names an insert has set"
                    .to_owned(),
            );
        }

        if let Some(title) = self.titles(|object| object.competes_for(&old.name)).pop() {
            return Some(format!("{title} would see or change only one of the two columns"));
        }
        self.echoing_trigger()
    }

    /// Whether a foreign key of any struct refers to this field.
    fn is_referenced_field(&self, field: &Column) -> bool {
        let mut keys = self.situation.facts.wanted.iter().flat_map(|table| &table.foreign_keys);
        keys.any(|key| {
            key.references.contains(&field.name) && self.situation.facts.refers_to(key, self.own)
        })
    }

    /// Whether a generated column or the partitioning of the existing table reads `column`.
    fn is_input_of_expression(&self, column: &str) -> bool {
        let mut generated = self.actual.columns.iter().filter_map(|other| other.generated.as_ref());
        generated.any(|generated| mentions(&generated.expression, column))
            || self.actual.partition_by.as_ref().is_some_and(|sql| mentions(sql, column))
    }

    /// Refuses a field's `rename_from` if the old and the new column both exist, because the new
    /// one was added before the attribute was.
    pub(super) fn refuse_late_rename(&mut self, own: &Column) {
        let new = &own.name;
        let Some(old) = &own.renamed_from else { return };
        let is_left_behind = self.actual.column(old).is_some() && self.own.column(old).is_none();
        if !is_left_behind {
            return;
        }

        // Don't refuse if a recorded version has already made this rename. The column with the old
        // name is then a different one, which was added later.
        let was_renamed = self
            .applied()
            .any(|(_, used)| used.column(new).is_some_and(|column| column.renamed_from.is_some()));
        if !was_renamed {
            let verdict = self.both_exist(old, new);
            self.need(format!("rename `{old}` to `{new}`"), verdict);
        }
    }

    /// Returns the verdict on a rename whose old and new name both exist, although no transition
    /// links them. It is refused, except in development, where it is left to the developer.
    pub(super) fn both_exist(&self, old: &str, new: &str) -> Verdict {
        let advice = format!(
            "both exist, and nothing has copied the values; drop `{new}` if it has none of its own, or \
             else copy those of `{old}` yourself and remove `rename_from`"
        );
        if self.situation.role == Role::Development {
            Verdict::Left(advice)
        } else {
            Verdict::refused(advice)
        }
    }

    /// Plans the next stage of a column rename whose new column already exists.
    pub(super) fn continue_rename(
        &mut self,
        own: &'a Column,
        new: &'a Column,
        transition: &'a Transition,
    ) {
        // If a field has the old name again, that column is no longer the rename's to remove.
        let old = transition
            .twin()
            .and_then(|name| self.actual.column(name))
            .filter(|old| self.own.column(&old.name).is_none());
        let Some(old) = old else {
            self.forget_rename(own, new, transition);
            return;
        };

        match transition.stage {
            Stage::Abandoned | Stage::Filling | Stage::Open => {
                self.keep_twins(own, old, transition);
            }
            Stage::Closing => {
                // The trigger is removed after this pass, so make the old column nullable: inserts
                // must work without it.
                let mut new_column = own.clone();
                self.change_type(&mut new_column, new);
                self.change_options(&mut new_column, new);
                let mut old_column = Column { nullable: true, default: None, ..old.clone() };
                retype(&mut old_column, &new_column);

                self.table.columns.extend([old_column, new_column]);
                self.bridge.keeps_undeclared = true;
                self.plan(transition.clone(), Action::Detach);
            }
            // The view of the table's rename selects all columns, so the old one can't go yet.
            Stage::Closed if self.has_view() => {
                let column = self.change(own, new);
                self.table.columns.extend([old.clone(), Column { renamed_from: None, ..column }]);
                self.bridge.keeps_undeclared = true;
                self.note(format!("drop the column `{}`", old.name), Verdict::Next);
            }
            // The old column is left out of the planned table, and may be dropped without a flag.
            Stage::Closed => {
                self.bridge.stale.insert((self.key(&self.table), old.name.to_lowercase()));
                self.forget_rename(own, new, transition);
            }
        }
    }

    /// Plans the last stage of a rename: the existing column `new` becomes an ordinary one, a
    /// remaining trigger is removed, and the transition's record is deleted.
    fn forget_rename(&mut self, own: &'a Column, new: &'a Column, transition: &Transition) {
        let column = self.change(own, new);
        self.table.columns.push(Column { renamed_from: None, ..column });
        self.plan(transition.clone(), Action::Forget);
    }

    /// Keeps both the old and the new column of a rename in the planned table, with the same type.
    /// Plans the backfill, or the end of the rename, if one is due.
    fn keep_twins(&mut self, own: &'a Column, old: &'a Column, transition: &Transition) {
        let mut new_column = blank(own);
        self.change_type(&mut new_column, old);
        if let Some(existing) = self.actual.column(&own.name) {
            self.change_options(&mut new_column, existing);
        }

        let mut old_column = old.clone();
        retype(&mut old_column, &new_column);
        // This version's inserts omit the old column. It can stay required only if the field is
        // required, and the trigger can set it before the database checks it.
        if own.nullable || !self.kind().triggers_precede_checks() {
            old_column.nullable = true;
        }

        self.table.columns.extend([old_column, new_column]);
        self.bridge.keeps_undeclared = true;
        self.change_twins(own, old);

        let hold = self.retirement_hold(&old.name, &own.name);
        let is_read_by_other_transition = self
            .transitions
            .iter()
            .any(|other| other.number != transition.number && other.reads(&old.name));
        let can_close = hold.is_none()
            && !is_read_by_other_transition
            && !self.has_view()
            && self.fault(transition).is_none();

        let change = format!("rename `{}` to `{}`", old.name, own.name);
        let verdict = hold.unwrap_or(Verdict::Next);
        if transition.stage <= Stage::Filling {
            // This version can't work until the new column has the values.
            self.need(change, verdict).costs(cost::UPDATES);
            self.unfilled.push(&own.name);
            self.plan(Transition { stage: Stage::Filling, ..transition.clone() }, Action::Copy);
        } else {
            self.note(change, verdict);
            if can_close {
                self.plan(transition.clone(), Action::Close);
            }
        }
    }

    /// Decides on a change to a column's nullability or default while its rename is still
    /// unfinished.
    fn change_twins(&mut self, own: &Column, old: &Column) {
        let is_optional_with_default = own.nullable && old.has_default();
        if is_optional_with_default || !own.has_plain_default() {
            let advice = "with its default, a trigger can't tell which name an insert has set; finish the rename first";
            self.need(format!("change `{}`", own.name), Verdict::refused(advice));
        } else if own.nullable && !old.nullable {
            self.make_optional(own, &old.name);
        } else {
            self.require_during_transition(own, old, &own.name);
        }
    }

    /// Decides on making a field required while its nullable column `old` is kept in step with
    /// `new` by a trigger.
    ///
    /// The change is refused if a running version may write `NULL`, and otherwise waits for the end
    /// of the rename.
    pub(super) fn require_during_transition(&mut self, own: &Column, old: &Column, new: &str) {
        if own.nullable || !old.nullable {
            return;
        }

        // The column may be nullable only for the sake of the trigger. Nothing needs to change
        // unless some version has declared it optional, under either name.
        let allows_null = |used: &TableUse| {
            let is_optional =
                |name: &str| used.column(name).is_some_and(|column| column.is_nullable);
            is_optional(&old.name) || is_optional(new)
        };
        if !self.applied().any(|(_, used)| allows_null(used)) {
            return;
        }

        let writers = self.having(allows_null);
        let verdict = if writers.is_empty() {
            Verdict::Left("follows when the rename is finished".to_owned())
        } else {
            let advice =
                "may write NULL, which this version can't read; finish the earlier change first";
            Verdict::unless_used(&writers, advice)
        };
        let unreadable =
            Unreadable { table: self.actual.full_name(), column: old.name.clone(), outside: None };
        self.note(format!("require `{}`", own.name), verdict).unreadable = Some(unreadable);
    }
}

/// Whether the database sets a column's values: by a counter, an expression, or on each update.
fn is_computed(column: &Column) -> bool {
    column.auto.is_some() || column.generated.is_some() || column.on_update.is_some()
}
