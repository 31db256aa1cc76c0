//! Finds the row that a new one would meet in an index of expressions.

use doudou_model::declared::{Index, IndexKey};
use sea_query::{Expr, ExprTrait as _, Query};

use super::builder::Builder;
use super::scope::Scope;
use super::tree::{Changes, Indexed, Node};
use crate::error::Result;
use crate::table::{Shape, Type};
use crate::value::Bound;

impl Builder {
    /// Returns the test for a computed part of an index, if `row` has all values that it needs.
    pub(crate) fn same_part(
        &self,
        shape: &'static Shape,
        (index, key): (&Index, &'static IndexKey),
        row: &Changes,
    ) -> Option<Node> {
        let (sql, column) = match key {
            IndexKey::Expression(sql) => (sql, None),
            IndexKey::Column(name) => {
                let at = shape.position(name)?;
                (&shape.columns()[at].generated.as_ref()?.expression, Some(at))
            }
        };
        let inputs = self.scope(shape, None).named_in(sql);
        let mut values = Vec::with_capacity(inputs.len());
        for at in inputs {
            values.push((at, inserted_value(shape, row, at)?));
        }
        Some(Node::Indexed(Box::new(Indexed {
            sql,
            column,
            values,
            matches_null: index.nulls_not_distinct,
        })))
    }
}

/// Returns the value that a new row gets in a column, or `None` if the database decides it.
fn inserted_value(shape: &Shape, row: &Changes, at: usize) -> Option<Bound> {
    if row.get(at).is_some() {
        return row.value(at).cloned();
    }
    let column = &shape.columns()[at];
    let defaults_to_null = column.nullable && !column.has_default() && column.generated.is_none();
    if defaults_to_null { Some(Bound::Null) } else { None }
}

impl Scope<'_> {
    /// Returns the SQL of an attribute in parentheses.
    pub(super) fn declared(&self, sql: &str) -> Expr {
        Expr::cust(format!("({}\n)", self.dialect.declared(self.shape.table(), sql)))
    }

    /// Tests whether a computed part of an index has the value that it would have in a new row.
    pub(super) fn indexed(&self, part: &Indexed) -> Result<Expr> {
        // A union with the empty table gives the values the types and collations of their columns.
        let mut empty = Query::select();
        let mut given = vec![Expr::cust("1")];
        empty.expr(Expr::cust("1"));
        for (at, value) in &part.values {
            let column = &self.shape.columns()[*at];
            let ty = &self.layout.forms[*at].stored;
            let argument = self.dialect.operand(self.store(*at, value.clone())?, ty);
            empty.column(column.name.as_str());
            given.push(match (value, ty) {
                (Bound::Null, _) => Expr::cust("NULL"),
                (_, Type::Text { .. } | Type::Enum(_)) => {
                    self.dialect.in_charset(argument, self.shape.table(), column)
                }
                _ => argument,
            });
        }
        empty.from(self.builder.table_ref(self.shape)).and_where(Expr::Constant(false.into()));

        let marks = vec!["?"; given.len()].join(", ");
        let template = format!(
            "(SELECT ? FROM (SELECT * FROM ? AS doudou_types UNION ALL SELECT {marks}) AS doudou_new)"
        );
        let expression = self.declared(part.sql);
        let (existing, new) = match part.column {
            Some(at) => {
                (self.column(at), self.dialect.fit(expression, &self.layout.forms[at].stored))
            }
            None => (expression.clone(), expression),
        };
        let new = Expr::cust_with_exprs(template, [new, empty.into()].into_iter().chain(given));

        let equal = existing.clone().eq(new.clone());
        Ok(if part.matches_null { equal.or(existing.is_null().and(new.is_null())) } else { equal })
    }
}
