//! Plans backfills: computes a column from its `fill` expression, and keeps the columns that it
//! replaces up to date with their `down` expressions.

use super::Role;
use super::state::TableDiff;
use crate::Program;
use crate::declared::names::hash;
use crate::declared::{self, Column, Table};
use crate::dialect::Health;
use crate::dialect::trigger::{Filling, Formula};
use crate::release::facts::unmanaged_objects::Tie;
use crate::release::model::difference::{Verdict, cost, sentence};
use crate::release::model::expression::{
    begins_with_call, has_operator, mentions, without_other_tables,
};
use crate::release::model::transition::{Action, Purpose, Stage, Transition};
use crate::release::model::version::Version;
use crate::storage::Storage as _;

/// Whether the trigger of a finished backfill is still needed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TriggerFate {
    Stays,
    Ends,
}

impl<'a> TableDiff<'a> {
    /// Returns the running versions that may write a row without a value for the column.
    pub(super) fn without_value(&self, own: &Column) -> Vec<&'a Version> {
        self.users(&own.name, |used| match used {
            // `NULL` counts as a value if this version can read it.
            Some(used) => used.is_nullable && !own.nullable,
            None => true,
        })
    }

    /// Plans the backfill of a column, which stays nullable and without a default meanwhile.
    pub(super) fn fill(&mut self, own: &'a Column) {
        let (transition, filling) = self.filling(own);
        let refusal = self
            .missing_down(&filling)
            .or_else(|| self.clearing_key(own))
            .or_else(|| self.fill_problem(own, &transition, &filling));

        let mut cautions = Vec::new();
        if let Some(caution) = self.failing_writes_caution(own, &filling) {
            cautions.push(caution);
        }
        if let Some(caution) = self.outdated_value_caution(own, &filling) {
            cautions.push(caution);
        }

        let difference = self.need(format!("fill `{}`", own.name), refusal.unwrap_or(Verdict::Now));
        difference.costs(cost::UPDATES);
        if !cautions.is_empty() {
            difference.caution = Some(cautions.join("; "));
        }

        // An optional column without a trigger is finished when its rows are filled.
        if !own.nullable || transition.has_trigger {
            let hold = self.fill_hold(own, &transition);
            self.note_fill_end(own, hold);
        }
        self.plan(transition, Action::Fill(filling));
        self.unfilled.push(&own.name);
    }

    /// Returns a warning if the backfill's trigger can make the writes of a running version fail.
    fn failing_writes_caution(&self, own: &Column, filling: &Filling) -> Option<String> {
        let mut failures = Vec::new();
        if self.may_fail(&filling.value) {
            failures.push("write a row for which it is NULL or an error");
        }
        if filling.is_cleared {
            failures.push("delete a row that it refers to");
        }
        if failures.is_empty() {
            return None;
        }

        sentence(&self.without_value(own), &format!("fails to {}", failures.join(", and to ")))
    }

    /// Returns a warning if a running version that lacks the field can update an input of its `fill`
    /// which this struct keeps.
    ///
    /// The trigger must not compute the value again then: it can't tell which version has written
    /// the row, and the `fill` may be only the first value of an independent column.
    fn outdated_value_caution(&self, own: &Column, filling: &Filling) -> Option<String> {
        if own.is_tenant {
            return None;
        }

        let mut inputs = Vec::new();
        let mut writers: Vec<&Version> = Vec::new();
        for field in &self.own.columns {
            let names = || [&field.name].into_iter().chain(&field.renamed_from);
            let is_input = names().any(|name| filling.value.inputs.contains(name));
            // Updates aren't expected to change a row's tenant or its primary key.
            let is_fixed = field.is_tenant || self.own.key_columns().any(|key| key == field.name);
            if !is_input || is_fixed {
                continue;
            }

            let unaware = self.having(|used| {
                used.column(&own.name).is_none() && names().any(|name| used.column(name).is_some())
            });
            if !unaware.is_empty() {
                inputs.push(field.name.as_str());
                writers.extend(unaware);
            }
        }

        // A version that updates several inputs is named only once.
        writers.sort_by_key(|version| (version.position, version.id.clone()));
        writers.dedup_by(|one, other| one.id == other.id);
        let risk = format!(
            "updates `{}` without recomputing it, so correct it in a later version's \
             `once_per_batch` step, or make it `generated`",
            inputs.join("`, `")
        );
        sentence(&writers, &risk)
    }

    /// Continues the unfinished backfill of an existing column, if it has one. Returns whether the
    /// column must stay nullable and without a default in this pass.
    pub(super) fn keeps_filling(&mut self, own: &'a Column) -> bool {
        let Some(transition) = self.transition(&own.name).filter(|transition| transition.is_fill())
        else {
            return false;
        };
        let lacks_values = transition.stage <= Stage::Filling;

        // Detect a backfill that was meant to make an existing column required, but whose startup
        // was interrupted. An older version must not resume it. Nor may a version in which the
        // field is optional, because that would overwrite its `None` values.
        let is_tightening = lacks_values && !transition.fills_new_column();
        if is_tightening && self.is_superseded {
            return false;
        }
        let would_overwrite_none = is_tightening && own.nullable;

        // A kept column has no field in this struct. The struct that has one continues its
        // backfill.
        if self.situation.kept.contains(&(self.own.name.clone(), own.name.clone())) {
            return true;
        }
        if lacks_values && own.fill.is_some() && !would_overwrite_none {
            self.fill(own);
            return true;
        }

        // No rows are to be filled. What remains is to keep the trigger, or to remove it.
        let hold =
            if transition.stage == Stage::Open { self.fill_hold(own, transition) } else { None };
        if hold.is_some() {
            self.refuse_changes_under_trigger(own, transition);
            self.renew_fill(own, transition, TriggerFate::Stays);
        } else {
            // Old columns are compared with the new one before they go, so a faulty trigger that
            // keeps them up to date is repaired first.
            let is_renewed =
                !transition.down.is_empty() && self.renew_fill(own, transition, TriggerFate::Ends);
            if !is_renewed {
                self.end_fill(own, transition);
            }
        }
        self.note_fill_end(own, hold);
        true
    }

    /// Refuses the changes of a field's nullability that can't be made while the trigger of its
    /// backfill must stay.
    fn refuse_changes_under_trigger(&mut self, own: &Column, transition: &Transition) {
        if let Some(problem) = self.hiding_default(own, &transition.down) {
            let verdict = Verdict::refused(format!("{problem}; finish the earlier change first"));
            self.need(format!("make `{}` optional", own.name), verdict);
        }

        let first_declaration = self.applied().find_map(|(_, used)| used.column(&own.name));
        let was_added_as_optional =
            transition.fills_new_column() && first_declaration.is_some_and(|used| used.is_nullable);
        if was_added_as_optional && !own.nullable {
            let advice = "its trigger accepts NULL; finish the earlier change first";
            self.note(format!("require `{}`", own.name), Verdict::refused(advice));
        }
    }

    /// Plans the removal of a backfill's trigger and record. A backfill that hasn't reached all
    /// rows is given up.
    fn end_fill(&mut self, own: &'a Column, transition: &Transition) {
        if !transition.down.is_empty() && transition.stage == Stage::Open && own.fill.is_some() {
            let (_, filling) = self.filling(own);
            self.plan(transition.clone(), Action::Prove(filling));
        }

        if transition.stage <= Stage::Filling && transition.fills_new_column() {
            let caution = "the rows that it hasn't reached keep NULL; to finish it, give the \
                           field its `fill` again";
            let difference =
                self.note(format!("give up the backfill of `{}`", own.name), Verdict::Now);
            difference.caution = Some(caution.to_owned());
        }

        self.plan(transition.clone(), Action::Forget);
    }

    /// Plans to recreate a backfill's trigger if it is missing or broken, or if its expression has
    /// changed and the trigger stays. Returns whether that was planned.
    fn renew_fill(&mut self, own: &'a Column, stored: &Transition, fate: TriggerFate) -> bool {
        let fault = self.fault(stored);
        if own.fill.is_none() {
            if let Some(health) = fault {
                self.note_fault_without_fill(own, stored, health);
            }
            return false;
        }

        let has_same_expressions =
            matches!(stored.purpose, Purpose::Fill { hash, .. } if hash == self.fill_hash(own));
        if fault.is_none() && (fate == TriggerFate::Ends || has_same_expressions) {
            return false;
        }

        let (planned, filling) = self.filling(own);
        let mut refusal = if stored.down.is_empty() { None } else { self.missing_down(&filling) };
        if refusal.is_none() && fault.is_none() {
            refusal = self.fill_problem(own, &planned, &filling);
        }
        let verdict = refusal.unwrap_or(Verdict::Now);

        if let Some(health) = fault {
            self.note_fault(stored, health, verdict);
        } else {
            let caution = "rows that have a value keep it; correct them in a `once_per_batch` step";
            let difference = self.note(format!("change the `fill` of `{}`", own.name), verdict);
            difference.caution = Some(caution.to_owned());
        }

        let transition = Transition {
            stage: Stage::Open,
            has_trigger: true,
            is_suspect: stored.is_suspect,
            ..planned
        };
        self.plan(
            transition,
            Action::RepairFill { health: fault.unwrap_or(Health::Sound), filling },
        );
        true
    }

    /// Reports a faulty trigger that this version can't recreate, because its field has no `fill`.
    fn note_fault_without_fill(&mut self, own: &Column, stored: &Transition, health: Health) {
        if own.nullable && !stored.fills_new_column() {
            // Only versions in which the column is required need this trigger. The field is
            // optional here, so the repair is left to the version that has the `fill`.
            let advice = "start the version that has its `fill`".to_owned();
            let difference = self.note_fault(stored, health, Verdict::Left(advice));
            // A broken trigger makes this version's writes fail too.
            difference.is_needed = health == Health::Broken;
        } else {
            let advice = "give the field its `fill` again, or first start the version that has it";
            self.note_fault(stored, health, Verdict::refused(advice));
        }
    }

    /// Returns the reason why a backfill's trigger can't be removed yet, or `None` if it can.
    fn fill_hold(&self, own: &Column, transition: &Transition) -> Option<Verdict> {
        // The trigger is needed while a running version lacks the column, and also while one
        // version may write `NULL` that another can't read.
        let is_required = self.is_required_by_any(own);
        let writers =
            self.users(&own.name, |used| used.is_none_or(|used| used.is_nullable && is_required));
        if let Some(waits) = Verdict::waits(&writers) {
            return Some(waits);
        }

        // It is also needed while it must keep an old column up to date.
        transition.down.iter().find_map(|old| self.retirement_hold(old, &own.name))
    }

    /// Adds the change that ends a backfill: the column becomes required or, if the field is
    /// optional, the trigger stops. `hold` is the reason why that must wait, if any.
    fn note_fill_end(&mut self, own: &Column, hold: Option<Verdict>) {
        let verdict = hold.unwrap_or(Verdict::Next);
        if own.nullable {
            self.note(format!("stop filling `{}`", own.name), verdict);
        } else {
            let cost = self.validation_cost();
            self.note(format!("require `{}`", own.name), verdict).costs(cost);
        }
    }

    /// Returns the `down` expressions for the columns that a field's `fill` reads, as pairs of the
    /// old column's name and the SQL. Any field of the struct may declare them.
    fn downs(&self, own: &'a Column) -> impl Iterator<Item = &'a (String, String)> {
        let all = self.own.columns.iter().flat_map(|column| &column.down);
        all.filter(|(old, _)| own.fill.as_ref().is_some_and(|sql| mentions(sql, old)))
    }

    /// Returns a hash of a field's `fill` and of its `down` expressions. It is stored with the
    /// transition, so that a later version notices a changed expression.
    fn fill_hash(&self, own: &'a Column) -> u32 {
        let downs = self.downs(own).map(|(_, sql)| sql);
        hash(own.fill.iter().chain(downs).map(String::as_str))
    }

    /// Prepares `sql`, a `fill` or a `down`, as the expression for `column`. `is_required` means
    /// that some version can't read `NULL` in that column.
    fn formula(&self, column: &str, sql: &str, is_required: bool) -> Formula {
        // The inputs are the existing and the new columns of this table that the SQL mentions. A
        // subquery may mention columns of other tables, which don't count.
        let new_fields =
            self.own.columns.iter().filter(|field| self.actual.column(&field.name).is_none());
        let names = self.actual.columns.iter().chain(new_fields).map(|column| &column.name);
        let own_part = without_other_tables(sql, [&self.own.name, &self.actual.name]);
        let inputs = names.filter(|name| mentions(&own_part, name)).cloned().collect();

        // The old column of a `down` has no field.
        let target = self.own.column(column).or(self.actual.column(column));
        let stored_form = match target {
            Some(target) => self.kind().stored(sql, &self.capacity(target)),
            None => sql.to_owned(),
        };

        Formula {
            column: column.to_owned(),
            sql: stored_form,
            inputs,
            is_required,
            is_text: target.is_some_and(Column::is_text),
        }
    }

    /// Builds the transition record and the trigger's expressions for a field's `fill`.
    fn filling(&self, own: &'a Column) -> (Transition, Filling) {
        let stored = self.transition(&own.name);
        // Once the backfill has begun, the column exists, and only the record shows that it is new.
        let is_new = match stored {
            Some(stored) => stored.fills_new_column(),
            None => self.actual.column(&own.name).is_none(),
        };
        let sql = own.fill.as_deref().unwrap_or_default();
        let value = self.formula(&own.name, sql, self.is_required_by_any(own));

        // A new column replaces those of its inputs that the struct no longer has.
        let removed: Vec<String> = if is_new {
            value.inputs.iter().filter(|input| !self.is_declared(input)).cloned().collect()
        } else {
            Vec::new()
        };
        let down = self.down_formulas(own, &removed);
        let siblings = self.sibling_formulas(own, &down);

        // Other triggers may write the inputs that are fields: those of a backfill or of a rename.
        let mut awaited = Vec::new();
        let mut twins = Vec::new();
        for input in &value.inputs {
            if *input == own.name {
                continue;
            }
            let Some(field) = self.own.column(input) else { continue };
            if !field.nullable && field.fill.is_some() {
                awaited.push(field.name.clone());
            }
            if let Some(old) = self.twin_of(field) {
                twins.push([field.name.clone(), old.to_owned()]);
            }
        }

        let is_cleared = value.is_required
            && self.kind().triggers_recognise_cascades()
            && (is_cleared(self.actual, &own.name) || is_cleared(self.own, &own.name));
        let filling = Filling { value, removed, awaited, twins, down, siblings, is_cleared };

        let purpose =
            Purpose::Fill { inputs: trigger_inputs(&filling), is_new, hash: self.fill_hash(own) };
        let transition = Transition {
            number: stored.map_or(0, |transition| transition.number),
            has_trigger: !self.without_value(own).is_empty() || !filling.down.is_empty(),
            down: filling.down.iter().map(|old| old.column.clone()).collect(),
            ..Transition::new(&self.table, &own.name, purpose)
        };
        (transition, filling)
    }

    /// Returns the `down` formulas of the `removed` columns that a field's trigger must keep up to
    /// date: those that a reader uses, and those that the recorded trigger writes already.
    fn down_formulas(&self, own: &'a Column, removed: &[String]) -> Vec<Formula> {
        let stored = self.transition(&own.name);
        let mut formulas = Vec::new();
        for old in removed {
            let Some((_, sql)) = self.downs(own).find(|(column, _)| column == old) else {
                continue;
            };
            let is_used = !self.readers(old).is_empty();
            let is_written = stored.is_some_and(|transition| transition.down.contains(old));
            if is_used || is_written {
                let is_required = !self.is_optional_for_all(old);
                formulas.push(self.formula(old, sql, is_required));
            }
        }
        formulas
    }

    /// Returns the `fill` formulas of the other fields that replace one of the old columns in
    /// `down`, as when a column is split in two.
    fn sibling_formulas(&self, own: &Column, down: &[Formula]) -> Vec<Formula> {
        let mut formulas = Vec::new();
        for field in &self.own.columns {
            let Some(sql) = &field.fill else { continue };
            if field.name != own.name && down.iter().any(|old| mentions(sql, &old.column)) {
                let is_required = !field.nullable;
                formulas.push(self.formula(&field.name, sql, is_required));
            }
        }
        formulas
    }

    /// Whether this version or a running one can't read `NULL` in the column of a field.
    fn is_required_by_any(&self, own: &Column) -> bool {
        !own.nullable
            || !self.users(&own.name, |used| used.is_some_and(|used| !used.is_nullable)).is_empty()
    }

    /// Whether an existing column is nullable, and all running versions that use it can read
    /// `NULL`.
    fn is_optional_for_all(&self, column: &str) -> bool {
        self.actual.column(column).is_some_and(|column| column.nullable)
            && self.users(column, |used| used.is_some_and(|used| !used.is_nullable)).is_empty()
    }

    /// Refuses a backfill that replaces a column which another version still uses, unless a
    /// suitable `down` expression keeps that old column up to date.
    fn missing_down(&self, filling: &Filling) -> Option<Verdict> {
        for old in &filling.removed {
            let users = self.users_and_external_readers(old);
            if users.is_empty() {
                continue;
            }

            let advice = match filling.down.iter().find(|formula| formula.column == *old) {
                Some(down) => {
                    let Some(other) = self.unfollowed_input(down) else { continue };
                    format!(
                        "its `down` reads `{other}`, whose changes it wouldn't follow; keep that field and write both"
                    )
                }
                None => format!(
                    "compute it with `#[dd(down({old} = \"…\"))]`, or keep that field and write both"
                ),
            };
            let predicate =
                format!("uses `{old}`, which this version must keep up to date; {advice}");
            return Some(Verdict::unless_used(&users, &predicate));
        }
        None
    }

    /// Returns an input of a `down` whose changes wouldn't reach the old column. Only the fields
    /// whose `fill` reads the old column have a trigger that computes it again.
    fn unfollowed_input<'f>(&self, down: &'f Formula) -> Option<&'f String> {
        let old = &down.column;
        let replaces_old =
            |field: &Column| field.fill.as_ref().is_some_and(|sql| mentions(sql, old));
        down.inputs
            .iter()
            .find(|input| *input != old && !self.own.column(input).is_some_and(replaces_old))
    }

    /// Refuses to make a column required while a foreign key's `SET NULL` action can clear it.
    ///
    /// The backfill's trigger would either replace the `NULL` with another parent, or not fire and
    /// leave a `NULL` that this version can't read.
    ///
    /// There is one exception. If the struct itself keeps `SET NULL`, the action is meant to fail,
    /// and on some databases the trigger can make it fail.
    fn clearing_key(&self, own: &Column) -> Option<Verdict> {
        let writers = self.without_value(own);
        if own.nullable || writers.is_empty() {
            return None;
        }

        // During a rename, the foreign key may be on the column with the other name.
        let names = self.names(own.renamed_from.as_ref().unwrap_or(&own.name));
        let can_be_cleared = is_cleared(self.actual, &own.name)
            || names.iter().any(|name| is_cleared(self.actual, name));
        let has_other_name =
            names.iter().any(|name| *name != own.name && self.actual.column(name).is_some());
        let trigger_fails_action = self.kind().triggers_recognise_cascades()
            && is_cleared(self.own, &own.name)
            && !has_other_name;
        if !can_be_cleared || trigger_fails_action {
            return None;
        }

        let predicate = format!(
            "accepts the NULL that its foreign key sets; keep the field an `Option` until \
             `{Program} sync` has removed the `set null`"
        );
        Some(Verdict::unless_used(&writers, &predicate))
    }

    /// Refuses a backfill whose trigger would store wrong values for the running versions that need
    /// it.
    fn fill_problem(
        &self,
        own: &Column,
        transition: &Transition,
        filling: &Filling,
    ) -> Option<Verdict> {
        let problem = self.fill_trigger_problem(own, transition, filling)?;

        // If all running versions write the new column, the trigger serves the readers of an old
        // one.
        let mut versions = self.without_value(own);
        if versions.is_empty()
            && let Some(old) = transition.down.first()
        {
            versions = self.readers(old);
        }

        let predicate = format!(
            "writes rows without it, and {problem}; release the field as an `Option` without a `fill` first"
        );
        Some(Verdict::unless_used(&versions, &predicate))
    }

    /// Returns the reason why a backfill's trigger would store wrong values, or `None` if it works.
    fn fill_trigger_problem(
        &self,
        own: &Column,
        transition: &Transition,
        filling: &Filling,
    ) -> Option<String> {
        let inputs = &filling.value.inputs;
        for input in inputs {
            if let Some(column) = self.actual.column(input).or(self.own.column(input))
                && !self.kind().shows_to_triggers(column)
            {
                return Some(format!(
                    "a trigger can't read `{}`, which the database computes",
                    column.name
                ));
            }
        }

        if !own.has_plain_default() {
            return Some("the column's default is an expression".to_owned());
        }
        for input in &filling.removed {
            if self.changes_unseen(self.actual, input) {
                return Some(format!(
                    "a foreign key action changes `{input}` without firing a trigger"
                ));
            }
        }
        if let Some(problem) = self.down_problem(own, filling) {
            return Some(problem);
        }

        for object in self.unmanaged_objects() {
            let may_change_input_later =
                object.tie == Tie::Later && inputs.iter().any(|input| object.uses(input));
            let may_miss_value = object.tie == Tie::Unordered && object.uses(&own.name);
            let competes_for_old_column =
                transition.down.iter().any(|old| object.competes_for(old));
            if may_change_input_later || may_miss_value || competes_for_old_column {
                return Some(format!(
                    "{} uses the same columns as the backfill's trigger",
                    object.title
                ));
            }
        }
        self.echoing_trigger()
    }

    /// Returns the reason why the trigger for a `fill` with `down` couldn't tell whether a
    /// statement has written the old or the new column. Returns `None` if it can.
    fn down_problem(
        &self,
        own: &Column,
        Filling { removed, down, siblings, .. }: &Filling,
    ) -> Option<String> {
        for Formula { column: old, .. } in down {
            let has_earlier_change = self.transitions.iter().any(|transition| {
                // A `down` for a field of this struct belongs to the present change.
                let is_other_down =
                    transition.down.contains(old) && self.own.column(&transition.target).is_none();
                transition.writes(old) || transition.twin() == Some(old.as_str()) || is_other_down
            });
            if has_earlier_change {
                return Some(format!("an earlier change of `{old}` must be finished first"));
            }
            if let Some(problem) = self.hiding_default(own, std::slice::from_ref(old)) {
                return Some(problem);
            }
        }

        // The fields of a split must replace the same old columns, and be added together.
        for sibling in siblings {
            let other = &sibling.column;
            let replaced = sibling.inputs.iter().filter(|input| !self.is_declared(input));
            let replaces_same_columns = replaced.eq(removed);
            let with_only_sibling = self
                .having(|used| used.column(other).is_some() && used.column(&own.name).is_none());
            if !replaces_same_columns || !with_only_sibling.is_empty() {
                return Some(format!(
                    "`{other}` replaces some of the same columns, but not all in the same release"
                ));
            }
        }
        None
    }

    /// Returns a problem description if the field is optional and a column that it replaces has a
    /// default.
    ///
    /// The trigger then can't tell an inserted `None` from an old version's insert that uses the
    /// default.
    fn hiding_default(&self, own: &Column, replaced: &[String]) -> Option<String> {
        if !own.nullable {
            return None;
        }
        let has_default = |old: &&String| self.actual.column(old).is_some_and(Column::has_default);
        let old = replaced.iter().find(has_default)?;
        Some(format!("`{old}` has a default, so a trigger can't tell which one an insert set"))
    }

    /// Guesses from a formula's keywords and inputs whether it can fail, or return `NULL` for a
    /// required column.
    fn may_fail(&self, formula: &Formula) -> bool {
        let Formula { sql, inputs, is_required, .. } = formula;
        let has_cast = mentions(sql, "cast") || has_operator(sql, "::");
        if has_cast {
            return true;
        }
        if !*is_required || begins_with_call(sql, "coalesce") {
            return false;
        }

        // These can give `NULL` even if all inputs have values.
        let may_give_null = ["nullif", "case", "select"].iter().any(|word| mentions(sql, word))
            || has_operator(sql, "->");
        let has_optional_input = inputs.iter().any(|input| {
            let column = self.own.column(input).or(self.actual.column(input));
            column.is_some_and(|column| column.nullable)
        });
        may_give_null || has_optional_input
    }

    /// Refuses a field whose column is out of date, because a later version has moved its values to
    /// another column and stopped writing it.
    pub(super) fn refuse_replaced(&mut self, own: &Column) {
        if self.situation.role == Role::Development {
            return;
        }
        let name = &own.name;
        let Some(heir) = self.detached_heir(name) else { return };

        let advice = format!(
            "its values have moved to `{heir}`, and nothing has written it since; run a version that \
             has `{heir}`, or add a field with another name and a `fill`"
        );
        self.need(format!("use the column `{name}`"), Verdict::refused(advice));
    }

    /// Returns the column that a recorded version has filled from the column `old`, if this struct
    /// lacks it, and neither a version nor a trigger has kept `old` up to date since.
    fn detached_heir(&self, old: &str) -> Option<&'a str> {
        for (version, used) in self.applied() {
            let Some((heir, _)) = used.fills.iter().find(|(_, sql)| mentions(sql, old)) else {
                continue;
            };

            let is_still_written = self.applied().any(|(other, other_use)| {
                let is_same_or_later = other.id == version.id || other.follows(version);
                is_same_or_later && other_use.column(old).is_some()
            });
            let is_detached = self.actual.column(heir).is_some()
                && !self.is_declared(heir)
                && self.transition(heir).is_none();
            if !is_still_written && is_detached {
                return Some(heir.as_str());
            }
        }
        None
    }
}

/// Returns all columns that the trigger of a backfill uses, and that therefore can't be dropped
/// while it exists. A name may be listed more than once.
fn trigger_inputs(filling: &Filling) -> Vec<String> {
    let mut inputs = filling.value.inputs.clone();
    for sibling in &filling.siblings {
        inputs.extend_from_slice(&sibling.inputs);
        inputs.push(sibling.column.clone());
    }
    for [_, old_name] in &filling.twins {
        inputs.push(old_name.clone());
    }
    for down in &filling.down {
        inputs.extend_from_slice(&down.inputs);
    }
    inputs
}

/// Whether a foreign key of the table sets the column to `NULL`.
fn is_cleared(table: &Table, column: &String) -> bool {
    let set_null = Some(declared::Action::SetNull);
    table.foreign_keys.iter().filter(|key| key.columns.contains(column)).any(|key| {
        // `on_delete` sets all columns of the key, unless it lists some.
        let deletion_sets_it = key.on_delete_sets.is_empty() || key.on_delete_sets.contains(column);
        let is_cleared_on_delete = key.on_delete == set_null && deletion_sets_it;
        key.on_update == set_null || is_cleared_on_delete
    })
}
