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
        let fault = self.situation.facts.faults.get(&transition.number).copied();
        fault
            .or((transition.is_suspect && transition.stage == Stage::Open).then_some(Health::Sound))
    }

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
            let Some(health) =
                self.fault(transition).filter(|_| self.actual.column(&transition.target).is_some())
            else {
                continue;
            };
            if let Some(twin) = transition.twin().filter(|twin| self.actual.column(twin).is_some())
            {
                let names = [twin, &transition.target];
                let recorded = self
                    .applied()
                    .flat_map(|(_, used)| names.map(|name| used.column(name)))
                    .flatten();
                let own = names
                    .into_iter()
                    .filter_map(|name| self.own.column(name))
                    .map(|field| field.nullable);
                let is_required = !recorded
                    .map(|used| used.is_nullable)
                    .chain(own)
                    .any(|is_optional| is_optional);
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
}
