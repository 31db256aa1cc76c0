//! Counts the rows that block a change or lose values through it.
//!
//! All counts run before the first statement, so they read each table through a subquery that shows
//! its columns as the plan will leave them.

use std::collections::BTreeSet;

use super::Diff;
use crate::plan::{AtStake, Cause, Change, Refusal, Risk, wording};
use crate::postgres::expression;
use crate::postgres::model::{Check, Index, Name, Reference, Table, write};
use crate::postgres::names::identifier;

const FAILING: &str = "rows that fail the check";
const ORPHANS: &str = "rows that refer to no row";

/// Returns a query for the number of rows of an existing table that meet a condition.
pub(super) fn count_where(table: &Table, condition: &str) -> String {
    format!("SELECT count(*) FROM {} WHERE {condition}", table.stored)
}

impl Diff<'_> {
    pub(super) fn has_rows(&mut self, table: &Table) -> bool {
        match self.facts.ask(&format!("SELECT FROM {} LIMIT 1", table.stored)) {
            Some(Ok(rows)) => !rows.is_empty(),
            _ => true,
        }
    }

    /// Whether keys are built and validated after the first transaction, without blocking.
    pub(super) fn is_online(&mut self, at: usize) -> bool {
        let (new, Some(old)) = self.pair(at) else { return false };
        let parent = self.parents(at).next().filter(|_| new.bound.is_some());
        !self.states[at].is_locked
            && match parent {
                Some(parent) => self.is_online(parent),
                None => self.has_rows(old),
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
        let rows = match self.facts.count(&query) {
            Ok(rows) => {
                remark.extend(self.facts.example(&query).as_deref().map(wording::example));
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
        AtStake { query, cause, rows, remark }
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
        let stake = query.map(|query| self.count_rows(&self.wanted_table(at).name, query, what));
        match stake.filter(|stake| stake.rows.is_some()) {
            Some(stake) => Change { risk: Risk::MayFail, at_stake: Some(stake), ..change },
            None => change,
        }
    }

    /// Like [`with_violations`](Self::with_violations), for a rule on these columns. A rule that
    /// can't be counted joins the first transaction, so that its failure leaves nothing changed.
    fn broken(
        &mut self,
        at: usize,
        change: Change,
        (query, columns): (Option<String>, &[String]),
        what: &str,
    ) -> Change {
        let (new, Some(old)) = self.pair(at) else { return change };
        // With text in place of an enum, the query may be invalid.
        let query = query.filter(|query| {
            self.unsettled_enums.is_empty()
                || !matches!(self.facts.ask(&format!("EXPLAIN {query}")), Some(Err(_)))
        });
        self.states[at].is_locked |= query.is_none();
        let added = columns
            .iter()
            .find(|column| new.column(column).is_some() && old.column(column).is_none());
        let what = added.map_or(what.into(), |column| Cause::after_adding(what, column));
        self.with_violations(at, change, query, what)
    }

    /// Adds the rows that fail a check to its change.
    pub(super) fn with_failing(&mut self, at: usize, change: Change, check: &Check) -> Change {
        let columns = expression::columns(&check.condition.text);
        self.broken(at, change, (self.failing_check(at, check), &columns), FAILING)
    }

    /// Adds the duplicates of a unique index to its change.
    pub(super) fn with_duplicates(&mut self, at: usize, change: Change, index: &Index) -> Change {
        let keys = index.shape.parts.iter().map(|part| write::key(&part.key));
        let columns = expression::columns(&keys.collect::<Vec<_>>().join(", "));
        self.broken(
            at,
            change,
            (self.duplicates(at, index), &columns),
            "rows with a duplicate value",
        )
    }

    /// Adds the rows without a parent to the change of a foreign key.
    pub(super) fn with_orphans(
        &mut self,
        at: usize,
        change: Change,
        reference: &Reference,
    ) -> Change {
        self.broken(at, change, (self.orphans(at, reference), &reference.columns), ORPHANS)
    }

    /// Returns a subquery with the future values of the columns that `sql` uses. Returns `None` if
    /// the table is new or a value is unknown.
    fn future(&self, at: usize, sql: &str, with_children: bool) -> Option<String> {
        let (new, old) = self.pair(at);
        let mut values = Vec::new();
        let old = old?;
        let names: BTreeSet<_> = expression::columns(sql).into_iter().collect();
        for column in names.iter().filter_map(|name| new.column(name)) {
            let mut value = match self.states[at].values.get(&column.name) {
                Some(value) => {
                    format!("({}){}", value.as_ref()?, write::collate(column.collation.as_ref()))
                }
                None => identifier(&old.column(&column.name)?.stored),
            };
            // The labels of a future type can be compared as text, but not ordered.
            if column
                .ty
                .enumeration
                .as_ref()
                .is_some_and(|name| self.unsettled_enums.contains(name))
            {
                let sql = sql.replace("<>", "").to_lowercase();
                if ["<", ">", "between", "least", "greatest"]
                    .iter()
                    .any(|operator| sql.contains(operator))
                {
                    return None;
                }
                let text = if column.ty.is_array() { "::text[]" } else { "::text" };
                value = value.replace(&format!("::{}", column.ty.sql), text) + text;
            }
            values.push(format!("{value} AS {}", identifier(&column.name)));
        }
        let only = if with_children || old.partition_key.is_some() { "" } else { "ONLY " };
        Some(format!("(SELECT {} FROM {only}{})", values.join(", "), old.stored))
    }

    fn failing_check(&self, at: usize, check: &Check) -> Option<String> {
        let rows = self.future(at, &check.condition.text, !check.no_inherit)?;
        let alias = identifier(&self.wanted_table(at).name.name);
        Some(format!("SELECT count(*) FROM {rows} AS {alias} WHERE NOT ({})", check.condition))
    }

    fn duplicates(&self, at: usize, index: &Index) -> Option<String> {
        let shape = &index.shape;
        let keys = shape
            .parts
            .iter()
            .map(|part| write::key(&part.key) + &write::collate(part.collation.as_ref()));
        let keys: Vec<_> = keys.collect();
        let filled = keys.iter().filter(|_| !shape.nulls_not_distinct);
        let conditions = (shape.condition.iter().map(|condition| format!("({condition})")))
            .chain(filled.map(|key| format!("{key} IS NOT NULL")));
        let condition = conditions.reduce(|all, one| format!("{all} AND {one}"));
        let keys = keys.join(", ");
        let condition = condition.unwrap_or("true".into());
        let rows = self.future(at, &format!("{keys}, {condition}"), false)?;
        let alias = identifier(&self.wanted_table(at).name.name);
        Some(format!(
            "SELECT coalesce(sum(count), 0) FROM (SELECT count(*) FROM {rows} AS {alias} \
             WHERE {condition} GROUP BY {keys} HAVING count(*) > 1) AS duplicates"
        ))
    }

    fn orphans(&self, at: usize, reference: &Reference) -> Option<String> {
        let quoted =
            |names: &[String]| names.iter().map(|name| identifier(name) + ", ").collect::<String>();
        let rows = self.future(at, &quoted(&reference.columns), false)?;
        let own: Vec<_> =
            reference.columns.iter().map(|name| format!("child.{}", identifier(name))).collect();
        let least = if reference.match_full { 1 } else { own.len() };
        let list = own.join(", ");
        let query =
            format!("SELECT count(*) FROM {rows} AS child WHERE num_nonnulls({list}) >= {least}");
        let parents = match self.positions.get(&reference.parent) {
            Some(parent) if self.existing_table(*parent).is_none() => return Some(query),
            Some(parent) => self.future(*parent, &quoted(&reference.references), false)?,
            None => reference.parent.to_string(),
        };
        let pairs = reference.references.iter().zip(&own);
        let equal = pairs.map(|(name, own)| format!("parent.{} = {own}", identifier(name)));
        let equal = equal.collect::<Vec<_>>().join(" AND ");
        Some(format!("{query} AND NOT EXISTS (SELECT FROM {parents} AS parent WHERE {equal})"))
    }
}
