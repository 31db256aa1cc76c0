//! Warns of what a backfill's trigger may do to the writes of a running version.

use crate::declared::Column;
use crate::dialect::trigger::{Filling, Formula};
use crate::release::bridge::state::TableDiff;
use crate::release::model::difference::sentence;
use crate::release::model::expression::{begins_with_call, has_operator, mentions};
use crate::release::model::version::Version;

impl TableDiff<'_> {
    /// Returns a warning if the backfill's trigger can make the writes of a running version fail.
    pub(super) fn failing_writes_caution(&self, own: &Column, filling: &Filling) -> Option<String> {
        let mut failures = Vec::new();
        if self.may_fail(&filling.value) {
            failures.push("write a row for which it is NULL or an error");
        }
        if filling.is_cleared {
            failures.push("delete a row that it refers to");
        }
        if failures.is_empty() {
            return None;
        }

        sentence(&self.without_value(own), &format!("fails to {}", failures.join(", and to ")))
    }

    /// Returns a warning if a running version that lacks the field can update an input of its `fill`
    /// which this struct keeps.
    ///
    /// The trigger must not compute the value again then: it can't tell which version has written
    /// the row, and the `fill` may be only the first value of an independent column.
    pub(super) fn outdated_value_caution(&self, own: &Column, filling: &Filling) -> Option<String> {
        if own.is_tenant {
            return None;
        }

        let mut inputs = Vec::new();
        let mut writers: Vec<&Version> = Vec::new();
        for field in &self.own.columns {
            let names = || [&field.name].into_iter().chain(&field.renamed_from);
            let is_input = names().any(|name| filling.value.inputs.contains(name));
            // Updates aren't expected to change a row's tenant or its primary key.
            let is_fixed = field.is_tenant || self.own.key_columns().any(|key| key == field.name);
            if !is_input || is_fixed {
                continue;
            }

            let unaware = self.having(|used| {
                used.column(&own.name).is_none() && names().any(|name| used.column(name).is_some())
            });
            if !unaware.is_empty() {
                inputs.push(field.name.as_str());
                writers.extend(unaware);
            }
        }

        // A version that updates several inputs is named only once.
        writers.sort_by_key(|version| (version.position, version.id.clone()));
        writers.dedup_by(|one, other| one.id == other.id);
        let risk = format!(
            "updates `{}` without recomputing it, so correct it in a later version's \
             `once_per_batch` step, or make it `generated`",
            inputs.join("`, `")
        );
        sentence(&writers, &risk)
    }

    /// Guesses from a formula's keywords and inputs whether it can fail, or return `NULL` for a
    /// required column.
    fn may_fail(&self, formula: &Formula) -> bool {
        let Formula { sql, inputs, is_required, .. } = formula;
        let has_cast = mentions(sql, "cast") || has_operator(sql, "::");
        if has_cast {
            return true;
        }
        if !*is_required || begins_with_call(sql, "coalesce") {
            return false;
        }

        // These can give `NULL` even if all inputs have values.
        let may_give_null = ["nullif", "case", "select"].iter().any(|word| mentions(sql, word))
            || has_operator(sql, "->");
        let has_optional_input = inputs.iter().any(|input| {
            let column = self.own.column(input).or(self.actual.column(input));
            column.is_some_and(|column| column.nullable)
        });
        may_give_null || has_optional_input
    }
}
