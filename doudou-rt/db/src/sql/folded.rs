//! Builds a list that reads parents and counts in its own statement.
//!
//! A subquery selects the rows first. Otherwise a database would also look up the relations of the
//! rows that the offset skips, or that the sort discards.
//!
//! On MySQL the subquery returns only keys, because long texts would send it to the disk. That takes
//! a second look-up of each row. So the first rows in the order of the key, where nothing is skipped
//! or discarded, are read with a plain join.

use sea_query::{Expr, ExprTrait as _, JoinType, Query, QueryStatement, SelectStatement};

use super::builder::{Builder, Effect, Statement};
use super::cache::Outline;
use super::related::equal;
use super::scope::Scope;
use super::select::{Content, reading};
use super::tree::{Fold, Node, Projection, Right, Select, Term};
use crate::error::Result;
use crate::table::Type;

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
        match self.can.ordered_join_hint {
            Some(hint) if self.needs_no_subquery(select, folds) => self.joined(select, folds, hint),
            _ => self.nested(select, folds),
        }
    }

    /// Whether the subquery would save nothing.
    fn needs_no_subquery(&self, select: &Select, folds: &[Fold]) -> bool {
        let Select { rows, sorts, .. } = select;
        let layout = self.layout(rows.shape);
        let key = rows.shape.key();
        // A column whose form has a `view` is sorted by that expression, not in its index's order.
        let is_in_key_order = sorts.len() == key.len()
            && sorts.iter().zip(key).all(|(sort, &column)| {
                sort.term == Term::column(column)
                    && sort.path.is_empty()
                    && sort.descending == sorts[0].descending
                    && layout.forms[column].view.is_none()
            });

        // With another index, the server sorts whole rows, and a long one fails with "Out of sort
        // memory". It also reads the long values of the rows that a condition rejects. A part of a
        // key may have an index of its own.
        let mut columns = select.plain_columns().into_iter().flatten();
        let has_long_rows = columns.any(|column| is_long(&layout.columns[column].ty));
        let may_test = |column: usize| !has_long_rows || key == [column];
        let mut implied = rows.shape.tenant().into_iter().chain(rows.shape.deleted);

        select.offset == 0
            && is_in_key_order
            // An SQL view has no index of its own, so the server may have to sort its rows.
            && !rows.shape.table().is_view
            && folds.iter().all(|fold| self.is_lookup(fold))
            // `joined` doesn't compute formulas.
            && select.formulas.is_empty()
            && only_tests(&rows.node, &may_test)
            && implied.all(may_test)
    }

    /// Whether a parent is certain to be found in an index. Without a hash join, the server would
    /// otherwise scan the parents for each row, as when two texts differ in their charset.
    fn is_lookup(&self, fold: &Fold) -> bool {
        let Fold::Parent { relation, .. } = fold else { return true };
        let forms = &self.layout(relation.target).forms;
        let is_integer = |&column: &usize| matches!(forms[column].stored, Type::Integer { .. });
        !relation.target.table().is_view && relation.target_columns.iter().all(is_integer)
    }

    /// Joins the parents to the table itself.
    fn joined(&self, select: &Select, folds: &[Fold], hint: &str) -> Result<Statement> {
        let shape = select.rows.shape;
        let own = self.scope(shape, Some(ROW.into()));
        let mut query = Query::select();
        let mut columns = self.add_folds(&own, select, folds, &mut query)?.into_iter();
        let first = columns.next().expect("a list has a column");
        query.expr(Expr::cust_with_exprs(format!("{hint} ?"), [first])).exprs(columns);
        query.from_as(self.table_ref(shape), ROW).and_where_option(own.filter(&select.rows)?);
        for sort in &select.sorts {
            self.add_sort(&mut query, &own, own.sorted(sort.term, false)?, select, sort)?;
        }
        Ok(self.write_select(self.writer(), select, query).finish(shape))
    }

    /// Joins the parents to a subquery that selects the rows.
    fn nested(&self, select: &Select, folds: &[Fold]) -> Result<Statement> {
        let shape = select.rows.shape;
        let mut clauses = Query::select();
        let mut own = self.scope(shape, Some(LIST.into()));
        if !self.can.nests_wide_rows {
            // The subquery returns only keys, so the table is joined again for the other columns.
            let whole = self.scope(shape, Some(ROW.into()));
            let on = equal(whole.columns(shape.key()), own.columns(shape.key()));
            clauses.join_as(JoinType::InnerJoin, self.table_ref(shape), ROW, on);
            own = whole;
        }
        let columns =
            Query::select().exprs(self.add_folds(&own, select, folds, &mut clauses)?).take();
        for (at, sort) in select.sorts.iter().enumerate() {
            let value = Expr::col((LIST, sort_name(at)));
            self.add_sort(&mut clauses, &own, value, select, sort)?;
        }
        let writer = self.writer().query(&QueryStatement::Select(columns)).text(" FROM (");
        let listed = self.source(&self.listed(select, folds), Content::Listed)?;
        let writer = self.write_select(writer, select, listed);
        Ok(writer.text(") AS ").text(LIST).clauses(clauses).finish(shape))
    }

    /// Adds the joins of the parents to `query`. Returns all columns of the result.
    fn add_folds(
        &self,
        own: &Scope<'_>,
        select: &Select,
        folds: &[Fold],
        query: &mut SelectStatement,
    ) -> Result<Vec<Expr>> {
        let plain = select.plain_columns().into_iter().flatten();
        let mut columns: Vec<_> = plain.map(|column| own.output(column)).collect();
        // The related column is on the left, where SQLite looks first for a collation.
        for (at, fold) in folds.iter().enumerate() {
            match fold {
                Fold::Parent { relation, columns: wanted, with_deleted } => {
                    let alias = format!("doudou_parent{at}");
                    let parent = self.scope(relation.target, Some(alias.clone().into()));
                    let mut on = equal(
                        parent.columns(relation.target_columns),
                        own.columns(relation.columns),
                    );
                    if let Some(visible) = parent.visible_beside(own, *with_deleted)? {
                        on = on.and(visible);
                    }
                    query.join_as(JoinType::LeftJoin, self.table_ref(relation.target), alias, on);
                    columns.extend(wanted.iter().map(|&column| parent.output(column)));
                }
                Fold::Key(column) => columns.push(own.output(*column)),
                Fold::Count(relation, rows) => {
                    let (key, mut count) = own.related(*relation, rows)?;
                    count
                        .expr(Expr::cust("count(*)"))
                        .and_where(equal(key, own.columns(relation.columns)));
                    columns.push(count.into());
                }
            }
        }
        Ok(columns)
    }
}

/// Whether a value of this type can be so long that it is stored outside of its row.
fn is_long(ty: &Type) -> bool {
    match ty {
        Type::Text { length, .. } | Type::Binary { length, .. } => {
            length.is_none_or(|length| length > 255)
        }
        other => *other == Type::Json,
    }
}

/// Whether a condition only compares some columns with values.
///
/// The server makes an inner join of a subquery, and may then start from the other table. In raw
/// SQL, a join could make a name ambiguous.
fn only_tests(node: &Node, may_test: &impl Fn(usize) -> bool) -> bool {
    let is_value = |right: &Right| matches!(right, Right::Value(_) | Right::Now);
    match node {
        Node::Absent | Node::Constant(_) => true,
        Node::Compare(term, _, right) => may_test(term.column) && is_value(right),
        Node::In(term, values) => may_test(term.column) && values.iter().all(is_value),
        Node::IsNull(term, _) | Node::Matches(term, ..) => may_test(term.column),
        Node::Not(node) => only_tests(node, may_test),
        Node::List(_, nodes) => nodes.iter().all(|node| only_tests(node, may_test)),
        _ => false,
    }
}
