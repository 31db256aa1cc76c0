//! Decides when indexes and constraints can be added, changed and dropped. `constraints` decides on
//! the new ones that reject rows.

use std::collections::BTreeSet;

use super::order::Unready;
use super::settled;
use super::state::TableDiff;
use crate::Program;
use crate::declared::{ForeignKey, Index, IndexKind, Table};
use crate::release::model::difference::{Verdict, cost};
use crate::release::model::meaning::{effect, of_rule};
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::{RuleKind, RuleText};
use crate::release::model::transition::Transition;
use crate::release::model::usage::former_name;
use crate::release::model::version::Version;

/// The two texts by which a struct's index or constraint may be known.
pub(super) struct RuleTexts {
    /// The text with the current column and table names.
    pub(super) current: RuleText,
    /// The text with the names from before their renames.
    pub(super) former: RuleText,
}

impl RuleTexts {
    pub(super) fn both(&self) -> [&RuleText; 2] {
        [&self.current, &self.former]
    }
}

impl<'a> TableDiff<'a> {
    /// Decides on each difference in the indexes and constraints. The planned table begins with all
    /// of the struct's, so one that is postponed must be removed from it.
    pub(super) fn rules(&mut self) {
        let existing: BTreeSet<_> = Rule::all(self.actual).map(Rule::text).collect();
        let mut declared = BTreeSet::new();

        for rule in Rule::all(self.own) {
            let mut names = self.own.columns.iter().map(|field| &field.name);
            if names.any(|name| self.keeps_old_name(name) && rule.uses(name)) {
                // The existing one stays until its column is renamed.
                rule.remove_from(&mut self.table);
                continue;
            }

            // During a rename, an index or constraint on the old column doesn't cover the new
            // column, so the new column needs its own.
            let texts = self.texts(rule);
            let has_twin = self
                .table
                .columns
                .iter()
                .any(|column| rule.uses(&column.name) && self.has_twin(&column.name));
            let exists =
                existing.contains(&texts.current) || !has_twin && existing.contains(&texts.former);
            if !exists {
                self.add_rule(rule, &texts);
                self.note_postponed_key(rule);
            }

            self.change_rule(rule, &texts, has_twin);
            declared.extend([texts.current, texts.former]);
        }

        self.spare_index_names();
        self.keep_replaced_checks();
        self.postpone_drops(&existing, &declared);
    }

    /// Keeps the `existing` indexes and constraints that a running version declares, although they
    /// aren't among those `declared` by this struct.
    fn postpone_drops(&mut self, existing: &BTreeSet<RuleText>, declared: &BTreeSet<RuleText>) {
        // The server reformats expressions. If an existing index or constraint with an expression
        // matches no declaration, assume that it may be one that a running version declares.
        let may_be_respelled = Rule::all(self.actual)
            .any(|rule| rule.has_expressions() && !declared.contains(&rule.text()));
        let declared_by_users: BTreeSet<_> =
            self.users.iter().flat_map(|(_, used)| used.rules.clone()).collect();

        for text in declared_by_users.difference(declared) {
            // A change of the primary key is decided together with the new one.
            if text.kind == RuleKind::Index(IndexKind::Primary) {
                continue;
            }

            let exists = may_be_respelled || existing.iter().any(|other| other.may_be(text));
            if exists
                && let Some(waits) = Verdict::waits(&self.having(|used| used.rules.contains(text)))
            {
                self.bridge.keeps_undeclared = true;
                self.note(format!("drop the {text}"), waits);
            }
        }
    }

    /// Notes the key that was just decided on if it is postponed, so that foreign keys wait for it.
    fn note_postponed_key(&mut self, rule: Rule<'_>) {
        if let (Rule::Index(key), Some(difference)) = (rule, self.bridge.differences.last())
            && rule.restricts()
            && (difference.verdict == Verdict::Next || difference.is_pending())
        {
            let columns = key.columns().map(str::to_owned).collect();
            let key = Unready::Key(self.key(self.own), columns, difference.verdict.clone());
            self.bridge.unready.push(key);
        }
    }

    /// Returns the texts that identify an index or constraint of the struct, before and after the
    /// renames of its columns and of the table that it refers to.
    pub(super) fn texts(&self, rule: Rule<'_>) -> RuleTexts {
        let former = rule.text_with(&|column| self.former_column_name(column), &|table| {
            self.former_table_name(table)
        });
        RuleTexts { current: rule.text(), former }
    }

    /// Returns the name that a field's column had before its rename, or else `name`.
    fn former_column_name(&self, name: &str) -> String {
        let twin = self.transition(name).and_then(Transition::twin);
        let declared = self.own.column(name).and_then(|field| field.renamed_from.as_deref());
        twin.or(declared).unwrap_or(name).to_owned()
    }

    /// Returns the name that the table of any struct had before its rename, or else `name`.
    fn former_table_name(&self, name: &str) -> String {
        let facts = self.situation.facts;
        match facts.struct_of(&facts.naming.parse(name)).and_then(former_name) {
            Some(former) => former.to_string(),
            None => name.to_owned(),
        }
    }

