//! Recognizes the queries whose cost doesn't grow with their table.

use doudou_model::declared::{Index, IndexKind};
use sea_query::BinOper;

use super::tree::{Node, Projection, Right, Select, Term};
use crate::value::Bound;

/// The largest bounded page. A cursor's page of 100 rows reads one more.
const MAX_ROWS: u64 = 101;

impl Node {
    /// Returns whether it only compares columns with values, and each comparison passes a test.
    pub(super) fn only_compares(&self, test: &impl Fn(usize, BinOper, &Bound) -> bool) -> bool {
        match self {
            Self::Absent | Self::Constant(true) => true,
            Self::Compare(Term { column, function: None }, operator, Right::Value(value)) => {
                test(*column, *operator, value)
            }
            Self::List(BinOper::And, nodes) => nodes.iter().all(|node| node.only_compares(test)),
            _ => false,
        }
    }
}

impl Select {
    /// Returns whether it reads one row by a unique key, or a short page straight from an index.
    /// `tenant` is the column that its handle compares.
    pub(crate) fn is_bounded(&self, tenant: Option<usize>) -> bool {
        let is_bounded_by = |index| self.fixes_key(index, tenant) || self.is_page_of(index, tenant);
        self.is_simple() && self.plain_indexes().any(is_bounded_by)
    }

    /// Returns the unique index by which it reads one row.
    pub(super) fn unique_key(&self, tenant: Option<usize>) -> Option<&'static Index> {
        self.plain_indexes().find(|index| self.is_simple() && self.fixes_key(index, tenant))
    }

    /// Returns whether it reads the rows of one table, and only compares their columns with values.
    fn is_simple(&self) -> bool {
        !self.rows.shape.table().is_view
            && matches!(self.projection, Projection::Row | Projection::Terms(_))
            && self.groups().is_none()
            && self.owners.is_none()
            && self.sorts.iter().all(|sort| sort.path.is_empty())
            && self.rows.node.only_compares(&|_, _, _| true)
    }

    /// Returns the table's indexes that cover all rows, and have no expression.
    fn plain_indexes(&self) -> impl Iterator<Item = &'static Index> {
        let indexes = self.rows.shape.indexes();
        indexes.filter(|index| {
            index.condition.is_none() && index.columns().count() == index.parts.len()
        })
    }

    /// Returns the positions of an index's columns in the table.
    fn positions(&self, index: &Index) -> impl Iterator<Item = usize> {
        index.columns().filter_map(|name| self.rows.shape.position(name))
    }

    /// Returns whether the condition compares a column with a value by `=`. The query must be
    /// [simple](Self::is_simple).
    fn has_equality_on(&self, column: usize) -> bool {
        let is_other_test =
            |tested, operator, _: &Bound| tested != column || operator != BinOper::Equal;
        !self.rows.node.only_compares(&is_other_test)
    }

    /// Returns the number of leading columns of an index that must each equal a value.
    fn fixed_columns(&self, index: &Index, tenant: Option<usize>) -> usize {
        let is_fixed = |column: &usize| tenant == Some(*column) || self.has_equality_on(*column);
        self.positions(index).take_while(is_fixed).count()
    }

    /// Returns whether an index is unique, and each of its columns must equal a value.
    fn fixes_key(&self, index: &Index, tenant: Option<usize>) -> bool {
        index.kind <= IndexKind::Unique && self.fixed_columns(index, tenant) == index.parts.len()
    }

    /// Returns whether it reads a short run of adjacent entries of an index.
    fn is_page_of(&self, index: &Index, tenant: Option<usize>) -> bool {
        let Some(first_sort) = self.sorts.first() else { return false };
        let is_short =
            self.limit.is_some_and(|limit| limit.saturating_add(self.offset) <= MAX_ROWS);
        let is_btree = index.kind <= IndexKind::Plain
            && index.method.as_ref().is_none_or(|method| method.eq_ignore_ascii_case("btree"));
        let skips_deleted = self.rows.shape.deleted.is_some() && !self.rows.with_deleted;
        if !is_short || !is_btree || skips_deleted {
            return false;
        }

        let fixed = self.fixed_columns(index, tenant);
        let is_in_prefix =
            |column: usize| self.positions(index).take(fixed).any(|indexed| indexed == column);
        // Any other condition could skip any number of rows.
        let narrows = |column, operator, _: &Bound| {
            operator != BinOper::NotEqual
                && (column == first_sort.term.column || is_in_prefix(column))
        };
        self.is_in_order_of(index, fixed)
            && self.rows.node.only_compares(&narrows)
            && tenant.is_none_or(is_in_prefix)
    }

    /// Returns whether the sort keys are the columns of an index that follow its first `fixed`.
    fn is_in_order_of(&self, index: &Index, fixed: usize) -> bool {
        let mut parts = self.positions(index).zip(&index.parts).skip(fixed);
        self.sorts.iter().all(|sort| {
            let Some((column, part)) = parts.next() else { return false };
            // An index can be read backwards, but only in all of its columns at once.
            let reads_forwards = self.sorts[0].descending == index.parts[fixed].descending;
            let has_same_direction = sort.descending == part.descending;
            sort.term == Term::column(column)
                && !self.is_nullable(column)
                && has_same_direction == reads_forwards
        })
    }
}
