//! Changes the type, the default and the nullability of a column.

use std::collections::BTreeSet;

use super::{Alter, alter_column};
use crate::declared::reading::is_parsed_text;
use crate::plan::{Allow, AtStake, Cause, Change, Edit, Object, Risk, TableLock, Work, wording};
use crate::postgres::diff::Diff;
use crate::postgres::diff::constraints::validate;
use crate::postgres::diff::conversion::Conversion;
use crate::postgres::diff::dependents::Needed;
use crate::postgres::diff::enums::label_list;
use crate::postgres::diff::rows::count_where;
use crate::postgres::diff::step::{Slot, Step};
use crate::postgres::expression::{self, mentions};
use crate::postgres::model::{Column, Index, Role, Sql, Table, is_same_default, write};
use crate::postgres::names::{LEFTOVER, conventional, identifier, string};

/// Adds counted rows to a change that alters their values. It loses data unless the count is 0.
fn lossy(change: Change, stake: AtStake) -> Change {
    let risk = if stake.rows == Some(0) { Risk::MayFail } else { Risk::LosesData };
    // No flag allows a loss in uncounted rows.
    let allow = if stake.rows.is_some() { Some(Allow::DataLoss) } else { None };
    Change { risk, allow, at_stake: Some(stake), ..change }
}

/// Returns a query for the number of rows with `NULL` in an existing column.
fn count_nulls(table: &Table, column: &Column) -> String {
    count_where(table, &format!("num_nulls({}) = 1", identifier(&column.stored)))
}

/// Returns the SQL of a column's type, with its collation.
fn type_with_collation(column: &Column) -> String {
    format!("{}{}", column.ty.sql, write::collate(column.collation.as_ref()))
}

