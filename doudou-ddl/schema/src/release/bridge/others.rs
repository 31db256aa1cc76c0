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

    /// Returns the descriptions, for messages, of the table's unmanaged objects that satisfy `test`.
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
        if self.kind().triggers_see_cascades() {
            return false;
        }

        table.foreign_keys.iter().filter(|key| key.columns.contains(column)).any(|key| {
            // A cascading deletion removes the whole row, so it leaves no changed column behind.
            let changes_on_delete =
                effect(key.on_delete).is_some_and(|action| action != Action::Cascade);
            effect(key.on_update).is_some() || changes_on_delete
        })
    }

    /// Refuses to add a column if an unmanaged trigger passes on whole rows by position. The extra
    /// column would make the running versions' writes fail in that trigger.
    pub(super) fn refuse_longer_rows(&mut self) {
        if self.table.columns.len() <= self.actual.columns.len() {
            return;
        }
        let Some(title) = self.titles(UnmanagedObject::counts_columns).pop() else { return };

        let advice = format!(
            "writes through {title}, which passes on whole rows; make it list its columns, or add \
             the column to its target and run `{Program} sync --ignore-mentions`"
        );
        let all_users = self.having(|_| true);
        self.need("add columns".to_owned(), Verdict::unless_used(&all_users, &advice));
    }

    /// Returns the verdict that leaves the removal of an old name to `doudou ddl sync`, or `None`
    /// if this sync may finish renames itself.
    pub(super) fn needs_command(&self) -> Option<Verdict> {
        if self.situation.finishes_renames {
            return None;
        }
        Some(Verdict::Left(format!(
            "no version needs the old name any more; finish it with `{Program} sync`"
        )))
    }

    /// Returns the reason why the replaced column `old` must still be kept in step with the column
    /// `new`, or `None` if it can be retired.
    pub(super) fn retirement_hold(&self, old: &str, new: &str) -> Option<Verdict> {
        if let Some(waits) = Verdict::waits(&self.readers(old)) {
            return Some(waits);
        }
        if let Some(waits) = Verdict::waits(&self.relying_on_old_default(old, new)) {
            return Some(waits);
        }
        if let Some(waits) = Verdict::waits(&self.disputing_constraints(old, new)) {
            return Some(waits);
        }

        // A grant on the old column doesn't count if the new column has the same one.
        let granted = self.titles(|object| object.tie == Tie::Grant && object.uses(new));
        let mut objects =
            self.titles(|object| object.uses(old) && !granted.contains(&object.title));
        objects.extend(self.unmanaged_rules(old));
        if let Some(held) = held_by(objects, old, &format!("move that to `{new}`")) {
            return Some(held);
        }

        self.needs_command()
    }

    /// Returns the running versions that would lose a default with the column `old`. They declare
    /// neither column, and so omit both in their inserts.
    fn relying_on_old_default(&self, old: &str, new: &str) -> Vec<&'a Version> {
        let old_has_default = self.actual.column(old).is_some_and(Column::has_default);
        let new_has_default = self.own.column(new).is_some_and(Column::has_default);
        if !old_has_default || new_has_default {
            return Vec::new();
        }
        self.having(|used| used.column(old).is_none() && used.column(new).is_none())
    }

    /// Returns the running versions that disagree with this one on whether the column `new` has a
    /// kind of constraint that so far exists only on the column `old`.
    ///
    /// The old column must stay meanwhile, because it alone enforces that constraint.
    fn disputing_constraints(&self, old: &str, new: &str) -> Vec<&'a Version> {
        let existing: Vec<_> = Rule::all(self.actual).map(Rule::text).collect();
        let own: Vec<_> = Rule::all(self.own).map(Rule::text).collect();

        let unique = RuleKind::Index(IndexKind::Unique);
        let only_on_old: Vec<_> = [unique, RuleKind::Foreign, RuleKind::Check, RuleKind::Exclusion]
            .into_iter()
            .filter(|kind| has_rule(&existing, *kind, old) && !has_rule(&existing, *kind, new))
            .collect();

        self.having(|used| {
            only_on_old
                .iter()
                .any(|kind| has_rule(&used.rules, *kind, new) != has_rule(&own, *kind, new))
        })
    }

    /// Describes the unmanaged indexes and constraints on a column: those that no version has
    /// declared.
    fn unmanaged_rules(&self, column: &str) -> Vec<String> {
        let declared = self.ever_declared_rules();
        let mut rules: Vec<_> = Rule::all(self.actual)
            .filter(|rule| {
                rule.uses(column)
                    && !may_be_declared(*rule, &declared)
                    && !is_index_of_foreign_key(*rule, self.actual)
            })
            .collect();

        // The server reformats expressions, so indexes and constraints with expressions can't be
        // matched by text. They count as declared if there are no more of them than unmatched
        // declarations.
        let existing: BTreeSet<_> = Rule::all(self.actual).map(Rule::text).collect();
        let unmatched_declarations = declared
            .difference(&existing)
            .filter(|text| text.has_expressions() && text.uses(column))
            .count();
        let unmatched_existing = rules.iter().filter(|rule| rule.has_expressions()).count();
        if unmatched_existing <= unmatched_declarations {
            rules.retain(|rule| !rule.has_expressions());
        }

        rules.into_iter().map(describe).collect()
    }

    /// Returns the table's indexes and constraints in all recorded structs and in this one.
    fn ever_declared_rules(&self) -> BTreeSet<RuleText> {
        let mut declared = BTreeSet::new();
        for used in self.situation.facts.records.declarations(self.own) {
            declared.extend(used.rules.iter().cloned());
        }
        for rule in Rule::all(self.own) {
            let texts = self.texts(rule);
            declared.extend([texts.current, texts.former]);
        }
        declared
    }
}

/// Whether one of `rules` is of this kind and uses `column`.
fn has_rule(rules: &[RuleText], kind: RuleKind, column: &str) -> bool {
    rules.iter().any(|text| text.kind == kind && text.uses(column))
}

/// Whether an existing index or constraint may be one of those in `declared`.
///
/// The comparison is loose. A plain index may be the temporary substitute for a declared unique one,
/// and the table that a foreign key references may have been renamed.
fn may_be_declared(rule: Rule<'_>, declared: &BTreeSet<RuleText>) -> bool {
    let text = rule.text();
    declared.iter().any(|other| {
        text.may_be(other)
            || text.may_be(&other.without_uniqueness())
            || text.kind == RuleKind::Foreign && text.has_columns_of(other)
    })
}

/// Whether `rule` is a plain index on exactly the columns of a foreign key of `table`. Some
/// databases create such an index themselves.
fn is_index_of_foreign_key(rule: Rule<'_>, table: &Table) -> bool {
    let Rule::Index(index) = rule else { return false };
    index.kind == IndexKind::Plain
        && table.foreign_keys.iter().any(|key| index.columns().eq(&key.columns))
}

/// Describes an existing index or constraint for a message.
fn describe(rule: Rule<'_>) -> String {
    match rule.name() {
        Some(name) => format!("the {} named `{name}`", rule.text()),
        None => format!("the {}", rule.text()),
    }
}

/// Returns a verdict that leaves a change to an operator, and lists the unmanaged `objects` that
/// use `name`. Returns `None` if there are no objects.
pub(super) fn held_by(mut objects: Vec<String>, name: &str, advice: &str) -> Option<Verdict> {
    if objects.is_empty() {
        return None;
    }

    objects.sort_unstable();
    objects.dedup();
    let objects = objects.join(" and ");
    Some(Verdict::Left(format!("`{name}` is used by {objects}; {advice}, or drop it")))
}
