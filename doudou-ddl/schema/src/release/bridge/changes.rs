//! Matches fields with existing columns, and decides on changes to their nullability, defaults and
//! options.

use super::Role;
use super::state::{TableDiff, blank};
use crate::Program;
use crate::declared::Column;
use crate::matching::{Columns, Name};
use crate::release::model::difference::{Unreadable, Verdict, cost, sentence};
use crate::release::model::expression::mentions;
use crate::release::model::meaning::{self, Aspect};
use crate::release::model::transition::Stage;
use crate::release::model::usage::Inserts;
use crate::release::model::version::Version;
use crate::storage::Storage as _;

impl<'a> TableDiff<'a> {
    pub(super) fn columns(&mut self) {
        let Self { own, actual, .. } = *self;
        // A struct for a partition may have no fields. It inherits its parent's columns, so there
        // is nothing to compare.
        if own.columns.is_empty() {
            return;
        }
        let names: Vec<_> = own
            .columns
            .iter()
            .map(|field| Name::new(&field.name, field.renamed_from.as_ref()))
            .collect();
        let existing: Vec<_> = actual.columns.iter().map(|column| &*column.name).collect();
        let case = self.kind().case();
        let differs = |field: usize, column: usize| {
            self.capacity(&own.columns[field]) != self.capacity(&actual.columns[column])
        };
        let Ok(pairs) = Columns::pair(&own.name, &names, &existing, case, differs) else {
            // The names can't be matched, for example because two columns swap them. Pass the
            // fields on unchanged: the planner either resolves that or reports the conflict.
            self.table.columns.clone_from(&own.columns);
            let unaware = self.having(|used| {
                own.columns.iter().any(|field| {
                    used.column(&field.name)
                        .is_some_and(|used| used.renamed_from != field.renamed_from)
                })
            });
            if !unaware.is_empty() {
                let advice =
                    "uses the present names; rename only the fields with `#[dd(name = \"…\")]`";
                self.note(
                    "swap the names of columns".to_owned(),
                    Verdict::unless_used(&unaware, advice),
                );
            }
            return;
        };
        for (column, source) in own.columns.iter().zip(&pairs.sources) {
            let transition =
                self.transition(&column.name).filter(|transition| transition.twin().is_some());
            match (source.map(|at| &actual.columns[at]), transition) {
                (None, _) => self.add(column),
                (Some(old), _) if case.key(&old.name) != case.key(&column.name) => {
                    self.rename(column, old);
                }
                (Some(new), Some(transition)) => self.continue_rename(column, new, transition),
                (Some(old), None) => {
                    self.refuse_late_rename(column);
                    let known = self.bridge.differences.len();
                    let column = self.change_unless_settled(column, old);
                    let column = self.unless_late(column, old, known);
                    self.table.columns.push(column);
                }
            }
        }
        self.order_fills();
        self.hold_dependents();
        pairs.undeclared.into_iter().for_each(|at| self.drop_column(at));
    }

    /// Returns the definition that the existing column `actual` gets in this pass, on its way to
    /// that of the field `own`.
    pub(super) fn change(&mut self, own: &'a Column, actual: &'a Column) -> Column {
        let mut column = own.clone();
        self.change_type(&mut column, actual);
        self.change_options(&mut column, actual);
        // A service keeps an unmanaged collation. `doudou ddl sync` reports it, and asks for a flag.
        if self.situation.role == Role::Recorded
            && self.situation.facts.has_undeclared_collation(self.own, self.actual, &own.name)
        {
            column.charset.clone_from(&actual.charset);
            column.collation.clone_from(&actual.collation);
        }
        let mut transitions = self
            .transitions
            .iter()
            .copied()
            .filter(|transition| transition.stage > Stage::Abandoned);
        if let Some(transition) = transitions.find(|transition| {
            transition.twin() == Some(&own.name) || transition.down.contains(&own.name)
        }) {
            // This version still uses the old column, which a trigger keeps in step with another
            // version's new column.
            if transition.stage >= Stage::Closing {
                let advice = format!(
                    "it was renamed to `{}`; run a version with the new name",
                    transition.target
                );
                self.need(format!("use the column `{}`", own.name), Verdict::refused(advice));
            } else if own.nullable && !actual.nullable
                || !self.capacity(actual).holds(&self.capacity(own))
            {
                let advice = format!(
                    "a trigger links it to `{}`; first finish that change, or give it up with \
                     `{Program} sync --allow-drop` on the structs from before it",
                    transition.target
                );
                self.need(format!("change `{}`", own.name), Verdict::refused(advice));
            }
            self.require_during_transition(own, actual, &transition.target);
            return Column { nullable: actual.nullable, default: actual.default.clone(), ..column };
        }
        self.refuse_replaced(own);
        if self.keeps_filling(own) {
            return Column { default: actual.default.clone(), ..blank(&column) };
        }
        let is_key = self.own.key_columns().any(|name| name == own.name);
        match (actual.nullable, own.nullable) {
            (false, true) if !is_key && own.auto.is_none() => self.make_optional(own, &own.name),
            (true, false) if own.generated.is_none() => self.require(own, &mut column),
            _ => {}
        }
        if self.unfilled.contains(&&*own.name) {
            column.default.clone_from(&actual.default);
        } else {
            self.change_default(&mut column, actual);
        }
        column
    }

