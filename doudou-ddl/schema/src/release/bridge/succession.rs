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
        let is_pending = |field: &&Column| self.actual.column(&field.name).is_none();
        self.own
            .columns
            .iter()
            .filter(is_pending)
            .find(|field| field.renamed_from.as_deref() == Some(column))
    }

    /// Whether a transition is an incomplete copy for a rename that can now be done in place, because
    /// nothing needs the old name any more.
    fn is_needless(&self, transition: &Transition) -> bool {
        let former =
            self.own.column(&transition.target).and_then(|field| field.renamed_from.as_deref());
        transition.stage <= Stage::Filling
            && transition.twin().is_some_and(|old| {
                former == Some(old)
                    && self.actual.column(old).is_some()
                    && self.can_rename_in_place(old, &transition.target)
            })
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
        let found = transitions
            .into_iter()
            .find_map(|transition| Some((transition, self.end(transition, &mut table)?)));
        let Some((transition, action)) = found else { return false };
        self.table = table;
        self.bridge.keeps_undeclared = true;
        self.need(format!("end the earlier change of `{}`", transition.target), Verdict::Now);
        self.plan(transition.clone(), action);
        true
    }

    /// Edits `table` for the next step in ending `transition`, and returns the action to run afterwards.
    /// Returns `None` if the transition can't be ended now.
    fn end(&mut self, transition: &Transition, table: &mut Table) -> Option<Action> {
        let target = &transition.target;
        let successor = self.heir(target);
        let twin = match &transition.purpose {
            Purpose::Rename { from } => from,
            Purpose::Fill { inputs, .. } => {
                let ends = match successor {
                    // Keep a trigger that has `down` expressions: without it, the old column would
                    // become out of date.
                    _ if !transition.down.is_empty() && transition.stage == Stage::Open => false,
                    Some(_) => self.users(target, |used| used.is_none()).is_empty(),
                    None => {
                        self.readers(target).is_empty()
                            && inputs.iter().any(|input| self.heir(input).is_some())
                    }
                };
                return ends.then_some(Action::Forget);
            }
            Purpose::Alias { .. } => return None,
        };
        // The old and the new column of the rename have the same values, so keep whichever one the
        // struct's field continues from, and drop the other.
        let (field, kept, dropped) = match (successor, self.heir(twin).or(self.own.column(target)))
        {
            (Some(field), _) if transition.stage >= Stage::Open => (field, target, twin),
            (_, Some(field)) if transition.stage <= Stage::Open => (field, twin, target),
            _ => return None,
        };
        let is_held =
            transition.stage == Stage::Open && self.retirement_hold(dropped, kept).is_some();
        if is_held
            || self.transitions.iter().any(|other| *other != transition && other.reads(dropped))
        {
            return None;
        }
        let action = match transition.stage {
            Stage::Filling | Stage::Open if kept == twin => return Some(Action::Abandon),
            Stage::Filling | Stage::Open => return Some(Action::Close),
            Stage::Closing => Action::Detach,
            Stage::Abandoned | Stage::Closed => Action::Forget,
        };
        for column in &mut table.columns {
            if column.name == *kept && (kept == target || !self.kind().triggers_precede_checks()) {
                column.nullable = field.nullable
                    || !self
                        .users(kept, |used| used.is_some_and(|used| used.is_nullable))
                        .is_empty();
                column.default = column.default.take().or_else(|| field.default.clone());
            }
            column.nullable |= column.name == *dropped;
        }
        if matches!(action, Action::Forget) {
            remove_column(table, dropped);
            self.bridge.stale.insert((self.key(table), dropped.to_lowercase()));
        }
        Some(action)
    }
}
