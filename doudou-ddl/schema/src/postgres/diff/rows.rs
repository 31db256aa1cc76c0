//! Counts the rows that block a change or lose values through it.
//!
//! All counts run before the first statement, so they read each table through a subquery that shows
//! its columns as the plan will leave them.

use std::collections::BTreeSet;

use super::Diff;
use crate::plan::{AtStake, Cause, Change, Refusal, Risk, wording};
use crate::postgres::expression;
use crate::postgres::model::{Check, Column, Index, Name, Reference, Role, Table, write};
use crate::postgres::names::identifier;

const FAILING: &str = "rows that fail the check";
const DUPLICATES: &str = "rows with a duplicate value";
const ORPHANS: &str = "rows that refer to no row";

/// Returns a query for the number of rows of an existing table that meet a condition.
pub(super) fn count_where(table: &Table, condition: &str) -> String {
    format!("SELECT count(*) FROM {} WHERE {condition}", table.stored)
}

/// Whether SQL may compare values by their order, not only for equality.
fn may_compare_order(sql: &str) -> bool {
    let sql = sql.replace("<>", "").to_lowercase();
    ["<", ">", "between", "least", "greatest"].iter().any(|operator| sql.contains(operator))
}

/// Returns a text that mentions the columns, for [`Diff::future_rows`] to find them in.
fn mention_all(columns: &[String]) -> String {
    columns.iter().map(|name| identifier(name) + ", ").collect()
}

/// The queries for the rows that violate a rule.
struct Violations {
    count: String,
    /// See [`AtStake::finder`].
    finder: String,
}

