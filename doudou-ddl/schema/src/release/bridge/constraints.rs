//! Decides when a new unique index, check, foreign key or exclusion constraint is created.
//!
//! A constraint holds as soon as its version serves, because one violating row that is written
//! during a wait would prevent it permanently. A running version that doesn't declare it then gets
//! an error for a violating write. The constraint waits only if it would also reject that version's
//! ordinary writes, or change their effect.

use super::rules::RuleTexts;
use super::state::TableDiff;
use super::{ObstacleKey, Role};
use crate::declared::{Column, Deferral, ForeignKey, Index, IndexKind, Table};
use crate::is_required;
use crate::naming::TableKey;
use crate::plan::options::Revision;
use crate::release::model::difference::{Verdict, cost, sentence};
use crate::release::model::meaning::{Aspect, effect, of_rule};
use crate::release::model::rule::Rule;
use crate::release::model::rule_text::{RuleKind, RuleText};
use crate::release::model::transition::Transition;
use crate::release::model::usage::{Inserts, TableUse};
use crate::release::model::version::Version;
use crate::storage::Storage as _;

/// A constraint that a pass adds to an existing table.
#[derive(Debug)]
pub(crate) struct NewConstraint {
    pub(crate) table: TableKey,
    text: RuleText,
    /// Whether the sync goes on without it if it is refused.
    pub(crate) may_wait: bool,
}

impl NewConstraint {
    pub(crate) fn key(&self) -> ObstacleKey {
        ObstacleKey::Constraint(self.table.clone(), self.text.clone())
    }

    pub(super) fn is_check(&self) -> bool {
        self.text.kind == RuleKind::Check
    }
}

