//! Holds a change up for the objects that other people have attached to a table.
//!
//! They can't be made to follow a rename. Dropping the copy and renaming the original would keep
//! the objects on the old name, but lose those on the new one. Code that has the old name as text
//! would still break.

use std::collections::BTreeSet;

use super::state::Pair;
use crate::declared::{Action, Column, IndexKind, Table};
use crate::release::attachment::{Attachment, Tie};
use crate::release::difference::Verdict;
use crate::release::meaning::effect;
use crate::release::rule::{Rule, may_be, mentions};
use crate::release::version::Version;

impl<'a> Pair<'a> {
    pub(super) fn attachments(&self) -> &'a [Attachment] {
        self.situation.facts.attachments.get(&self.actual.full_name()).map_or(&[], Vec::as_slice)
    }

    /// Returns the objects that would still use the old name of a column or of the table.
    pub(super) fn broken_by_rename(&self, old: &str) -> Vec<String> {
        self.titles(|object| object.uses(old) && !object.follows_renames(self.kind()))
    }

    pub(super) fn titles(&self, test: impl Fn(&Attachment) -> bool) -> Vec<String> {
        self.attachments()
            .iter()
            .filter(|object| test(object))
            .map(|object| object.title.clone())
            .collect()
    }

    /// Describes a trigger that would run again for each row that ours updates.
    pub(super) fn echoing_trigger(&self) -> Option<String> {
        let title = self.titles(Attachment::sees_our_updates).pop()?;
        Some(format!(
            "{title} would run for our trigger's updates too, unless it has `UPDATE OF` with its columns"
        ))
    }

    /// Whether a foreign key of `table` can change a column without running its triggers.
    pub(super) fn changes_unseen(&self, table: &Table, column: &String) -> bool {
        let mut keys = table.foreign_keys.iter().filter(|key| key.columns.contains(column));
        !self.kind().triggers_see_cascades()
            && keys.any(|key| {
                effect(key.on_update).is_some()
                    || effect(key.on_delete).is_some_and(|action| action != Action::Cascade)
            })
    }

    /// Refuses a new column with which another trigger would fail the running versions' writes.
    pub(super) fn refuse_longer_rows(&mut self) {
        let grows = self.table.columns.len() > self.actual.columns.len();
        if let Some(title) = self.titles(|object| grows && object.counts_columns()).pop() {
            let steps = format!(
                "writes through {title}, which passes on whole rows; make it list its columns, or add \
                 the column to its target and run `doudou ddl sync --ignore-mentions`"
            );
            self.need(
                "add columns".to_owned(),
                Verdict::unless_used(&self.having(|_| true), &steps),
            );
        }
    }

    /// Returns the reason why this sync may not end the use of an old name.
    pub(super) fn needs_command(&self) -> Option<Verdict> {
        let reason = "no version needs the old name any more; finish it with `doudou ddl sync`";
        (!self.situation.finishes_renames).then(|| Verdict::Left(reason.to_owned()))
    }

    /// Returns the reason why the column `old` must still get the values of `new`.
    pub(super) fn retirement_hold(&self, old: &str, new: &str) -> Option<Verdict> {
        let granted = self.titles(|object| object.tie == Tie::Grant && object.uses(new));
        let mut objects =
            self.titles(|object| object.uses(old) && !granted.contains(&object.title));
        objects.extend(self.foreign_rules(old));
        // The inserts of a version that knows neither name rely on the old one's default.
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

    /// Returns the running versions that disagree with this one about a kind of constraint which
    /// `old` has and `new` lacks. Only the old column enforces it for those that declare it.
    fn disputing_constraints(&self, old: &str, new: &str) -> Vec<&'a Version> {
        let texts = |table| Vec::from_iter(Rule::all(table).map(Rule::text));
        let existing = texts(self.actual);
        let own = texts(self.own);
        self.having(|used| {
            ["unique", "foreign", "check", "exclusion"].iter().any(|kind| {
                let has = |rules: &[String], column| {
                    rules.iter().any(|text| text.starts_with(kind) && mentions(text, column))
                };
                has(&existing, old)
                    && !has(&existing, new)
                    && has(&used.rules, new) != has(&own, new)
            })
        })
    }

    /// Returns the indexes and constraints on a column that no version has declared.
    fn foreign_rules(&self, column: &str) -> Vec<String> {
        let recorded =
            self.situation.facts.records.declarations(self.own).flat_map(|used| used.rules.clone());
        let declared = BTreeSet::from_iter(
            recorded.chain(Rule::all(self.own).flat_map(|rule| self.texts(rule))),
        );
        // A plain index stands in for a unique one, and a foreign key outlives the name of its parent.
        let core = |text: &str| {
            text.trim_start_matches("unique ")
                .split(") to ")
                .next()
                .map(str::to_owned)
                .unwrap_or_default()
        };
        let is_declared = |rule: &Rule<'_>| {
            let text = rule.text();
            let is_unique = text.starts_with("unique");
            declared.iter().any(|other| {
                may_be(&text, other) || !is_unique && may_be(&core(&text), &core(other))
            })
        };
        let serves_key = |rule: &Rule<'_>| {
            let mut keys = self.actual.foreign_keys.iter();
            matches!(rule, Rule::Index(index) if index.kind == IndexKind::Plain && keys.any(|key| index.columns().eq(&key.columns)))
        };
        let mut rules = Vec::from_iter(
            Rule::all(self.actual)
                .filter(|rule| rule.uses(column) && !is_declared(rule) && !serves_key(rule)),
        );
        // A server respells expressions, so such rules are only counted.
        let existing = BTreeSet::from_iter(Rule::all(self.actual).map(Rule::text));
        let has_expressions = |text: &&String| {
            text.starts_with("check")
                || text.starts_with("exclusion")
                || text.matches('(').count() > 1
        };
        let respelled = declared
            .difference(&existing)
            .filter(has_expressions)
            .filter(|text| mentions(text, column))
            .count();
        if rules.iter().filter(|rule| rule.has_expressions()).count() <= respelled {
            rules.retain(|rule| !rule.has_expressions());
        }
        let name =
            |rule: Rule<'_>| rule.name().map(|name| format!(" named `{name}`")).unwrap_or_default();
        rules.into_iter().map(|rule| format!("the {}{}", rule.text(), name(rule))).collect()
    }
}

/// Returns the verdict that names the objects which use `name`, if there are any.
pub(super) fn held_by(objects: Vec<String>, name: &str, cure: &str) -> Option<Verdict> {
    let objects = Vec::from_iter(BTreeSet::from_iter(objects));
    (!objects.is_empty()).then(|| {
        Verdict::Left(format!("`{name}` is used by {}; {cure}, or drop it", objects.join(" and ")))
    })
}
