//! Decides whether the type of a column can be widened, narrowed or converted now.

use super::Role;
use super::state::{TableDiff, retype};
use crate::Program;
use crate::capacity::Capacity;
use crate::declared::{Column, Type};
use crate::release::model::difference::{Difference, Unreadable, Verdict, cost, sentence};
use crate::release::model::usage::Inserts;
use crate::storage::Storage as _;

impl TableDiff<'_> {
    /// Decides on changing the existing column `actual` to the type of `column`. If narrowing must
    /// wait, `column` is given a type that still holds the current values.
    pub(super) fn change_type(&mut self, column: &mut Column, actual: &Column) {
        let was = self.rename_labels(column, actual);
        let is = self.capacity(column);
        if was == is {
            return;
        }
        let [from, to] = [actual, &*column].map(|column| self.kind().type_name(self.own, column));
        let types = format!("`{}` from {from} to {to}", column.name);
        let fact = format!("`{}` is {from} in the table, but {to} in the struct", column.name);
        let widens = !was.holds(&is);
        let narrows = !is.holds(&was);
        let has_labels = matches!((&column.ty, &actual.ty), (Type::Enum { .. }, Type::Enum { .. }))
            && matches!((&was, &is), (Capacity::Labels(_), Capacity::Labels(_)))
            && column.sql_type.is_none();
        let mut needing = Vec::new();
        for name in self.names(&actual.name) {
            needing.extend(self.users_and_external_readers(&name).into_iter().filter(|version| {
                let used = version.table(self.own).and_then(|table| table.column(&name));
                used.is_some_and(|used| {
                    !is.holds(&used.holds) || self.changes_meaning(&used.holds, &is)
                })
            }));
        }
        if widens && narrows && !has_labels
            || !needing.is_empty() && self.changes_meaning(&was, &is)
        {
            let advice = "uses the present type; add a field with another name and a `fill` that converts \
                         the values, give it a `down` that converts them back, and remove this one";
            let verdict = Verdict::unless_used(&needing, advice);
            self.need(format!("change {types}"), verdict).costs(cost::COPIES).states(fact);
            return;
        }
        if widens {
            self.widen(format!("widen {types}"), &actual.name, &is).states(fact.clone());
        }
        if !narrows {
            return;
        }
        let change = format!("narrow {types}");
        let replaces_type =
            has_labels && self.kind().has_named_enums() && self.situation.role == Role::Recorded;
        let delay = (self.delay_undoing(&needing, &column.name))
            .or_else(|| self.delay_for_default(column, actual))
            .or_else(|| replaces_type.then(|| Verdict::Left(format!("needs `{Program} sync`"))))
            .or_else(|| self.delay_for_view());
        let table = self.actual.full_name();
        let difference = self
            .note(change, delay.clone().unwrap_or(Verdict::Now))
            .costs(cost::COPIES)
            .states(fact);
        if delay.is_none() {
            return;
        }
        if is.limits_reading() {
            difference.caution =
                Some("this version can't read the values that only the wider type has".into());
            difference.unreadable =
                Some(Unreadable { table, column: actual.name.clone(), outside: Some(is.clone()) });
        }
        match (&mut column.ty, was, is) {
            (Type::Enum { labels, .. }, Capacity::Labels(mut all), Capacity::Labels(own))
                if has_labels =>
            {
                // Keep all existing enum labels, and insert each new label before the one that
                // follows it in this version's enum.
                let mut next = all.len();
                for label in own.into_iter().rev() {
                    match all.iter().position(|other| *other == label) {
                        Some(at) => next = at,
                        None => all.insert(next, label),
                    }
                }
                *labels = all;
            }
            _ => retype(column, actual),
        }
    }

    /// Adds a change for each renamed enum variant, and returns the values that the column `actual`
    /// can hold after these renames.
    fn rename_labels(&mut self, column: &Column, actual: &Column) -> Capacity {
        let was = self.capacity(actual);
        let Capacity::Labels(stored) = &was else { return was };
        for (old, new) in column.pending_labels(stored) {
            let advice = format!(
                "can't read the new label; to rename only the variant, keep the label with \
                 `#[sqlx(rename = \"{old}\")]`"
            );
            let verdict =
                Verdict::unless_used(&self.users_and_external_readers(&actual.name), &advice);
            let cost = (!self.kind().has_named_enums()).then_some(cost::COPIES);
            self.need(
                format!("rename the variant `{old}` of `{}` to `{new}`", column.name),
                verdict,
            )
            .cost = cost;
        }
        Capacity::Labels(column.relabel(stored))
    }

    /// Whether values that fit both the old and the new type would sort or compute differently
    /// after the change, for example because enum labels are reordered.
    fn changes_meaning(&self, was: &Capacity, is: &Capacity) -> bool {
        match (was, is) {
            (Capacity::Labels(was), Capacity::Labels(is)) => was
                .iter()
                .filter(|label| is.contains(label))
                .ne(is.iter().filter(|label| was.contains(label))),
            (Capacity::Labels(_), Capacity::Text(_)) => true,
            (Capacity::Decimal(_, was), Capacity::Decimal(_, is)) => {
                was != is && self.kind().has_decimals_as_text()
            }
            _ => false,
        }
    }

    /// Returns the reason to postpone narrowing a column, if its current default may not fit the
    /// narrower type and can't be removed yet.
    fn delay_for_default(&self, column: &Column, actual: &Column) -> Option<Verdict> {
        let fits = |literal: String| self.capacity(column).holds_literal(&literal);
        if !actual.has_default() || actual.literal_default().is_some_and(fits) {
            return None;
        }
        let name = &actual.name;
        let omitting = self.users(name, |used| {
            used.is_none_or(|used| used.is_nullable || used.inserts == Inserts::MayOmit)
        });
        let is_in_transition = self
            .transitions
            .iter()
            .any(|transition| transition.reads(name) || transition.writes(name))
            || *name != column.name && !self.can_rename_in_place(name, &column.name);
        let reason =
            "the present default may not fit; follows when the column's other change is finished"
                .to_owned();
        Verdict::waits(&omitting).or(is_in_transition.then_some(Verdict::Left(reason)))
    }

    pub(super) fn delay_for_view(&self) -> Option<Verdict> {
        let reason = "follows when the table's rename is finished";
        self.is_fixed_by_view().then(|| Verdict::Left(reason.to_owned()))
    }

    fn is_fixed_by_view(&self) -> bool {
        self.kind().views_fix_types()
            && self.transitions.iter().any(|transition| {
                transition.is_alias()
                    && transition.view_key(&self.situation.facts.naming) != self.key(self.actual)
            })
    }

    /// Adds the change that widens a column's type, with a warning about running versions that
    /// can't read the new values. `stored` is the column's current name in the database.
    fn widen(&mut self, change: String, stored: &str, is: &Capacity) -> &mut Difference {
        let adds_labels = matches!(is, Capacity::Labels(_)) && self.kind().has_named_enums();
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
            used.is_some_and(|used| used.holds.limits_reading() && !used.holds.holds(is))
        });
        let copies = self.kind().alters_by_copy() || matches!(is, Capacity::Integer(..));
        let difference = self.need(change, verdict);
        difference.cost =
            (!adds_labels).then_some(if copies { cost::COPIES } else { cost::MAY_COPY });
        difference.caution =
            sentence(&limited, "can't read the new values, so write them only when it is gone");
        difference
    }

    fn is_in_foreign_key(&self, column: &str) -> bool {
        let all = self.situation.facts.actual.iter().flat_map(|table| &table.foreign_keys);
        let referenced = all
            .filter(|key| self.situation.facts.refers_to(key, self.actual))
            .flat_map(|key| &key.references);
        self.actual
            .foreign_keys
            .iter()
            .flat_map(|key| &key.columns)
            .chain(referenced)
            .any(|name| name == column)
    }
}
