//! Decides how to add a column without breaking the versions that don't know it.

use super::Role;
use super::state::{TableDiff, blank};
use super::table_of_tenants;
use crate::declared::{Column, DefaultValue, Table};
use crate::is_required;
use crate::release::model::difference::{Verdict, cost, sentence};
use crate::release::model::expression::is_constant;
use crate::release::model::likeness::{Likeness, Renames, Suspicion};
use crate::release::model::rule::Rule;
use crate::release::model::usage::{default_text, zero};

impl<'a> TableDiff<'a> {
    /// Decides on adding the column of a new field, and gives the planned table that column.
    pub(super) fn add(&mut self, own: &'a Column) {
        let change = format!("add the column `{}`", own.name);
        if let Some(advice) = self.undone_rename(own).or_else(|| self.missed_rename(own)) {
            self.need(change, Verdict::refused(advice));
            self.table.columns.push(own.clone());
            return;
        }

        if own.is_tenant {
            self.note_new_tenant(own);
        }

        if own.fill.is_some() {
            self.need(change, Verdict::Now);
            self.fill(own);
            self.table.columns.push(blank(own));
        } else {
            self.add_without_fill(own, change);
        }
    }

    /// Adds the changes that come with a new tenant column.
    fn note_new_tenant(&mut self, own: &Column) {
        let name = &own.name;
        let unaware = self.users(name, |used| used.is_none());
        let risk = "reads and changes the rows of all tenants, so admit a second tenant only when it is gone";
        let difference = self.note(format!("keep tenants apart by `{name}`"), Verdict::Now);
        difference.caution = sentence(&unaware, risk);

        let Some(fill) = &own.fill else { return };

        // Keep the old indexes and keys until the tenant column is backfilled, because the new
        // ones that include it can be built only then.
        self.bridge.keeps_undeclared = true;

        // A constant `fill` gives all existing rows to one tenant, which needs a row of its own.
        if is_constant(fill, self.actual)
            && let Some((tenants, _)) = table_of_tenants(self.situation.facts, self.own)
        {
            self.note(
                format!("insert the tenant {fill} into `{}`, unless it exists", tenants.name),
                Verdict::Next,
            );
        }
    }

    /// Decides on adding a column that has no backfill. If it is required, it gets a temporary
    /// default while the inserts of a running version omit it.
    fn add_without_fill(&mut self, own: &Column, change: String) {
        let name = &own.name;
        let mut column = own.clone();
        let mut verdict = Verdict::Now;
        let mut cautions = Vec::new();

        if let Some(suspicion) = self.renames().of_new(name) {
            match self.suspected_rename_refusal(&suspicion) {
                Some(refusal) => verdict = refusal,
                None => cautions.push(rename_advice(&suspicion)),
            }
        }

        if is_required(own) && !self.situation.has_steps && verdict == Verdict::Now {
            let value = zero(own, &self.capacity(own)).as_ref().map(default_text);
            let value = value.as_deref().unwrap_or("the zero of its type");
            cautions
                .push(format!("rows without a value get {value}, unless the field has a `fill`"));
        }

        let lacking = self.users(name, |used| used.is_none());
        let mut default_removal = None;
        if is_required(own) && !lacking.is_empty() {
            column.default = self.temporary_default(own);
            if column.default.is_some() {
                default_removal = Verdict::waits(&lacking);
            } else if verdict == Verdict::Now {
                verdict = Verdict::unless_used(
                    &lacking,
                    "inserts rows without it, and its type or constraints allow no zero value; \
                     give the field a `fill` or a `default`, or make it an `Option`",
                );
            }
        }

        let difference = self.need(change, verdict);
        difference.states(format!("only the struct has the column `{name}`"));
        if !cautions.is_empty() {
            difference.caution = Some(cautions.join("; "));
        }
        let is_computed = own.generated.is_some() || own.auto.is_some() || !own.has_plain_default();
        if is_computed {
            difference.costs(cost::MAY_COPY);
        }

        if let Some(waits) = default_removal {
            self.note(format!("remove the default of `{name}`"), waits);
        }
        self.table.columns.push(column);
    }

    /// Returns the default with which other versions can insert rows although they lack a required
    /// field. Returns `None` if its type has no zero value, or a constraint may reject that.
    pub(super) fn temporary_default(&self, field: &Column) -> Option<DefaultValue> {
        if is_constrained(self.own, &field.name) {
            return None;
        }
        zero(field, &self.capacity(field))
    }

