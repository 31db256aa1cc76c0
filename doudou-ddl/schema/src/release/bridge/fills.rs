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

impl<'a> TableDiff<'a> {
    /// Returns the running versions that may write a row without a value for the column.
    pub(super) fn without_value(&self, own: &Column) -> Vec<&'a Version> {
        self.users(&own.name, |used| used.is_none_or(|used| used.is_nullable && !own.nullable))
    }

    /// Plans the backfill of a column, which stays nullable and without a default meanwhile.
    pub(super) fn fill(&mut self, own: &'a Column) {
        let writers = self.without_value(own);
        let (transition, filling) = self.filling(own);
        let verdict = self
            .missing_down(&filling)
            .or_else(|| self.clearing_key(own))
            .or_else(|| self.fill_problem(own, &transition, &filling));
        let failures = [
            self.may_fail(&filling.value).then_some("write a row for which it is NULL or an error"),
            filling.is_cleared.then_some("delete a row that it refers to"),
        ];
        let failures = failures.into_iter().flatten().collect::<Vec<_>>().join(", and to ");
        let caution =
            sentence(&writers, &format!("fails to {failures}")).filter(|_| !failures.is_empty());
        let caution = caution
            .into_iter()
            .chain(self.outdating(own, &filling))
            .reduce(|first, second| format!("{first}; {second}"));
        self.need(format!("fill `{}`", own.name), verdict.unwrap_or(Verdict::Now))
            .costs(cost::UPDATES)
            .caution = caution;
        if !own.nullable || transition.has_trigger {
            self.note_fill_end(own, self.fill_hold(own, &transition));
        }
        self.plan(transition, Action::Fill(filling));
        self.unfilled.push(&own.name);
    }

    /// Returns a warning if a running version that lacks the field can update an input of its `fill`
    /// which this struct keeps.
    ///
    /// The trigger must not compute the value again then: it can't tell which version has written
    /// the row, and the `fill` may be only the first value of an independent column.
    fn outdating(&self, own: &Column, filling: &Filling) -> Option<String> {
        let mut inputs = Vec::new();
        let mut writers = Vec::new();
        for field in self.own.columns.iter().filter(|_| !own.is_tenant) {
            let names = || [&field.name].into_iter().chain(&field.renamed_from);
            let is_fixed = field.is_tenant || self.own.key_columns().any(|key| key == field.name);
            if is_fixed || !names().any(|name| filling.value.inputs.contains(name)) {
                continue;
            }
            let unaware = self.having(|used| {
                used.column(&own.name).is_none() && names().any(|name| used.column(name).is_some())
            });
            inputs.extend(unaware.first().map(|_| &*field.name));
            writers.extend(unaware);
        }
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
        // Detect a backfill that was meant to make an existing column required, but whose startup
        // was interrupted. An older version must not resume it. Nor may a version in which the
        // field is optional, because that would overwrite its `None` values.
        let is_tightening = transition.stage <= Stage::Filling && !transition.fills_new_column();
        if is_tightening && self.is_superseded {
            return false;
        }
        // The struct that has this field continues its backfill.
        if self.situation.kept.contains(&(self.own.name.clone(), own.name.clone())) {
            return true;
        }
        if transition.stage <= Stage::Filling
            && own.fill.is_some()
            && !(is_tightening && own.nullable)
        {
            self.fill(own);
            return true;
        }
        let hold = self.fill_hold(own, transition).filter(|_| transition.stage == Stage::Open);
        if hold.is_some()
            && let Some(problem) = self.hiding_default(own, &transition.down)
        {
            let verdict = Verdict::refused(format!("{problem}; finish the earlier change first"));
            self.need(format!("make `{}` optional", own.name), verdict);
        }
        let first = self.applied().find_map(|(_, used)| used.column(&own.name));
        if hold.is_some()
            && !own.nullable
            && transition.fills_new_column()
            && first.is_some_and(|used| used.is_nullable)
        {
            let advice = "its trigger accepts NULL; finish the earlier change first";
            self.note(format!("require `{}`", own.name), Verdict::refused(advice));
        }
        let is_renewed = (hold.is_some() || !transition.down.is_empty())
            && self.renew_fill(own, transition, hold.is_some());
        if hold.is_none() && !is_renewed {
            if !transition.down.is_empty() && transition.stage == Stage::Open && own.fill.is_some()
            {
                self.plan(transition.clone(), Action::Prove(self.filling(own).1));
            }
            if transition.stage <= Stage::Filling && transition.fills_new_column() {
                let caution = "the rows that it hasn't reached keep NULL; to finish it, give the \
                               field its `fill` again";
                self.note(format!("give up the backfill of `{}`", own.name), Verdict::Now)
                    .caution = Some(caution.to_owned());
            }
            self.plan(transition.clone(), Action::Forget);
        }
        self.note_fill_end(own, hold);
        true
    }

    /// Plans to recreate a backfill's trigger if it is missing or broken, or if its expression has
    /// changed and the trigger is still needed (`stays`). Returns whether that was planned.
    fn renew_fill(&mut self, own: &'a Column, stored: &Transition, stays: bool) -> bool {
        let fault = self.fault(stored);
        if own.fill.is_none() {
            match fault {
                // Only versions in which the column is required need this trigger. The field is
                // optional here, so the repair is left to the version that has the `fill`.
                Some(health) if own.nullable && !stored.fills_new_column() => {
                    let advice = "start the version that has its `fill`".to_owned();
                    self.note_fault(stored, health, Verdict::Left(advice)).is_needed =
                        health == Health::Broken;
                }
                Some(health) => {
                    let advice =
                        "give the field its `fill` again, or first start the version that has it";
                    self.note_fault(stored, health, Verdict::refused(advice));
                }
                None => {}
            }
            return false;
        }
        let (transition, filling) = self.filling(own);
        let problem = self.missing_down(&filling).filter(|_| !stored.down.is_empty());
        let verdict = problem
            .or_else(|| self.fill_problem(own, &transition, &filling).filter(|_| fault.is_none()))
            .unwrap_or(Verdict::Now);
        if let Some(health) = fault {
            self.note_fault(stored, health, verdict);
        } else if stays
            && !matches!(stored.purpose, Purpose::Fill { hash, .. } if hash == self.fill_hash(own))
        {
            let caution = "rows that have a value keep it; correct them in a `once_per_batch` step";
            self.note(format!("change the `fill` of `{}`", own.name), verdict).caution =
                Some(caution.to_owned());
        } else {
            return false;
        }
        let transition = Transition {
            stage: Stage::Open,
            has_trigger: true,
            is_suspect: stored.is_suspect,
            ..transition
        };
        self.plan(
            transition,
            Action::RepairFill { health: fault.unwrap_or(Health::Sound), filling },
        );
        true
    }

    /// Returns the reason why a backfill's trigger can't be removed yet, or `None` if it can.
    fn fill_hold(&self, own: &Column, transition: &Transition) -> Option<Verdict> {
        let old_columns =
            || transition.down.iter().find_map(|old| self.retirement_hold(old, &own.name));
        // The trigger is needed while a running version lacks the column, and also while one
        // version may write `NULL` that another can't read.
        let is_required = self.is_required_by_any(own);
        let writers =
            self.users(&own.name, |used| used.is_none_or(|used| used.is_nullable && is_required));
        Verdict::waits(&writers).or_else(old_columns)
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

    /// Returns the `down` expressions for the columns that a field's `fill` reads.
    fn downs(&self, own: &'a Column) -> impl Iterator<Item = &'a (String, String)> {
        let all = self.own.columns.iter().flat_map(|column| &column.down);
        all.filter(|(old, _)| own.fill.as_ref().is_some_and(|sql| mentions(sql, old)))
    }

    fn fill_hash(&self, own: &'a Column) -> u32 {
        hash(own.fill.iter().chain(self.downs(own).map(|(_, sql)| sql)).map(String::as_str))
    }

    fn formula(&self, column: &str, sql: &str, is_required: bool) -> Formula {
        let added =
            self.own.columns.iter().filter(|field| self.actual.column(&field.name).is_none());
        let names = self.actual.columns.iter().chain(added).map(|column| &column.name);
        let own_part = without_other_tables(sql, [&self.own.name, &self.actual.name]);
        let inputs = names.filter(|name| mentions(&own_part, name)).cloned().collect();
        let target = self.own.column(column).or(self.actual.column(column));
        let sql =
            target.map_or(sql.to_owned(), |target| self.kind().stored(sql, &self.capacity(target)));
        Formula {
            column: column.to_owned(),
            sql,
            inputs,
            is_required,
            is_text: target.is_some_and(Column::is_text),
        }
    }

    /// Builds the transition record and the trigger's expressions for a field's `fill`.
    fn filling(&self, own: &'a Column) -> (Transition, Filling) {
        let stored = self.transition(&own.name);
        let is_new =
            stored.map_or(self.actual.column(&own.name).is_none(), Transition::fills_new_column);
        let value = self.formula(
            &own.name,
            own.fill.as_deref().unwrap_or_default(),
            self.is_required_by_any(own),
        );
        let removed: Vec<_> = value
            .inputs
            .iter()
            .filter(|input| is_new && !self.is_declared(input))
            .cloned()
            .collect();
        let down: Vec<_> = removed
            .iter()
            .filter_map(|old| {
                let (_, sql) = self.downs(own).find(|(column, _)| column == old)?;
                let is_kept = !self.readers(old).is_empty()
                    || stored.is_some_and(|transition| transition.down.contains(old));
                is_kept.then(|| self.formula(old, sql, !self.is_optional_for_all(old)))
            })
            .collect();
        let fields = value
            .inputs
            .iter()
            .filter(|input| **input != own.name)
            .filter_map(|input| self.own.column(input));
        let awaited = fields.clone().filter(|field| !field.nullable && field.fill.is_some());
        let awaited = awaited.map(|field| field.name.clone()).collect();
        let twins: Vec<_> = fields
            .filter_map(|field| Some([field.name.clone(), self.twin_of(field)?.to_owned()]))
            .collect();

        let siblings: Vec<_> = self
            .own
            .columns
            .iter()
            .filter_map(|field| {
                let sql = field.fill.as_ref().filter(|sql| {
                    field.name != own.name && down.iter().any(|old| mentions(sql, &old.column))
                })?;
                Some(self.formula(&field.name, sql, !field.nullable))
            })
            .collect();

        let mut inputs = value.inputs.clone();
        inputs.extend(
            siblings
                .iter()
                .flat_map(|sibling| sibling.inputs.iter().chain([&sibling.column]))
                .cloned(),
        );
        inputs.extend(
            twins
                .iter()
                .map(|[_, old]| old)
                .chain(down.iter().flat_map(|old| &old.inputs))
                .cloned(),
        );
        let transition = Transition {
            number: stored.map_or(0, |transition| transition.number),
            has_trigger: !self.without_value(own).is_empty() || !down.is_empty(),
            down: down.iter().map(|old| old.column.clone()).collect(),
            ..Transition::new(
                &self.table,
                &own.name,
                Purpose::Fill { inputs, is_new, hash: self.fill_hash(own) },
            )
        };
        let is_cleared = value.is_required
            && self.kind().triggers_recognise_cascades()
            && [self.actual, self.own].iter().any(|table| is_cleared(table, &own.name));
        (transition, Filling { value, removed, awaited, twins, down, siblings, is_cleared })
    }

    fn is_required_by_any(&self, own: &Column) -> bool {
        !own.nullable
            || !self.users(&own.name, |used| used.is_some_and(|used| !used.is_nullable)).is_empty()
    }

    fn is_optional_for_all(&self, column: &str) -> bool {
        self.actual.column(column).is_some_and(|column| column.nullable)
            && self.users(column, |used| used.is_some_and(|used| !used.is_nullable)).is_empty()
    }

    /// Refuses a backfill that replaces a column which another version still uses, unless a
    /// suitable `down` expression keeps that old column up to date.
    fn missing_down(&self, Filling { removed, down, .. }: &Filling) -> Option<Verdict> {
        removed.iter().find_map(|old| {
            let advice = match down.iter().find(|formula| formula.column == *old) {
                None => format!("compute it with `#[dd(down({old} = \"…\"))]`, or keep that field and write both"),
                Some(formula) => {
                    let replaces = |field: &Column| field.fill.as_ref().is_some_and(|sql| mentions(sql, old));
                    let other = formula.inputs.iter().find(|input| *input != old && !self.own.column(input).is_some_and(replaces))?;
                    format!("its `down` reads `{other}`, whose changes it wouldn't follow; keep that field and write both")
                }
            };
            let predicate = format!("uses `{old}`, which this version must keep up to date; {advice}");
            Some(Verdict::unless_used(&self.users_and_external_readers(old), &predicate)).filter(|verdict| *verdict != Verdict::Now)
        })
    }

    /// Refuses to make a column required while a foreign key's `SET NULL` action can clear it.
    ///
    /// The backfill's trigger would either replace the `NULL` with another parent, or not fire and
    /// leave a `NULL` that this version can't read.
    ///
    /// There is one exception. If the struct itself keeps `SET NULL`, the action is meant to fail,
    /// and on some databases the trigger can make it fail.
    fn clearing_key(&self, own: &Column) -> Option<Verdict> {
        let mut names = self.names(own.renamed_from.as_ref().unwrap_or(&own.name));
        let fails_it = self.kind().triggers_recognise_cascades()
            && is_cleared(self.own, &own.name)
            && names.iter().all(|name| *name == own.name || self.actual.column(name).is_none());
        names.push(own.name.clone());
        let is_unsafe = names.iter().any(|name| is_cleared(self.actual, name)) && !fails_it;
        let writers = self.without_value(own);
        let predicate = &format!(
            "accepts the NULL that its foreign key sets; keep the field an `Option` until \
             `{Program} sync` has removed the `set null`"
        );
        (is_unsafe && !own.nullable && !writers.is_empty())
            .then(|| Verdict::unless_used(&writers, predicate))
    }

    /// Refuses a backfill whose trigger would store wrong values for the running versions that need
    /// it.
    fn fill_problem(
        &self,
        own: &Column,
        transition: &Transition,
        filling: &Filling,
    ) -> Option<Verdict> {
        let kind = self.kind();
        let inputs = &filling.value.inputs;
        let mut columns =
            inputs.iter().filter_map(|input| self.actual.column(input).or(self.own.column(input)));
        let rival = self.unmanaged_objects().iter().find(|object| {
            object.tie == Tie::Later && inputs.iter().any(|input| object.uses(input))
                || object.tie == Tie::Unordered && object.uses(&own.name)
                || transition.down.iter().any(|old| object.competes_for(old))
        });
        let problem = if let Some(input) = columns.find(|input| !kind.shows_to_triggers(input)) {
            format!("a trigger can't read `{}`, which the database computes", input.name)
        } else if !own.has_plain_default() {
            "the column's default is an expression".to_owned()
        } else if let Some(input) =
            filling.removed.iter().find(|column| self.changes_unseen(self.actual, column))
        {
            format!("a foreign key action changes `{input}` without firing a trigger")
        } else if let Some(problem) = self.down_problem(own, filling) {
            problem
        } else if let Some(rival) = rival {
            format!("{} uses the same columns as the backfill's trigger", rival.title)
        } else {
            self.echoing_trigger()?
        };
        let mut versions = self.without_value(own);
        if let ([], [old, ..]) = (&versions[..], &transition.down[..]) {
            versions = self.readers(old);
        }
        let predicate = format!(
            "writes rows without it, and {problem}; release the field as an `Option` without a `fill` first"
        );
        Some(Verdict::unless_used(&versions, &predicate))
    }

    /// Returns the reason why the trigger for a `fill` with `down` couldn't tell whether a
    /// statement has written the old or the new column. Returns `None` if it can.
    fn down_problem(
        &self,
        own: &Column,
        Filling { removed, down, siblings, .. }: &Filling,
    ) -> Option<String> {
        for Formula { column: old, .. } in down {
            let is_other = |transition: &&Transition| {
                transition.writes(old)
                    || transition.twin() == Some(old)
                    || transition.down.contains(old)
                        && self.own.column(&transition.target).is_none()
            };
            if self.transitions.iter().any(is_other) {
                return Some(format!("an earlier change of `{old}` must be finished first"));
            }
            if let Some(problem) = self.hiding_default(own, std::slice::from_ref(old)) {
                return Some(problem);
            }
        }
        let is_unlike = |sibling: &&Formula| {
            sibling.inputs.iter().filter(|input| !self.is_declared(input)).ne(removed)
                || !self
                    .having(|used| {
                        used.column(&sibling.column).is_some() && used.column(&own.name).is_none()
                    })
                    .is_empty()
        };
        let other = &siblings.iter().find(is_unlike)?.column;
        Some(format!(
            "`{other}` replaces some of the same columns, but not all in the same release"
        ))
    }

    /// Returns a problem description if the field is optional and a column that it replaces has a
    /// default.
    ///
    /// The trigger then can't tell an inserted `None` from an old version's insert that uses the
    /// default.
    fn hiding_default(&self, own: &Column, replaced: &[String]) -> Option<String> {
        let has_default = |old: &&String| self.actual.column(old).is_some_and(Column::has_default);
        let old = replaced.iter().find(has_default).filter(|_| own.nullable)?;
        Some(format!("`{old}` has a default, so a trigger can't tell which one an insert set"))
    }

    /// Guesses from a formula's keywords and inputs whether it can fail, or return `NULL` for a
    /// required column.
    fn may_fail(&self, formula: &Formula) -> bool {
        let Formula { sql, inputs, is_required, .. } = formula;
        let is_optional = |input: &String| {
            self.own
                .column(input)
                .or(self.actual.column(input))
                .is_some_and(|column| column.nullable)
        };
        let is_partial = ["nullif", "case", "select"].iter().any(|word| mentions(sql, word))
            || has_operator(sql, "->");
        mentions(sql, "cast")
            || has_operator(sql, "::")
            || *is_required
                && !begins_with_call(sql, "coalesce")
                && (is_partial || inputs.iter().any(is_optional))
    }

    /// Refuses a field whose column is out of date, because a later version has moved its values to
    /// another column and stopped writing it.
    pub(super) fn refuse_replaced(&mut self, own: &Column) {
        let name = &own.name;
        let heir = self.applied().find_map(|(version, used)| {
            let (heir, _) = used.fills.iter().find(|(_, sql)| mentions(sql, name))?;
            let mut later = self
                .applied()
                .filter(|(other, _)| other.id == version.id || other.follows(version));
            let is_left = later.all(|(_, used)| used.column(name).is_none());
            let is_apart = self.actual.column(heir).is_some()
                && !self.is_declared(heir)
                && self.transition(heir).is_none();
            (is_left && is_apart).then_some(heir)
        });
        if let Some(heir) = heir.filter(|_| self.situation.role != Role::Development) {
            let advice = format!(
                "its values have moved to `{heir}`, and nothing has written it since; run a version that \
                 has `{heir}`, or add a field with another name and a `fill`"
            );
            self.need(format!("use the column `{name}`"), Verdict::refused(advice));
        }
    }
}

/// Whether a foreign key of the table sets the column to `NULL`.
fn is_cleared(table: &Table, column: &String) -> bool {
    let clears = Some(declared::Action::SetNull);
    table.foreign_keys.iter().filter(|key| key.columns.contains(column)).any(|key| {
        let deletion_sets = key.on_delete_sets.is_empty() || key.on_delete_sets.contains(column);
        key.on_update == clears || key.on_delete == clears && deletion_sets
    })
}
