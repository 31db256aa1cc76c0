//! Plans backfills: computes a column from its `fill` expression, and keeps the columns that it
//! replaces up to date with their `down` expressions.

mod cautions;
mod formulas;
mod refusals;

use super::state::TableDiff;
use crate::declared::Column;
use crate::dialect::Health;
use crate::release::model::difference::{Verdict, cost};
use crate::release::model::transition::{Action, Purpose, Stage, Transition};
use crate::release::model::version::Version;

/// Whether the trigger of a finished backfill is still needed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TriggerFate {
    Stays,
    Ends,
}

impl<'a> TableDiff<'a> {
    /// Returns the running versions that may write a row without a value for the column.
    pub(super) fn without_value(&self, own: &Column) -> Vec<&'a Version> {
        self.users(&own.name, |used| match used {
            // `NULL` counts as a value if this version can read it.
            Some(used) => used.is_nullable && !own.nullable,
            None => true,
        })
    }

    /// Plans the backfill of a column, which stays nullable and without a default meanwhile.
    pub(super) fn fill(&mut self, own: &'a Column) {
        let (transition, filling) = self.filling(own);
        let refusal = self
            .missing_down(&filling)
            .or_else(|| self.clearing_key(own))
            .or_else(|| self.fill_problem(own, &transition, &filling));

        let mut cautions = Vec::new();
        if let Some(caution) = self.failing_writes_caution(own, &filling) {
            cautions.push(caution);
        }
        if let Some(caution) = self.outdated_value_caution(own, &filling) {
            cautions.push(caution);
        }

        let difference = self.need(format!("fill `{}`", own.name), refusal.unwrap_or(Verdict::Now));
        difference.costs(cost::UPDATES);
        if !cautions.is_empty() {
            difference.caution = Some(cautions.join("; "));
        }

        // An optional column without a trigger is finished when its rows are filled.
        if !own.nullable || transition.has_trigger {
            let hold = self.fill_hold(own, &transition);
            self.note_fill_end(own, hold);
        }
        self.plan(transition, Action::Fill(filling));
        self.unfilled.push(&own.name);
    }

    /// Continues the unfinished backfill of an existing column, if it has one. Returns whether the
    /// column must stay nullable and without a default in this pass.
    pub(super) fn keeps_filling(&mut self, own: &'a Column) -> bool {
        let Some(transition) = self.transition(&own.name).filter(|transition| transition.is_fill())
        else {
            return false;
        };
        let lacks_values = transition.stage <= Stage::Filling;

        // Detect a backfill that was meant to make an existing column required, but whose startup
        // was interrupted. An older version must not resume it. Nor may a version in which the
        // field is optional, because that would overwrite its `None` values.
        let is_tightening = lacks_values && !transition.fills_new_column();
        if is_tightening && self.is_superseded {
            return false;
        }
        let would_overwrite_none = is_tightening && own.nullable;

        // A kept column has no field in this struct. The struct that has one continues its
        // backfill.
        if self.situation.kept.contains(&(self.key(self.own), own.name.clone())) {
            return true;
        }
        if lacks_values && own.fill.is_some() && !would_overwrite_none {
            self.fill(own);
            return true;
        }

        // No rows are to be filled. What remains is to keep the trigger, or to remove it.
        let hold =
            if transition.stage == Stage::Open { self.fill_hold(own, transition) } else { None };
        if hold.is_some() {
            self.refuse_changes_under_trigger(own, transition);
            self.renew_fill(own, transition, TriggerFate::Stays);
        } else {
            // Old columns are compared with the new one before they go, so a faulty trigger that
            // keeps them up to date is repaired first.
            let is_renewed =
                !transition.down.is_empty() && self.renew_fill(own, transition, TriggerFate::Ends);
            if !is_renewed {
                self.end_fill(own, transition);
            }
        }
        self.note_fill_end(own, hold);
        true
    }

    /// Refuses the changes of a field's nullability that can't be made while the trigger of its
    /// backfill must stay.
    fn refuse_changes_under_trigger(&mut self, own: &Column, transition: &Transition) {
        if let Some(problem) = self.hiding_default(own, &transition.down) {
            let verdict = Verdict::refused(format!("{problem}; finish the earlier change first"));
            self.need(format!("make `{}` optional", own.name), verdict);
        }

        let first_declaration = self.applied().find_map(|(_, used)| used.column(&own.name));
        let was_added_as_optional =
            transition.fills_new_column() && first_declaration.is_some_and(|used| used.is_nullable);
        if was_added_as_optional && !own.nullable {
            let advice = "its trigger accepts NULL; finish the earlier change first";
            self.note(format!("require `{}`", own.name), Verdict::refused(advice));
        }
    }

    /// Plans the removal of a backfill's trigger and record. A backfill that hasn't reached all
    /// rows is given up.
    fn end_fill(&mut self, own: &'a Column, transition: &Transition) {
        if !transition.down.is_empty() && transition.stage == Stage::Open && own.fill.is_some() {
            let (_, filling) = self.filling(own);
            self.plan(transition.clone(), Action::Prove(filling));
        }

        if transition.stage <= Stage::Filling && transition.fills_new_column() {
            let caution = "the rows that it hasn't reached keep NULL; to finish it, give the \
                           field its `fill` again";
            let difference =
                self.note(format!("give up the backfill of `{}`", own.name), Verdict::Now);
            difference.caution = Some(caution.to_owned());
        }

        self.plan(transition.clone(), Action::Forget);
    }

    /// Plans to recreate a backfill's trigger if it is missing or broken, or if its expression has
    /// changed and the trigger stays. Returns whether that was planned.
    fn renew_fill(&mut self, own: &'a Column, stored: &Transition, fate: TriggerFate) -> bool {
        let fault = self.fault(stored);
        if own.fill.is_none() {
            if let Some(health) = fault {
                self.note_fault_without_fill(own, stored, health);
            }
            return false;
        }

        let has_same_expressions =
            matches!(stored.purpose, Purpose::Fill { hash, .. } if hash == self.fill_hash(own));
        if fault.is_none() && (fate == TriggerFate::Ends || has_same_expressions) {
            return false;
        }

        let (planned, filling) = self.filling(own);
        let mut refusal = if stored.down.is_empty() { None } else { self.missing_down(&filling) };
        if refusal.is_none() && fault.is_none() {
            refusal = self.fill_problem(own, &planned, &filling);
        }
        let verdict = refusal.unwrap_or(Verdict::Now);

        if let Some(health) = fault {
            self.note_fault(stored, health, verdict);
        } else {
            let caution = "rows that have a value keep it; correct them in a `once_per_batch` step";
            let difference = self.note(format!("change the `fill` of `{}`", own.name), verdict);
            difference.caution = Some(caution.to_owned());
        }

        let transition = Transition {
            stage: Stage::Open,
            has_trigger: true,
            is_suspect: stored.is_suspect,
            ..planned
        };
        self.plan(
            transition,
            Action::RepairFill { health: fault.unwrap_or(Health::Sound), filling },
        );
        true
    }

    /// Reports a faulty trigger that this version can't recreate, because its field has no `fill`.
    fn note_fault_without_fill(&mut self, own: &Column, stored: &Transition, health: Health) {
        if own.nullable && !stored.fills_new_column() {
            // Only versions in which the column is required need this trigger. The field is
            // optional here, so the repair is left to the version that has the `fill`.
            let advice = "start the version that has its `fill`".to_owned();
            let difference = self.note_fault(stored, health, Verdict::Left(advice));
            // A broken trigger makes this version's writes fail too.
            difference.is_needed = health == Health::Broken;
        } else {
            let advice = "give the field its `fill` again, or first start the version that has it";
            self.note_fault(stored, health, Verdict::refused(advice));
        }
    }

    /// Returns the reason why a backfill's trigger can't be removed yet, or `None` if it can.
    fn fill_hold(&self, own: &Column, transition: &Transition) -> Option<Verdict> {
        // The trigger is needed while a running version lacks the column, and also while one
        // version may write `NULL` that another can't read.
        let is_required = self.is_required_by_any(own);
        let writers =
            self.users(&own.name, |used| used.is_none_or(|used| used.is_nullable && is_required));
        if let Some(waits) = Verdict::waits(&writers) {
            return Some(waits);
        }

        // It is also needed while it must keep an old column up to date.
        transition.down.iter().find_map(|old| self.retirement_hold(old, &own.name))
    }

    /// Adds the change that ends a backfill: the column becomes required or, if the field is
    /// optional, the trigger stops. `hold` is the reason why that must wait, if any.
    fn note_fill_end(&mut self, own: &Column, hold: Option<Verdict>) {
        let verdict = hold.unwrap_or(Verdict::Next);
        if own.nullable {
            self.note(format!("stop filling `{}`", own.name), verdict);
        } else {
            let cost = self.validation_cost();
            self.note(format!("require `{}`", own.name), verdict).costs(cost);
        }
    }
}