impl Diff<'_> {
    /// Whether a column needs `ALTER COLUMN … TYPE`: for another type, modifier or collation.
    pub(super) fn changes_type(&self, old: &Column, new: &Column) -> bool {
        old.ty.sql != new.ty.sql || old.collation != new.collation || self.has_replaced_enum(new)
    }

    /// Whether a column gets another type, not only other modifiers or another collation.
    fn changes_plain_type(&self, old: &Column, new: &Column) -> bool {
        old.ty.plain != new.ty.plain || self.has_replaced_enum(new)
    }

    /// Whether the plan replaces a column's enum type with a new type of the same name.
    fn has_replaced_enum(&self, column: &Column) -> bool {
        column.ty.enumeration.as_ref().is_some_and(|name| self.replaced_enums.contains(name))
    }

    /// Plans the changes that turn the column `old` of the existing `table` into `new`.
    pub(super) fn change_column(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        alter: &mut Alter,
    ) {
        let name = &new.name;
        if let (Some(generated), None) = (&old.generated, &new.generated) {
            let mut changed = Change::new(Object::Column(name), Edit::set("no longer generated"));
            // A virtual column has no stored values that could stay.
            if !generated.is_stored {
                changed = changed.forbidden(Cause::Unalterable, 1);
            }
            self.add(at, alter_column(table, name, "DROP EXPRESSION", changed));
        }
        self.plan_counter(at, table, old, new, &mut alter.after);

        // A column that becomes required may have rows with `NULL`, which then get `fill`.
        let mut not_null = self.change_nullability(at, old, new, alter);
        let fill = match &mut not_null {
            Some(change) => self.count_nulls_and_choose_fill(table, old, new, change),
            None => None,
        };

        // The old rows of a column that is `NOT NULL` only as `NOT VALID` may still be `NULL`.
        if new.is_required
            && let Some(constraint) = &old.unvalidated
        {
            let edit = Edit::Verify("NOT NULL is validated".into());
            let checked = Change::new(Object::Column(name), edit);
            let query = count_nulls(table, old);
            let counted = self.with_violations(at, checked, Some(query), "rows with NULL");
            self.add(at, validate(table, Slot::ValidateChecks, constraint, counted));
        }

        // A rewrite through `ALTER COLUMN … TYPE` fills the rows too, even if the type stays.
        let changes_type = self.changes_type(old, new);
        if !changes_type
            && let Some(fill) = &fill
            && let Some(change) = &not_null
            && self.must_fill_by_update(table, old, change)
        {
            self.fill_by_update(at, table, old, new, fill);
        } else if changes_type || fill.is_some() {
            self.retype(at, table, old, new, fill.as_deref(), alter);
        }

        if changes_type {
            self.replace_default(at, old, new, alter);
        } else {
            self.change_default(at, old, new, alter);
        }

        if let Some(change) = not_null {
            alter.required.push((name.clone(), change));
        }
    }

    /// Whether the rows with `NULL` in a column must be filled by an `UPDATE`.
    ///
    /// A rewrite is preferred, because it fires no triggers. But a view or a policy on the column
    /// forbids it, and subscribers wouldn't get its rows.
    fn must_fill_by_update(&mut self, table: &Table, column: &Column, change: &Change) -> bool {
        if self.refusal_by_dependents(change, Needed::ColumnType(table, column)).is_some() {
            return true;
        }
        let has_primary_key = table.indexes.iter().any(|index| index.role == Role::Primary);
        has_primary_key && !self.publications(table).is_empty()
    }

    /// Adds an `UPDATE` that replaces each `NULL` in a column with the SQL value `fill`.
    fn fill_by_update(&mut self, at: usize, table: &Table, old: &Column, new: &Column, fill: &str) {
        let column = identifier(&new.name);
        let sql = format!("UPDATE {} SET {column} = {fill} WHERE {column} IS NULL", table.name);
        let filled = Change::new(Object::Column(&new.name), Edit::FillNulls(fill.to_owned()));
        self.add(at, Step::new(Slot::Tables, sql, [filled]).work(Work::Scan));

        let future_value = format!("coalesce({}, {fill})", identifier(&old.stored));
        let state = &mut self.states[at];
        state.values.insert(new.name.clone(), Some(future_value));
        state.is_locked = true;
    }

    /// Returns the names of the publications that send the rows of a table or of its partitions.
    fn publications(&mut self, table: &Table) -> Vec<String> {
        let query = format!(
            "SELECT DISTINCT pubname FROM pg_publication_tables \
             JOIN pg_namespace n ON nspname = schemaname \
             JOIN pg_class c ON (relnamespace, relname) = (n.oid, tablename) \
             WHERE c.oid = {0} OR c.oid IN (SELECT relid FROM pg_partition_tree({0})) ORDER BY 1",
            table.oid
        );
        self.first_values(&query)
    }

    /// Returns the first value of each row of a query, or none if it has failed or is yet to run.
    fn first_values(&mut self, query: &str) -> Vec<String> {
        let Some(Ok(rows)) = self.facts.ask(query) else { return Vec::new() };
        rows.iter().map(|row| row.value().to_owned()).collect()
    }

    /// Makes open sessions compile the triggers again that name a column. PL/pgSQL keeps the plans
    /// for its former type, and fails with them, until the function's row in the catalogue changes.
    fn recompile_triggers(&mut self, at: usize, table: &Table, column: &Column) {
        // The query writes a statement for each function, which sets its cost to the same value.
        let query = format!(
            "SELECT DISTINCT format('ALTER FUNCTION %s COST %s', p.oid::regprocedure, procost) \
             FROM pg_trigger JOIN pg_proc p ON p.oid = tgfoid JOIN pg_language l ON l.oid = prolang \
             WHERE tgrelid = {} AND lanname = 'plpgsql' \
             AND strpos(lower(replace(prosrc, '\"', '')), '.' || lower({})) > 0 ORDER BY 1",
            table.oid,
            string(&column.stored)
        );
        for sql in self.first_values(&query) {
            let edit = Edit::Step("its trigger is compiled again".into());
            let changed = Change::new(Object::Column(&column.name), edit);
            self.add(at, Step::new(Slot::Indexes, sql, [changed]));
        }
    }

    /// Adds `ALTER COLUMN … TYPE`, which converts the values and replaces each `NULL` with `fill`.
    /// If there is a `fill`, the type may be the same as before.
    fn retype(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        fill: Option<&str>,
        alter: &mut Alter,
    ) {
        let name = &new.name;
        let changes_type = self.changes_type(old, new);
        let conversion = self.conversion(table, old, new);

        // Describe the change, and count the rows that it affects.
        let edit = Edit::Type {
            from: type_with_collation(old),
            to: type_with_collation(new),
            charsets: None,
            changes_collation: old.collation != new.collation,
        };
        let mut changed = Change::new(Object::Column(name), edit);
        let refusal = self.refusal_by_dependents(&changed, Needed::ColumnType(table, old));
        if !conversion.is_exact {
            changed = self.with_conversion_losses(at, table, old, new, &conversion, changed);
        }
        if fill.is_some() || changed.risk == Risk::LosesData {
            self.warn_of_publications(table, name);
        }
        if changes_type {
            self.recompile_triggers(at, table, old);
        }

        // Write the clause.
        let new_value = |column: &str| {
            let converted = conversion.value(&identifier(column));
            match fill {
                Some(fill) => format!("coalesce({converted}, ({fill})::{})", new.ty.sql),
                None => converted,
            }
        };
        let mut clause =
            format!("ALTER COLUMN {} TYPE {}", identifier(name), type_with_collation(new));
        if conversion.rewrites || fill.is_some() {
            clause += &format!(" USING {}", new_value(name));
            alter.work = Work::Rewrite;
        } else if self.retype_scans_table(table, old, new) {
            alter.work = alter.work.max(Work::Scan);
        }
        alter.clauses.push(clause);
        // A fill alone is reported with the change to `NOT NULL`.
        if changes_type {
            alter.changes.push(changed);
        }
        alter.changes.extend(refusal);

        // Record the effects, on which the plans for keys and checks depend.
        let has_volatile_fill = fill.is_some_and(|fill| self.is_volatile(&Sql::new(fill)));
        let future_value = if has_volatile_fill { None } else { Some(new_value(&old.stored)) };
        self.states[at].values.insert(name.clone(), future_value);
        if self.changes_plain_type(old, new) {
            self.states[at].retyped.insert(name.clone());
        }
        if !conversion.is_exact || fill.is_some() {
            self.states[at].converted.insert(name.clone());
        }
    }

    /// Warns that a table's subscribers don't get the values that a rewrite changes in `column`.
    fn warn_of_publications(&mut self, table: &Table, column: &str) {
        let label = self.label(&table.name);
        for publication in self.publications(table) {
            self.warnings.push(format!(
                "`{label}`: the publication `{publication}` doesn't send the new values of \
                 `{column}`; make the same change on its subscribers"
            ));
        }
    }

    /// Whether a change of type that rewrites no row still reads them all, because the server
    /// validates a check or builds an index again.
    fn retype_scans_table(&self, table: &Table, old: &Column, new: &Column) -> bool {
        let name = &new.name;
        if table.checks.iter().any(|check| mentions(&check.condition.text, name)) {
            return true;
        }

        let rebuilds_all = self.changes_plain_type(old, new) || old.collation != new.collation;
        // The server never keeps an index with an expression or a condition, nor a partitioned one.
        let is_rebuilt = |index: &Index| {
            let is_plain =
                index.shape.expressions().next().is_none() && table.partition_key.is_none();
            index.shape.uses(name) && (rebuilds_all || !is_plain)
        };
        table.indexes.iter().any(is_rebuilt)
    }

    /// Returns `changed` with the rows that a conversion refuses, or else with those that it changes.
    fn with_conversion_losses(
        &mut self,
        at: usize,
        table: &Table,
        old: &Column,
        new: &Column,
        conversion: &Conversion,
        changed: Change,
    ) -> Change {
        let column = identifier(&old.stored);

        // A conversion to an enum changes no value: each one is a label, or is refused.
        if let Some(labels) = self.accepted_labels(at, old, new) {
            let values = conversion.labels(&column);
            let condition = format!("NOT {values} <@ ARRAY[{}]::text[]", label_list(&labels));
            let query = count_where(table, &condition);
            let cause = "rows with a value that is no label";
            return self.with_violations(at, changed, Some(query), cause);
        }

        // This query counts the values that the field couldn't read. Its first term only makes it
        // fail for a value that the cast rejects.
        let field = self.options.field(self.key(&self.wanted_table(at).name), &new.name);
        let unreadable = conversion.unreadable(&column, field);
        let count_refused = format!(
            "SELECT 0 * count({}) + count(*) FILTER (WHERE {}) FROM {}",
            conversion.value(&column),
            unreadable.as_deref().unwrap_or("false"),
            table.stored
        );
        let with_refused =
            self.with_violations(at, changed.clone(), Some(count_refused), Cause::Inconvertible);
        if with_refused.is_refused(&[]) {
            return with_refused;
        }

        // All values can be converted. Count those that don't stay the same.
        let [before, after] = conversion.shown(&column);
        let example = self.example_column(&before, &after);
        let count = |condition: &str| {
            format!("SELECT count(*){example} FROM {} WHERE {condition}", table.stored)
        };
        let mut count_changed = count(&conversion.changes(&column));
        // That query converts each value back. Without a way back, no value is known to survive.
        if self.facts.count(&count_changed).is_err_and(|fault| fault.is_about_rows()) {
            count_changed = count(&format!("num_nulls({column}) = 0"));
        }
        let cause =
            if conversion.zone.is_some() { wording::CHANGED_IN_ZONE } else { wording::CHANGED };
        lossy(changed, self.count_rows(&table.name, count_changed, cause))
    }

    /// Returns the values that the rows may hold now if a column is converted to a wanted enum, or
    /// `None` for another type.
    fn accepted_labels(&self, at: usize, old: &Column, new: &Column) -> Option<Vec<String>> {
        let mut labels = self.compared.enums.get(new.ty.enumeration.as_ref()?)?.clone();

        // The rows are counted before their labels are renamed.
        if let Some(field) = self.options.field(self.key(&self.wanted_table(at).name), &new.name)
            && let Some(old_enum) = &old.ty.enumeration
            && let Some(stored_labels) = self.compared.catalog.enums.get(old_enum)
        {
            for (old_label, new_label) in &field.renamed_labels {
                if !stored_labels.contains(new_label) {
                    labels.push(old_label.clone());
                }
            }
        }
        Some(labels)
    }

    /// Returns the SQL that adds a second column to a count, with one value before and after its
    /// change. It is empty if the plan must not show values.
    fn example_column(&self, before: &str, after: &str) -> String {
        if self.options.shows_values {
            format!(", min(concat({before}, '{}', {after}))", wording::ARROW)
        } else {
            String::new()
        }
    }

    /// Returns `changed` with the rows in which a generated column gets another value, if its type
    /// or that of a column which it reads changes. Returns `None` if no type changes, or if the rows
    /// can't be counted in advance.
    pub(super) fn with_recomputed_rows(
        &mut self,
        at: usize,
        old: &Column,
        new: &Column,
        changed: &Change,
    ) -> Option<Change> {
        let (wanted_table, Some(table)) = self.pair(at) else { return None };
        let sql = &new.generated.as_ref()?.expression.text;

        // Pair the columns that the expression reads. One that is yet to be added has no values.
        let names: BTreeSet<_> = expression::columns(sql).into_iter().collect();
        let mut inputs = Vec::new();
        for new_input in names.iter().filter_map(|name| wanted_table.column(name)) {
            let old_input = table.column(&new_input.name)?;
            inputs.push((old_input, new_input));
        }

        let changes_a_type = self.changes_type(old, new)
            || inputs.iter().any(|(old_input, new_input)| self.changes_type(old_input, new_input));
        if !changes_a_type {
            return None;
        }
        // No query can use an enum type that the plan creates or changes.
        if !self.unsettled_enums.is_empty() {
            return None;
        }

        // The effect of a new expression is intended, so only that of the types counts. The stored
        // value is compared only if the new expression is invalid on the present columns.
        let mut before = format!("({sql})::{}", old.ty.sql);
        let explain = format!("EXPLAIN SELECT {before} FROM {}", table.stored);
        if matches!(self.facts.ask(&explain), Some(Err(_))) {
            before = identifier(&old.stored);
        }

        // A subquery converts the inputs, and the expression is computed from those.
        let mut values = format!("{before} AS doudou_before");
        for (old_input, new_input) in inputs {
            let conversion = self.conversion(table, old_input, new_input);
            let value = conversion.value(&identifier(&old_input.stored));
            let collation = write::collate(new_input.collation.as_ref());
            values += &format!(", {value}{collation} AS {}", identifier(&new_input.name));
        }
        let after = format!("({sql})::{}", new.ty.sql);
        let example = self.example_column("doudou_before", &after);
        let query = format!(
            "SELECT count(*){example} FROM (SELECT {values} FROM {}) AS future \
             WHERE to_jsonb(doudou_before) IS DISTINCT FROM to_jsonb({after})",
            table.stored
        );
        Some(lossy(changed.clone(), self.count_rows(&table.name, query, wording::CHANGED)))
    }

    /// Adds the rows with `NULL` to a `change` to `NOT NULL`. Returns the SQL value that replaces
    /// `NULL`, if there are such rows and such a value. Without a value, the rows block the change.
    ///
    /// The change stays as it is if the rows can't be counted.
    fn count_nulls_and_choose_fill(
        &mut self,
        table: &Table,
        old: &Column,
        new: &Column,
        change: &mut Change,
    ) -> Option<String> {
        let stake = self.count_rows(&table.name, count_nulls(table, old), "rows with NULL");
        let has_nulls = stake.rows? > 0;
        let is_computed = new.generated.is_some() || new.counter.is_some();

        if has_nulls
            && !is_computed
            && let Some(fill) = self.value_for_nulls(table, new)
        {
            change.edit = Edit::NotNull { is_required: true, fill: Some(fill.clone()) };
            *change = lossy(change.clone(), stake);
            return Some(fill);
        }

        // This is the worst case. It refuses the change only if the count isn't 0.
        change.risk = Risk::MayFail;
        change.at_stake = Some(stake);
        None
    }

    /// Returns the SQL value that can replace `NULL` in a wanted column: its default, or else the
    /// zero of its type.
    fn value_for_nulls(&self, table: &Table, column: &Column) -> Option<String> {
        // `DEFAULT NULL` is the same as no default.
        if let Some(default) = &column.default
            && !is_same_default(None, Some(default))
        {
            let local = self.local_default(&column.ty, &default.text);
            return Some(local.unwrap_or_else(|| default.text.clone()));
        }

        // A field that parses its text, such as a `Uuid`, can't read an empty one.
        let field = self.options.field(self.key(&table.name), &column.name);
        if field.is_some_and(is_parsed_text) {
            return None;
        }
        self.zero(column)
    }

    /// Drops `NOT NULL`, or returns the change that sets it. The caller must put that change into
    /// [`Alter::required`], because its statements depend on all other changes of the table.
    pub(super) fn change_nullability(
        &mut self,
        at: usize,
        old: &Column,
        new: &Column,
        alter: &mut Alter,
    ) -> Option<Change> {
        if old.is_required == new.is_required {
            return None;
        }
        self.states[at].passed_on.insert(new.name.clone(), new.clone());

        let edit = Edit::NotNull { is_required: new.is_required, fill: None };
        let changed = Change::new(Object::Column(&new.name), edit);
        if new.is_required {
            return Some(changed);
        }
        alter.push(format!("ALTER COLUMN {} DROP NOT NULL", identifier(&new.name)), changed);
        None
    }

    /// Sets `NOT NULL`.
    ///
    /// That alone scans the table under the strong lock. So a table that stays in use first gets a
    /// temporary check, which is validated without blocking and then spares the scan.
    pub(super) fn set_not_null(
        &mut self,
        at: usize,
        column: &str,
        change: Change,
        alter: &mut Alter,
    ) {
        let table = self.wanted_table(at);
        let name = identifier(column);
        let set_not_null = format!("ALTER COLUMN {name} SET NOT NULL");

        let is_counter = table.column(column).is_some_and(|column| column.counter.is_some());
        if is_counter || !self.is_online(at) {
            alter.work = alter.work.max(Work::Scan);
            alter.push(set_not_null, change);
            return;
        }

        // Add the check without reading the rows.
        let position =
            table.columns.iter().position(|candidate| candidate.name == column).unwrap_or_default();
        let check_name =
            conventional(&format!("{LEFTOVER}null_{position}"), &table.name.name, "check");
        let check = identifier(&check_name);
        let add_check = format!("ADD CONSTRAINT {check} CHECK ({name} IS NOT NULL) NOT VALID");
        if self.compared.catalog.cluster.tables.is_empty() {
            alter.push(add_check, change);
        } else {
            // Citus accepts this clause only in a statement of its own.
            let sql = format!("ALTER TABLE {} {add_check}", table.name);
            alter.after.push(Step::new(Slot::Tables, sql, [change]));
        }

        // After the commit, validate it, and replace it with `NOT NULL`.
        let step = |slot: Slot, clause: &str, reason: &str| {
            let changed = Change::new(Object::Column(column), Edit::Step(reason.into()));
            Step::new(slot, format!("ALTER TABLE {} {clause}", table.name), [changed])
        };
        let validate_check = format!("VALIDATE CONSTRAINT {check}");
        let drop_check = format!("DROP CONSTRAINT {check}");
        let validation = step(Slot::ValidateChecks, &validate_check, "checked for NULL");
        alter.after.extend([
            validation.lock(TableLock::ShareUpdateExclusive).work(Work::Scan),
            step(Slot::Require, &set_not_null, "NOT NULL, as its check proves"),
            step(Slot::Require, &drop_check, "its check is no longer needed"),
        ]);
    }

    /// Sets or drops the default of a column that keeps its type, if the default differs.
    pub(super) fn change_default(
        &mut self,
        at: usize,
        old: &Column,
        new: &Column,
        alter: &mut Alter,
    ) {
        if new.generated.is_some() || is_same_default(old.default.as_ref(), new.default.as_ref()) {
            return;
        }
        if old.default.is_some() && new.default.is_none() {
            alter.clauses.push(format!("ALTER COLUMN {} DROP DEFAULT", identifier(&new.name)));
        }
        self.set_default(at, old, new, alter);
    }

    /// Drops the default of a column that gets another type, and sets the wanted one. That is needed
    /// even if it is the same, because the server doesn't convert it.
    fn replace_default(&mut self, at: usize, old: &Column, new: &Column, alter: &mut Alter) {
        if new.generated.is_some() {
            return;
        }
        if old.default.is_some() {
            alter.clauses.push(format!("ALTER COLUMN {} DROP DEFAULT", identifier(&new.name)));
        }
        self.set_default(at, old, new, alter);
    }

    /// Sets the wanted default if there is one, and reports a change if it isn't the old one.
    fn set_default(&mut self, at: usize, old: &Column, new: &Column, alter: &mut Alter) {
        if let Some(default) = &new.default {
            let column = identifier(&new.name);
            alter.clauses.push(format!("ALTER COLUMN {column} SET DEFAULT {default}"));
        }
        if !is_same_default(old.default.as_ref(), new.default.as_ref()) {
            let from = old.default.as_ref().map(|default| default.text.clone());
            let to = new.default.as_ref().map(|default| default.text.clone());
            alter.changes.push(Change::new(Object::Column(&new.name), Edit::Default { from, to }));
        }
        self.states[at].passed_on.insert(new.name.clone(), new.clone());
    }
}
