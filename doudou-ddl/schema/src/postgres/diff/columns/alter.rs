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

/// Marks a change as one that loses values if any row is at stake.
fn lossy(change: Change, stake: AtStake) -> Change {
    let risk = if stake.rows == Some(0) { Risk::MayFail } else { Risk::LosesData };
    // No flag allows a loss in uncounted rows.
    Change { risk, allow: stake.rows.and(Some(Allow::DataLoss)), at_stake: Some(stake), ..change }
}

fn count_nulls(table: &Table, column: &Column) -> String {
    count_where(table, &format!("num_nulls({}) = 1", identifier(&column.stored)))
}

impl Diff<'_> {
    pub(super) fn changes_type(&self, old: &Column, new: &Column) -> bool {
        (&old.ty.sql, &old.collation) != (&new.ty.sql, &new.collation) || self.is_replaced(new)
    }

    fn is_replaced(&self, column: &Column) -> bool {
        column.ty.enumeration.as_ref().is_some_and(|name| self.replaced_enums.contains(name))
    }

    pub(super) fn alter_column(
        &mut self,
        at: usize,
        table: &Table,
        [old, new]: [&Column; 2],
        alter: &mut Alter,
    ) {
        let name = &new.name;
        if let (Some(generated), None) = (&old.generated, &new.generated) {
            let mut plain = Change::new(Object::Column(name), Edit::set("no longer generated"));
            if !generated.is_stored {
                plain = plain.forbidden(Cause::Unalterable, 1);
            }
            self.add(at, alter_column(table, name, "DROP EXPRESSION", plain));
        }
        self.plan_counter(at, table, [old, new], &mut alter.after);
        let mut required = self.nullability(at, [old, new], alter);
        let fill = required.as_mut().and_then(|change| self.fill(table, [old, new], change));
        if let Some(constraint) = old.unvalidated.as_ref().filter(|_| new.is_required) {
            let checked =
                Change::new(Object::Column(name), Edit::Verify("NOT NULL is validated".into()));
            let checked =
                self.with_violations(at, checked, Some(count_nulls(table, old)), "rows with NULL");
            self.add(at, validate(table, Slot::ValidateChecks, constraint, checked));
        }
        let retypes = self.changes_type(old, new);
        if let Some(fill) = fill.as_ref().filter(|_| !retypes)
            && let Some(change) = &required
            && (self.refusal_by_dependents(change, Needed::ColumnType(table, old)).is_some()
                || table.indexes.iter().any(|index| index.role == Role::Primary)
                    && !self.publications(table).is_empty())
        {
            // A rewrite would fire no triggers, but a view or a policy forbids it, and subscribers
            // wouldn't get its rows.
            let column = identifier(name);
            let stored = identifier(&old.stored);
            let sql = format!("UPDATE {} SET {column} = {fill} WHERE {column} IS NULL", table.name);
            let filled = Change::new(Object::Column(name), Edit::FillNulls(fill.clone()));
            self.add(at, Step::new(Slot::Tables, sql, [filled]).work(Work::Scan));
            self.states[at]
                .values
                .insert(name.clone(), Some(format!("coalesce({stored}, {fill})")));
            self.states[at].is_locked = true;
        } else if retypes || fill.is_some() {
            self.retype(at, table, [old, new], fill.as_deref(), alter);
        }
        self.default(at, [old, new], retypes, alter);
        alter.required.extend(required.map(|change| (name.clone(), change)));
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
        let rows = self.facts.ask(&query).into_iter().flatten().flatten();
        rows.map(|row| row.value().to_owned()).collect()
    }

    /// Makes open sessions compile the triggers again that name a column. PL/pgSQL keeps the plans
    /// for its former type, and fails with them, until the function's row in the catalogue changes.
    fn recompile_triggers(&mut self, at: usize, table: &Table, column: &Column) {
        let query = format!(
            "SELECT DISTINCT format('ALTER FUNCTION %s COST %s', p.oid::regprocedure, procost) \
             FROM pg_trigger JOIN pg_proc p ON p.oid = tgfoid JOIN pg_language l ON l.oid = prolang \
             WHERE tgrelid = {} AND lanname = 'plpgsql' \
             AND strpos(lower(replace(prosrc, '\"', '')), '.' || lower({})) > 0 ORDER BY 1",
            table.oid,
            string(&column.stored)
        );
        let rows = self.facts.ask(&query).into_iter().flatten().flatten();
        for sql in rows.map(|row| row.value().to_owned()).collect::<Vec<_>>() {
            let changed = Change::new(
                Object::Column(&column.name),
                Edit::Step("its trigger is compiled again".into()),
            );
            self.add(at, Step::new(Slot::Indexes, sql, [changed]));
        }
    }

    fn retype(
        &mut self,
        at: usize,
        table: &Table,
        [old, new]: [&Column; 2],
        fill: Option<&str>,
        alter: &mut Alter,
    ) {
        let name = &new.name;
        let conversion = self.conversion(table, old, new);
        let spell = |column: &Column| {
            format!("{}{}", column.ty.sql, write::collate(column.collation.as_ref()))
        };
        let changed = Change::new(
            Object::Column(name),
            Edit::Type {
                from: spell(old),
                to: spell(new),
                charsets: None,
                changes_collation: old.collation != new.collation,
            },
        );
        let blocked = self.refusal_by_dependents(&changed, Needed::ColumnType(table, old));
        let changed = if conversion.is_exact {
            changed
        } else {
            self.losses(at, table, [old, new], &conversion, changed)
        };
        if fill.is_some() || changed.risk == Risk::LosesData {
            for publication in self.publications(table) {
                self.warnings.push(format!(
                    "`{}`: the publication `{publication}` doesn't send the new values of `{name}`; \
                     make the same change on its subscribers",
                    self.label(&table.name)
                ));
            }
        }
        let changes = self.changes_type(old, new).then_some(changed);
        let value = |column: &str| match (conversion.value(&identifier(column)), fill) {
            (value, Some(fill)) => format!("coalesce({value}, ({fill})::{})", new.ty.sql),
            (value, None) => value,
        };
        let mut clause = format!("ALTER COLUMN {} TYPE {}", identifier(name), spell(new));
        let is_retyped = old.ty.plain != new.ty.plain || self.is_replaced(new);
        if self.changes_type(old, new) {
            self.recompile_triggers(at, table, old);
        }
        let reindexes = is_retyped || old.collation != new.collation;
        // The server never keeps an index with an expression or a condition, nor a partitioned one.
        let is_rebuilt = |index: &Index| {
            let is_plain =
                index.shape.expressions().next().is_none() && table.partition_key.is_none();
            index.shape.uses(name) && (reindexes || !is_plain)
        };
        if conversion.rewrites || fill.is_some() {
            clause += &format!(" USING {}", value(name));
            alter.work = Work::Rewrite;
        } else if table.checks.iter().any(|check| mentions(&check.condition.text, name))
            || table.indexes.iter().any(is_rebuilt)
        {
            alter.work = alter.work.max(Work::Scan);
        }
        alter.push(clause, changes.into_iter().chain(blocked));
        let is_known = fill.is_none_or(|fill| !self.is_volatile(&Sql::new(fill)));
        let state = &mut self.states[at];
        state.values.insert(name.clone(), is_known.then(|| value(&old.stored)));
        state.retyped.extend(is_retyped.then(|| name.clone()));
        state.converted.extend((!conversion.is_exact || fill.is_some()).then(|| name.clone()));
    }

    /// Returns `changed` with the rows that a conversion refuses, or else with those that it changes.
    fn losses(
        &mut self,
        at: usize,
        table: &Table,
        [old, new]: [&Column; 2],
        conversion: &Conversion,
        changed: Change,
    ) -> Change {
        let column = identifier(&old.stored);
        if let Some(labels) =
            new.ty.enumeration.as_ref().and_then(|name| self.compared.enums.get(name))
        {
            let field = self.options.field(&self.wanted_table(at).name.name, &new.name);
            let stored =
                old.ty.enumeration.as_ref().and_then(|name| self.compared.catalog.enums.get(name));
            // The rows are counted before their labels are renamed.
            let renames = field.iter().flat_map(|field| &field.renamed_labels);
            let former = renames
                .filter(|(_, new)| stored.is_some_and(|stored| !stored.contains(new)))
                .map(|(old, _)| old);
            let labels = label_list(&labels.iter().chain(former).cloned().collect::<Vec<_>>());
            let query = count_where(
                table,
                &format!("NOT {} <@ ARRAY[{labels}]::text[]", conversion.labels(&column)),
            );
            return self.with_violations(
                at,
                changed,
                Some(query),
                "rows with a value that is no label",
            );
        }
        let field = self.options.field(&self.wanted_table(at).name.name, &new.name);
        let unreadable = conversion.unreadable(&column, field);
        // The query fails for a value that the cast rejects.
        let query = format!(
            "SELECT 0 * count({}) + count(*) FILTER (WHERE {}) FROM {}",
            conversion.value(&column),
            unreadable.as_deref().unwrap_or("false"),
            table.stored
        );
        let refused = self.with_violations(at, changed.clone(), Some(query), Cause::Inconvertible);
        if refused.is_refused(&[]) {
            return refused;
        }
        let example = self.example(&conversion.shown(&column));
        let count = |condition: String| {
            format!("SELECT count(*){example} FROM {} WHERE {condition}", table.stored)
        };
        let mut query = count(conversion.changes(&column));
        // Without a way back, no value is known to survive.
        if self.facts.count(&query).is_err_and(|fault| fault.is_about_rows()) {
            query = count(format!("num_nulls({column}) = 0"));
        }
        let what =
            if conversion.zone.is_some() { wording::CHANGED_IN_ZONE } else { wording::CHANGED };
        lossy(changed, self.count_rows(&table.name, query, what))
    }

    /// Returns the second column of a count, for a value before and after its change.
    fn example(&self, [before, after]: &[String; 2]) -> String {
        if self.options.shows_values {
            format!(", min(concat({before}, '{}', {after}))", wording::ARROW)
        } else {
            String::new()
        }
    }

    /// Returns `changed` with the rows in which a generated column gets another value, if its type
    /// or that of a column which it reads changes.
    pub(super) fn recomputed(
        &mut self,
        at: usize,
        [old, new]: [&Column; 2],
        changed: &Change,
    ) -> Option<Change> {
        let (wanted, table) = self.pair(at);
        let table = table?;
        let sql = &new.generated.as_ref()?.expression.text;
        let names: BTreeSet<_> = expression::columns(sql).into_iter().collect();
        let inputs = names.iter().filter_map(|name| wanted.column(name));
        let inputs: Vec<_> =
            inputs.map(|input| Some([table.column(&input.name)?, input])).collect::<Option<_>>()?;
        let is_retyped =
            inputs.iter().chain([&[old, new]]).any(|[old, new]| self.changes_type(old, new));
        // No query can use such a type yet.
        if !is_retyped || !self.unsettled_enums.is_empty() {
            return None;
        }
        // The effect of a new expression is intended, so only that of the types counts.
        let mut before = format!("({sql})::{}", old.ty.sql);
        if matches!(
            self.facts.ask(&format!("EXPLAIN SELECT {before} FROM {}", table.stored)),
            Some(Err(_))
        ) {
            before = identifier(&old.stored);
        }
        let mut values = format!("{before} AS doudou_before");
        for [old, new] in inputs {
            let value = self.conversion(table, old, new).value(&identifier(&old.stored));
            values += &format!(
                ", {value}{} AS {}",
                write::collate(new.collation.as_ref()),
                identifier(&new.name)
            );
        }
        let after = format!("({sql})::{}", new.ty.sql);
        let query = format!(
            "SELECT count(*){} FROM (SELECT {values} FROM {}) AS future \
             WHERE to_jsonb(doudou_before) IS DISTINCT FROM to_jsonb({after})",
            self.example(&["doudou_before".to_owned(), after.clone()]),
            table.stored
        );
        Some(lossy(changed.clone(), self.count_rows(&table.name, query, wording::CHANGED)))
    }

    /// Adds the rows with `NULL` to a change to `NOT NULL`. Returns the value that replaces it.
    fn fill(
        &mut self,
        table: &Table,
        [old, new]: [&Column; 2],
        change: &mut Change,
    ) -> Option<String> {
        let stake = self.count_rows(&table.name, count_nulls(table, old), "rows with NULL");
        let default = new.default.as_ref().filter(|default| !is_same_default(None, Some(default)));
        let field = self.options.field(&table.name.name, &new.name);
        let reads_zero = !field.is_some_and(is_parsed_text);
        let default = default.map(|default| {
            self.local_default(&new.ty, &default.text).unwrap_or(default.text.clone())
        });
        let fill = default.or_else(|| self.zero(new).filter(|_| reads_zero));
        let is_fillable = stake.rows? > 0 && new.generated.is_none() && new.counter.is_none();
        let fill = fill.filter(|_| is_fillable);
        *change = match &fill {
            Some(fill) => lossy(
                Change {
                    edit: Edit::NotNull { is_required: true, fill: Some(fill.clone()) },
                    ..change.clone()
                },
                stake,
            ),
            None => Change { risk: Risk::MayFail, at_stake: Some(stake), ..change.clone() },
        };
        fill
    }

    /// Drops `NOT NULL`, or returns the change that sets it.
    pub(super) fn nullability(
        &mut self,
        at: usize,
        [old, new]: [&Column; 2],
        alter: &mut Alter,
    ) -> Option<Change> {
        if old.is_required == new.is_required {
            return None;
        }
        self.states[at].passed_on.insert(new.name.clone(), new.clone());
        let edit = Edit::NotNull { is_required: new.is_required, fill: None };
        let changed = Change::new(Object::Column(&new.name), edit);
        if !new.is_required {
            alter.push(
                format!("ALTER COLUMN {} DROP NOT NULL", identifier(&new.name)),
                [changed.clone()],
            );
        }
        new.is_required.then_some(changed)
    }

    /// Sets `NOT NULL`. A validated check spares the scan under the strong lock.
    pub(super) fn require(&mut self, at: usize, column: &str, required: Change, alter: &mut Alter) {
        let table = self.wanted_table(at);
        let name = identifier(column);
        let set = format!("ALTER COLUMN {name} SET NOT NULL");
        let is_counter = table.column(column).is_some_and(|column| column.counter.is_some());
        if is_counter || !self.is_online(at) {
            alter.work = alter.work.max(Work::Scan);
            return alter.push(set, [required]);
        }
        let position =
            table.columns.iter().position(|candidate| candidate.name == column).unwrap_or_default();
        let check = conventional(&format!("{LEFTOVER}null_{position}"), &table.name.name, "check");
        let check = identifier(&check);
        let add = format!("ADD CONSTRAINT {check} CHECK ({name} IS NOT NULL) NOT VALID");
        if self.compared.catalog.cluster.tables.is_empty() {
            alter.push(add, [required]);
        } else {
            // Citus accepts this clause only in a statement of its own.
            let sql = format!("ALTER TABLE {} {add}", table.name);
            alter.after.push(Step::new(Slot::Tables, sql, [required]));
        }
        let step = |slot, clause: &str, reason: &str| {
            let changed = Change::new(Object::Column(column), Edit::Step(reason.into()));
            Step::new(slot, format!("ALTER TABLE {} {clause}", table.name), [changed])
        };
        let validate =
            step(Slot::ValidateChecks, &format!("VALIDATE CONSTRAINT {check}"), "checked for NULL");
        alter.after.extend([
            validate.lock(TableLock::ShareUpdateExclusive).work(Work::Scan),
            step(Slot::Require, &set, "NOT NULL, as its check proves"),
            step(
                Slot::Require,
                &format!("DROP CONSTRAINT {check}"),
                "its check is no longer needed",
            ),
        ]);
    }

    /// Changes the default. A new type needs it set again, because the server doesn't convert it.
    pub(super) fn default(
        &mut self,
        at: usize,
        [old, new]: [&Column; 2],
        retypes: bool,
        alter: &mut Alter,
    ) {
        let was = old.default.as_ref();
        let is = new.default.as_ref();
        let differs = !is_same_default(was, is);
        if new.generated.is_some() || !differs && !retypes {
            return;
        }
        let column = format!("ALTER COLUMN {}", identifier(&new.name));
        if was.is_some() && (retypes || is.is_none()) {
            alter.clauses.push(format!("{column} DROP DEFAULT"));
        }
        alter.clauses.extend(is.map(|default| format!("{column} SET DEFAULT {default}")));
        if differs {
            let [from, to] = [was, is].map(|default| Some(default?.text.clone()));
            alter.changes.push(Change::new(Object::Column(&new.name), Edit::Default { from, to }));
        }
        self.states[at].passed_on.insert(new.name.clone(), new.clone());
    }
}
