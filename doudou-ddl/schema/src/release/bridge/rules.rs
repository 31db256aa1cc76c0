//! Decides when indexes and constraints can be added, changed and dropped.

use std::collections::BTreeSet;

use super::order::Unready;
use super::state::TableDiff;
use super::{Role, settled};
use crate::Program;
use crate::declared::{Column, Deferral, ForeignKey, Index, IndexKind};
use crate::release::model::difference::{Verdict, cost, sentence};
use crate::release::model::meaning::{effect, of_rule};
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::{RuleKind, RuleText};
use crate::release::model::transition::Transition;
use crate::release::model::usage::{TableUse, former_name};

impl<'a> TableDiff<'a> {
    pub(super) fn rules(&mut self) {
        let existing: BTreeSet<_> = Rule::all(self.actual).map(Rule::text).collect();
        let mut declared = BTreeSet::new();
        for rule in Rule::all(self.own) {
            let texts = self.texts(rule);
            let mut fields = self.own.columns.iter().map(|field| &field.name);
            if fields.any(|name| self.keeps_old_name(name) && rule.uses(name)) {
                // The existing one stays until its column is renamed.
                rule.remove_from(&mut self.table);
                continue;
            }
            // During a rename, an index or constraint on the old column doesn't cover the new
            // column, so the new column needs its own.
            let has_twin = self
                .table
                .columns
                .iter()
                .any(|column| rule.uses(&column.name) && self.has_twin(&column.name));
            if !existing.contains(&texts[0]) && (has_twin || !existing.contains(&texts[1])) {
                self.add_rule(rule, &texts);
                self.note_postponed_key(rule);
            }
            self.change_rule(rule, &texts, has_twin);
            declared.extend(texts);
        }
        self.spare_index_names();
        // The server reformats expressions. If an existing index or constraint with an expression
        // matches no declaration, assume that it may be one that a running version declares.
        let may_be_respelled = Rule::all(self.actual)
            .any(|rule| rule.has_expressions() && !declared.contains(&rule.text()));
        let used: BTreeSet<_> =
            self.users.iter().flat_map(|(_, used)| used.rules.clone()).collect();
        for text in used
            .difference(&declared)
            .filter(|text| text.kind != RuleKind::Index(IndexKind::Primary))
        {
            let exists = may_be_respelled || existing.iter().any(|other| other.may_be(text));
            if let Some(waits) =
                Verdict::waits(&self.having(|used| exists && used.rules.contains(text)))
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

    /// Returns two identifying texts of an index or constraint: with the current column and table
    /// names, and with the names from before their renames.
    pub(super) fn texts(&self, rule: Rule<'_>) -> [RuleText; 2] {
        let column = |name: &str| {
            let twin = self.transition(name).and_then(|transition| transition.twin());
            let former = self.own.column(name).and_then(|field| field.renamed_from.as_deref());
            twin.or(former).unwrap_or(name).to_owned()
        };
        let table = |name: &str| {
            let facts = self.situation.facts;
            let parent = facts.struct_of(&facts.naming.parse(name));
            parent.and_then(former_name).map_or(name.to_owned(), |former| former.to_string())
        };
        [rule.text(), rule.text_with(&column, &table)]
    }

    fn has_twin(&self, column: &str) -> bool {
        self.all_transitions()
            .any(|transition| transition.writes(column) && transition.twin().is_some())
    }

    /// Postpones or refuses a change to the options of an existing index or constraint, or to a
    /// foreign key's actions, while a running version declares the current ones.
    fn change_rule(&mut self, rule: Rule<'a>, texts: &[RuleText; 2], has_twin: bool) {
        let meaning = of_rule(rule);
        let is_declared = |old: Rule<'_>| {
            Rule::all(self.own).any(|own| own.text() == texts[0] && of_rule(own) == of_rule(old))
        };
        let mut existing = Rule::all(self.actual).filter(|old| texts.contains(&old.text()));
        let Some(old) = existing.find(|old| !is_declared(*old)) else { return };
        let search = match (rule, old) {
            (Rule::Index(new), Rule::Index(old)) if new.parser != old.parser => Some(new),
            _ => None,
        };
        if search.is_none()
            && Rule::all(self.actual)
                .any(|other| other.text() == old.text() && of_rule(other) == meaning)
        {
            return;
        }
        // A version that doesn't declare the foreign key expects no cascading action, so adding one
        // must wait for that version too.
        let acts = |key: &ForeignKey| effect(key.on_delete).or(effect(key.on_update)).is_some();
        let needing =
            self.having(|used| match texts.iter().find(|text| used.rules.contains(text)) {
                Some(text) => !used.means(text.as_str(), &meaning),
                None => matches!(rule, Rule::Foreign(key) if acts(key)),
            });
        let Some(waits) = Verdict::waits(&needing).filter(|_| !has_twin || rule.restricts()) else {
            return;
        };
        let what = if let Rule::Foreign(_) = rule { "actions" } else { "options" };
        let change = format!("change the {what} of the {}", texts[0]);
        if has_twin {
            let advice =
                "still uses its current options on the old column; finish the rename first";
            self.note(change, Verdict::unless_used(&needing, advice));
            return;
        }
        rule.remove_from(&mut self.table);
        let (Rule::Foreign(new), Rule::Foreign(old)) = (rule, old) else {
            old.add_to(&mut self.table);
            // If the full-text parser changes, add the new index beside the old one under a
            // temporary name, because each version must search with its own parser.
            self.table.indexes.extend(search.map(|index| Index {
                name: format!("{:.50}_next", index.name),
                is_named: true,
                ..index.clone()
            }));
            self.postpone(change, waits);
            return;
        };
        self.table.foreign_keys.push(ForeignKey {
            parent: new.parent.clone(),
            references: new.references.clone(),
            ..old.clone()
        });
        // If the current action only restricts, postponing is safe: this version's statement merely
        // fails. If it changes rows in a way that this version doesn't expect, refuse.
        let differs = |old, new| effect(old).is_some() && effect(old) != effect(new);
        if differs(old.on_delete, new.on_delete) || differs(old.on_update, new.on_update) {
            let advice = &format!(
                "relies on the present action, which would change rows for this version too; first \
                 release code that needs neither, and then run `{Program} sync --ignore-versions`"
            );
            self.note(change, Verdict::unless_used(&needing, advice));
        } else {
            self.postpone(change, waits);
        }
    }

    /// Gives a new index a temporary name (`…_next`) if a different existing index has its name,
    /// and a running version doesn't declare the new one.
    fn spare_index_names(&mut self) {
        let mut indexes = std::mem::take(&mut self.table.indexes);
        for index in indexes.iter_mut().filter(|index| index.is_named) {
            let core = RuleText::without_uniqueness;
            let text = core(&Rule::Index(index).text());
            let is_taken = self
                .actual
                .indexes
                .iter()
                .any(|old| old.name == index.name && core(&Rule::Index(old).text()) != text);
            if is_taken
                && !self
                    .having(|used| used.rules.iter().all(|other| core(other) != text))
                    .is_empty()
            {
                index.name = format!("{:.50}_next", index.name);
                self.bridge.keeps_undeclared = true;
            }
        }
        self.table.indexes = indexes;
    }

    fn add_rule(&mut self, rule: Rule<'a>, texts: &[RuleText; 2]) {
        let change = format!("add the {}", texts[0]);
        // If a plain index was dropped by hand after this version had it, don't recreate it on a
        // restart. Full-text indexes are recreated, because a search fails without one.
        if matches!(rule, Rule::Index(index) if index.kind == IndexKind::Plain)
            && self.is_settled(texts[0].as_str())
        {
            rule.remove_from(&mut self.table);
            self.note(change, settled::left());
            return;
        }
        let violating = self.having(|used| {
            let acts_alike = |text: &RuleText| {
                !matches!(rule, Rule::Foreign(_))
                    || used.meanings.is_none()
                    || used.means(text.as_str(), &of_rule(rule))
            };
            rule.restricts()
                && !texts.iter().any(|text| used.rules.contains(text) && acts_alike(text))
                && !self.leaves_null(used, rule)
        });
        if matches!(rule, Rule::Index(index) if index.kind == IndexKind::Primary) {
            if self.add_tenant_to_key(rule, &change, &violating) {
                return;
            }
            let advice = "finds rows by the present key; add a unique index instead";
            let verdict = match Verdict::unless_used(&violating, advice) {
                Verdict::Now => self.key_delay.clone().unwrap_or(Verdict::Now),
                refusal => refusal,
            };
            self.need(change, verdict).costs(cost::MAY_COPY);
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
        // Earlier releases of doudou didn't build full-text indexes on every database. If the
        // previous version declared this index too, it ran without it, so the index may be
        // postponed.
        let mut previous =
            self.situation.previous.iter().filter_map(|version| version.table(self.own));
        if matches!(rule, Rule::Index(index) if index.kind == IndexKind::Fulltext)
            && previous.any(|used| used.rules.contains(&texts[0]))
            && let Some(delay) = self.delay(&[], None)
        {
            rule.remove_from(&mut self.table);
            self.note(change, delay);
            return;
        }
        let is_early = !violating.is_empty() && self.holds_at_once(rule);
        // Add a foreign key on a new column of the primary key only after that key. Otherwise the
        // database would create a needless index for it.
        let is_missing = |name: &str| self.table.key_columns().all(|present| present != name);
        let awaits_key = matches!(rule, Rule::Foreign(_))
            && self.own.key_columns().any(|name| rule.uses(name) && is_missing(name));
        let is_unfilled = awaits_key || self.must_wait(rule);
        let awaited = if is_early { &[][..] } else { &violating };
        let delay = self.delay(awaited, None).filter(|_| rule.restricts());
        let verdict = delay.or(is_unfilled.then_some(Verdict::Next)).unwrap_or(Verdict::Now);
        let caution = match (&verdict, rule) {
            (Verdict::Waits { .. } | Verdict::Left(_), _) => {
                Some("until then, nothing enforces it".to_owned())
            }
            (_, Rule::Foreign(key))
                if self.having(|used| used.rules.contains(&texts[1])).is_empty() =>
            {
                self.situation.parent_caution(key)
            }
            _ if self.kind().upserts_on_any_index() => sentence(
                &violating,
                "fails to write a duplicate, and an upsert of one in raw SQL changes the other row",
            ),
            _ => sentence(&violating, "fails to write a duplicate"),
        };
        if is_early {
            self.bridge.early_constraints.insert(self.key(&self.table));
        }
        let cost = if let Rule::Index(_) = rule { cost::SCANS } else { self.validation_cost() };
        let difference = self.note(change, verdict.clone()).costs(cost);
        difference.states(format!("only the struct has the {}", texts[0]));
        difference.caution = caution;
        if verdict == Verdict::Now {
            difference.is_needed = rule.restricts() && !is_early;
            return;
        }
        rule.remove_from(&mut self.table);
        if let (Rule::Index(index), false) = (rule, is_unfilled) {
            // While a unique index is postponed, create a plain index on the same columns, so that
            // lookups are fast.
            self.table.indexes.push(Index {
                kind: IndexKind::Plain,
                deferral: Deferral::Never,
                is_constraint: false,
                nulls_not_distinct: false,
                ..index.clone()
            });
        }
    }

    /// Whether a new constraint is created at once, although a running version doesn't declare it.
    ///
    /// That is so for a unique index, because a single duplicate written during the wait would
    /// prevent it permanently. The exception is a running version that would write the same value
    /// in all its rows.
    fn holds_at_once(&self, rule: Rule<'_>) -> bool {
        let varies = |used: &TableUse| {
            self.own.columns.iter().filter(|field| rule.uses(&field.name)).any(|field| {
                let is_computed =
                    field.fill.is_some() || field.generated.is_some() || !field.has_plain_default();
                let twins = self
                    .all_transitions()
                    .filter(|transition| transition.writes(&field.name))
                    .filter_map(Transition::twin);
                let mut names = twins.map(str::to_owned).chain(self.with_heirs(&field.name));
                is_computed || names.any(|name| used.column(&name).is_some())
            })
        };
        matches!(rule, Rule::Index(_))
            && matches!(self.situation.role, Role::Recorded | Role::Command)
            && self.users.iter().all(|(_, used)| varies(used) || self.leaves_null(used, rule))
    }

    /// Whether the rows that a version writes always satisfy `rule`, because the version lacks one
    /// of its columns and so leaves that `NULL`.
    pub(super) fn leaves_null(&self, used: &TableUse, rule: Rule<'_>) -> bool {
        let mut fields = self.own.columns.iter().filter(|field| rule.uses(&field.name));
        // A check is safe only if the other version has none of its columns. Otherwise that version
        // could violate it by updating a row that this version has written.
        let is_apart = !matches!(rule, Rule::Check(_))
            || fields.clone().all(|field| used.column(&field.name).is_none());
        rule.accepts_null()
            && is_apart
            && fields.any(|field| {
                let has_value =
                    field.has_default() || field.fill.is_some() || field.generated.is_some();
                // An unfinished migration may give the column values through a trigger or a
                // temporary default, although the field declares none.
                let gets_value = self.table.column(&field.name).is_some_and(Column::has_default)
                    || self.all_transitions().any(|transition| transition.writes(&field.name))
                    || self.with_heirs(&field.name).len() > 1;
                field.nullable && !has_value && !gets_value && used.column(&field.name).is_none()
            })
    }

    /// Returns the existing unique index that the index `new` would replace, if a running version
    /// still declares it, together with the verdict to wait for that version.
    fn replaced_unique(&self, new: &Index) -> Option<(&'a Index, Verdict)> {
        let is_replaced = |old: &&Index| {
            old.kind == IndexKind::Unique
                && (old.name == new.name || old.columns().eq(new.columns()))
        };
        let old = self.actual.indexes.iter().find(is_replaced)?;
        let text = Rule::Index(old).text();
        let is_declared = Rule::all(self.own).any(|rule| rule.text() == text);
        let needing =
            self.having(|used| !is_declared && used.rules.iter().any(|other| text.may_be(other)));
        Some((old, Verdict::waits(&needing)?))
    }
}
