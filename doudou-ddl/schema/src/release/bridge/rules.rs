//! Adds and removes indexes and constraints.

use std::collections::BTreeSet;

use super::state::Pair;
use crate::declared::{Deferral, Index, IndexKind};
use crate::release::difference::{Verdict, labels};
use crate::release::rule::{Rule, may_be};
use crate::release::usage::{TableUse, former_name};
use crate::release::version::Version;

impl<'a> Pair<'a> {
    pub(super) fn rules(&mut self) {
        let existing: BTreeSet<_> = Rule::all(self.actual).map(Rule::text).collect();
        let mut declared = BTreeSet::new();
        for rule in Rule::all(self.own) {
            let texts = self.texts(rule);
            // The rule on a column's old name doesn't cover its twin.
            let has_twin =
                self.table.columns.iter().any(|it| rule.uses(&it.name) && self.has_twin(&it.name));
            if !existing.contains(&texts[0]) && (has_twin || !existing.contains(&texts[1])) {
                self.add_rule(rule, &texts);
            }
            declared.extend(texts);
        }
        // A check may exist in another spelling.
        let used = self.users.iter().flat_map(|(_, table)| &table.rules);
        let checks =
            used.filter(|text| text.starts_with("check") && !self.actual.checks.is_empty());
        let is_spelled =
            |text: &&String| !text.starts_with("check") && !text.starts_with("primary");
        let old: BTreeSet<_> = existing.iter().filter(is_spelled).chain(checks).cloned().collect();
        for text in old.difference(&declared) {
            let needing = self.having(|table| table.rules.iter().any(|it| may_be(text, it)));
            if let Some(waits) = Verdict::waits(&needing) {
                self.bridge.keeps_undeclared = true;
                self.note(format!("drop the {text}"), waits);
            }
        }
    }

    /// Returns the text of a rule, and its text before the struct's renames.
    fn texts(&self, rule: Rule<'_>) -> [String; 2] {
        let column = |name: &str| {
            let twin = self.link(name).and_then(|link| link.twin());
            let former = self.own.column(name).and_then(|it| it.renamed_from.as_deref());
            twin.or(former).unwrap_or(name).to_owned()
        };
        let table = |name: &str| {
            let parent = self.situation.wanted.iter().find(|it| it.full_name().to_string() == name);
            parent.and_then(former_name).map_or(name.to_owned(), |former| former.to_string())
        };
        [rule.text(), rule.text_with(&column, &table)]
    }

    fn has_twin(&self, column: &str) -> bool {
        let planned = self.bridge.tasks.iter().map(|task| &task.link);
        self.links.iter().copied().chain(planned).any(|it| it.writes(column) && it.twin().is_some())
    }

    fn having(&self, test: impl Fn(&TableUse) -> bool) -> Vec<&'a Version> {
        self.users.iter().filter(|it| test(it.1)).map(|it| it.0).collect()
    }

    fn add_rule(&mut self, rule: Rule<'a>, texts: &[String; 2]) {
        let change = format!("add the {}", texts[0]);
        let violating = self.having(|table| {
            rule.restricts()
                && !texts.iter().any(|it| table.rules.contains(it))
                && !self.leaves_null(table, rule)
        });
        if matches!(rule, Rule::Index(index) if index.kind == IndexKind::Primary) {
            let verdict = match &violating[..] {
                [] => Verdict::Now,
                users => Verdict::Refused(format!(
                    "{} finds rows by the present key; add a unique index instead",
                    labels(users)
                )),
            };
            self.need(change, verdict);
            return;
        }
        if let Rule::Index(index) = rule
            && let Some((old, waits)) = self.replaced_unique(index)
        {
            rule.remove_from(&mut self.table);
            self.table.indexes.push(old.clone());
            self.note(change, waits);
            return;
        }
        let is_unfilled = self.unfilled.iter().any(|column| rule.uses(column));
        let delay = if rule.restricts() { self.delay(&violating, None) } else { None };
        let Some(verdict) = delay.or(is_unfilled.then_some(Verdict::Next)) else {
            self.note(change, Verdict::Now).is_needed = rule.restricts();
            return;
        };
        rule.remove_from(&mut self.table);
        if let (Rule::Index(index), false) = (rule, is_unfilled) {
            // Lookups by these columns must be fast meanwhile.
            let (kind, deferral) = (IndexKind::Plain, Deferral::Never);
            let (is_constraint, nulls_not_distinct) = (false, false);
            let plain =
                Index { kind, deferral, is_constraint, nulls_not_distinct, ..index.clone() };
            self.table.indexes.push(plain);
        }
        let is_waiting = verdict != Verdict::Next;
        self.note(change, verdict).caution =
            is_waiting.then(|| "until then, nothing enforces it".to_owned());
    }

    /// Whether a version's rows meet a rule, because they have `NULL` in a column that it lacks.
    fn leaves_null(&self, used: &TableUse, rule: Rule<'_>) -> bool {
        let mut columns = self.own.columns.iter().filter(|column| rule.uses(&column.name));
        rule.accepts_null()
            && columns.any(|it| {
                let has_value = it.has_default() || it.fill.is_some() || it.generated.is_some();
                it.nullable
                    && !has_value
                    && !self.has_twin(&it.name)
                    && used.column(&it.name).is_none()
            })
    }

    /// Returns the unique index that a new index would replace, if a version relies on it.
    fn replaced_unique(&self, new: &Index) -> Option<(&'a Index, Verdict)> {
        let is_replaced = |old: &&Index| old.name == new.name || old.columns().eq(new.columns());
        let old = self
            .actual
            .indexes
            .iter()
            .filter(|it| it.kind == IndexKind::Unique)
            .find(is_replaced)?;
        let text = Rule::Index(old).text();
        let is_declared = Rule::all(self.own).any(|rule| rule.text() == text);
        let needing =
            self.having(|table| !is_declared && table.rules.iter().any(|it| may_be(&text, it)));
        Some((old, Verdict::waits(&needing)?))
    }
}
