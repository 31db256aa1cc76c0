//! Recognizes the queries whose cost doesn't grow with their table.

use doudou_model::declared::{Index, IndexKind};
use sea_query::BinOper;

use super::tree::{Node, Projection, Right, Select, Sort, Term};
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

    /// Returns the number of leading columns of an index that must each equal a value.
    fn fixed_columns(&self, index: &Index, tenant: Option<usize>) -> usize {
        let is_fixed = |column: &usize| {
            let is_other = |own, operator, _: &Bound| (own, operator) != (*column, BinOper::Equal);
            tenant == Some(*column) || !self.rows.node.only_compares(&is_other)
        };
        let columns = index.columns().filter_map(|name| self.rows.shape.position(name));
        columns.take_while(is_fixed).count()
    }

    fn fixes_key(&self, index: &Index, tenant: Option<usize>) -> bool {
        index.kind <= IndexKind::Unique && self.fixed_columns(index, tenant) == index.parts.len()
    }

    fn is_page_of(&self, index: &Index, tenant: Option<usize>) -> bool {
        let shape = self.rows.shape;
        let node = &self.rows.node;
        let columns = || index.columns().filter_map(|name| shape.position(name));
        let fixed = self.fixed_columns(index, tenant);
        let Some(first) = self.sorts.first() else { return false };
        let mut rest = columns().zip(&index.parts).skip(fixed);
        let is_next = |sort: &Sort| {
            rest.next().is_some_and(|(column, part)| {
                sort.term == Term::column(column)
                    && !self.is_nullable(column)
                    && (sort.descending == part.descending)
                        == (first.descending == index.parts[fixed].descending)
            })
        };
        // Any other condition could skip any number of rows.
        let is_in_prefix = |column| columns().take(fixed).any(|own| own == column);
        let narrows = |column, operator, _: &Bound| {
            operator != BinOper::NotEqual && (column == first.term.column || is_in_prefix(column))
        };
        self.limit.is_some_and(|limit| limit.saturating_add(self.offset) <= MAX_ROWS)
            && index.kind <= IndexKind::default()
            && index.method.as_ref().is_none_or(|method| method.eq_ignore_ascii_case("btree"))
            && self.sorts.iter().all(is_next)
            && node.only_compares(&narrows)
            && tenant.is_none_or(is_in_prefix)
            && (shape.deleted.is_none() || self.rows.with_deleted)
    }
}
