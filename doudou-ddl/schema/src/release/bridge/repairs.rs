//! Repairs or reports doudou's triggers that are recorded, but missing or broken in the database.

use super::state::TableDiff;
use crate::Program;
use crate::dialect::Health;
use crate::release::model::difference::{Difference, Verdict};
use crate::release::model::transition::{Action, Stage, Transition};

impl TableDiff<'_> {
    /// Returns the health of a transition's trigger or view if it needs a repair, and otherwise `None`.
    /// `Sound` means that the trigger works again, but the rows haven't been verified since it was
    /// missing.
    pub(super) fn fault(&self, transition: &Transition) -> Option<Health> {
        if let Some(health) = self.situation.facts.faults.get(&transition.number) {
            return Some(*health);
        }
        if transition.is_suspect && transition.stage == Stage::Open {
            return Some(Health::Sound);
        }
        None
    }

    /// Adds the repair of a faulty trigger to the differences, with a warning that states the fault.
    pub(super) fn note_fault(
        &mut self,
        transition: &Transition,
        health: Health,
        verdict: Verdict,
    ) -> &mut Difference {
        let state = match health {
            Health::Lost => "is missing or disabled",
            Health::Broken => {
                "can't run, because the account that created it is gone or lacks rights"
            }
            Health::Sound => "was missing for a while",
        };
        // This version needs the repair only if it uses the trigger's column, or if the trigger is
        // broken and so makes writes fail.
        let is_needed = self.own.column(&transition.target).is_some() || health == Health::Broken;
        let difference =
            self.note(format!("repair the trigger of `{}`", transition.target), verdict);
        difference.caution = Some(format!("`{}` {state}", transition.name()));
        difference.is_needed = is_needed;
        difference.is_repair = true;
        difference
    }

    /// Plans the repair of the triggers of column renames, which any version can recreate.
    ///
    /// A faulty backfill trigger for a field that this struct lacks is only reported, because its
    /// expression is unknown here.
    pub(super) fn repair_transitions(&mut self) {
        for transition in self.transitions.clone() {
            let Some(health) = self.fault(transition) else { continue };
            if self.actual.column(&transition.target).is_none() {
                continue;
            }

            if let Some(old) = transition.twin()
                && self.actual.column(old).is_some()
            {
                let is_required = !self.is_declared_optional(old)
                    && !self.is_declared_optional(&transition.target);
                self.note_fault(transition, health, Verdict::Now);
                self.plan(transition.clone(), Action::RepairTwins { health, is_required });
            } else if transition.is_fill() && self.own.column(&transition.target).is_none() {
                let advice = format!(
                    "start the version that has this field, or run `{Program} sync` with its structs"
                );
                self.note_fault(transition, health, Verdict::Left(advice));
            }
        }
    }

    /// Whether this version or a recorded one declares `column` as optional, and so may have
    /// written `NULL` to it.
    fn is_declared_optional(&self, column: &str) -> bool {
        let mut recorded = self.applied().filter_map(|(_, used)| used.column(column));
        recorded.any(|used| used.is_nullable)
            || self.own.column(column).is_some_and(|field| field.nullable)
    }
}
