//! Keeps a sync away from the tables that another program owns.
//!
//! They are compared as usual, so that a version which can't work with them doesn't start. But they
//! are left out of the plan, and each difference is resolved by changing the struct.

use crate::Program;
use crate::release::bridge::Bridge;
use crate::release::facts::Facts;
use crate::release::model::difference::Verdict;
use crate::release::{Release, Survey};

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
            let verdict = if difference.is_needed { Verdict::refused } else { Verdict::Left };
            let own = facts.struct_of(&key);
            let mut advice = self.external_advice();
            if own.is_some_and(|own| facts.table_of(own).is_none()) {
                advice = MISSING.to_owned();
            } else if difference.is_needed
                && own.is_some_and(|own| own.columns.iter().any(|column| column.is_tenant))
            {
                // `sync --reverse` can't remove the keys that `#[dd(tenant)]` implies.
                advice += &format!(
                    "; a key with the tenant column needs a migration of that program, whose SQL \
                     `{Program} check` shows, or `across_tenants`, which lets a row refer to another \
                     tenant's"
                );
            }
            difference.verdict = verdict(advice);
            difference.caution = None;
            difference.is_external = true;
            let other =
                format!("the table differs from its struct, which would {}", difference.change);
            difference.change = difference.fact.take().unwrap_or(other);
        }
    }
}
