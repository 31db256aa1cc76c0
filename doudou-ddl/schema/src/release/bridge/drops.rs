//! Decides whether to keep or drop the existing columns that the struct doesn't declare.

use super::Role;
use super::additions::is_constrained;
use super::others::held_by;
use super::state::TableDiff;
use crate::Program;
use crate::declared::{Column, DefaultValue, IndexKind};
use crate::is_required;
use crate::release::model::difference::{Verdict, sentence};
use crate::release::model::rule::Rule;
use crate::release::model::transition::{Action, Stage, Transition};
use crate::release::model::usage::{ColumnUse, Inserts, TableUse, zero};

impl TableDiff<'_> {
    /// Decides whether to drop the undeclared column at `position` in the existing table. A column
    /// that stays is adjusted so that this version's inserts can omit it.
    pub(super) fn drop_column(&mut self, position: usize) {
        let mut column = self.actual.columns[position].clone();
        let name = column.name.clone();

        // The rename of a field decides on its old column.
        let is_twin_of_field = self.transitions.iter().any(|transition| {
            transition.twin() == Some(name.as_str())
                && self.own.column(&transition.target).is_some()
        });
        if is_twin_of_field {
            return;
        }

        // A drop that is otherwise due still waits while the column is part of a primary key that
        // stays, or while a `fill` has yet to read it.
        let is_in_key = self.actual.key_columns().any(|key| key == name);
        let key_delay = if is_in_key { self.key_delay.clone() } else { None };
        let is_in_held_key = key_delay.is_some();
        let mut verdict = self.drop_verdict(&name);
        let mut stays_only_for_fill = false;
        if verdict == Verdict::Now {
            if let Some(delay) = key_delay {
                verdict = delay;
            } else if self.is_dropped_later(&name) {
                verdict = Verdict::Next;
                stays_only_for_fill = true;
            }
        }

        if matches!(verdict, Verdict::Now | Verdict::Next) {
            self.bridge.drops.push((self.actual.full_name(), Some(name.clone())));
        }
        self.note(format!("drop the column `{name}`"), verdict.clone())
            .states(format!("only the table has the column `{name}`"));
        if verdict == Verdict::Now {
            return;
        }

        if stays_only_for_fill {
            // The column may lose its key in this pass, and can't be auto-incremented without one.
            column.auto = None;
            column.sequence = None;
        } else {
            // A column of the present key can't become optional. The command inserts no rows, so
            // it needs nothing of an external table's other columns.
            if !is_in_held_key && !self.is_external_for_command() {
                self.allow_omission(&mut column);
            }
            self.bridge.keeps_undeclared = true;
        }

        let planned_position = self.planned_position(position);
        self.table.columns.insert(planned_position, column);
    }

    /// Returns the place in the planned table for the existing column at `position`: after the
    /// nearest of its predecessors that the planned table has, so that it needn't move.
    fn planned_position(&self, position: usize) -> usize {
        for predecessor in self.actual.columns[..position].iter().rev() {
            let mut planned = self.table.columns.iter();
            if let Some(found) = planned.position(|column| column.name == predecessor.name) {
                return found + 1;
            }
        }
        0
    }

    fn is_external_for_command(&self) -> bool {
        self.situation.role == Role::Command && (self.situation.is_external)(&self.key(self.own))
    }

    /// Adjusts a column that stays, so that this version's inserts can omit it.
    fn allow_omission(&mut self, column: &mut Column) {
        let name = column.name.clone();
        let has_down = self.transitions.iter().any(|transition| {
            transition.down.contains(&name) && self.is_declared(&transition.target)
        });

        if self.is_written_back(&name) {
            // The column can stay required only if the trigger sets it before the database checks
            // it.
            column.nullable |= !self.kind().triggers_precede_checks();
        } else if has_down && is_constrained(self.actual, &name) {
            // The trigger that writes this old column is removed in this pass. Make the column
            // nullable without a default, because the same default in all new rows would violate
            // its constraint.
            column.nullable = true;
            column.default = None;
        } else if is_required(column) {
            self.accept_inserts(column);
        } else {
            self.check_omission(column);
        }
        self.check_conversion(column);
    }

    /// Whether, after this pass, a trigger still computes the old column `name` from one of this
    /// struct's fields, using a `down` expression.
    fn is_written_back(&self, name: &String) -> bool {
        self.all_transitions().any(|transition| {
            transition.down.contains(name)
                && self.is_declared(&transition.target)
                && !self.ends_in_this_pass(transition)
        })
    }

    fn ends_in_this_pass(&self, transition: &Transition) -> bool {
        self.bridge.tasks.iter().any(|task| {
            task.transition.target == transition.target && matches!(task.action, Action::Forget)
        })
    }

    /// Decides when a column without a field can be dropped. If the column's own transition is all
    /// that holds it, this also plans the end of that transition.
    fn drop_verdict(&mut self, name: &str) -> Verdict {
        if let Some(waits) = Verdict::waits(&self.readers(name)) {
            return waits;
        }

        // Only the command drops columns.
        match self.situation.role {
            Role::Command if self.is_external_for_command() => {
                return Verdict::Left("another program owns it".into());
            }
            Role::Command => {}
            Role::Recorded => return Verdict::Left(format!("needs `{Program} sync --allow-drop`")),
            Role::Unrecorded | Role::Development => {
                return Verdict::Left("another version may use it".into());
            }
        }

        // Check only the unmanaged objects that name the column in their SQL text. The planners
        // handle dependencies that the database tracks.
        let mentioning = self.titles(|object| object.is_code() && object.uses(name));
        if let Some(held) = held_by(mentioning, name, "change that") {
            return held;
        }

        if let Some(transition) = self.transition(name)
            && transition.stage > Stage::Abandoned
        {
            // A column that mirrors another one, or whose backfill is unfinished, is marked as
            // abandoned. It keeps its record until it is dropped, which shows later syncs that its
            // values are out of date or missing.
            let is_copy = transition.twin().is_some() || !transition.down.is_empty();
            let is_stale =
                transition.stage == Stage::Filling || transition.stage == Stage::Open && is_copy;
            self.plan(transition.clone(), if is_stale { Action::Abandon } else { Action::Forget });
            return Verdict::Next;
        }

        let is_read_by_transition = self
            .all_transitions()
            .any(|transition| transition.stage > Stage::Abandoned && transition.reads(name));
        if is_read_by_transition {
            return Verdict::Next;
        }

        self.delay(&[], Some(name)).unwrap_or(Verdict::Now)
    }

    /// Whether this service's previous version declared one of these columns. If not, they belong
    /// to another service, and this service may only be reading the table.
    fn was_written(&self, names: &[String]) -> bool {
        let mut previous =
            self.situation.previous.iter().filter_map(|version| version.table(self.own));
        previous.any(|used| uses_any(used, names, |_| true))
    }

    /// Refuses a struct that has neither the old nor the new column of an unfinished conversion
    /// (`fill` with `down`), if the conversion's trigger needs a value.
    ///
    /// This version's inserts would fail in that trigger.
    fn check_conversion(&mut self, column: &Column) {
        let names = self.with_heirs(&column.name);
        let heirs = &names[1..];
        let is_converted =
            heirs.iter().filter_map(|heir| self.transition(heir)).any(Transition::is_fill);
        // The trigger needs a value if some version has required the old or the new column.
        let was_required =
            self.applied().any(|(_, used)| uses_any(used, &names, |used| !used.is_nullable));
        let gets_null = column.nullable && !column.has_default();

        if is_converted && was_required && gets_null && self.was_written(&names) {
            let advice = format!(
                "the trigger of `{}` needs a value; first finish that change with `{Program} sync --allow-drop`",
                heirs[0]
            );
            self.note(
                format!("accept inserts without `{}`", column.name),
                Verdict::refused(advice),
            );
        }
    }

    /// Refuses the removal of a field if this version's inserts would then store a harmful value:
    /// `NULL` that a running version can't read, or a default that repeats in a unique index.
    fn check_omission(&mut self, column: &Column) {
        let name = &column.name;
        let names = self.with_heirs(name);
        // A column that a transition writes gets its value from the trigger.
        if !self.was_written(&names) || self.transition(name).is_some() {
            return;
        }

        let is_unique = self.actual.indexes.iter().any(|index| {
            index.kind == IndexKind::Unique
                && names.iter().any(|name| Rule::Index(index).uses(name))
        });
        let verdict = if Inserts::of(column) == Inserts::Set {
            // The column has no default, so it gets `NULL`.
            let requiring = self.having(|used| uses_any(used, &names, |used| !used.is_nullable));
            let advice = "can't read NULL; remove the field when that version is gone";
            Verdict::unless_used(&requiring, advice)
        } else if is_unique && column.literal_default().is_some() {
            Verdict::refused(
                "its default would repeat in a unique index; first release it as an `Option` without a default",
            )
        } else {
            Verdict::Now
        };
        if verdict != Verdict::Now {
            self.note(format!("accept inserts without `{name}`"), verdict);
        }
    }

    /// Lets this version insert rows although it has no field for a required column. The column
    /// gets a zero default or becomes nullable; if neither is safe, the change is refused.
    fn accept_inserts(&mut self, column: &mut Column) {
        let name = column.name.clone();
        let names = self.with_heirs(&name);
        let requiring = self.having(|used| uses_any(used, &names, |used| !used.is_nullable));
        let default = self.safe_zero(column, &names);

        let verdict = if self.situation.role == Role::Unrecorded {
            // Without records, this version may be the older one, and must not undo a migration.
            Verdict::refused(
                "the column is required, and the struct lacks it; run a version that has the field, \
                 or give that field a `default` first",
            )
        } else if default.is_none() && !requiring.is_empty() {
            Verdict::unless_used(
                &requiring,
                "needs a value in every row, and zero is not valid for the column's type or its \
                 constraints; first release a version in which the field is an `Option` or has a \
                 `default`, then remove it",
            )
        } else {
            column.nullable = default.is_none();
            column.default = default;
            Verdict::Now
        };

        let is_accepted = verdict == Verdict::Now;
        let difference = self.need(format!("accept inserts without `{name}`"), verdict);
        difference.states(format!("an insert needs a value for `{name}`, which has no field"));
        if is_accepted {
            difference.caution = sentence(&requiring, "reads zero or an empty value in those rows");
        }
    }

    /// Returns the zero value of a column's type, if every running version can read it and no
    /// constraint may reject it. `names` lists the column and its heirs, which get the value too.
    fn safe_zero(&self, column: &Column, names: &[String]) -> Option<DefaultValue> {
        let unable_to_read = self.having(|used| uses_any(used, names, |used| !used.reads_zero));
        let has_constraint = names.iter().any(|name| is_constrained(self.actual, name));
        if has_constraint || !unable_to_read.is_empty() {
            return None;
        }
        zero(column, &self.capacity(column))
    }
}

/// Whether a version declares one of the columns `names` in a way that satisfies `test`.
fn uses_any(used: &TableUse, names: &[String], test: fn(&ColumnUse) -> bool) -> bool {
    names.iter().any(|name| used.column(name).is_some_and(test))
}