    /// Returns the running versions that use this column and may declare `aspect` (its default,
    /// expression or options) differently from the field `own`.
    ///
    /// The list is empty if the column already matches the field.
    fn disagreeing_users(&self, aspect: Aspect, own: &Column, actual: &Column) -> Vec<&'a Version> {
        let text = aspect.of(own);
        if text == aspect.of(actual) {
            return Vec::new();
        }
        self.having(|used| {
            used.column(&actual.name).is_some() && !used.means(&aspect.key(&actual.name), &text)
        })
    }

    pub(super) fn change_options(&mut self, column: &mut Column, actual: &Column) {
        let view = || self.delay_for_view().filter(|_| column.collation != actual.collation);
        if let Some(waits) =
            Verdict::waits(&self.disagreeing_users(Aspect::Options, column, actual)).or_else(view)
        {
            if column.is_tenant && column.collation != actual.collation {
                let advice = "until then, ids that differ in case could be one tenant; release the \
                             collation first, and add `tenant` after the rollback window";
                let change = format!("change the collation of the tenant `{}`", column.name);
                self.need(change, Verdict::refused(advice.to_owned()));
            }
            meaning::copy_options(column, actual);
            self.postpone(
                format!("change the collation or the options of `{}`", column.name),
                waits,
            )
            .costs(cost::MAY_COPY);
        }
    }

    /// Adds the change that makes a column nullable, with a warning about running versions that
    /// can't read `NULL`. Those versions know the column by the name `stored`.
    pub(super) fn make_optional(&mut self, own: &Column, stored: &str) {
        let readers = self.users(stored, |used| used.is_some_and(|used| !used.is_nullable));
        let cost = self.kind().alters_by_copy().then_some(cost::COPIES);
        let difference = self.need(format!("make `{}` optional", own.name), Verdict::Now);
        difference.states(format!("`{}` is optional only in the struct", own.name));
        difference.cost = cost;
        difference.caution =
            sentence(&readers, "can't read NULL, so write `None` only when it is gone");
    }

    fn require(&mut self, own: &'a Column, column: &mut Column) {
        let name = &own.name;
        let writers = self.without_value(own);
        let is_filled = self.situation.filled.contains(&(self.table.name.clone(), name.clone()));
        // Don't backfill again if the column was required once, and has been made nullable on
        // purpose since, by a later version or by hand.
        let is_reopened = writers.is_empty() && self.is_settled(name)
            || self.is_superseded
                && self
                    .applied()
                    .any(|(_, used)| used.column(name).is_some_and(|used| !used.is_nullable));
        let has_fill =
            !is_reopened && own.fill.as_ref().is_some_and(|sql| !self.reads_dropped_column(sql));
        if has_fill && (!is_filled || !writers.is_empty()) {
            self.fill(own);
            *column = blank(column);
            return;
        }
        let verdict = match &writers[..] {
            _ if has_fill => self.delay(&[], Some(name)),
            [_, ..] if self.situation.role != Role::Unrecorded => Some(Verdict::unless_used(
                &writers,
                "may write NULL, which this version can't read; say what NULL becomes with `#[dd(fill = \"…\")]`",
            )),
            _ => self.delay_undoing(&writers, name),
        };
        column.nullable = verdict.is_some();
        let unreadable =
            Unreadable { table: self.actual.full_name(), column: name.clone(), outside: None };
        let cost = self.validation_cost();
        self.note(format!("require `{name}`"), verdict.unwrap_or(Verdict::Now))
            .costs(cost)
            .states(format!("`{name}` is optional only in the table"))
            .unreadable = column.nullable.then_some(unreadable);
    }

    /// Whether a `fill` expression reads a column that has been dropped since. Its backfill has
    /// then finished earlier, and can't run again.
    fn reads_dropped_column(&self, sql: &str) -> bool {
        let mut known = self.applied().flat_map(|(_, used)| &used.columns).map(|used| &used.name);
        known.any(|name| {
            self.actual.column(name).or(self.own.column(name)).is_none() && mentions(sql, name)
        })
    }

    fn change_default(&mut self, column: &mut Column, actual: &Column) {
        let name = column.name.clone();
        let was = Inserts::of(actual);
        let is = Inserts::of(column);
        if was == Inserts::Never || is == Inserts::Never {
            let writers = if was == is {
                self.disagreeing_users(Aspect::Expression, column, actual)
            } else {
                self.users(&name, |used| used.is_some_and(|used| used.inserts != is))
            };
            let advice = "writes rows in the present way; add a field with another name, and remove this one";
            let verdict = Verdict::unless_used(&writers, advice);
            if was != is {
                self.need(format!("change whether `{name}` is generated"), verdict);
            } else if !writers.is_empty() {
                self.note(format!("change the expression of `{name}`"), verdict);
            }
        } else if is == Inserts::MayOmit {
            self.set_default(column, actual);
        } else if was == Inserts::MayOmit {
            let omitting =
                self.users(&name, |used| used.is_none_or(|used| used.inserts == Inserts::MayOmit));
            let verdict = self.delay_undoing(&omitting, &name);
            if verdict.is_some() {
                column.default.clone_from(&actual.default);
                column.sequence.clone_from(&actual.sequence);
                column.auto = actual.auto;
            }
            self.note(format!("remove the default of `{name}`"), verdict.unwrap_or(Verdict::Now))
                .states(format!("`{name}` has a default only in the table"));
        }
    }

    /// Decides on a new or changed default.
    ///
    /// The column keeps its current default while a running version's inserts rely on it. Meanwhile
    /// this version's ORM writes the new default itself, which is possible only for a literal or
    /// the current time.
    fn set_default(&mut self, column: &mut Column, actual: &Column) {
        let name = column.name.clone();
        // If a running version lacks the field, its inserts store the new default. A version whose
        // field has a narrower type may be unable to read that value, so it must be waited for too.
        let is_unknown = !self.users(&name, |used| used.is_none()).is_empty();
        let holds = self.capacity(column);
        let omitting = self.users(&name, |used| {
            used.is_some_and(|used| {
                used.is_nullable
                    || used.inserts == Inserts::MayOmit
                    || is_unknown && !used.holds.holds(&holds)
            })
        });
        let mut relying = self.disagreeing_users(Aspect::Default, column, actual);
        relying.retain(|version| omitting.iter().any(|other| other.id == version.id));
        let is_first = Inserts::of(actual) == Inserts::Set;
        let change = if is_first {
            format!("give `{name}` a default")
        } else {
            format!("change the default of `{name}`")
        };
        let is_plain = column.literal_default().is_some() || column.defaults_to_now();
        let Some(waits) = Verdict::waits(&relying) else {
            if is_first && !(self.is_superseded && is_plain) {
                self.need(change, Verdict::Now)
                    .states(format!("`{name}` has a default only in the struct"));
            }
            return;
        };
        if is_plain {
            self.note(change, waits);
        } else {
            let advice = &format!(
                "relies on the present one, and only the database can compute the new one; first \
                 release a version that sets the field in its code, and then run `{Program} sync \
                 --ignore-versions`"
            );
            self.note(change, Verdict::unless_used(&relying, advice));
        }
        column.default.clone_from(&actual.default);
    }
}
