//! Builds the expressions of a backfill's trigger, and the record of its transition.

use crate::declared::names::hash;
use crate::declared::{self, Column, Table};
use crate::dialect::trigger::{Filling, Formula};
use crate::release::bridge::state::TableDiff;
use crate::release::model::expression::{mentions, without_other_tables};
use crate::release::model::transition::{Purpose, Transition};
use crate::storage::Storage as _;

impl<'a> TableDiff<'a> {
    /// Returns the `down` expressions for the columns that a field's `fill` reads, as pairs of the
    /// old column's name and the SQL. Any field of the struct may declare them.
    fn downs(&self, own: &'a Column) -> impl Iterator<Item = &'a (String, String)> {
        let all = self.own.columns.iter().flat_map(|column| &column.down);
        all.filter(|(old, _)| own.fill.as_ref().is_some_and(|sql| mentions(sql, old)))
    }

    /// Returns a hash of a field's `fill` and of its `down` expressions. It is stored with the
    /// transition, so that a later version notices a changed expression.
    pub(super) fn fill_hash(&self, own: &'a Column) -> u32 {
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
    pub(super) fn filling(&self, own: &'a Column) -> (Transition, Filling) {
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
    pub(super) fn is_required_by_any(&self, own: &Column) -> bool {
        !own.nullable
            || !self.users(&own.name, |used| used.is_some_and(|used| !used.is_nullable)).is_empty()
    }

    /// Whether an existing column is nullable, and all running versions that use it can read
    /// `NULL`.
    fn is_optional_for_all(&self, column: &str) -> bool {
        self.actual.column(column).is_some_and(|column| column.nullable)
            && self.users(column, |used| used.is_some_and(|used| !used.is_nullable)).is_empty()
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
pub(super) fn is_cleared(table: &Table, column: &String) -> bool {
    let set_null = Some(declared::Action::SetNull);
    table.foreign_keys.iter().filter(|key| key.columns.contains(column)).any(|key| {
        // `on_delete` sets all columns of the key, unless it lists some.
        let deletion_sets_it = key.on_delete_sets.is_empty() || key.on_delete_sets.contains(column);
        let is_cleared_on_delete = key.on_delete == set_null && deletion_sets_it;
        key.on_update == set_null || is_cleared_on_delete
    })
}