impl<'a> TableDiff<'a> {
    /// Returns the running versions whose writes a new constraint may reject, because they don't
    /// declare it.
    pub(super) fn may_violate(&self, rule: Rule<'_>, texts: &RuleTexts) -> Vec<&'a Version> {
        if !rule.restricts() {
            return Vec::new();
        }
        self.having(|used| {
            let is_declared = texts.both().into_iter().any(|text| declares(used, rule, text));
            !is_declared && !self.leaves_null(used, rule)
        })
    }

    /// Decides when a new constraint is created: now, once its columns are ready, or once the
    /// `violating` versions are gone.
    pub(super) fn add_constraint(
        &mut self,
        rule: Rule<'_>,
        texts: &RuleTexts,
        change: String,
        violating: &[&Version],
    ) {
        // An early constraint is created although a running version doesn't declare it.
        let is_early = !violating.is_empty() && self.holds_at_once(rule, violating);
        let may_wait = self.has_run_without(texts)
            || !violating.is_empty() && self.is_inherited_by_command(texts)
            || is_early && self.follows_waiting_plan();
        let constraint =
            NewConstraint { table: self.key(&self.table), text: texts.current.clone(), may_wait };

        let awaits_columns = self.awaits_primary_key(rule) || self.must_wait(rule);
        let waits = !violating.is_empty() && !is_early && !self.tries(rule, texts);
        let awaited_versions = if waits { violating } else { &[][..] };
        let verdict = match self.delay_of(&constraint.key(), awaited_versions) {
            Some(delay) => delay,
            None if awaits_columns || may_wait && self.situation.tries_constraints => Verdict::Next,
            None => Verdict::Now,
        };

        let caution = self.new_constraint_caution(rule, texts, &verdict, violating);
        let cost = if let Rule::Index(_) = rule { cost::SCANS } else { self.validation_cost() };
        let is_added_now = verdict == Verdict::Now;
        // A constraint that this version has had before was dropped outside doudou.
        let is_needed = is_added_now && (!may_wait || self.is_settled(texts.current.as_str()));
        let difference = self.note(change, verdict);
        difference.costs(cost).states(format!("only the struct has the {}", texts.current));
        difference.caution = caution;
        difference.is_needed = is_needed;

        if is_added_now {
            self.bridge.new_constraints.push(constraint);
        } else {
            rule.remove_from(&mut self.table);
        }
        match rule {
            Rule::Foreign(key) if is_early && (is_added_now || awaits_columns) => {
                self.postpone_actions(key, texts);
            }
            Rule::Index(index) if !is_added_now && !awaits_columns => self.add_stand_in(index),
            _ => {}
        }
    }

    /// Whether a constraint that would wait is planned nevertheless, because this is a trial. If it
    /// isn't one, this asks for a trial. The values of a rename or a backfill aren't final yet.
    pub(super) fn tries(&mut self, rule: Rule<'_>, texts: &RuleTexts) -> bool {
        let is_new = !self.has_run_without(texts) && !self.is_inherited_by_command(texts);
        let has_values =
            self.fields_of(rule).all(|field| field.fill.is_none() && !self.has_trigger(field));
        let can_try = is_new && has_values && !self.follows_waiting_plan();
        self.bridge.has_untried_constraints |= can_try;
        can_try && self.situation.tries_constraints
    }

    /// Whether this service has served without a constraint that it declares. Such a constraint
    /// stops neither a restart, nor a rollback, nor an upgrade.
    fn has_run_without(&self, texts: &RuleTexts) -> bool {
        let mut previous =
            self.situation.previous.iter().filter_map(|version| version.table(self.own));
        let is_inherited =
            previous.any(|used| texts.both().into_iter().any(|text| used.rules.contains(text)));
        self.situation.restarted.is_some() || self.is_superseded || is_inherited
    }

    /// Whether the command prepares the upgrade of a running version that serves without a
    /// constraint which it declares.
    fn is_inherited_by_command(&self, texts: &RuleTexts) -> bool {
        let declaring =
            self.having(|used| texts.both().into_iter().any(|text| used.rules.contains(text)));
        self.situation.role == Role::Command && declaring.iter().any(|version| version.has_started)
    }

    /// Whether this sync applies a saved plan in which constraints wait for the running versions.
    pub(super) fn follows_waiting_plan(&self) -> bool {
        self.situation.saved_revision.is_some_and(Revision::postpones_constraints)
    }

    /// Plans a plain index in place of a postponed unique one, so that lookups are fast.
    fn add_stand_in(&mut self, unique: &Index) {
        self.table.indexes.push(Index {
            kind: IndexKind::Plain,
            deferral: Deferral::Never,
            is_constraint: false,
            nulls_not_distinct: false,
            ..unique.clone()
        });
    }

    /// Plans a new foreign key without its actions, such as `cascade`, while a running version
    /// doesn't expect them.
    fn postpone_actions(&mut self, key: &ForeignKey, texts: &RuleTexts) {
        let has_action = effect(key.on_delete).is_some() || effect(key.on_update).is_some();
        let unaware = self.needing_old_options(Rule::Foreign(key), texts);
        let (true, Some(waits)) = (has_action, Verdict::waits(&unaware)) else { return };

        for planned in self.table.foreign_keys.iter_mut().filter(|planned| *planned == key) {
            planned.on_delete = None;
            planned.on_delete_sets.clear();
            planned.on_update = None;
        }
        let change = format!("change the actions of the {}", texts.current);
        self.note(change, waits).caution = Some(format!(
            "until then, a row of `{}` can't be deleted while one refers to it",
            key.parent
        ));
    }

    /// Whether `rule` is a foreign key on a column that the primary key gains only after this pass.
    /// It waits for that key, because the database would otherwise create a needless index for it.
    fn awaits_primary_key(&self, rule: Rule<'_>) -> bool {
        matches!(rule, Rule::Foreign(_))
            && self.own.key_columns().any(|name| {
                rule.uses(name) && self.table.key_columns().all(|present| present != name)
            })
    }

    /// Returns the warning for a new constraint: that nothing enforces it while it waits, or else
    /// which writes of running versions it makes fail.
    fn new_constraint_caution(
        &self,
        rule: Rule<'_>,
        texts: &RuleTexts,
        verdict: &Verdict,
        violating: &[&Version],
    ) -> Option<String> {
        if matches!(verdict, Verdict::Waits { .. } | Verdict::Left(_)) {
            return Some("until then, nothing enforces it".to_owned());
        }

        let risk = match rule {
            Rule::Foreign(key) if !violating.is_empty() => &format!(
                "fails to write a row without a parent, or to delete a row of `{}` that has children",
                key.parent
            ),
            Rule::Foreign(key) => {
                let is_renamed = !self.having(|used| used.rules.contains(&texts.former)).is_empty();
                return if is_renamed { None } else { self.situation.parent_caution(key) };
            }
            Rule::Index(_) if self.kind().upserts_on_any_index() => {
                "fails to write a duplicate, and an upsert of one in raw SQL changes the other row"
            }
            Rule::Index(_) => "fails to write a duplicate",
            Rule::Check(_) | Rule::Exclusion(_) => "fails to write a row that violates it",
        };
        sentence(violating, risk)
    }

    /// Whether a new constraint is created at once, although the `violating` versions don't declare
    /// it. That is so if their ordinary writes can satisfy it.
    fn holds_at_once(&self, rule: Rule<'_>, violating: &[&Version]) -> bool {
        // A service without a record may be the older version, and must not undo a removal.
        if !matches!(self.situation.role, Role::Recorded | Role::Command) {
            return false;
        }
        let mut declarations = violating.iter().filter_map(|version| version.table(self.own));
        match rule {
            Rule::Index(_) => self.users.iter().all(|(_, used)| {
                self.writes_varying_values(used, rule) || self.leaves_null(used, rule)
            }),
            _ if self.follows_waiting_plan() => false,
            Rule::Check(_) => declarations.all(|used| {
                self.chooses_values(used, rule) || self.gets_declared_values(used, rule)
            }),
            Rule::Foreign(key) => {
                declarations.all(|used| self.chooses_values(used, rule))
                    && self.has_final_types(key)
            }
            // The rows that violate one can't be counted beforehand.
            Rule::Exclusion(_) => false,
        }
    }

    fn fields_of(&self, rule: Rule<'_>) -> impl Iterator<Item = &'a Column> {
        self.own.columns.iter().filter(move |field| rule.uses(&field.name))
    }

    /// Whether a version itself gives all columns of `rule` their values. A trigger, or a default
    /// that this struct doesn't have, might violate the constraint in every row.
    fn chooses_values(&self, used: &TableUse, rule: Rule<'_>) -> bool {
        self.fields_of(rule).all(|field| {
            let Some(column) = used.column(&field.name) else { return false };
            let has_same_default =
                used.means(&Aspect::Default.key(&field.name), &Aspect::Default.of(field));
            (column.inserts != Inserts::MayOmit || has_same_default) && !self.has_trigger(field)
        })
    }

    /// Whether a version lacks all columns of `rule`, and its rows get the values that the fields
    /// declare for an omitted column.
    fn gets_declared_values(&self, used: &TableUse, rule: Rule<'_>) -> bool {
        self.fields_of(rule).all(|field| {
            used.column(&field.name).is_none() && !is_required(field) && !self.has_trigger(field)
        })
    }

    /// Whether a rename or a backfill writes the column of a field.
    fn has_trigger(&self, field: &Column) -> bool {
        self.all_transitions().any(|transition| transition.writes(&field.name))
            || self.with_heirs(&field.name).len() > 1
    }

    /// Whether the columns on both sides of a foreign key have their fields' types after this pass.
    /// A narrower type or another collation waits for the running versions.
    fn has_final_types(&self, key: &ForeignKey) -> bool {
        let facts = self.situation.facts;
        let is_final = |own: &Table, name: &String| {
            let column = facts.table_of(own).and_then(|actual| actual.column(name));
            let (Some(field), Some(column)) = (own.column(name), column) else { return true };
            let changes_collation =
                field.collation.is_some() && field.collation != column.collation;
            let holds = |column| facts.kind.capacity(own, column);
            holds(field).holds(&holds(column)) && !changes_collation
        };
        let parent = facts.parent_of(key);
        key.columns.iter().all(|name| is_final(self.own, name))
            && parent.is_none_or(|parent| key.references.iter().all(|name| is_final(parent, name)))
    }

    /// Whether the rows that a version inserts can differ in a column of `rule`. That is so if the
    /// column's value is computed, or if the version writes the column or one that mirrors it.
    fn writes_varying_values(&self, used: &TableUse, rule: Rule<'_>) -> bool {
        self.own.columns.iter().filter(|field| rule.uses(&field.name)).any(|field| {
            let is_computed =
                field.fill.is_some() || field.generated.is_some() || !field.has_plain_default();
            let writes_old_name = self
                .all_transitions()
                .filter(|transition| transition.writes(&field.name))
                .filter_map(Transition::twin)
                .any(|old| used.column(old).is_some());
            let writes_it_or_heir =
                self.with_heirs(&field.name).iter().any(|name| used.column(name).is_some());
            is_computed || writes_old_name || writes_it_or_heir
        })
    }

    /// Whether the rows that a version writes always satisfy `rule`, because the version lacks one
    /// of its columns and so leaves that `NULL`.
    pub(super) fn leaves_null(&self, used: &TableUse, rule: Rule<'_>) -> bool {
        if !rule.accepts_null() {
            return false;
        }
        let fields: Vec<_> =
            self.own.columns.iter().filter(|field| rule.uses(&field.name)).collect();

        // A check is safe only if the other version has none of its columns. Otherwise that version
        // could violate it by updating a row that this version has written.
        if matches!(rule, Rule::Check(_))
            && fields.iter().any(|field| used.column(&field.name).is_some())
        {
            return false;
        }

        fields
            .iter()
            .any(|field| used.column(&field.name).is_none() && self.is_null_if_omitted(field))
    }

    /// Whether the column of a field is `NULL` after an insert that omits it.
    fn is_null_if_omitted(&self, field: &Column) -> bool {
        let has_value = field.has_default() || field.fill.is_some() || field.generated.is_some();
        // An unfinished migration may give the column values through a trigger or a temporary
        // default, although the field declares none.
        let gets_value = self.table.column(&field.name).is_some_and(Column::has_default)
            || self.all_transitions().any(|transition| transition.writes(&field.name))
            || self.with_heirs(&field.name).len() > 1;
        field.nullable && !has_value && !gets_value
    }
}

/// Whether a version declares `rule` under the text `text`. A foreign key must also have the same
/// actions, unless the version's record is too old to store them.
fn declares(used: &TableUse, rule: Rule<'_>, text: &RuleText) -> bool {
    if !used.rules.contains(text) {
        return false;
    }
    let compares_actions = matches!(rule, Rule::Foreign(_)) && used.meanings.is_some();
    !compares_actions || used.means(text.as_str(), &of_rule(rule))
}
