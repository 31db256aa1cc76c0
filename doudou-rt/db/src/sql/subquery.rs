//! Builds the conditions that contain a query.

use sea_query::{BinOper, Expr, ExprTrait as _, Query, SelectStatement};

use super::builder::Builder;
use super::condition::balanced;
use super::dialect::fill;
use super::related::{equal, expose, names};
use super::scope::Scope;
use super::select::{Content, Window, window};
use super::tree::{Function, Node, Projection, Relation, Rows, Select, Sort, Term};
use crate::error::{Error, Result};

impl Builder {
    /// Returns a subquery with its lock, if [subqueries take one](Self::locks_subqueries).
    fn locking(&self, mut query: SelectStatement) -> SelectStatement {
        if self.locks_subqueries {
            query.lock_shared();
        }
        query
    }
}

impl Scope<'_> {
    /// Tests whether a related row is among `rows`. The result is never `NULL`.
    pub(super) fn has(&self, relation: Relation, rows: &Rows) -> Result<Expr> {
        let relation = self.builder.exact(self.shape, relation);
        let (target_columns, mut keys) = self.related(relation, rows)?;
        // A `NULL` on either side of `IN` could make its result `NULL`, so both sides exclude it.
        for column in &target_columns {
            keys.and_where(column.clone().is_not_null());
        }
        expose(&mut keys, target_columns, "k");

        let columns = self.columns(relation.columns);
        if rows.reads(self.shape) {
            keys = materialized(keys, columns.len());
        }
        let key = match &columns[..] {
            [only] => only.clone(),
            _ => Expr::tuple(columns.clone()),
        };
        let tests = columns.into_iter().map(Expr::is_not_null).chain([key.in_subquery(keys)]);
        Ok(balanced(BinOper::And, tests.collect()))
    }

    /// Returns the opposite of [`Self::has`], in a form that a planner can make an anti-join.
    pub(super) fn lacks(&self, relation: Relation, rows: &Rows) -> Result<Expr> {
        if rows.reads(self.shape) || self.builder.spans_shards(rows.shape) {
            return Ok(self.has(relation, rows)?.not());
        }
        let (key, mut query) = self.related(relation, rows)?;
        query.expr(Expr::cust("1")).and_where(equal(key, self.qualified(relation.columns)));
        Ok(Expr::exists(query).not())
    }

    /// Returns the target columns of a relation, and a query without columns on `rows`.
    pub(super) fn related(
        &self,
        relation: Relation,
        rows: &Rows,
    ) -> Result<(Vec<Expr>, SelectStatement)> {
        let target = self.builder.scope(rows.shape, Some(self.builder.table(rows.shape).into()));
        let mut query = Query::select();
        query.from(self.builder.table_ref(rows.shape)).and_where_option(target.filter(rows)?);
        Ok((target.columns(relation.target_columns), self.builder.locking(query)))
    }

    pub(super) fn in_query(&self, term: Term, select: &Select) -> Result<Expr> {
        let mut values = Query::select();
        values.column("k").from_subquery(self.subquery(select)?, "q");
        // One `NULL` would keep the negation from matching any row.
        values.and_where(Expr::col("k").is_not_null());
        if select.rows.reads(self.shape) {
            values = materialized(values, 1);
        }
        Ok(self.left_of(term, select)?.in_subquery(values))
    }

    /// Compares a term with the first value of a query.
    pub(super) fn compare_query(
        &self,
        term: Term,
        operator: BinOper,
        select: &Select,
    ) -> Result<Expr> {
        let first =
            Select { limit: Some(Ord::min(select.limit.unwrap_or(1), 1)), ..select.clone() };
        let value = Query::select().column("k").from_subquery(self.subquery(&first)?, "q").take();
        Ok(self.left_of(term, select)?.binary(operator, value))
    }

    /// Returns a term as the result of a subquery.
    pub(super) fn operand(&self, term: Term, is_grouped: bool) -> Result<Expr> {
        self.check_order(term)?;
        let value = self.comparable(term)?;
        // A server may not see that the position of an enum follows from the view of the groups.
        Ok(if is_grouped && self.members(term).is_some() { fill("min(?)", value) } else { value })
    }

    /// Returns a term in the form of [`Self::operand`] for a query.
    fn left_of(&self, term: Term, select: &Select) -> Result<Expr> {
        let is_computed =
            matches!(&select.projection, Projection::Terms(terms) if terms[0].function.is_some());
        if is_computed && self.members(term).is_some() {
            Err(Error::Unsupported(
                "an enum cannot be compared with `min` or `max`, which go by its text; sort the \
                 subquery instead"
                    .into(),
            ))
        } else {
            self.comparable(term)
        }
    }

    fn subquery(&self, select: &Select) -> Result<SelectStatement> {
        if select.for_update {
            let message = "a subquery cannot lock rows; run it first, in a transaction";
            return Err(Error::Unsupported(message.into()));
        }
        let sorted = extreme_as_sort(select);
        let select = sorted.as_ref().unwrap_or(select);
        let mut query = self.builder.source(select, Content::Operand)?;
        let Window { limit, offset } = window(select);
        if let Some(limit) = limit {
            query.limit(limit);
        }
        if let Some(offset) = offset {
            query.offset(offset);
        }
        Ok(self.builder.locking(query))
    }
}

/// Returns a query for `min` or `max` as one for the first value in an order. A server may compute
/// these functions in a type that the column cannot be compared with.
fn extreme_as_sort(select: &Select) -> Option<Select> {
    let Projection::Terms(terms) = &select.projection else { return None };
    let [Term { column, function: Some(function @ (Function::Min | Function::Max)) }] = terms[..]
    else {
        return None;
    };
    if select.having.is_some() || select.offset > 0 || select.limit == Some(0) {
        return None;
    }
    let term = Term::column(column);
    let descending = function == Function::Max;
    let filled = Rows::new(select.rows.shape, Node::IsNull(term, false));
    Some(Select {
        projection: Projection::Terms(vec![term]),
        formulas: select.formulas.clone(),
        sorts: vec![Sort::new(term, descending)],
        limit: Some(1),
        ..Select::new(select.rows.clone().combine(BinOper::And, filled))
    })
}

/// Some servers change a table that a subquery reads only if that is materialized.
fn materialized(mut keys: SelectStatement, width: usize) -> SelectStatement {
    Query::select().columns(names("k", width)).from_subquery(keys.distinct().take(), "t").take()
}
