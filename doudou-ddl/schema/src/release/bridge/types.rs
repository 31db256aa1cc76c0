//! Decides whether the type of a column can be widened, narrowed or converted now.

use super::Role;
use super::state::{TableDiff, retype};
use crate::Program;
use crate::capacity::Capacity;
use crate::declared::{Column, Type};
use crate::release::model::difference::{Difference, Unreadable, Verdict, cost, sentence};
use crate::release::model::usage::Inserts;
use crate::release::model::version::Version;
use crate::storage::Storage as _;

impl<'a> TableDiff<'a> {
    /// Decides on changing the existing column `actual` to the type of `column`. If narrowing must
    /// wait, `column` is given a type that still holds the current values.
    pub(super) fn change_type(&mut self, column: &mut Column, actual: &Column) {
        let old = self.rename_labels(column, actual);
        let new = self.capacity(column);
        if old == new {
            return;
        }

        let from = self.kind().type_name(self.own, actual);
        let to = self.kind().type_name(self.own, column);
        let types = format!("`{}` from {from} to {to}", column.name);
        let fact = format!("`{}` is {from} in the table, but {to} in the struct", column.name);

        let widens = !old.holds(&new);
        let narrows = !new.holds(&old);
        let is_enum = matches!((&column.ty, &actual.ty), (Type::Enum { .. }, Type::Enum { .. }))
            && matches!((&old, &new), (Capacity::Labels(_), Capacity::Labels(_)))
            && column.sql_type.is_none();
        let needing = self.needing_old_type(actual, &new);

        // If neither type holds the other, no type can serve both versions meanwhile. An enum is the
        // exception, because it can have the labels of both.
        let is_conversion = widens && narrows && !is_enum;
        let misleads_others = !needing.is_empty() && self.changes_meaning(&old, &new);
        if is_conversion || misleads_others {
            let advice = "uses the present type; add a field with another name and a `fill` that converts \
                         the values, give it a `down` that converts them back, and remove this one";
            let verdict = Verdict::unless_used(&needing, advice);
            self.need(format!("change {types}"), verdict).costs(cost::COPIES).states(fact);
            return;
        }

        if widens {
            self.widen(format!("widen {types}"), &actual.name, &new).states(fact.clone());
        }
        if !narrows {
            return;
        }

        let delay = self.delay_narrowing(column, actual, &needing, is_enum);
        let is_postponed = delay.is_some();
        let table = self.actual.full_name();
        let difference = self.note(format!("narrow {types}"), delay.unwrap_or(Verdict::Now));
        difference.costs(cost::COPIES).states(fact);
        if !is_postponed {
            return;
        }

        // The column goes on holding the values that the field's type lacks.
        if new.limits_reading() {
            difference.caution =
                Some("this version can't read the values that only the wider type has".into());
            difference.unreadable =
                Some(Unreadable { table, column: actual.name.clone(), outside: Some(new.clone()) });
        }
        match (&mut column.ty, old, new) {
            (Type::Enum { labels, .. }, Capacity::Labels(existing), Capacity::Labels(own))
                if is_enum =>
            {
                *labels = merge_labels(existing, own);
            }
            _ => retype(column, actual),
        }
    }