    fn has_twin(&self, column: &str) -> bool {
        self.all_transitions()
            .any(|transition| transition.writes(column) && transition.twin().is_some())
    }

    /// Postpones or refuses a change to the options of an existing index or constraint, or to a
    /// foreign key's actions, while a running version declares the current ones.
    fn change_rule(&mut self, rule: Rule<'a>, texts: &RuleTexts, has_twin: bool) {
        let Some(old) = self.rule_with_other_options(rule, texts) else { return };
        // On the new column of a rename, a plain index with other options affects no other version.
        if has_twin && !rule.restricts() {
            return;
        }
        let needing = self.needing_old_options(rule, texts);
        let Some(waits) = Verdict::waits(&needing) else { return };

        let what = if let Rule::Foreign(_) = rule { "actions" } else { "options" };
        let change = format!("change the {what} of the {}", texts.current);
        if has_twin {
            let advice =
                "still uses its current options on the old column; finish the rename first";
            self.note(change, Verdict::unless_used(&needing, advice));
            return;
        }

        self.keep_old_options(rule, old);

        // If the current action only restricts, postponing is safe: this version's statement merely
        // fails. If it changes rows in a way that this version doesn't expect, refuse.
        if let (Rule::Foreign(new), Rule::Foreign(old)) = (rule, old)
            && has_unexpected_action(old, new)
        {
            let advice = format!(
                "relies on the present action, which would change rows for this version too; first \
                 release code that needs neither, and then run `{Program} sync --ignore-versions`"
            );
            self.note(change, Verdict::unless_used(&needing, &advice));
        } else {
            self.postpone(change, waits);
        }
    }

    /// Returns the existing index or constraint that `rule` would replace, because it has the same
    /// text but other options or actions.
    fn rule_with_other_options(&self, rule: Rule<'_>, texts: &RuleTexts) -> Option<Rule<'a>> {
        // A struct may have several with one text, so skip those whose options it declares too.
        let old = Rule::all(self.actual).find(|old| {
            texts.both().contains(&&old.text())
                && !has_rule_with_options(self.own, &texts.current, &of_rule(*old))
        })?;

        // The wanted one may exist beside the old one. After a change of the full-text parser, that
        // is the temporary index, which must stay in the planned table.
        let is_made = has_rule_with_options(self.actual, &old.text(), &of_rule(rule));
        if is_made && with_new_parser(rule, old).is_none() {
            return None;
        }
        Some(old)
    }

    /// Returns the running versions that expect other options or actions than `rule` has.
    pub(super) fn needing_old_options(
        &self,
        rule: Rule<'_>,
        texts: &RuleTexts,
    ) -> Vec<&'a Version> {
        let options = of_rule(rule);
        let changes_rows = match rule {
            Rule::Foreign(key) => {
                effect(key.on_delete).is_some() || effect(key.on_update).is_some()
            }
            _ => false,
        };

        self.having(|used| match texts.both().into_iter().find(|text| used.rules.contains(text)) {
            Some(text) => !used.means(text.as_str(), &options),
            // A version that doesn't declare the foreign key expects no cascading action, so adding
            // one must wait for that version too.
            None => changes_rows,
        })
    }

    /// Replaces `rule` in the planned table by the existing `old`, which has other options.
    fn keep_old_options(&mut self, rule: Rule<'_>, old: Rule<'_>) {
        rule.remove_from(&mut self.table);

        if let (Rule::Foreign(new), Rule::Foreign(old)) = (rule, old) {
            // The referenced table or columns may be renamed in this pass.
            self.table.foreign_keys.push(ForeignKey {
                parent: new.parent.clone(),
                references: new.references.clone(),
                ..old.clone()
            });
            return;
        }
        old.add_to(&mut self.table);

        // If the full-text parser changes, add the new index beside the old one under a temporary
        // name, because each version must search with its own parser.
        if let Some(index) = with_new_parser(rule, old) {
            let name = temporary_name(index);
            self.table.indexes.push(Index { name, is_named: true, ..index.clone() });
        }
    }

    /// Gives a new index a temporary name (`…_next`) if a different existing index has its name,
    /// and a running version doesn't declare the new one.
    fn spare_index_names(&mut self) {
        let mut indexes = std::mem::take(&mut self.table.indexes);
        for index in indexes.iter_mut().filter(|index| index.is_named) {
            // Uniqueness is ignored, because a plain index stands in for a postponed unique one.
            let text = Rule::Index(index).text().without_uniqueness();
            let is_name_taken = self.actual.indexes.iter().any(|old| {
                old.name == index.name && Rule::Index(old).text().without_uniqueness() != text
            });
            if !is_name_taken {
                continue;
            }

            let unaware = self
                .having(|used| used.rules.iter().all(|other| other.without_uniqueness() != text));
            if !unaware.is_empty() {
                index.name = temporary_name(index);
                self.bridge.keeps_undeclared = true;
            }
        }
        self.table.indexes = indexes;
    }

