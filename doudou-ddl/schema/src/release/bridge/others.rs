//! Postpones a change while unmanaged triggers, views, indexes or grants depend on the old column.
//!
//! doudou can't move such objects to a new name. Dropping the new column and renaming the old one
//! would keep the objects on the old column, but lose those created on the new one. Objects that
//! contain the old name as SQL text would still break.

use std::collections::BTreeSet;

use super::state::TableDiff;
use crate::Program;
use crate::declared::{Action, Column, IndexKind, Table};
use crate::release::facts::unmanaged_objects::{Tie, UnmanagedObject};
use crate::release::model::difference::Verdict;
use crate::release::model::meaning::effect;
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::{RuleKind, RuleText};
use crate::release::model::version::Version;

impl<'a> TableDiff<'a> {
    pub(super) fn unmanaged_objects(&self) -> &'a [UnmanagedObject] {
        self.situation
            .facts
            .unmanaged_objects
            .get(&self.key(self.actual))
            .map_or(&[], Vec::as_slice)
    }

    /// Returns the unmanaged objects that a rename would break, because they would keep using the
    /// column or table name `old`.
    pub(super) fn broken_by_rename(&self, old: &str) -> Vec<String> {
        self.titles(|object| object.uses(old) && !object.follows_renames(self.kind()))
    }

    pub(super) fn titles(&self, test: impl Fn(&UnmanagedObject) -> bool) -> Vec<String> {
        self.unmanaged_objects()
            .iter()
            .filter(|object| test(object))
            .map(|object| object.title.clone())
            .collect()
    }

    /// Returns a problem description if an unmanaged update trigger would fire a second time for
    /// each row that doudou's trigger updates.
    pub(super) fn echoing_trigger(&self) -> Option<String> {
        let title = self.titles(UnmanagedObject::sees_our_updates).pop()?;
        Some(format!(
            "{title} would run for our trigger's updates too, unless it has `UPDATE OF` with its columns"
        ))
    }

    /// Whether a foreign key action can change `column` without firing the table's triggers.
    pub(super) fn changes_unseen(&self, table: &Table, column: &String) -> bool {
        let mut keys = table.foreign_keys.iter().filter(|key| key.columns.contains(column));
        !self.kind().triggers_see_cascades()
            && keys.any(|key| {
                effect(key.on_update).is_some()
                    || effect(key.on_delete).is_some_and(|action| action != Action::Cascade)
            })
    }

    /// Refuses to add a column if an unmanaged trigger passes on whole rows by position. The extra
    /// column would make the running versions' writes fail in that trigger.
    pub(super) fn refuse_longer_rows(&mut self) {
        let grows = self.table.columns.len() > self.actual.columns.len();
        if let Some(title) = self.titles(|object| grows && object.counts_columns()).pop() {
            let advice = format!(
                "writes through {title}, which passes on whole rows; make it list its columns, or add \
                 the column to its target and run `{Program} sync --ignore-mentions`"
            );
            self.need(
                "add columns".to_owned(),
                Verdict::unless_used(&self.having(|_| true), &advice),
            );
        }
    }

    /// Returns the verdict that leaves the removal of an old name to `doudou ddl sync`, or `None`
    /// if this sync may finish renames itself.
    pub(super) fn needs_command(&self) -> Option<Verdict> {
        let reason =
            format!("no version needs the old name any more; finish it with `{Program} sync`");
        (!self.situation.finishes_renames).then_some(Verdict::Left(reason))
    }

    /// Returns the reason why the replaced column `old` must still be kept in step with the column
    /// `new`, or `None` if it can be retired.
    pub(super) fn retirement_hold(&self, old: &str, new: &str) -> Option<Verdict> {
        let granted = self.titles(|object| object.tie == Tie::Grant && object.uses(new));
        let mut objects =
            self.titles(|object| object.uses(old) && !granted.contains(&object.title));
        objects.extend(self.foreign_rules(old));
        // A running version that declares neither column omits both in its inserts, and so relies
        // on the old column's default.
        let has_default = self.actual.column(old).is_some_and(Column::has_default);
        let unaware =
            self.having(|used| has_default && used.column(old).or(used.column(new)).is_none());
        let keeps_default = self.own.column(new).is_some_and(Column::has_default);
        (Verdict::waits(&self.readers(old)))
            .or_else(|| Verdict::waits(&unaware).filter(|_| !keeps_default))
            .or_else(|| Verdict::waits(&self.disputing_constraints(old, new)))
            .or_else(|| held_by(objects, old, &format!("move that to `{new}`")))
            .or_else(|| self.needs_command())
    }

    /// Returns the running versions that disagree with this one on whether the column `new` has a
    /// kind of constraint that so far exists only on the column `old`.
    ///
    /// The old column must stay meanwhile, because it alone enforces that constraint.
    fn disputing_constraints(&self, old: &str, new: &str) -> Vec<&'a Version> {
        let texts = |table| Rule::all(table).map(Rule::text).collect::<Vec<_>>();
        let existing = texts(self.actual);
        let own = texts(self.own);
        let unique = RuleKind::Index(IndexKind::Unique);
        self.having(|used| {
            [unique, RuleKind::Foreign, RuleKind::Check, RuleKind::Exclusion].iter().any(|kind| {
                let has = |rules: &[RuleText], column| {
                    rules.iter().any(|text| text.kind == *kind && text.uses(column))
                };
                has(&existing, old)
                    && !has(&existing, new)
                    && has(&used.rules, new) != has(&own, new)
            })
        })
    }

    /// Describes the unmanaged indexes and constraints on a column: those that no version has
    /// declared.
    fn foreign_rules(&self, column: &str) -> Vec<String> {
        let recorded =
            self.situation.facts.records.declarations(self.own).flat_map(|used| used.rules.clone());
        let declared: BTreeSet<_> =
            recorded.chain(Rule::all(self.own).flat_map(|rule| self.texts(rule))).collect();
        // Compare loosely. A plain index may be the temporary substitute for a declared unique one,
        // and the table that a foreign key references may have been renamed.
        let is_declared = |rule: &Rule<'_>| {
            let text = rule.text();
            declared.iter().any(|other| {
                text.may_be(other)
                    || text.may_be(&other.without_uniqueness())
                    || text.kind == RuleKind::Foreign && text.has_columns_of(other)
            })
        };
        let serves_key = |rule: &Rule<'_>| {
            let mut keys = self.actual.foreign_keys.iter();
            matches!(rule, Rule::Index(index) if index.kind == IndexKind::Plain && keys.any(|key| index.columns().eq(&key.columns)))
        };
        let mut rules: Vec<_> = Rule::all(self.actual)
            .filter(|rule| rule.uses(column) && !is_declared(rule) && !serves_key(rule))
            .collect();
        // The server reformats expressions, so indexes and constraints with expressions can't be
        // matched by text. They count as declared if there are no more of them than unmatched
        // declarations.
        let existing: BTreeSet<_> = Rule::all(self.actual).map(Rule::text).collect();
        let unmatched = declared.difference(&existing);
        let respelled =
            unmatched.filter(|text| text.has_expressions() && text.uses(column)).count();
        if rules.iter().filter(|rule| rule.has_expressions()).count() <= respelled {
            rules.retain(|rule| !rule.has_expressions());
        }
        let name =
            |rule: Rule<'_>| rule.name().map(|name| format!(" named `{name}`")).unwrap_or_default();
        rules.into_iter().map(|rule| format!("the {}{}", rule.text(), name(rule))).collect()
    }
}

/// Returns a verdict that leaves a change to an operator, and lists the unmanaged `objects` that
/// use `name`. Returns `None` if there are no objects.
pub(super) fn held_by(objects: Vec<String>, name: &str, advice: &str) -> Option<Verdict> {
    let objects: Vec<_> = objects.into_iter().collect::<BTreeSet<_>>().into_iter().collect();
    (!objects.is_empty()).then(|| {
        Verdict::Left(format!(
            "`{name}` is used by {}; {advice}, or drop it",
            objects.join(" and ")
        ))
    })
}
