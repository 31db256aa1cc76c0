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
use crate::release::model::transition::{Stage, Transition};
use crate::release::model::usage::Inserts;
use crate::release::model::version::Version;
use crate::storage::Storage as _;

impl<'a> TableDiff<'a> {
    /// Pairs the fields with the existing columns, decides on each difference, and gives the
    /// planned table its columns.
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
        let types_differ = |field: usize, column: usize| {
            self.capacity(&own.columns[field]) != self.capacity(&actual.columns[column])
        };
        let Ok(pairs) = Columns::pair(&own.name, &names, &existing, case, types_differ) else {
            // The names can't be matched, for example because two columns swap them. Pass the
            // fields on unchanged: the planner either resolves that or reports the conflict.
            self.table.columns.clone_from(&own.columns);
            self.refuse_swap();
            return;
        };

        for (field, position) in own.columns.iter().zip(&pairs.sources) {
            match position {
                Some(position) => self.compare_column(field, &actual.columns[*position]),
                None => self.add(field),
            }
        }
        self.order_fills();
        self.hold_dependents();
        for position in pairs.undeclared {
            self.drop_column(position);
        }
    }

    /// Refuses to swap the names of columns while a running version uses one of them, and doesn't
    /// declare the same rename.
    fn refuse_swap(&mut self) {
        let unaware = self.having(|used| {
            self.own.columns.iter().any(|field| {
                used.column(&field.name)
                    .is_some_and(|column| column.renamed_from != field.renamed_from)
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
    }

    /// Decides on the differences between a field and the existing column that is paired with it,
    /// and adds the resulting columns to the planned table.
    fn compare_column(&mut self, field: &'a Column, existing: &'a Column) {
        let case = self.kind().case();
        if case.key(&existing.name) != case.key(&field.name) {
            self.rename(field, existing);
            return;
        }

        let unfinished_rename =
            self.transition(&field.name).filter(|transition| transition.twin().is_some());
        if let Some(transition) = unfinished_rename {
            self.continue_rename(field, existing, transition);
            return;
        }

        self.refuse_late_rename(field);
        let earlier_differences = self.bridge.differences.len();
        let changed = self.change_unless_settled(field, existing);
        let planned = self.unless_late(changed, existing, earlier_differences);
        self.table.columns.push(planned);
    }

    /// Returns the definition that the existing column `actual` gets in this pass, on its way to
    /// that of the field `own`.
    pub(super) fn change(&mut self, own: &'a Column, actual: &'a Column) -> Column {
        let mut column = own.clone();
        self.change_type(&mut column, actual);
        self.change_options(&mut column, actual);

        // A service keeps an unmanaged collation. `doudou ddl sync` reports it, and asks for a flag.
        if self.situation.role != Role::Command
            && self.situation.facts.has_undeclared_collation(self.own, self.actual, &own.name)
        {
            column.charset.clone_from(&actual.charset);
            column.collation.clone_from(&actual.collation);
        }

        // This version may still use an old column, which a trigger keeps in step with another
        // version's new column. It then keeps its nullability and its default.
        if let Some(transition) = self.replacing_transition(own) {
            self.review_replaced_column(own, actual, transition);
            return Column { nullable: actual.nullable, default: actual.default.clone(), ..column };
        }
        self.refuse_replaced(own);

        if self.keeps_filling(own) {
            return Column { default: actual.default.clone(), ..blank(&column) };
        }

        let is_key = self.own.key_columns().any(|name| name == own.name);
        let becomes_optional = !actual.nullable && own.nullable;
        let becomes_required = actual.nullable && !own.nullable;
        if becomes_optional && !is_key && own.auto.is_none() {
            self.make_optional(own, &own.name);
        } else if becomes_required && own.generated.is_none() {
            self.require(own, &mut column);
        }

        // `require` may have planned a backfill. The default then changes only after that.
        if self.unfilled.contains(&own.name.as_str()) {
            column.default.clone_from(&actual.default);
        } else {
            self.change_default(&mut column, actual);
        }
        column
    }

    /// Returns the transition that replaces the column of a field by a new one: a rename, or a
    /// backfill with a `down` for it. Abandoned transitions don't count.
    fn replacing_transition(&self, own: &Column) -> Option<&'a Transition> {
        self.transitions.iter().copied().find(|transition| {
            let replaces_it =
                transition.twin() == Some(own.name.as_str()) || transition.down.contains(&own.name);
            replaces_it && transition.stage != Stage::Abandoned
        })
    }

    /// Decides on a field whose column `actual` is being replaced by `transition`.
    ///
    /// The field is refused once the transition is closing. Before that, it may not have values
    /// that the column can't hold.
    fn review_replaced_column(&mut self, own: &Column, actual: &Column, transition: &Transition) {
        let becomes_optional = own.nullable && !actual.nullable;
        let needs_wider_type = !self.capacity(actual).holds(&self.capacity(own));
        if transition.stage >= Stage::Closing {
            let advice = format!(
                "it was renamed to `{}`; run a version with the new name",
                transition.target
            );
            self.need(format!("use the column `{}`", own.name), Verdict::refused(advice));
        } else if becomes_optional || needs_wider_type {
            let advice = format!(
                "a trigger links it to `{}`; first finish that change, or give it up with \
                 `{Program} sync --allow-drop` on the structs from before it",
                transition.target
            );
            self.need(format!("change `{}`", own.name), Verdict::refused(advice));
        }

        self.require_during_transition(own, actual, &transition.target);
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

    /// Decides on a change of a column's collation or other options. If that must wait, the planned
    /// `column` gets the options of `actual`.
    pub(super) fn change_options(&mut self, column: &mut Column, actual: &Column) {
        let changes_collation = column.collation != actual.collation;
        let mut delay = Verdict::waits(&self.disagreeing_users(Aspect::Options, column, actual));
        if delay.is_none() && changes_collation {
            delay = self.delay_for_view();
        }
        let Some(delay) = delay else { return };

        if column.is_tenant && changes_collation {
            let advice = "until then, ids that differ in case could be one tenant; release the \
                          collation first, and add `tenant` after the rollback window";
            let change = format!("change the collation of the tenant `{}`", column.name);
            self.need(change, Verdict::refused(advice.to_owned()));
        }

        meaning::copy_options(column, actual);
        let change = format!("change the collation or the options of `{}`", column.name);
        self.postpone(change, delay).costs(cost::MAY_COPY);
    }

    /// Adds the change that makes a column nullable, with a warning about running versions that
    /// can't read `NULL`. Those versions know the column by the name `stored`.
    pub(super) fn make_optional(&mut self, own: &Column, stored: &str) {
        let readers = self.users(stored, |used| used.is_some_and(|used| !used.is_nullable));
        let copies_table = self.kind().alters_by_copy();

        let difference = self.need(format!("make `{}` optional", own.name), Verdict::Now);
        difference.states(format!("`{}` is optional only in the struct", own.name));
        if copies_table {
            difference.costs(cost::COPIES);
        }
        difference.caution =
            sentence(&readers, "can't read NULL, so write `None` only when it is gone");
    }

    /// Decides on making the nullable column of a required field `NOT NULL`, after a backfill if
    /// the field has a `fill`. The planned `column` stays nullable unless that can be done in this
    /// pass.
    fn require(&mut self, own: &'a Column, column: &mut Column) {
        let name = &own.name;
        let writers = self.without_value(own);

        // Don't backfill again if the column was required once, and has been made nullable on
        // purpose since, by a later version or by hand.
        let is_reopened_by_hand = writers.is_empty() && self.is_settled(name);
        let is_reopened_by_later_version = self.is_superseded
            && self
                .applied()
                .any(|(_, used)| used.column(name).is_some_and(|used| !used.is_nullable));
        let has_fill = !is_reopened_by_hand
            && !is_reopened_by_later_version
            && own.fill.as_ref().is_some_and(|sql| !self.reads_dropped_column(sql));

        let is_filled = self.situation.filled.contains(&(self.key(&self.table), name.clone()));
        if has_fill && (!is_filled || !writers.is_empty()) {
            self.fill(own);
            *column = blank(column);
            return;
        }

        let obstacle = if has_fill {
            // This sync has filled the rows, and no running version writes `NULL`.
            self.delay(&[], Some(name))
        } else if !writers.is_empty() && self.situation.role != Role::Unrecorded {
            Some(Verdict::unless_used(
                &writers,
                "may write NULL, which this version can't read; say what NULL becomes with `#[dd(fill = \"…\")]`",
            ))
        } else {
            self.delay_undoing(&writers, name)
        };
        let stays_nullable = obstacle.is_some();
        column.nullable = stays_nullable;

        let table = self.actual.full_name();
        let cost = self.validation_cost();
        let difference = self.note(format!("require `{name}`"), obstacle.unwrap_or(Verdict::Now));
        difference.costs(cost).states(format!("`{name}` is optional only in the table"));
        if stays_nullable {
            difference.unreadable = Some(Unreadable { table, column: name.clone(), outside: None });
        }
    }

    /// Whether a `fill` expression reads a column that has been dropped since. Its backfill has
    /// then finished earlier, and can't run again.
    fn reads_dropped_column(&self, sql: &str) -> bool {
        let mut recorded_columns = self.applied().flat_map(|(_, used)| &used.columns);
        recorded_columns.any(|column| {
            let name = &column.name;
            let is_dropped = self.actual.column(name).is_none() && self.own.column(name).is_none();
            is_dropped && mentions(sql, name)
        })
    }

    /// Decides on a change to the value that the database gives a column: its default, its counter
    /// or its generation expression. `column` is the planned definition.
    fn change_default(&mut self, column: &mut Column, actual: &Column) {
        let before = Inserts::of(actual);
        let after = Inserts::of(column);
        match (before, after) {
            (Inserts::Never, _) | (_, Inserts::Never) => self.change_generated(column, actual),
            (_, Inserts::MayOmit) => self.set_default(column, actual),
            (Inserts::MayOmit, Inserts::Set) => self.remove_default(column, actual),
            (Inserts::Set, Inserts::Set) => {}
        }
    }

    /// Decides on a column that is generated before this change, after it, or both. The change is
    /// refused while a running version declares the column in another way.
    fn change_generated(&mut self, column: &Column, actual: &Column) {
        let name = &column.name;
        let advice =
            "writes rows in the present way; add a field with another name, and remove this one";
        let after = Inserts::of(column);

        if Inserts::of(actual) == after {
            let writers = self.disagreeing_users(Aspect::Expression, column, actual);
            if !writers.is_empty() {
                let verdict = Verdict::unless_used(&writers, advice);
                self.note(format!("change the expression of `{name}`"), verdict);
            }
        } else {
            let writers = self.users(name, |used| used.is_some_and(|used| used.inserts != after));
            let verdict = Verdict::unless_used(&writers, advice);
            self.need(format!("change whether `{name}` is generated"), verdict);
        }
    }

    /// Decides on removing a column's default or counter. The planned `column` keeps it while the
    /// inserts of a running version may omit the column.
    fn remove_default(&mut self, column: &mut Column, actual: &Column) {
        let name = column.name.clone();
        let omitting =
            self.users(&name, |used| used.is_none_or(|used| used.inserts == Inserts::MayOmit));
        let delay = self.delay_undoing(&omitting, &name);
        if delay.is_some() {
            column.default.clone_from(&actual.default);
            column.sequence.clone_from(&actual.sequence);
            column.auto = actual.auto;
        }

        self.note(format!("remove the default of `{name}`"), delay.unwrap_or(Verdict::Now))
            .states(format!("`{name}` has a default only in the table"));
    }

    /// Decides on a new or changed default.
    ///
    /// The column keeps its current default while a running version's inserts rely on it. Meanwhile
    /// this version's ORM writes the new default itself, which is possible only for a literal or
    /// the current time.
    fn set_default(&mut self, column: &mut Column, actual: &Column) {
        let name = column.name.clone();
        let is_first_default = Inserts::of(actual) == Inserts::Set;
        let change = if is_first_default {
            format!("give `{name}` a default")
        } else {
            format!("change the default of `{name}`")
        };
        let orm_can_write_it = column.literal_default().is_some() || column.defaults_to_now();

        let relying = self.relying_on_default(column, actual);
        let Some(waits) = Verdict::waits(&relying) else {
            // A superseded table doesn't get the default, which is no problem if the ORM writes it.
            let works_without_it = self.is_superseded && orm_can_write_it;
            if is_first_default && !works_without_it {
                self.need(change, Verdict::Now)
                    .states(format!("`{name}` has a default only in the struct"));
            }
            return;
        };

        if orm_can_write_it {
            self.note(change, waits);
        } else {
            let advice = format!(
                "relies on the present one, and only the database can compute the new one; first \
                 release a version that sets the field in its code, and then run `{Program} sync \
                 --ignore-versions`"
            );
            self.note(change, Verdict::unless_used(&relying, &advice));
        }
        column.default.clone_from(&actual.default);
    }

    /// Returns the running versions that declare another default than the planned `column`, and
    /// would be affected by the new one.
    fn relying_on_default(&self, column: &Column, actual: &Column) -> Vec<&'a Version> {
        // If a running version lacks the field, its inserts store the new default. A version whose
        // field has a narrower type may be unable to read that value, so it must be waited for too.
        let some_version_lacks_it = !self.users(&column.name, |used| used.is_none()).is_empty();
        let capacity = self.capacity(column);
        let affected = self.users(&column.name, |used| {
            let Some(used) = used else { return false };
            let may_omit_it = used.is_nullable || used.inserts == Inserts::MayOmit;
            let may_fail_to_read = some_version_lacks_it && !used.holds.holds(&capacity);
            may_omit_it || may_fail_to_read
        });

        let mut relying = self.disagreeing_users(Aspect::Default, column, actual);
        relying.retain(|version| affected.iter().any(|other| other.id == version.id));
        relying
    }
}
