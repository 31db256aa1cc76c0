//! Finishes or abandons an earlier rename or backfill that blocks a new rename.
//!
//! A column may be renamed again before its first rename has finished, or renamed differently after
//! a rollback. An incomplete copy may also have become unnecessary. The earlier transition is then ended
//! first, in passes that change nothing else in its table.

use super::state::TableDiff;
use crate::declared::{Column, Table};
use crate::release::model::difference::Verdict;
use crate::release::model::rule::remove_column;
use crate::release::model::transition::{Action, Purpose, Stage, Transition};

impl<'a> TableDiff<'a> {
    /// Returns the field whose `rename_from` names `column`, if the field's own column doesn't
    /// exist yet.
    fn heir(&self, column: &str) -> Option<&'a Column> {
        self.own.columns.iter().find(|field| {
            field.renamed_from.as_deref() == Some(column)
                && self.actual.column(&field.name).is_none()
        })
    }

    /// Whether a transition is an incomplete copy for a rename that can now be done in place, because
    /// nothing needs the old name any more.
    fn is_needless(&self, transition: &Transition) -> bool {
        let Some(old) = transition.twin() else { return false };
        let Some(field) = self.own.column(&transition.target) else { return false };
        transition.stage <= Stage::Filling
            && field.renamed_from.as_deref() == Some(old)
            && self.actual.column(old).is_some()
            && self.can_rename_in_place(old, &transition.target)
    }

    /// Plans the next step in ending an earlier transition that blocks a rename or has become
    /// unnecessary. Returns `false` if no transition can be ended now.
    pub(super) fn end_earlier_transition(&mut self) -> bool {
        let mut transitions = self.transitions.clone();
        transitions.retain(|transition| {
            !transition.is_alias()
                && (self.own.column(&transition.target).is_none() || self.is_needless(transition))
        });
        // End backfills before renames, because ending a rename drops a column that a backfill may
        // read.
        transitions.sort_by_key(|transition| transition.twin().is_some());

        let mut table = Table { renamed_from: None, ..self.actual.clone() };
        for transition in transitions {
            let action = match &transition.purpose {
                Purpose::Rename { from } => self.end_rename(transition, from, &mut table),
                Purpose::Fill { inputs, .. } if self.can_end_fill(transition, inputs) => {
                    Some(Action::Forget)
                }
                Purpose::Fill { .. } | Purpose::Alias { .. } => None,
            };
            let Some(action) = action else { continue };

            self.table = table;
            self.bridge.keeps_undeclared = true;
            self.need(format!("end the earlier change of `{}`", transition.target), Verdict::Now);
            self.plan(transition.clone(), action);
            return true;
        }
        false
    }

    /// Whether a backfill blocks the rename of its column or of one of its `inputs`, and no version
    /// needs its trigger any more.
    fn can_end_fill(&self, transition: &Transition, inputs: &[String]) -> bool {
        // Keep a trigger that has `down` expressions: without it, the old column would become out
        // of date.
        if !transition.down.is_empty() && transition.stage == Stage::Open {
            return false;
        }

        let target = &transition.target;
        if self.heir(target).is_some() {
            // The column lives on under a new name, so every running version must write it itself.
            self.users(target, |used| used.is_none()).is_empty()
        } else {
            self.readers(target).is_empty() && inputs.iter().any(|input| self.heir(input).is_some())
        }
    }

    /// Edits `table` for the next step in ending the rename of the column `old`, and returns the
    /// action to run afterwards. Returns `None` if the rename can't be ended now.
    fn end_rename(
        &mut self,
        transition: &Transition,
        old: &str,
        table: &mut Table,
    ) -> Option<Action> {
        let new = transition.target.as_str();

        // The old and the new column of the rename have the same values, so keep whichever one the
        // struct's field continues from, and drop the other. The new column is complete from the
        // stage `Open` on, and the old one up to that stage.
        let (field, kept, dropped) = if transition.stage >= Stage::Open
            && let Some(field) = self.heir(new)
        {
            (field, new, old)
        } else if transition.stage <= Stage::Open
            && let Some(field) = self.heir(old).or(self.own.column(new))
        {
            (field, old, new)
        } else {
            return None;
        };

        let is_held =
            transition.stage == Stage::Open && self.retirement_hold(dropped, kept).is_some();
        let is_read_by_other_transition =
            self.transitions.iter().any(|other| *other != transition && other.reads(dropped));
        if is_held || is_read_by_other_transition {
            return None;
        }

        let action = match transition.stage {
            Stage::Filling | Stage::Open if kept == old => return Some(Action::Abandon),
            Stage::Filling | Stage::Open => return Some(Action::Close),
            Stage::Closing => Action::Detach,
            Stage::Abandoned | Stage::Closed => Action::Forget,
        };

        // Inserts must work without the trigger from now on. The kept column gets back the
        // constraint and the default that it may have lacked for the trigger's sake.
        let was_relaxed = kept == new || !self.kind().triggers_precede_checks();
        for column in &mut table.columns {
            if column.name == kept && was_relaxed {
                let writing_null =
                    self.users(kept, |used| used.is_some_and(|used| used.is_nullable));
                column.nullable = field.nullable || !writing_null.is_empty();
                if column.default.is_none() {
                    column.default.clone_from(&field.default);
                }
            }
            if column.name == dropped {
                column.nullable = true;
            }
        }

        if matches!(action, Action::Forget) {
            remove_column(table, dropped);
            self.bridge.stale.insert((self.key(table), dropped.to_lowercase()));
        }
        Some(action)
    }
}
