//! Keeps the check of a running version in force beside the one that replaces it.
//!
//! A planner puts a new check in the place of an old one with the same name or the same columns. So
//! the old one moves to a temporary name, and is dropped once no running version needs it.

use super::constraints::NewConstraint;
use super::state::TableDiff;
use crate::declared::Check;
use crate::declared::names::{KEPT_CHECK, is_numbered_check, same_name};
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::{RuleKind, RuleText};
use crate::release::model::version::fingerprint;

impl<'a> TableDiff<'a> {
    /// Adds the existing checks that must outlast their replacement to the planned table.
    pub(super) fn keep_replaced_checks(&mut self) {
        let recorded = self.users.iter().flat_map(|(_, used)| &used.rules);
        let lost: Vec<_> = recorded.filter(|text| self.lacks_check(text)).collect();
        if lost.is_empty() || self.follows_waiting_plan() {
            return;
        }

        let adds_check = self.bridge.new_constraints.iter().any(NewConstraint::is_check);
        for old in &self.actual.checks {
            let keeps_columns = self
                .columns_using(|name| Rule::Check(old).uses(name))
                .all(|name| self.table.column(name).is_some());
            if !keeps_columns || !self.lacks_check(&Rule::Check(old).text()) {
                continue;
            }

            if old.name.as_ref().is_some_and(|name| name.starts_with(KEPT_CHECK)) {
                self.table.checks.push(old.clone());
            } else if adds_check && self.may_be_replaced(old, &lost) {
                // On MySQL, the name of a check is unique in the whole database.
                let hash = fingerprint(&[&self.actual.name, &old.expression]);
                let name = Some(format!("{KEPT_CHECK}{hash}"));
                self.table.checks.push(Check { name, column: None, ..old.clone() });
            }
        }
    }

    /// Whether `text` is that of a check which this struct doesn't declare.
    fn lacks_check(&self, text: &RuleText) -> bool {
        text.kind == RuleKind::Check && Rule::all(self.own).all(|rule| rule.text() != *text)
    }

    /// Whether a declared check can take the place of `old`, which is one of the `lost` checks. The
    /// server has reformatted its SQL, so only its columns show that.
    fn may_be_replaced(&self, old: &Check, lost: &[&RuleText]) -> bool {
        let mut declared_names = self.own.checks.iter().filter_map(|new| new.name.as_ref());
        let has_own_name = old.name.as_ref().is_some_and(|name| {
            !is_numbered_check(name) && declared_names.all(|new| !same_name(new, name))
        });
        let is_lost = lost.iter().any(|text| {
            let columns = self.columns_using(|name| Rule::Check(old).uses(name));
            columns.eq(self.columns_using(|name| text.uses(name)))
        });
        is_lost && !has_own_name
    }

    /// Returns the names of the existing columns for which `uses` holds.
    fn columns_using(&self, uses: impl Fn(&str) -> bool) -> impl Iterator<Item = &'a str> {
        self.actual.columns.iter().map(|column| &*column.name).filter(move |name| uses(name))
    }
}