    /// Decides on an index or constraint that the existing table lacks. The verdict on an index is
    /// the last difference afterwards.
    fn add_rule(&mut self, rule: Rule<'a>, texts: &RuleTexts) {
        let change = format!("add the {}", texts.current);

        // If a plain index was dropped by hand after this version had it, don't recreate it on a
        // restart. Full-text indexes are recreated, because a search fails without one.
        if is_index(rule, IndexKind::Plain) && self.is_settled(texts.current.as_str()) {
            rule.remove_from(&mut self.table);
            self.note(change, settled::left());
            return;
        }

        let violating = self.may_violate(rule, texts);
        if is_index(rule, IndexKind::Primary) {
            self.add_primary_key(rule, change, &violating);
            return;
        }

        if let Rule::Index(index) = rule
            && let Some((old, waits)) = self.replaced_unique(index)
            && !self.tries(rule, texts)
        {
            rule.remove_from(&mut self.table);
            self.table.indexes.push(old.clone());
            self.note(change, waits);
            return;
        }

        // Earlier releases of doudou didn't build full-text indexes on every database. If the
        // previous version declared this index too, it ran without it, so the index may be
        // postponed.
        let mut previous =
            self.situation.previous.iter().filter_map(|version| version.table(self.own));
        if is_index(rule, IndexKind::Fulltext)
            && previous.any(|used| used.rules.contains(&texts.current))
            && let Some(delay) = self.delay(&[], None)
        {
            rule.remove_from(&mut self.table);
            self.note(change, delay);
            return;
        }

        if rule.restricts() {
            self.add_constraint(rule, texts, change, &violating);
        } else {
            self.add_plain_index(rule, texts, change);
        }
    }

    /// Decides on a new primary key. Unless it only gains the tenant column, it is refused while
    /// the `violating` versions run.
    fn add_primary_key(&mut self, rule: Rule<'_>, change: String, violating: &[&Version]) {
        if self.add_tenant_to_key(rule, &change, violating) {
            return;
        }

        let verdict = if violating.is_empty() {
            self.key_delay.clone().unwrap_or(Verdict::Now)
        } else {
            let advice = "finds rows by the present key; add a unique index instead";
            Verdict::unless_used(violating, advice)
        };
        self.need(change, verdict).costs(cost::MAY_COPY);
    }

    /// Decides when a new index that rejects no row is created: now, or once its columns are ready.
    fn add_plain_index(&mut self, rule: Rule<'_>, texts: &RuleTexts, change: String) {
        let verdict = if self.must_wait(rule) {
            rule.remove_from(&mut self.table);
            Verdict::Next
        } else {
            Verdict::Now
        };
        let fact = format!("only the struct has the {}", texts.current);
        self.note(change, verdict).costs(cost::SCANS).states(fact);
    }

    /// Returns the existing unique index that the index `new` would replace, if a running version
    /// still declares it, together with the verdict to wait for that version.
    fn replaced_unique(&self, new: &Index) -> Option<(&'a Index, Verdict)> {
        let old = self.actual.indexes.iter().find(|old| {
            old.kind == IndexKind::Unique
                && (old.name == new.name || old.columns().eq(new.columns()))
        })?;

        // If the struct still declares the old index, the new one doesn't replace it.
        let text = Rule::Index(old).text();
        if Rule::all(self.own).any(|rule| rule.text() == text) {
            return None;
        }

        let needing = self.having(|used| used.rules.iter().any(|other| text.may_be(other)));
        Some((old, Verdict::waits(&needing)?))
    }
}

fn is_index(rule: Rule<'_>, kind: IndexKind) -> bool {
    matches!(rule, Rule::Index(index) if index.kind == kind)
}

/// Whether `table` has an index or constraint with this text and these [options](of_rule).
fn has_rule_with_options(table: &Table, text: &RuleText, options: &str) -> bool {
    Rule::all(table).any(|rule| rule.text() == *text && of_rule(rule) == options)
}

/// Returns `new` if it is an index that has another full-text parser than `old`.
fn with_new_parser<'r>(new: Rule<'r>, old: Rule<'_>) -> Option<&'r Index> {
    match (new, old) {
        (Rule::Index(new), Rule::Index(old)) if new.parser != old.parser => Some(new),
        _ => None,
    }
}

/// Whether the existing foreign key `old` changes rows in a way in which `new` wouldn't.
fn has_unexpected_action(old: &ForeignKey, new: &ForeignKey) -> bool {
    [(old.on_delete, new.on_delete), (old.on_update, new.on_update)]
        .into_iter()
        .any(|(old, new)| effect(old).is_some() && effect(old) != effect(new))
}

/// Returns the name that an index has while an old one still has its declared name.
fn temporary_name(index: &Index) -> String {
    format!("{:.50}_next", index.name)
}
