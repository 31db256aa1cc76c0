//! Builds a list that reads parents and counts in its own statement.
//!
//! A subquery selects the rows first. Otherwise a database would also look up the relations of the
//! rows that the offset skips, or that the sort discards.
//!
//! On MySQL the subquery returns only keys, because long texts would send it to the disk.

use sea_query::{Expr, ExprTrait as _, JoinType, Query, QueryStatement};

use super::builder::{Builder, Effect, Statement};
use super::cache::Outline;
use super::related::equal;
use super::select::{Content, reading};
use super::tree::{Fold, Projection, Select, Term};
use crate::error::Result;

const LIST: &str = "doudou_list";
const ROW: &str = "doudou_row";

/// Returns the name under which the subquery returns the sort key at a position.
pub(super) fn sort_name(at: usize) -> String {
    format!("doudou_sort{at}")
}

impl Builder {
    /// Selects plain columns, followed by those of `folds`. The table must have a key.
    pub(crate) fn folded(&self, select: &Select, folds: &[Fold]) -> Result<Statement> {
        let statement =
            self.cached(Outline::folded(self, select, folds), || self.build_folded(select, folds))?;
        if folds.iter().any(|fold| matches!(fold, Fold::Count(_, rows) if rows.node.may_call())) {
            return Ok(Statement { effect: Effect::Locking, ..statement });
        }
        Ok(reading(statement, select))
    }

    /// Returns the subquery, with the columns that the rest of the statement needs.
    fn listed(&self, select: &Select, folds: &[Fold]) -> Select {
        let shape = select.rows.shape;
        let mut columns = shape.key().to_vec();
        if self.can.nests_wide_rows {
            columns.extend(select.plain_columns().into_iter().flatten().chain(shape.tenant()));
            columns.extend(folds.iter().flat_map(|fold| match fold {
                Fold::Parent { relation, .. } | Fold::Count(relation, _) => relation.columns,
                Fold::Key(column) => std::slice::from_ref(column),
            }));
            columns.sort_unstable();
            columns.dedup();
        }
        let projection = Projection::Terms(columns.into_iter().map(Term::column).collect());
        Select { projection, ..select.clone() }
    }

    fn build_folded(&self, select: &Select, folds: &[Fold]) -> Result<Statement> {
        let shape = select.rows.shape;
        let mut columns = Query::select();
        let mut clauses = Query::select();
        let mut own = self.scope(shape, Some(LIST.into()));
        if !self.can.nests_wide_rows {
            let whole = self.scope(shape, Some(ROW.into()));
            let on = equal(whole.columns(shape.key()), own.columns(shape.key()));
            clauses.join_as(JoinType::InnerJoin, self.table_ref(shape), ROW, on);
            own = whole;
        }
        columns
            .exprs(select.plain_columns().into_iter().flatten().map(|column| own.output(column)));
        // The related column is on the left, where SQLite looks first for a collation.
        for (at, fold) in folds.iter().enumerate() {
            match fold {
                Fold::Parent { relation, columns: wanted, with_deleted } => {
                    let alias = format!("doudou_parent{at}");
                    let parent = self.scope(relation.target, Some(alias.clone().into()));
                    let on = equal(
                        parent.columns(relation.target_columns),
                        own.columns(relation.columns),
                    );
                    let on =
                        parent.visible_beside(&own, *with_deleted)?.into_iter().fold(on, Expr::and);
                    clauses.join_as(JoinType::LeftJoin, self.table_ref(relation.target), alias, on);
                    columns.exprs(wanted.iter().map(|&column| parent.output(column)));
                }
                Fold::Key(column) => _ = columns.expr(own.output(*column)),
                Fold::Count(relation, rows) => {
                    let (key, mut count) = own.related(*relation, rows)?;
                    count
                        .expr(Expr::cust("count(*)"))
                        .and_where(equal(key, own.columns(relation.columns)));
                    columns.expr(count);
                }
            }
        }
        for (at, sort) in select.sorts.iter().enumerate() {
            let value = Expr::col((LIST, sort_name(at)));
            self.add_sort(&mut clauses, (&own, value), select, sort)?;
        }
        let writer = self.writer().query(&QueryStatement::Select(columns)).text(" FROM (");
        let listed = self.source(&self.listed(select, folds), Content::Listed)?;
        let writer = self.write_select(writer, select, listed);
        Ok(writer.text(") AS ").text(LIST).clauses(clauses).finish(shape))
    }
}
