//! Builds a list that reads parents and counts in its own statement.
//!
//! A subquery selects the rows first. Otherwise a database would also look up the relations of the
//! rows that the offset skips, or that the sort discards.
//!
//! On MySQL the subquery returns only keys, because long texts would send it to the disk.

use sea_query::{Expr, ExprTrait as _, JoinType, Query, QueryStatement};

use super::builder::{Builder, Statement};
use super::cache::Outline;
use super::related::equal;
use super::select::{Content, reading};
use super::tree::{Fold, Select};
use crate::error::Result;
use crate::table::Shape;

const LIST: &str = "doudou_list";
const ROW: &str = "doudou_row";

/// Returns the name under which the subquery returns the sort key at a position.
pub(super) fn sort_name(at: usize) -> String {
    format!("doudou_sort{at}")
}

impl Builder {
    /// Selects whole rows, each followed by the columns of `folds`. The table must have a key.
    pub(crate) fn folded(&self, select: &Select, folds: &[Fold]) -> Result<Statement> {
        self.cached(Outline::folded(self, select, folds), || self.build_folded(select, folds))
            .map(|statement| reading(statement, select))
    }

    /// Returns the columns that the subquery returns.
    pub(super) fn listed_columns(&self, shape: &Shape) -> Vec<usize> {
        if self.can.nests_wide_rows {
            (0..shape.columns().len()).collect()
        } else {
            shape.key().to_vec()
        }
    }

    fn build_folded(&self, select: &Select, folds: &[Fold]) -> Result<Statement> {
        let shape = select.rows.shape;
        let (mut columns, mut clauses) = (Query::select(), Query::select());
        let mut own = self.scope(shape, Some(LIST.into()));
        if !self.can.nests_wide_rows {
            let whole = self.scope(shape, Some(ROW.into()));
            let on = equal(whole.columns(shape.key()), own.columns(shape.key()));
            clauses.join_as(JoinType::InnerJoin, self.table_ref(shape), ROW, on);
            own = whole;
        }
        columns.exprs(own.row());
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
                    columns.exprs(wanted.iter().map(|&column| parent.read(column)));
                }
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
        let writer = self.write_select(writer, select, self.source(select, Content::Listed)?);
        Ok(writer.text(") AS ").text(LIST).clauses(clauses).finish(shape))
    }
}