    /// Returns the running versions and external readers whose values in the column `actual` the
    /// type `new` doesn't hold, or gives another meaning. During a rename, both names count.
    fn needing_old_type(&self, actual: &Column, new: &Capacity) -> Vec<&'a Version> {
        let mut needing = Vec::new();
        for name in self.names(&actual.name) {
            for version in self.users_and_external_readers(&name) {
                let Some(table) = version.table(self.own) else { continue };
                let Some(used) = table.column(&name) else { continue };
                if !new.holds(&used.holds) || self.changes_meaning(&used.holds, new) {
                    needing.push(version);
                }
            }
        }
        needing
    }

    /// Returns the reason why the column `actual` can't be narrowed to the type of `column` yet, or
    /// `None` if it can. `needing` lists the versions that need the wider type.
    fn delay_narrowing(
        &self,
        column: &Column,
        actual: &Column,
        needing: &[&Version],
        is_enum: bool,
    ) -> Option<Verdict> {
        if let Some(delay) = self.delay_undoing(needing, &column.name) {
            return Some(delay);
        }
        if let Some(delay) = self.delay_for_default(column, actual) {
            return Some(delay);
        }

        // A named enum loses a label only by being replaced. A service leaves that to the command.
        let replaces_type = is_enum && self.kind().has_named_enums();
        if replaces_type && self.situation.role == Role::Recorded {
            return Some(Verdict::Left(format!("needs `{Program} sync`")));
        }

        self.delay_for_view()
    }

    /// Adds a change for each renamed enum variant, and returns the values that the column `actual`
    /// can hold after these renames.
    fn rename_labels(&mut self, column: &Column, actual: &Column) -> Capacity {
        let capacity = self.capacity(actual);
        let Capacity::Labels(stored) = &capacity else { return capacity };

        for (old, new) in column.pending_labels(stored) {
            let advice = format!(
                "can't read the new label; to rename only the variant, keep the label with \
                 `#[sqlx(rename = \"{old}\")]`"
            );
            let verdict =
                Verdict::unless_used(&self.users_and_external_readers(&actual.name), &advice);
            let copies_table = !self.kind().has_named_enums();

            let change = format!("rename the variant `{old}` of `{}` to `{new}`", column.name);
            let difference = self.need(change, verdict);
            if copies_table {
                difference.costs(cost::COPIES);
            }
        }
        Capacity::Labels(column.relabel(stored))
    }

    /// Whether values that fit both the old and the new type would sort or compute differently
    /// after the change, for example because enum labels are reordered.
    fn changes_meaning(&self, old: &Capacity, new: &Capacity) -> bool {
        match (old, new) {
            (Capacity::Labels(old), Capacity::Labels(new)) => {
                let shared_in_old_order = old.iter().filter(|label| new.contains(label));
                let shared_in_new_order = new.iter().filter(|label| old.contains(label));
                shared_in_old_order.ne(shared_in_new_order)
            }
            // Labels sort by their position, and texts alphabetically.
            (Capacity::Labels(_), Capacity::Text(_)) => true,
            (Capacity::Decimal(_, old_scale), Capacity::Decimal(_, new_scale)) => {
                old_scale != new_scale && self.kind().has_decimals_as_text()
            }
            _ => false,
        }
    }

    /// Returns the reason to postpone narrowing a column, if its current default may not fit the
    /// narrower type and can't be removed yet.
    fn delay_for_default(&self, column: &Column, actual: &Column) -> Option<Verdict> {
        let default_fits = actual
            .literal_default()
            .is_some_and(|literal| self.capacity(column).holds_literal(&literal));
        if !actual.has_default() || default_fits {
            return None;
        }

        // The default must stay for the versions whose inserts may omit the column.
        let name = &actual.name;
        let omitting = self.users(name, |used| {
            used.is_none_or(|used| used.is_nullable || used.inserts == Inserts::MayOmit)
        });
        if let Some(waits) = Verdict::waits(&omitting) {
            return Some(waits);
        }

        // It also stays while the column is part of a transition, even of one that only begins.
        let is_in_transition = self
            .transitions
            .iter()
            .any(|transition| transition.reads(name) || transition.writes(name));
        let gets_twin = *name != column.name && !self.can_rename_in_place(name, &column.name);
        if is_in_transition || gets_twin {
            let reason = "the present default may not fit; follows when the column's other change is finished";
            return Some(Verdict::Left(reason.to_owned()));
        }
        None
    }

    /// Returns the reason to postpone a change of a column's type or collation while the view of
    /// the table's rename prevents it.
    pub(super) fn delay_for_view(&self) -> Option<Verdict> {
        if !self.is_fixed_by_view() {
            return None;
        }
        Some(Verdict::Left("follows when the table's rename is finished".to_owned()))
    }

    /// Whether the view of an unfinished table rename keeps the columns' types from changing. The
    /// view is gone once the table itself has its name.
    fn is_fixed_by_view(&self) -> bool {
        self.kind().views_fix_types()
            && self.transitions.iter().any(|transition| {
                transition.is_alias()
                    && transition.view_key(&self.situation.facts.naming) != self.key(self.actual)
            })
    }

    /// Adds the change that widens a column's type, with a warning about running versions that
    /// can't read the new values. `stored` is the column's current name in the database.
    fn widen(&mut self, change: String, stored: &str, new: &Capacity) -> &mut Difference {
        // Adding labels to a named enum changes that type, and not the table.
        let adds_labels = matches!(new, Capacity::Labels(_)) && self.kind().has_named_enums();
        let verdict = if self.is_fixed_by_view() && !adds_labels {
            Verdict::refused(
                "the view of the table's rename keeps the type; finish that rename first",
            )
        } else if !self.kind().retypes_under_foreign_keys() && self.is_in_foreign_key(stored) {
            let advice = &format!(
                "relies on a foreign key, which this database must drop for the change; stop the \
                 service, and run `{Program} sync --ignore-versions`"
            );
            Verdict::unless_used(&self.users(stored, |_| true), advice)
        } else {
            Verdict::Now
        };

        let limited = self.users(stored, |used| {
            used.is_some_and(|used| used.holds.limits_reading() && !used.holds.holds(new))
        });
        let copies_table = self.kind().alters_by_copy() || matches!(new, Capacity::Integer(..));

        let difference = self.need(change, verdict);
        if !adds_labels {
            difference.costs(if copies_table { cost::COPIES } else { cost::MAY_COPY });
        }
        difference.caution =
            sentence(&limited, "can't read the new values, so write them only when it is gone");
        difference
    }

    /// Whether an existing foreign key has `column` among its own or its referenced columns.
    fn is_in_foreign_key(&self, column: &str) -> bool {
        let facts = self.situation.facts;
        let mut referencing = self.actual.foreign_keys.iter().flat_map(|key| &key.columns);
        let mut referenced = facts
            .actual
            .iter()
            .flat_map(|table| &table.foreign_keys)
            .filter(|key| facts.refers_to(key, self.actual))
            .flat_map(|key| &key.references);
        referencing.any(|name| name == column) || referenced.any(|name| name == column)
    }
}

/// Returns all `existing` labels of an enum, with each new label of `own` inserted before the one
/// that follows it there.
fn merge_labels(existing: Vec<String>, own: Vec<String>) -> Vec<String> {
    let mut merged = existing;
    let mut follower = merged.len();
    for label in own.into_iter().rev() {
        match merged.iter().position(|other| *other == label) {
            Some(position) => follower = position,
            None => merged.insert(follower, label),
        }
    }
    merged
}
