//! Finds the row that a new one would meet in an index of expressions.

use doudou_schema::declared::IndexKey;
use sea_query::{Expr, ExprTrait as _, Query};

use super::builder::Builder;
use super::scope::Scope;
use super::tree::{Changes, Indexed, Node};
use crate::error::Result;
use crate::table::Shape;
use crate::value::Bound;

impl Builder {
    /// Returns the test for a computed part of an index, if `row` has all values that it needs.
    pub(crate) fn same_part(
        &self,
        shape: &'static Shape,
        key: &'static IndexKey,
        row: &Changes,
    ) -> Option<Node> {
        let (sql, column) = match key {
            IndexKey::Expression(sql) => (sql, None),
            IndexKey::Column(name) => {
                let at = shape.position(name)?;
                (&shape.columns()[at].generated.as_ref()?.expression, Some(at))
            }
        };
        let value = |at: usize| {
            let own = &shape.columns()[at];
            let is_null = own.nullable
                && !own.has_default()
                && own.generated.is_none()
                && row.get(at).is_none();
            Some((at, row.value(at).cloned().or(is_null.then_some(Bound::Null))?))
        };
        let values =
            self.scope(shape, None).named_in(sql).into_iter().map(value).collect::<Option<_>>()?;
        Some(Node::Indexed(Box::new(Indexed { sql, column, values })))
    }
}

impl Scope<'_> {
    pub(super) fn declared(&self, sql: &str) -> Expr {
        Expr::cust(format!("({}\n)", self.dialect.declared(self.shape.table(), sql)))
    }

    pub(super) fn indexed(&self, part: &Indexed) -> Result<Expr> {
        // A union with the empty table gives the values the types and collations of their columns.
        let mut empty = Query::select();
        let mut given = vec![Expr::cust("1")];
        empty.expr(Expr::cust("1"));
        for (at, value) in &part.values {
            empty.column(self.shape.columns()[*at].name.as_str());
            given.push(match value {
                Bound::Null => Expr::cust("NULL"),
                value => self
                    .dialect
                    .operand(self.store(*at, value.clone())?, &self.layout.forms[*at].stored),
            });
        }
        empty.from(self.builder.table_ref(self.shape)).and_where(Expr::Constant(false.into()));
        let marks = vec!["?"; given.len()].join(", ");
        let template = format!(
            "(SELECT ? FROM (SELECT * FROM ? AS doudou_types UNION ALL SELECT {marks}) AS doudou_new)"
        );
        let parts = [self.declared(part.sql), empty.into()].into_iter().chain(given);
        let own = part.column.map_or_else(|| self.declared(part.sql), |at| self.column(at));
        Ok(own.eq(Expr::cust_with_exprs(template, parts)))
    }
}
