//! Keeps a sync away from the tables that another program owns.
//!
//! They are compared as usual, so that a version which can't work with them doesn't start. But they
//! are left out of the plan, and each difference is resolved by changing the struct.

use crate::Program;
use crate::naming::TableKey;
use crate::release::bridge::Bridge;
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::{Release, Survey};

/// The advice for an external table that doesn't exist.
const MISSING: &str = "another program owns the table, so run that program's migration, or take the \
    table over: remove it from `external-tables` in Cargo.toml";

impl Release {
    /// Returns this sync as if it owned the external tables, to find all their differences.
    #[must_use]
    pub fn as_owner(&self, survey: &Survey) -> Self {
        let mut owner = self.clone();
        owner.settings.external_tables.clear();
        // The fields keep the types that they have taken from those tables.
        for (own, fitted) in owner.tables.iter_mut().zip(&survey.facts.wanted) {
            for (field, fitted) in own.columns.iter_mut().zip(&fitted.columns) {
                field.sql_type.clone_from(&fitted.sql_type);
            }
        }
        owner
    }

    /// Returns the advice for a difference in such a table.
    #[must_use]
    pub fn external_advice(&self) -> String {
        let pre = match &*self.options.prefix {
            "" => String::new(),
            prefix => format!("--pre={prefix} "),
        };
        format!(
            "another program owns the table, so update the struct with `{Program} {pre}sync \
             --reverse`, or take the table over: remove it from `external-tables` in Cargo.toml"
        )
    }

    /// Removes the external tables and their tasks from `bridge`. Their differences stay, but none
    /// of them is made: it is refused if this version needs it, and left as it is otherwise.
    pub(crate) fn leave_external(&self, facts: &Facts, bridge: &mut Bridge) {
        if self.settings.external_tables.is_empty() {
            return;
        }
        let naming = &facts.naming;
        bridge.tables.retain(|table| !self.is_external(naming, &naming.of(table)));
        bridge.tasks.retain(|task| !self.is_external(naming, &task.key));

        for difference in &mut bridge.differences {
            let key = naming.parse(&difference.table);
            if !self.is_external(naming, &key) {
                continue;
            }
            let advice = self.advice_for_table(facts, &key, difference.is_needed);
            difference.verdict =
                if difference.is_needed { Verdict::refused(advice) } else { Verdict::Left(advice) };
            difference.caution = None;
            difference.is_external = true;

            // This sync won't make the change, so the text states a fact instead.
            difference.change = difference.fact.take().unwrap_or_else(|| {
                format!("the table differs from its struct, which would {}", difference.change)
            });
        }
    }

    /// Returns the advice for a difference in one external table. `is_needed` says that this version
    /// can't work without the change.
    fn advice_for_table(&self, facts: &Facts, table: &TableKey, is_needed: bool) -> String {
        let mut advice = self.external_advice();
        let Some(own) = facts.struct_of(table) else { return advice };
        if facts.table_of(own).is_none() {
            return MISSING.to_owned();
        }
        if is_needed && own.tenant().is_some() {
            // `sync --reverse` can't remove the keys that `#[dd(tenant)]` implies.
            advice += &format!(
                "; a key with the tenant column needs a migration of that program, whose SQL \
                 `{Program} check` shows, or `across_tenants`, which lets a row refer to another \
                 tenant's"
            );
        }
        advice
    }
}
