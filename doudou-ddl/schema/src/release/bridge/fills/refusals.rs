//! Refuses the backfills that would store wrong values, and the fields that one has made stale.

use super::formulas::is_cleared;
use crate::Program;
use crate::declared::Column;
use crate::dialect::trigger::{Filling, Formula};
use crate::release::bridge::Role;
use crate::release::bridge::state::TableDiff;
use crate::release::facts::unmanaged_objects::Tie;
use crate::release::model::difference::Verdict;
use crate::release::model::expression::mentions;
use crate::release::model::transition::Transition;

impl<'a> TableDiff<'a> {
    /// Refuses a backfill that replaces a column which another version still uses, unless a
    /// suitable `down` expression keeps that old column up to date.
    pub(super) fn missing_down(&self, filling: &Filling) -> Option<Verdict> {
        for old in &filling.removed {
            let users = self.users_and_external_readers(old);
            if users.is_empty() {
                continue;
            }

            let advice = match filling.down.iter().find(|formula| formula.column == *old) {
                Some(down) => {
                    let Some(other) = self.unfollowed_input(down) else { continue };
                    format!(
                        "its `down` reads `{other}`, whose changes it wouldn't follow; keep that field and write both"
                    )
                }
                None => format!(
                    "compute it with `#[dd(down({old} = \"…\"))]`, or keep that field and write both"
                ),
            };
            let predicate =
                format!("uses `{old}`, which this version must keep up to date; {advice}");
            return Some(Verdict::unless_used(&users, &predicate));
        }
        None
    }

