//! Builds the conditions on groups.

use sea_query::BinOper::{
    self, Equal, GreaterThan, GreaterThanOrEqual, NotEqual, SmallerThan, SmallerThanOrEqual,
};
use sea_query::{Expr, ExprTrait as _};

use super::coerce::{Purpose, coerce};
use super::condition::balanced;
use super::dialect::fill;
use super::scope::{Scope, invalid};
use super::tree::{Function, Node, Right, Term};
use crate::error::{Error, Result};
use crate::table::Type;

impl Scope<'_> {
    pub(super) fn having(&self, node: &Node) -> Result<Expr> {
        match node {
            Node::Compare(_, _, Right::Term(_) | Right::Formula(_)) => Err(Error::Unsupported(
                "an aggregate can be compared with a value or a query, but not a column".into(),
            )),
            Node::Compare(term, operator, right) => match term.function {
                Some(Function::Min | Function::Max) => self.extreme(*term, *operator, right),
                Some(Function::Raw) => self.compare(Term::column(term.column), *operator, right),
                _ => self.total(*term, *operator, right),
            },
            Node::List(operator, nodes) => {
                let parts = nodes.iter().map(|node| self.having(node));
                Ok(balanced(*operator, parts.collect::<Result<_>>()?))
            }
            Node::With(formula, node) => {
                self.computing(std::slice::from_ref(formula))?.having(node)
            }
            other => self.node(other),
        }
    }

    /// Compares a count, a sum or an average.
    fn total(&self, term: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        let Right::Value(value) = right else { return self.compare(term, operator, right) };
        let value = coerce(value.clone(), None, Purpose::Compare)
            .and_then(|value| self.dialect.encode(value, None, Purpose::Compare))
            .map_err(|reason| invalid(None, &reason))?;
        Ok(self.ordered(term)?.binary(operator, self.dialect.operand(value, &Type::DIGITS)))
    }

    /// Compares `min` or `max` by comparing each value, so that the rules of the column apply: the
    /// largest value is above a bound if any is, and below it if all are.
    fn extreme(&self, term: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        self.check_order(term)?;
        let column = Term::column(term.column);
        if self.members(column).is_some() {
            let message = "`min` and `max` of an enum go by its text, and cannot be compared";
            return Err(Error::Unsupported(message.into()));
        }
        let test = |operator| self.order_extreme(term, operator, right);
        Ok(match operator {
            Equal => test(GreaterThanOrEqual)?.and(test(SmallerThanOrEqual)?),
            NotEqual => test(GreaterThan)?.or(test(SmallerThan)?),
            _ => test(operator)?,
        })
    }

    /// Implements [`Self::extreme`] for `<`, `<=`, `>` and `>=`.
    fn order_extreme(&self, term: Term, operator: BinOper, right: &Right) -> Result<Expr> {
        let is_above = matches!(operator, GreaterThan | GreaterThanOrEqual);
        let is_one_value_enough =
            if term.function == Some(Function::Max) { is_above } else { !is_above };
        let template = if is_one_value_enough {
            "max(CASE (?) WHEN TRUE THEN 1 WHEN FALSE THEN 0 END) = 1"
        } else {
            "min(CASE (?) WHEN TRUE THEN 1 WHEN FALSE THEN 0 END) = 1"
        };
        Ok(fill(template, self.compare(Term::column(term.column), operator, right)?))
    }
}