    /// Returns the refusal of a new field that looks like a renamed column, and would start without
    /// its values. Only a service refuses it; `None` means that a warning is enough.
    fn suspected_rename_refusal(&self, suspicion: &Suspicion<'_>) -> Option<Verdict> {
        let is_service = matches!(self.situation.role, Role::Recorded | Role::Unrecorded);
        if !is_service {
            return None;
        }

        let resemblance = match suspicion.likeness {
            Likeness::Same => "the same type",
            Likeness::Similar => "a similar type",
        };
        let old = match suspicion.partner {
            Some(old) => format!("`{old}`"),
            None => "a column".to_owned(),
        };
        let advice = rename_advice(suspicion);
        let mut text = format!(
            "{old} has {resemblance} and no field; {advice}; if it is new, give it a `fill`, or add \
             it once no version within DB_ROLLBACK_WINDOW uses that column"
        );
        // Without records, a rollback after a rename looks the same.
        if self.situation.role == Role::Unrecorded {
            text += "; if this version is the older one, run the newer";
        }
        Some(Verdict::refused(text))
    }

    /// Returns the existing columns that the previous or a running version uses, but that match no
    /// field of this version, by name or by `rename_from`.
    fn orphans(&self) -> Vec<&'a Column> {
        let previous: Vec<_> =
            self.situation.previous.iter().filter_map(|version| version.table(self.own)).collect();

        let mut orphans = Vec::new();
        for column in &self.actual.columns {
            let name = &column.name;
            if self.is_declared(name) {
                continue;
            }

            // Without a record of the previous version, any column may have been one of its own.
            let was_used = previous.is_empty()
                || previous.iter().any(|used| used.column(name).is_some())
                || self.users.iter().any(|(_, used)| used.column(name).is_some());
            if was_used {
                orphans.push(column);
            }
        }
        orphans
    }

    /// Pairs the new fields with the columns that have no field, to detect a forgotten
    /// `rename_from`.
    fn renames(&self) -> Renames<'a> {
        let new_fields: Vec<_> =
            self.own.columns.iter().filter(|field| self.lacks_column_for(field)).collect();
        Renames::new(self.kind(), [self.actual, self.own], &self.orphans(), &new_fields)
    }

    /// Returns advice for the error message if a recorded version has renamed this field's column.
    /// Adding the field would create an empty column under the old name.
    fn undone_rename(&self, own: &Column) -> Option<String> {
        let versions = &self.situation.facts.records.versions;
        let mut recorded_columns = versions
            .iter()
            .filter_map(|version| version.table(self.own))
            .flat_map(|table| &table.columns);
        let renamed = recorded_columns.find(|used| {
            used.renamed_from.as_ref() == Some(&own.name)
                && self.actual.column(&used.name).is_some()
                && !self.is_declared(&used.name)
        })?;

        let name = &renamed.name;
        Some(format!(
            "it was renamed to `{name}`; to rename it back, write `#[dd(rename_from = \"{name}\")]`"
        ))
    }

    /// Returns advice for the error message if no column has a name in the field's `rename_from`,
    /// but a column of a similar type has no field. The database may have skipped an earlier
    /// rename.
    fn missed_rename(&self, own: &Column) -> Option<String> {
        let former = own.renamed_from.as_ref()?;
        if self.situation.role == Role::Development {
            return None;
        }

        // A type is similar if it is the same, wider or narrower.
        let holds = self.capacity(own);
        let mut similar = self.orphans();
        similar.retain(|old| {
            let old_holds = self.capacity(old);
            old_holds.holds(&holds) || holds.holds(&old_holds)
        });

        let (subject, old) = match similar[..] {
            [] => return None,
            [old] => (format!("`{}` has", old.name), &*old.name),
            _ => ("several columns of such a type have".to_owned(), "…"),
        };
        Some(format!(
            "no column has a name in its `rename_from`, and {subject} no field; if that is an earlier \
             name, write `rename_from = [\"{former}\", \"{old}\"]`; otherwise remove `rename_from`"
        ))
    }
}

/// Returns the advice on how a new field keeps the values of the column that it resembles.
fn rename_advice(suspicion: &Suspicion<'_>) -> String {
    match suspicion.partner {
        Some(old) => {
            format!("if it was `{old}`, write `#[dd(rename_from = \"{old}\")]` to keep the values")
        }
        None => "if it was renamed, give it a `rename_from` to keep the values".to_owned(),
    }
}

/// Whether a constraint or unique index uses `column`, and so may reject one default value in all
/// rows.
pub(super) fn is_constrained(table: &Table, column: &str) -> bool {
    Rule::all(table).any(|rule| rule.restricts() && rule.uses(column))
}
