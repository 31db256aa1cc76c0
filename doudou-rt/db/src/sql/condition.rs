//! Builds conditions.

use sea_query::BinOper::{
    self, Equal, GreaterThan, GreaterThanOrEqual, NotEqual, SmallerThanOrEqual,
};
use sea_query::{Expr, ExprTrait as _, Query};

use super::coerce::Purpose;
use super::dialect::Equality;
use super::scope::{Scope, invalid};
use super::tree::{Node, Relation, Right, Rows, Term};
use crate::error::Result;
use crate::value::Bound;

/// Joins expressions in a balanced tree: databases limit the depth, and so does the stack.
fn balanced(operator: BinOper, mut parts: Vec<Expr>) -> Expr {
    if parts.len() > 8 {
        let right = parts.split_off(parts.len() / 2);
        return balanced(operator, parts).binary(operator, balanced(operator, right));
    }
    let joined = parts.into_iter().reduce(|left, right| left.binary(operator, right));
    joined.unwrap_or(Expr::Constant(false.into()))
}

impl Scope<'_> {
    fn right(&self, left: Term, right: &Right) -> Result<Expr> {
        match right {
            Right::Value(value) => self.argument(left, value.clone()),
            Right::Term(term) => self.term(*term),
            Right::Now => (self.dialect.now(self.compared(left), Purpose::Compare))
                .map_err(|reason| invalid(None, &reason)),
        }
    }

    pub(super) fn equality(&self, term: Term) -> Equality {
        term.function.map_or(self.forms[term.column].equality, |_| Equality::Operator)
    }

    fn members(&self, term: Term) -> Option<Vec<&str>> {
        self.definitions[term.column].members().filter(|_| term.function.is_none())
    }

    fn compare(&self, left: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        if !matches!(operator, Equal | NotEqual) {
            return self.compare_order(left, operator, right);
        }
        let equal = match (self.equality(left), right) {
            (Equality::Flag, Right::Value(Bound::Integer(flag))) => {
                let operator = if (*flag == 0) == (operator == Equal) { Equal } else { NotEqual };
                return Ok(self.column(left.column).binary(operator, Expr::Constant(0.into())));
            }
            (Equality::AnyOf(spellings), Right::Value(value)) => {
                self.column(left.column).is_in(spellings(value))
            }
            (Equality::Template(template), _) => {
                Expr::cust_with_exprs(template, [self.term(left)?, self.right(left, right)?])
            }
            (_, Right::Term(right)) if self.members(left).is_none() => {
                return Ok(self.comparable(left)?.binary(operator, self.comparable(*right)?));
            }
            _ => return Ok(self.term(left)?.binary(operator, self.right(left, right)?)),
        };
        Ok(if operator == Equal { equal } else { equal.not() })
    }

    fn compare_order(&self, left: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        self.check_order(left)?;
        Ok(match (right, self.members(left)) {
            (Right::Term(right), own) if own == self.members(*right) => {
                self.comparable(left)?.binary(operator, self.comparable(*right)?)
            }
            // A list of members can use an index, which their positions cannot.
            (Right::Value(Bound::Text(text)), Some(members)) => {
                let is_included = matches!(operator, GreaterThan | SmallerThanOrEqual);
                let position = members.iter().position(|member| member == text);
                let earlier = &members[..position.map_or(0, |at| at + usize::from(is_included))];
                let earlier = earlier.iter().map(|member| self.argument(left, (*member).into()));
                let (earlier, view) = (earlier.collect::<Result<Vec<_>>>()?, self.term(left)?);
                match (matches!(operator, GreaterThan | GreaterThanOrEqual), earlier.is_empty()) {
                    (true, false) => view.is_not_in(earlier),
                    (false, false) => view.is_in(earlier),
                    // Unlike a constant, these are `NULL` for `NULL`.
                    (true, true) => view.clone().eq(view),
                    (false, true) => view.clone().ne(view),
                }
            }
            (_, Some(_)) => self.term(left)?.binary(operator, self.right(left, right)?),
            (_, None) => self.ordered(left)?.binary(operator, self.right(left, right)?),
        })
    }

    /// Returns a term in a form that can be compared with one of another column.
    fn comparable(&self, term: Term) -> Result<Expr> {
        let value = self.ordered(term)?;
        Ok(self.compared(term).into_iter().fold(value, |it, ty| self.dialect.comparable(it, ty)))
    }

    fn is_in(&self, term: Term, values: &[Right]) -> Result<Expr> {
        let has_columns = values.iter().any(|value| matches!(value, Right::Term(_)));
        if values.is_empty() || has_columns || matches!(self.equality(term), Equality::Template(_))
        {
            let equal = values.iter().map(|value| self.compare(term, Equal, value));
            return Ok(balanced(BinOper::Or, equal.collect::<Result<_>>()?));
        }
        let values = values.iter().map(|value| self.right(term, value));
        Ok(self.term(term)?.is_in(values.collect::<Result<Vec<_>>>()?))
    }

    fn has(&self, relation: Relation, rows: &Rows) -> Result<Expr> {
        let table = self.builder.table(rows.shape);
        let target = self.builder.scope(rows.shape, Some(table.clone().into()));
        let key = target.column(relation.target_column);
        let mut keys = Query::select();
        keys.expr_as(key.clone(), "k").from(table).and_where(key.is_not_null());
        keys.and_where_option(target.filter(rows)?);
        if std::ptr::eq(rows.shape, self.shape) {
            // Some servers change a table that a subquery reads only if that is materialized.
            keys = Query::select().column("k").from_subquery(keys.distinct().take(), "t").take();
        }
        // The null tests make `not()` match the rows without a reference.
        let column = self.column(relation.column);
        Ok(column.clone().is_not_null().and(column.in_subquery(keys)))
    }

    /// Returns a term without the view of its column, for tests that need no conversion.
    fn bare(&self, term: Term) -> Result<Expr> {
        if term.function.is_none() { Ok(self.column(term.column)) } else { self.term(term) }
    }

    pub(super) fn node(&self, node: &Node) -> Result<Expr> {
        Ok(match node {
            Node::Absent => Expr::Constant(true.into()),
            Node::Constant(value) => Expr::Constant((*value).into()),
            Node::Compare(left, operator, right) => self.compare(*left, *operator, right)?,
            Node::In(term, values) => self.is_in(*term, values)?,
            Node::IsNull(term, true) => self.bare(*term)?.is_null(),
            Node::IsNull(term, false) => self.bare(*term)?.is_not_null(),
            Node::Matches(term, pattern, text) => {
                self.dialect.matches(self.bare(*term)?, *pattern, text)
            }
            Node::Raw(sql, values) => {
                self.dialect.condition(sql, values, &self.builder.table(self.shape))?
            }
            Node::Has(relation, rows) => self.has(*relation, rows)?,
            Node::Not(node) => self.node(node)?.not(),
            Node::List(operator, nodes) => balanced(
                *operator,
                nodes.iter().map(|node| self.node(node)).collect::<Result<_>>()?,
            ),
        })
    }

    /// Returns the condition that excludes soft-deleted rows, if the table can have any.
    pub(super) fn not_deleted(&self) -> Option<Expr> {
        let column = self.shape.deleted?;
        Some(match (self.definitions[column].is_nullable, self.forms[column].is_foreign) {
            (true, _) => self.column(column).is_null(),
            (false, true) => self.view(column).eq(Expr::Constant(0.into())),
            (false, false) => self.column(column).eq(Expr::Constant(0.into())),
        })
    }

    /// Returns the `WHERE` condition; `None` matches all rows.
    pub(super) fn filter(&self, rows: &Rows) -> Result<Option<Expr>> {
        let own = match &rows.node {
            Node::Absent | Node::Constant(true) => None,
            node => Some(self.node(node)?),
        };
        Ok(own
            .into_iter()
            .chain(self.not_deleted().filter(|_| !rows.with_deleted))
            .reduce(Expr::and))
    }
}

/// Returns `value LIKE pattern`, for a pattern in which a backslash escapes.
pub(crate) fn like(value: Expr, pattern: &str, ignore_case: bool) -> Expr {
    // `!` escapes instead, since the meaning of a backslash can depend on the server's settings.
    let mut rewritten = String::with_capacity(pattern.len());
    let mut letters = pattern.chars();
    while let Some(first) = letters.next() {
        let letter = if first == '\\' { letters.next().unwrap_or(first) } else { first };
        if letter == '!' || first == '\\' && matches!(letter, '%' | '_') {
            rewritten.push('!');
        }
        rewritten.push(letter);
    }
    let sql = if ignore_case { "lower(?) LIKE lower(?) ESCAPE '!'" } else { "? LIKE ? ESCAPE '!'" };
    Expr::cust_with_exprs(sql, [value, rewritten.into()])
}
