//! Renders sea-query statements as PostgreSQL's SQL.
//!
//! sea-query's own builder expects `$1` placeholders in templates. This one accepts the `?` that
//! all our dialects share, and the SQL writer numbers them.

use sea_query::{
    BinOper, EscapeBuilder, ExplainStatement, Expr, Oper, OperLeftAssocDecider, OrderExpr,
    PrecedenceDecider, QueryBuilder, Quote, QuotedBuilder, SelectInto, SqlWriter,
    SubQueryStatement, TableRefBuilder, Value,
};

pub(super) struct Syntax;

impl QueryBuilder for Syntax {
    fn prepare_value(&self, value: Value, sql: &mut impl SqlWriter) {
        sql.push_param(value, self);
    }

    /// Writes nothing, because the dialect's `sort` has already put `ASC` or `DESC` and the `NULLS`
    /// clause into the expression.
    fn prepare_order(&self, _: &OrderExpr, _: &mut impl SqlWriter) {}

    fn prepare_query_statement(&self, query: &SubQueryStatement, sql: &mut impl SqlWriter) {
        match query {
            SubQueryStatement::SelectStatement(query) => self.prepare_select_statement(query, sql),
            _ => unreachable!("the ORM nests only queries"),
        }
    }

    fn prepare_select_into(&self, _: &SelectInto, _: &mut impl SqlWriter) {
        unreachable!("the ORM builds no `SELECT INTO`");
    }

    fn prepare_explain_statement(&self, _: &ExplainStatement, _: &mut impl SqlWriter) {
        unreachable!("the ORM builds no `EXPLAIN`");
    }
}

impl QuotedBuilder for Syntax {
    fn quote(&self) -> Quote {
        Quote::new(b'"')
    }
}

impl EscapeBuilder for Syntax {}

impl TableRefBuilder for Syntax {}

impl PrecedenceDecider for Syntax {
    fn inner_expr_well_known_greater_precedence(&self, inner: &Expr, outer: &Oper) -> bool {
        match inner {
            Expr::Binary(_, operator, _) => {
                let is_logical =
                    |operator: &BinOper| matches!(operator, BinOper::And | BinOper::Or);
                !is_logical(operator)
                    && matches!(outer, Oper::BinOper(enclosing) if is_logical(enclosing))
            }
            Expr::Unary(..) | Expr::Custom(_) | Expr::CustomWithExpr(..) => false,
            _ => true,
        }
    }
}

impl OperLeftAssocDecider for Syntax {
    fn well_known_left_associative(&self, operator: &BinOper) -> bool {
        matches!(operator, BinOper::And | BinOper::Or)
    }
}