    /// Returns an input of a `down` whose changes wouldn't reach the old column. Only the fields
    /// whose `fill` reads the old column have a trigger that computes it again.
    fn unfollowed_input<'f>(&self, down: &'f Formula) -> Option<&'f String> {
        let old = &down.column;
        let replaces_old =
            |field: &Column| field.fill.as_ref().is_some_and(|sql| mentions(sql, old));
        down.inputs
            .iter()
            .find(|input| *input != old && !self.own.column(input).is_some_and(replaces_old))
    }

    /// Refuses to make a column required while a foreign key's `SET NULL` action can clear it.
    ///
    /// The backfill's trigger would either replace the `NULL` with another parent, or not fire and
    /// leave a `NULL` that this version can't read.
    ///
    /// There is one exception. If the struct itself keeps `SET NULL`, the action is meant to fail,
    /// and on some databases the trigger can make it fail.
    pub(super) fn clearing_key(&self, own: &Column) -> Option<Verdict> {
        let writers = self.without_value(own);
        if own.nullable || writers.is_empty() {
            return None;
        }

        // During a rename, the foreign key may be on the column with the other name.
        let names = self.names(own.renamed_from.as_ref().unwrap_or(&own.name));
        let can_be_cleared = is_cleared(self.actual, &own.name)
            || names.iter().any(|name| is_cleared(self.actual, name));
        let has_other_name =
            names.iter().any(|name| *name != own.name && self.actual.column(name).is_some());
        let trigger_fails_action = self.kind().triggers_recognise_cascades()
            && is_cleared(self.own, &own.name)
            && !has_other_name;
        if !can_be_cleared || trigger_fails_action {
            return None;
        }

        let predicate = format!(
            "accepts the NULL that its foreign key sets; keep the field an `Option` until \
             `{Program} sync` has removed the `set null`"
        );
        Some(Verdict::unless_used(&writers, &predicate))
    }

    /// Refuses a backfill whose trigger would store wrong values for the running versions that need
    /// it.
    pub(super) fn fill_problem(
        &self,
        own: &Column,
        transition: &Transition,
        filling: &Filling,
    ) -> Option<Verdict> {
        let problem = self.fill_trigger_problem(own, transition, filling)?;

        // If all running versions write the new column, the trigger serves the readers of an old
        // one.
        let mut versions = self.without_value(own);
        if versions.is_empty()
            && let Some(old) = transition.down.first()
        {
            versions = self.readers(old);
        }

        let predicate = format!(
            "writes rows without it, and {problem}; release the field as an `Option` without a `fill` first"
        );
        Some(Verdict::unless_used(&versions, &predicate))
    }

    /// Returns the reason why a backfill's trigger would store wrong values, or `None` if it works.
    fn fill_trigger_problem(
        &self,
        own: &Column,
        transition: &Transition,
        filling: &Filling,
    ) -> Option<String> {
        let inputs = &filling.value.inputs;
        for input in inputs {
            if let Some(column) = self.actual.column(input).or(self.own.column(input))
                && !self.kind().shows_to_triggers(column)
            {
                return Some(format!(
                    "a trigger can't read `{}`, which the database computes",
                    column.name
                ));
            }
        }

        if !own.has_plain_default() {
            return Some("the column's default is an expression".to_owned());
        }
        for input in &filling.removed {
            if self.changes_unseen(self.actual, input) {
                return Some(format!(
                    "a foreign key action changes `{input}` without firing a trigger"
                ));
            }
        }
        if let Some(problem) = self.down_problem(own, filling) {
            return Some(problem);
        }

        for object in self.unmanaged_objects() {
            let may_change_input_later =
                object.tie == Tie::Later && inputs.iter().any(|input| object.uses(input));
            let may_miss_value = object.tie == Tie::Unordered && object.uses(&own.name);
            let competes_for_old_column =
                transition.down.iter().any(|old| object.competes_for(old));
            if may_change_input_later || may_miss_value || competes_for_old_column {
                return Some(format!(
                    "{} uses the same columns as the backfill's trigger",
                    object.title
                ));
            }
        }
        self.echoing_trigger()
    }

    /// Returns the reason why the trigger for a `fill` with `down` couldn't tell whether a
    /// statement has written the old or the new column. Returns `None` if it can.
    fn down_problem(
        &self,
        own: &Column,
        Filling { removed, down, siblings, .. }: &Filling,
    ) -> Option<String> {
        for Formula { column: old, .. } in down {
            let has_earlier_change = self.transitions.iter().any(|transition| {
                // A `down` for a field of this struct belongs to the present change.
                let is_other_down =
                    transition.down.contains(old) && self.own.column(&transition.target).is_none();
                transition.writes(old) || transition.twin() == Some(old.as_str()) || is_other_down
            });
            if has_earlier_change {
                return Some(format!("an earlier change of `{old}` must be finished first"));
            }
            if let Some(problem) = self.hiding_default(own, std::slice::from_ref(old)) {
                return Some(problem);
            }
        }

        // The fields of a split must replace the same old columns, and be added together.
        for sibling in siblings {
            let other = &sibling.column;
            let replaced = sibling.inputs.iter().filter(|input| !self.is_declared(input));
            let replaces_same_columns = replaced.eq(removed);
            let with_only_sibling = self
                .having(|used| used.column(other).is_some() && used.column(&own.name).is_none());
            if !replaces_same_columns || !with_only_sibling.is_empty() {
                return Some(format!(
                    "`{other}` replaces some of the same columns, but not all in the same release"
                ));
            }
        }
        None
    }

    /// Returns a problem description if the field is optional and a column that it replaces has a
    /// default.
    ///
    /// The trigger then can't tell an inserted `None` from an old version's insert that uses the
    /// default.
    pub(super) fn hiding_default(&self, own: &Column, replaced: &[String]) -> Option<String> {
        if !own.nullable {
            return None;
        }
        let has_default = |old: &&String| self.actual.column(old).is_some_and(Column::has_default);
        let old = replaced.iter().find(has_default)?;
        Some(format!("`{old}` has a default, so a trigger can't tell which one an insert set"))
    }

    /// Refuses a field whose column is out of date, because a later version has moved its values to
    /// another column and stopped writing it.
    pub(in crate::release::bridge) fn refuse_replaced(&mut self, own: &Column) {
        if self.situation.role == Role::Development {
            return;
        }
        let name = &own.name;
        let Some(heir) = self.detached_heir(name) else { return };

        let advice = format!(
            "its values have moved to `{heir}`, and nothing has written it since; run a version that \
             has `{heir}`, or add a field with another name and a `fill`"
        );
        self.need(format!("use the column `{name}`"), Verdict::refused(advice));
    }

    /// Returns the column that a recorded version has filled from the column `old`, if this struct
    /// lacks it, and neither a version nor a trigger has kept `old` up to date since.
    fn detached_heir(&self, old: &str) -> Option<&'a str> {
        for (version, used) in self.applied() {
            let Some((heir, _)) = used.fills.iter().find(|(_, sql)| mentions(sql, old)) else {
                continue;
            };

            let is_still_written = self.applied().any(|(other, other_use)| {
                let is_same_or_later = other.id == version.id || other.follows(version);
                is_same_or_later && other_use.column(old).is_some()
            });
            let is_detached = self.actual.column(heir).is_some()
                && !self.is_declared(heir)
                && self.transition(heir).is_none();
            if !is_still_written && is_detached {
                return Some(heir.as_str());
            }
        }
        None
    }
}