impl Diff<'_> {
    /// Whether an existing table has a row. It is assumed to while the server hasn't answered.
    pub(super) fn has_rows(&mut self, table: &Table) -> bool {
        match self.facts.ask(&format!("SELECT FROM {} LIMIT 1", table.stored)) {
            Some(Ok(rows)) => !rows.is_empty(),
            _ => true,
        }
    }

    /// Whether keys are built and validated after the first transaction, without blocking.
    pub(super) fn is_online(&mut self, at: usize) -> bool {
        let (new, Some(old)) = self.pair(at) else { return false };
        if self.states[at].is_locked {
            return false;
        }

        // A partition follows its parent, whose indexes are made of those of the partitions.
        let parent = self.parents(at).next();
        match parent {
            Some(parent) if new.bound.is_some() => self.is_online(parent),
            _ => self.has_rows(old),
        }
    }

    /// Counts rows. A value that makes the query fail counts as one row.
    pub(super) fn count_rows(
        &mut self,
        table: &Name,
        query: String,
        what: impl Into<Cause>,
    ) -> AtStake {
        let table = self.label(table);
        let cause = what.into();
        let mut remark = String::new();
        let mut example = None;
        let rows = match self.facts.count(&query) {
            Ok(rows) => {
                example = self.facts.example(&query).as_deref().map(wording::example);
                Some(rows)
            }
            Err(fault) if fault.is_about_rows() => {
                remark += &format!(" ({}), at least", fault.message);
                Some(1)
            }
            Err(fault) if fault.is_about_sql() => {
                self.refusals.push(Refusal { table, message: fault.message });
                None
            }
            Err(fault) => {
                self.warnings
                    .push(format!("`{table}`: can't count the {cause}: {}", fault.message));
                None
            }
        };
        AtStake { rows, remark, example, ..AtStake::new(query, cause) }
    }

    /// Like [`count_rows`](Self::count_rows), for the rows that a drop takes.
    pub(super) fn count_dropped_rows(
        &mut self,
        table: &Name,
        query: String,
        what: &str,
    ) -> AtStake {
        if self.options.skips_drop_counts {
            AtStake::new(query, what)
        } else {
            self.count_rows(table, query, what)
        }
    }

    /// Adds the rows that violate a new rule to its change. The server checks the rule too, so rows
    /// that can't be counted don't block it.
    pub(super) fn with_violations(
        &mut self,
        at: usize,
        change: Change,
        query: Option<String>,
        what: impl Into<Cause>,
    ) -> Change {
        let Some(query) = query else { return change };
        let stake = self.count_rows(&self.wanted_table(at).name, query, what);
        if stake.rows.is_none() {
            return change;
        }
        Change { risk: Risk::MayFail, at_stake: Some(stake), ..change }
    }

    /// Like [`with_violations`](Self::with_violations), for a rule on `columns`. A rule that can't
    /// be counted joins the first transaction, so that its failure leaves nothing changed.
    fn with_rule_violations(
        &mut self,
        at: usize,
        change: Change,
        queries: Option<Violations>,
        columns: &[String],
        what: &str,
    ) -> Change {
        let (new, Some(old)) = self.pair(at) else { return change };
        // With text in place of an enum, the query may be invalid.
        let queries = queries.filter(|Violations { count, .. }| {
            self.unsettled_enums.is_empty()
                || !matches!(self.facts.ask(&format!("EXPLAIN {count}")), Some(Err(_)))
        });
        let Some(Violations { count, finder }) = queries else {
            self.states[at].is_locked = true;
            return change;
        };

        // The rows can't be corrected in a column that doesn't exist yet, so the cause names it.
        let added_column = columns
            .iter()
            .find(|column| new.column(column).is_some() && old.column(column).is_none());
        let cause = match added_column {
            Some(column) => Cause::after_adding(what, column),
            None => Cause::from(what),
        };
        let mut change = self.with_violations(at, change, Some(count), cause);
        change.at_stake = change.at_stake.map(|stake| stake.found_by(finder));
        change
    }

    /// Adds the rows that fail a check to its change.
    pub(super) fn with_failing(&mut self, at: usize, change: Change, check: &Check) -> Change {
        let columns = expression::columns(&check.condition.text);
        let queries = self.failing(at, check);
        self.with_rule_violations(at, change, queries, &columns, FAILING)
    }

    /// Adds the duplicates of a unique index to its change.
    pub(super) fn with_duplicates(&mut self, at: usize, change: Change, index: &Index) -> Change {
        let keys: Vec<_> = index.shape.parts.iter().map(|part| write::key(&part.key)).collect();
        let columns = expression::columns(&keys.join(", "));
        let queries = self.duplicates(at, index);
        self.with_rule_violations(at, change, queries, &columns, DUPLICATES)
    }

    /// Adds the rows without a parent to the change of a foreign key.
    pub(super) fn with_orphans(
        &mut self,
        at: usize,
        change: Change,
        reference: &Reference,
    ) -> Change {
        let queries = self.orphans(at, reference);
        self.with_rule_violations(at, change, queries, &reference.columns, ORPHANS)
    }

    /// Returns a subquery with the future values of the columns that `sql` uses. Returns `None` if
    /// the table is new or a value is unknown.
    fn future_rows(&self, at: usize, sql: &str, with_children: bool) -> Option<String> {
        let (new, Some(old)) = self.pair(at) else { return None };
        let names: BTreeSet<_> = expression::columns(sql).into_iter().collect();

        let mut values = Vec::new();
        for column in names.iter().filter_map(|name| new.column(name)) {
            let mut value = self.future_value(at, old, column)?;
            // The labels of a future type can be compared as text, but not ordered.
            if let Some(enum_name) = &column.ty.enumeration
                && self.unsettled_enums.contains(enum_name)
            {
                if may_compare_order(sql) {
                    return None;
                }
                let as_text = if column.ty.is_array() { "::text[]" } else { "::text" };
                value = value.replace(&format!("::{}", column.ty.sql), as_text) + as_text;
            }
            values.push(format!("{value} AS {}", identifier(&column.name)));
        }

        // A partitioned table has no rows but those of its partitions.
        let only = if with_children || old.partition_key.is_some() { "" } else { "ONLY " };
        Some(format!("(SELECT {} FROM {only}{})", values.join(", "), old.stored))
    }

    /// Like [`future_rows`](Self::future_rows), and with the primary key, so that a person can tell
    /// the rows apart.
    fn future_rows_with_key(&self, at: usize, sql: &str, with_children: bool) -> Option<String> {
        let key = self.wanted_table(at).indexes.iter().filter(|index| index.role == Role::Primary);
        let parts = key.flat_map(|index| &index.shape.parts);
        let with_key = parts.fold(sql.to_owned(), |sql, part| sql + ", " + &write::key(&part.key));
        // The values of a new key may be unknown.
        self.future_rows(at, &with_key, with_children)
            .or_else(|| self.future_rows(at, sql, with_children))
    }

    /// Returns SQL that computes the value of a wanted column from a row of the existing table `old`,
    /// or `None` if it can't be known in advance.
    fn future_value(&self, at: usize, old: &Table, column: &Column) -> Option<String> {
        let Some(changed_value) = self.states[at].values.get(&column.name) else {
            return Some(identifier(&old.column(&column.name)?.stored));
        };
        let collation = write::collate(column.collation.as_ref());
        Some(format!("({}){collation}", changed_value.as_ref()?))
    }

    /// Returns the queries for the rows that would fail a check.
    fn failing(&self, at: usize, check: &Check) -> Option<Violations> {
        let (sql, with_children) = (&check.condition.text, !check.no_inherit);
        let alias = identifier(&self.wanted_table(at).name.name);
        let failing =
            |rows: String| format!("FROM {rows} AS {alias} WHERE NOT ({})", check.condition);
        Some(Violations {
            count: format!(
                "SELECT count(*) {}",
                failing(self.future_rows(at, sql, with_children)?)
            ),
            finder: format!(
                "SELECT * {}",
                failing(self.future_rows_with_key(at, sql, with_children)?)
            ),
        })
    }

    /// Returns the queries for the rows that would share their key in a unique index.
    fn duplicates(&self, at: usize, index: &Index) -> Option<Violations> {
        let shape = &index.shape;
        let keys: Vec<String> = shape
            .parts
            .iter()
            .map(|part| write::key(&part.key) + &write::collate(part.collation.as_ref()))
            .collect();

        // Only the rows in the index count. A key with a `NULL` usually equals no other.
        let mut conditions = Vec::new();
        if let Some(condition) = &shape.condition {
            conditions.push(format!("({condition})"));
        }
        if !shape.nulls_not_distinct {
            conditions.extend(keys.iter().map(|key| format!("{key} IS NOT NULL")));
        }
        let condition =
            if conditions.is_empty() { "true".to_owned() } else { conditions.join(" AND ") };

        let keys = keys.join(", ");
        let rows = self.future_rows(at, &format!("{keys}, {condition}"), false)?;
        let alias = identifier(&self.wanted_table(at).name.name);
        let groups =
            format!("FROM {rows} AS {alias} WHERE {condition} GROUP BY {keys} HAVING count(*) > 1");
        Some(Violations {
            count: format!(
                "SELECT coalesce(sum(count), 0) FROM (SELECT count(*) {groups}) AS duplicates"
            ),
            finder: format!("SELECT {keys}, count(*) {groups}"),
        })
    }

    /// Returns the queries for the rows whose foreign key would refer to no row.
    fn orphans(&self, at: usize, reference: &Reference) -> Option<Violations> {
        let columns = mention_all(&reference.columns);
        let rows = self.future_rows(at, &columns, false)?;
        let rows_with_key = self.future_rows_with_key(at, &columns, false)?;
        let condition = self.lacks_parent(reference)?;
        Some(Violations {
            count: format!("SELECT count(*) FROM {rows} AS child WHERE {condition}"),
            finder: format!("SELECT * FROM {rows_with_key} AS child WHERE {condition}"),
        })
    }

    /// Returns the condition that the foreign key of the row `child` would refer to no row.
    fn lacks_parent(&self, reference: &Reference) -> Option<String> {
        let child_columns: Vec<_> =
            reference.columns.iter().map(|name| format!("child.{}", identifier(name))).collect();

        // A row needs a parent if all columns of the key have a value, or with `MATCH FULL` if any has.
        let least = if reference.match_full { 1 } else { child_columns.len() };
        let list = child_columns.join(", ");
        let needs_parent = format!("num_nonnulls({list}) >= {least}");

        let parents = match self.positions.get(&reference.parent) {
            // A new table is empty, so each of those rows is an orphan.
            Some(parent) if self.existing_table(*parent).is_none() => return Some(needs_parent),
            Some(parent) => {
                self.future_rows(*parent, &mention_all(&reference.references), false)?
            }
            None => reference.parent.to_string(),
        };
        let mut equalities = Vec::new();
        for (name, child_column) in reference.references.iter().zip(&child_columns) {
            equalities.push(format!("parent.{} = {child_column}", identifier(name)));
        }
        let equal = equalities.join(" AND ");
        Some(format!(
            "{needs_parent} AND NOT EXISTS (SELECT FROM {parents} AS parent WHERE {equal})"
        ))
    }
}
