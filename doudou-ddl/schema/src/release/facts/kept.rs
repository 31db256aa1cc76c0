//! Lets the structs' inserts omit the required columns that a sync keeps without a field.

use super::Facts;
use crate::capacity::Capacity;
use crate::is_required;
use crate::plan::options::Revision;
use crate::release::Release;
use crate::release::model::rule::Rule;
use crate::release::model::usage::zero;
use crate::storage::Storage as _;

impl Release {
    /// Gives each required column among the kept ones its zero value as a default.
    /// It becomes nullable instead if it has no zero, or a constraint may reject that.
    pub(super) fn allow_omitting_kept_columns(&self, facts: &mut Facts) {
        if self.options.saved_revision.is_some_and(Revision::keeps_columns_required) {
            return;
        }
        for own in &mut facts.wanted {
            let table = facts.naming.of(own);
            for position in 0..own.columns.len() {
                let column = &own.columns[position];
                let name = &column.name;
                let is_kept = self.kept_columns.contains(&(table.clone(), name.clone()));
                // A column of the primary key can neither repeat nor be `NULL`.
                if !is_kept || !is_required(column) || own.key_columns().any(|key| key == name) {
                    continue;
                }

                let is_constrained = Rule::all(own).any(|rule| rule.restricts() && rule.uses(name));
                let holds = facts.kind.capacity(own, column);
                // The first variant of an enum means something, unlike a zero.
                let has_meaning = matches!(holds, Capacity::Labels(_));
                let default =
                    if is_constrained || has_meaning { None } else { zero(column, &holds) };
                let column = &mut own.columns[position];
                column.nullable = default.is_none();
                column.default = default;
            }
        }
    }
}
