//! Decides how to add a column without breaking the versions that don't know it.

use super::Role;
use super::state::{TableDiff, blank};
use super::table_of_tenants;
use crate::capacity::Capacity;
use crate::declared::{Column, Table};
use crate::is_required;
use crate::release::model::difference::{Verdict, cost, sentence};
use crate::release::model::expression::is_constant;
use crate::release::model::likeness::{Likeness, Renames, Suspicion};
use crate::release::model::rule::Rule;
use crate::release::model::usage::{default_text, zero};

impl<'a> TableDiff<'a> {
    pub(super) fn add(&mut self, own: &'a Column) {
        let name = &own.name;
        let mut column = own.clone();
        let change = format!("add the column `{name}`");
        if let Some(advice) = self.undone_rename(own).or_else(|| self.missed_rename(own)) {
            self.need(change, Verdict::refused(advice));
            return self.table.columns.push(column);
        }
        if own.is_tenant {
            let unaware = self.users(name, |used| used.is_none());
            let risk = "reads and changes the rows of all tenants, so admit a second tenant only when it is gone";
            self.note(format!("keep tenants apart by `{name}`"), Verdict::Now).caution =
                sentence(&unaware, risk);
            // Keep the old indexes and keys until the tenant column is backfilled, because the new
            // ones that include it can be built only then.
            self.bridge.keeps_undeclared |= own.fill.is_some();
            if let Some(fill) = own.fill.as_ref().filter(|sql| is_constant(sql, self.actual))
                && let Some((tenants, _)) = table_of_tenants(self.situation.facts, self.own)
            {
                self.note(
                    format!("insert the tenant {fill} into `{}`, unless it exists", tenants.name),
                    Verdict::Next,
                );
            }
        }
        if own.fill.is_some() {
            self.need(change, Verdict::Now);
            self.fill(own);
            return self.table.columns.push(blank(own));
        }
        let lacking = self.users(name, |used| used.is_none());
        let mut verdict = Verdict::Now;
        let mut cautions = Vec::new();
        if let Some(Suspicion { likeness, partner }) = self.renames().of_new(name) {
            let (old, advice) = match partner {
                Some(old) => (
                    format!("`{old}`"),
                    format!(
                        "if it was `{old}`, write `#[dd(rename_from = \"{old}\")]` to keep the values"
                    ),
                ),
                None => (
                    "a column".to_owned(),
                    "if it was renamed, give it a `rename_from` to keep the values".to_owned(),
                ),
            };
            let is_service = matches!(self.situation.role, Role::Recorded | Role::Unrecorded);
            let ty = match likeness {
                Likeness::Same => Some("the same type"),
                Likeness::Similar => self.situation.has_edition.then_some("a similar type"),
            };
            match ty.filter(|_| is_service) {
                Some(ty) => {
                    verdict = Verdict::refused(format!(
                        "{old} has {ty} and no field; {advice}; if it is new, give it a \
                         `fill` or a release of its own; if this version is the older one, run the newer"
                    ));
                }
                None => cautions.push(advice),
            }
        }
        if is_required(own) && !self.situation.has_steps && verdict == Verdict::Now {
            let value = zero(own, &self.capacity(own)).as_ref().map(default_text);
            let value = value.as_deref().unwrap_or("the zero of its type");
            cautions
                .push(format!("rows without a value get {value}, unless the field has a `fill`"));
        }
        let waits = Verdict::waits(&lacking).filter(|_| is_required(own));
        if waits.is_some() {
            column.default =
                zero(own, &self.capacity(own)).filter(|_| !is_constrained(self.own, name));
            if column.default.is_none() {
                verdict = Verdict::unless_used(
                    &lacking,
                    "inserts rows without it, and its type or constraints allow no zero value; \
                     give the field a `fill` or a `default`, or make it an `Option`",
                );
            }
        }
        let is_computed = own.generated.is_some() || own.auto.is_some() || !own.has_plain_default();
        let difference =
            self.need(change, verdict).states(format!("only the struct has the column `{name}`"));
        difference.caution = (!cautions.is_empty()).then(|| cautions.join("; "));
        difference.cost = is_computed.then_some(cost::MAY_COPY);
        if let Some(waits) = waits.filter(|_| column.default.is_some()) {
            self.note(format!("remove the default of `{name}`"), waits);
        }
        self.table.columns.push(column);
    }

    /// Returns the existing columns that the previous version used, but that match no field of this
    /// version, by name or by `rename_from`.
    fn orphans(&self) -> impl Iterator<Item = &'a Column> {
        let previous: Vec<_> =
            self.situation.previous.iter().filter_map(|version| version.table(self.own)).collect();
        let was_used = move |name: &str| {
            let mut tables = previous.iter().chain(self.users.iter().map(|(_, used)| used));
            previous.is_empty() || tables.any(|table| table.column(name).is_some())
        };
        self.actual
            .columns
            .iter()
            .filter(move |column| !self.is_declared(&column.name) && was_used(&column.name))
    }

    /// Pairs the new fields with the columns that have none. A `rename_from` may be forgotten.
    fn renames(&self) -> Renames<'a> {
        let is_new = |field: &&Column| {
            let mut names = field.renamed_from.iter().chain([&field.name]);
            names.all(|name| self.actual.column(name).is_none())
        };
        let new: Vec<_> = self.own.columns.iter().filter(is_new).collect();
        Renames::new(
            self.kind(),
            [self.actual, self.own],
            &self.orphans().collect::<Vec<_>>(),
            &new,
        )
    }

    /// Returns advice for the error message if a recorded version has renamed this field's column.
    /// Adding the field would create an empty column under the old name.
    fn undone_rename(&self, own: &Column) -> Option<String> {
        let tables = self
            .situation
            .facts
            .records
            .versions
            .iter()
            .filter_map(|version| version.table(self.own));
        let mut renamed = tables
            .flat_map(|table| &table.columns)
            .filter(|used| used.renamed_from.as_ref() == Some(&own.name));
        let name = &renamed
            .find(|used| self.actual.column(&used.name).is_some() && !self.is_declared(&used.name))?
            .name;
        Some(format!(
            "it was renamed to `{name}`; to rename it back, write `#[dd(rename_from = \"{name}\")]`"
        ))
    }

    /// Returns advice for the error message if no column has a name in the field's `rename_from`,
    /// but a column of a similar type has no field. The database may have skipped an earlier
    /// rename.
    fn missed_rename(&self, own: &Column) -> Option<String> {
        let former = own.renamed_from.as_ref()?;
        let holds = self.capacity(own);
        let is_related = |other: &Capacity| other.holds(&holds) || holds.holds(other);
        let related: Vec<_> =
            self.orphans().filter(|old| is_related(&self.capacity(old))).collect();
        let (subject, old) = match related[..] {
            _ if self.situation.role == Role::Development => return None,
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

/// Whether a constraint or unique index uses `column`, and so may reject one default value in all
/// rows.
pub(super) fn is_constrained(table: &Table, column: &str) -> bool {
    Rule::all(table).any(|rule| rule.restricts() && rule.uses(column))
}
