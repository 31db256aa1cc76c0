//! Decides whether to keep or drop the existing columns that the struct doesn't declare.

use super::Role;
use super::additions::is_constrained;
use super::others::held_by;
use super::state::TableDiff;
use crate::Program;
use crate::declared::{Column, IndexKind};
use crate::is_required;
use crate::release::model::difference::{Verdict, sentence};
use crate::release::model::rule::Rule;
use crate::release::model::transition::{Action, Stage, Transition};
use crate::release::model::usage::{ColumnUse, Inserts, TableUse, zero};

impl TableDiff<'_> {
    /// Decides whether to drop the undeclared column at index `at` of the existing table. A column
    /// that stays is adjusted so that this version's inserts can omit it.
    pub(super) fn drop_column(&mut self, at: usize) {
        let mut column = self.actual.columns[at].clone();
        let name = column.name.clone();
        let is_twin = |transition: &&Transition| {
            transition.twin() == Some(&name) && self.own.column(&transition.target).is_some()
        };
        if self.transitions.iter().any(is_twin) {
            return;
        }
        let mut verdict = self.drop_verdict(&name);
        let is_in_key = self.actual.key_columns().any(|key| key == name);
        let key_delay = self.key_delay.clone().filter(|_| is_in_key);
        let is_in_held_key = key_delay.is_some();
        let is_only_late =
            verdict == Verdict::Now && !is_in_held_key && self.is_dropped_later(&name);
        if verdict == Verdict::Now && (is_in_held_key || is_only_late) {
            verdict = key_delay.unwrap_or(Verdict::Next);
        }
        if matches!(verdict, Verdict::Now | Verdict::Next) {
            self.bridge.drops.push((self.actual.full_name(), Some(name.clone())));
        }
        self.note(format!("drop the column `{name}`"), verdict.clone())
            .states(format!("only the table has the column `{name}`"));
        if verdict == Verdict::Now {
            return;
        }
        if is_only_late {
            // It may lose its key in this pass, which a counter needs.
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
        let before = self.actual.columns[..at].iter().rev();
        let position =
            |old: &Column| self.table.columns.iter().position(|own| own.name == old.name);
        let at = before.filter_map(position).next().map_or(0, |at| at + 1);
        self.table.columns.insert(at, column);
    }

    fn is_external_for_command(&self) -> bool {
        self.situation.role == Role::Command && (self.situation.is_external)(&self.key(self.own))
    }

    /// Adjusts a column that stays, so that this version's inserts can omit it.
    fn allow_omission(&mut self, column: &mut Column) {
        let name = column.name.clone();
        if self.is_written_back(&name) {
            column.nullable |= !self.kind().triggers_precede_checks();
        } else if is_constrained(self.actual, &name)
            && self.transitions.iter().any(|transition| {
                transition.down.contains(&name) && self.is_declared(&transition.target)
            })
        {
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
        let ends = |transition: &Transition| {
            self.bridge.tasks.iter().any(|task| {
                task.transition.target == transition.target && matches!(task.action, Action::Forget)
            })
        };
        self.all_transitions().any(|transition| {
            transition.down.contains(name)
                && self.is_declared(&transition.target)
                && !ends(transition)
        })
    }

    fn drop_verdict(&mut self, name: &str) -> Verdict {
        if let Some(waits) = Verdict::waits(&self.readers(name)) {
            return waits;
        }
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
        if let Some(held) = held_by(
            self.titles(|object| object.is_code() && object.uses(name)),
            name,
            "change that",
        ) {
            return held;
        }
        if let Some(transition) =
            self.transition(name).filter(|transition| transition.stage > Stage::Abandoned)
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
        if self
            .all_transitions()
            .any(|transition| transition.stage > Stage::Abandoned && transition.reads(name))
        {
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
        let is_converted =
            names[1..].iter().filter_map(|heir| self.transition(heir)).any(Transition::is_fill);
        let was_required =
            self.applied().any(|(_, used)| uses_any(used, &names, |used| !used.is_nullable));
        if is_converted
            && was_required
            && column.nullable
            && !column.has_default()
            && self.was_written(&names)
        {
            let advice = format!(
                "the trigger of `{}` needs a value; first finish that change with `{Program} sync --allow-drop`",
                names[1]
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
        let uses = |used: &TableUse, test| uses_any(used, &names, test);
        if !self.was_written(&names) || self.transition(name).is_some() {
            return;
        }
        let mut unique = self.actual.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
        let verdict = if Inserts::of(column) == Inserts::Set {
            let advice = "can't read NULL; remove the field when that version is gone";
            Verdict::unless_used(&self.having(|used| uses(used, |used| !used.is_nullable)), advice)
        } else if column.literal_default().is_some()
            && unique.any(|index| names.iter().any(|name| Rule::Index(index).uses(name)))
        {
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
        let picky = self.having(|used| uses_any(used, &names, |used| !used.reads_zero));
        let readers = self.having(|used| uses_any(used, &names, |used| !used.is_nullable));
        let is_free = !names.iter().any(|name| is_constrained(self.actual, name));
        let zero = zero(column, &self.capacity(column)).filter(|_| picky.is_empty() && is_free);
        let verdict = match zero {
            _ if self.situation.role == Role::Unrecorded => Verdict::refused(
                "the column is required, and the struct lacks it; run a version that has the field, \
                 or give that field a `default` first",
            ),
            None if !readers.is_empty() => Verdict::unless_used(
                &readers,
                "needs a value in every row, and zero is not valid for the column's type or its \
                 constraints; first release a version in which the field is an `Option` or has a \
                 `default`, then remove it",
            ),
            zero => {
                column.nullable = zero.is_none();
                column.default = zero;
                Verdict::Now
            }
        };
        let caution = sentence(&readers, "reads zero or an empty value in those rows")
            .filter(|_| verdict == Verdict::Now);
        self.need(format!("accept inserts without `{name}`"), verdict)
            .states(format!("an insert needs a value for `{name}`, which has no field"))
            .caution = caution;
    }
}

/// Whether a version declares one of the columns `names` in a way that satisfies `test`.
fn uses_any(used: &TableUse, names: &[String], test: fn(&ColumnUse) -> bool) -> bool {
    names.iter().any(|name| used.column(name).is_some_and(test))
}
