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
        let mut transitions = self.transitions.iter().filter(|transition| !transition.writes(new));
        self.readers(old).is_empty()
            && self.broken_by_rename(old).is_empty()
            && !transitions.any(|transition| transition.reads(old) || transition.writes(old))
    }

    /// Returns the old name of a field's column, if the old and the new column both exist after
    /// this pass.
    pub(super) fn twin_of(&self, field: &'a Column) -> Option<&'a str> {
        let stored = self
            .transition(&field.name)
            .filter(|transition| transition.stage <= Stage::Open)
            .and_then(Transition::twin);
        let former =
            field.renamed_from.as_deref().filter(|_| self.actual.column(&field.name).is_none());
        let twin = stored.or(former)?;
        (self.actual.column(twin).is_some() && !self.can_rename_in_place(twin, &field.name))
            .then_some(twin)
    }

    pub(super) fn rename(&mut self, own: &'a Column, old: &'a Column) {
        let change = format!("rename `{}` to `{}`", old.name, own.name);
        if self.keeps_old_name(&own.name) {
            self.need(change, Verdict::Next);
            return self.table.columns.push(old.clone());
        }
        if self.can_rename_in_place(&old.name, &own.name) {
            self.need(change, Verdict::Now);
            let known = self.bridge.differences.len();
            let column = self.change(own, old);
            let column = self.unless_late(column, old, known);
            return self.table.columns.push(column);
        }
        let rival = self.titles(|object| object.competes_for(&old.name)).pop();
        let problem = self
            .rename_problem(own, old)
            .or(rival
                .map(|title| format!("{title} would see or change only one of the two columns")))
            .or_else(|| self.echoing_trigger());
        if let Some(problem) = problem {
            let advice = format!(
                "uses the old name, and {problem}; to rename only the field, keep the column with `#[dd(name = \"{}\")]`",
                old.name
            );
            let verdict =
                match (&self.readers(&old.name)[..], self.broken_by_rename(&old.name).pop()) {
                    ([], object) => Verdict::refused(format!(
                        "{} {advice}",
                        object.as_deref().unwrap_or("an unfinished change")
                    )),
                    (readers, _) => Verdict::unless_used(readers, &advice),
                };
            self.need(change, verdict);
            return self.table.columns.push(own.clone());
        }
        let purpose = Purpose::Rename { from: old.name.clone() };
        let number = self.transition(&own.name).map_or(0, |transition| transition.number);
        self.keep_twins(
            own,
            old,
            &Transition { number, ..Transition::new(&self.table, &own.name, purpose) },
        );
    }

    /// Returns the reason why a renamed column can't exist under both names with a trigger, or
    /// `None` if it can.
    fn rename_problem(&self, own: &Column, old: &Column) -> Option<String> {
        let name = &old.name;
        let keys = self.situation.facts.wanted.iter().flat_map(|table| &table.foreign_keys);
        let mut referenced =
            keys.filter(|key| key.parent == self.own.full_name()).flat_map(|key| &key.references);
        let mut expressions = (self.actual.columns.iter())
            .filter_map(|column| Some(&column.generated.as_ref()?.expression))
            .chain(&self.actual.partition_by);
        let is_computed = |column: &Column| {
            column.auto.is_some() || column.generated.is_some() || column.on_update.is_some()
        };
        let problem = if self.own.column(name).is_some() || self.actual.column(&own.name).is_some()
        {
            "another column uses the old or the new name"
        } else if self.transitions.iter().any(|transition| {
            transition.writes(name)
                || transition.down.contains(name)
                || transition.twin() == Some(name) && transition.target != own.name
        }) {
            return Some(format!(
                "an earlier change of the column lasts until its versions are gone and `{Program} sync` has run"
            ));
        } else if self.actual.key_columns().any(|key| key == name)
            || referenced.any(|key| *key == own.name)
        {
            "a key can't exist twice"
        } else if is_computed(own) || is_computed(old) || expressions.any(|sql| mentions(sql, name))
        {
            "the database computes the column, or computes something from it"
        } else if self.changes_unseen(self.actual, name) != self.changes_unseen(self.own, &own.name)
        {
            "a foreign key would change only one of the two columns"
        } else if own.nullable != old.nullable {
            "the same release changes whether it is optional"
        } else if !own.has_plain_default()
            || own.nullable && (own.has_default() || old.has_default())
        {
            "with its default, a trigger can't tell which of the two names an insert has set"
        } else {
            return None;
        };
        Some(problem.to_owned())
    }

    /// Refuses a field's `rename_from` if the old and the new column both exist, because the new
    /// one was added before the attribute was.
    pub(super) fn refuse_late_rename(&mut self, own: &Column) {
        let new = &own.name;
        let is_left =
            |old: &&String| self.actual.column(old).is_some() && self.own.column(old).is_none();
        let Some(old) = own.renamed_from.as_ref().filter(is_left) else { return };
        // Don't refuse if a recorded version has already made this rename. The column with the old
        // name is then a different one, which was added later.
        let was_renamed = self
            .applied()
            .any(|(_, used)| used.column(new).is_some_and(|used| used.renamed_from.is_some()));
        if !was_renamed {
            let verdict = self.both_exist(old, new);
            self.need(format!("rename `{old}` to `{new}`"), verdict);
        }
    }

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
        let old = transition.twin().and_then(|name| self.actual.column(name));
        match old.filter(|old| self.own.column(&old.name).is_none()) {
            Some(old) if transition.stage < Stage::Closing => self.keep_twins(own, old, transition),
            Some(old) if transition.stage == Stage::Closing => {
                // The trigger is removed after this pass, so make the old column nullable: inserts
                // must work without it.
                let mut column = own.clone();
                self.change_type(&mut column, new);
                self.change_options(&mut column, new);
                let mut old = Column { nullable: true, default: None, ..old.clone() };
                retype(&mut old, &column);
                self.table.columns.extend([old, column]);
                self.bridge.keeps_undeclared = true;
                self.plan(transition.clone(), Action::Detach);
            }
            Some(old) if self.has_view() => {
                let column = self.change(own, new);
                self.table.columns.extend([old.clone(), Column { renamed_from: None, ..column }]);
                self.bridge.keeps_undeclared = true;
                self.note(format!("drop the column `{}`", old.name), Verdict::Next);
            }
            old => {
                if let Some(old) = old {
                    self.bridge
                        .stale
                        .insert((self.table.name.to_lowercase(), old.name.to_lowercase()));
                }
                let column = self.change(own, new);
                self.table.columns.push(Column { renamed_from: None, ..column });
                self.plan(transition.clone(), Action::Forget);
            }
        }
    }

    /// Keeps both the old and the new column of a rename in the planned table, with the same type.
    /// Plans the backfill, or the end of the rename, if one is due.
    fn keep_twins(&mut self, own: &'a Column, old: &'a Column, transition: &Transition) {
        let mut new = blank(own);
        self.change_type(&mut new, old);
        if let Some(existing) = self.actual.column(&own.name) {
            self.change_options(&mut new, existing);
        }
        let mut twin = old.clone();
        retype(&mut twin, &new);
        twin.nullable |= own.nullable || !self.kind().triggers_precede_checks();
        self.table.columns.extend([twin, new]);
        self.bridge.keeps_undeclared = true;
        self.change_twins(own, old);

        let hold = self.retirement_hold(&old.name, &own.name);
        let is_read = self
            .transitions
            .iter()
            .any(|other| other.number != transition.number && other.reads(&old.name));
        let ends =
            hold.is_none() && !is_read && !self.has_view() && self.fault(transition).is_none();
        let difference = self.note(
            format!("rename `{}` to `{}`", old.name, own.name),
            hold.unwrap_or(Verdict::Next),
        );
        if transition.stage <= Stage::Filling {
            difference.costs(cost::UPDATES).is_needed = true;
            self.unfilled.push(&own.name);
            self.plan(Transition { stage: Stage::Filling, ..transition.clone() }, Action::Copy);
        } else if ends {
            self.plan(transition.clone(), Action::Close);
        }
    }

    /// Decides on a change to a column's nullability or default while its rename is still
    /// unfinished.
    fn change_twins(&mut self, own: &Column, old: &Column) {
        if own.nullable && old.has_default() || !own.has_plain_default() {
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
        let allows_null = |used: &TableUse| {
            [&*old.name, new]
                .iter()
                .any(|name| used.column(name).is_some_and(|used| used.is_nullable))
        };
        if !own.nullable && old.nullable && self.applied().any(|(_, used)| allows_null(used)) {
            let advice =
                "may write NULL, which this version can't read; finish the earlier change first";
            let verdict = match Verdict::unless_used(&self.having(allows_null), advice) {
                Verdict::Now => Verdict::Left("follows when the rename is finished".to_owned()),
                refusal => refusal,
            };
            let unreadable = Unreadable {
                table: self.actual.full_name(),
                column: old.name.clone(),
                outside: None,
            };
            self.note(format!("require `{}`", own.name), verdict).unreadable = Some(unreadable);
        }
    }
}
