//! Builds arithmetic that has the same result on every database.
//!
//! Operands are widened first, so that a column's own range or sign doesn't limit a result. A
//! database without exact decimals counts their smallest unit in integers.

use sea_query::BinOper::{Add, Div, Mul};
use sea_query::{BinOper, Expr, ExprTrait as _};

use super::coerce::{Purpose, coerce};
use super::decimal;
use super::dialect::{Form, fill};
use super::formula::{Computation, Formula};
use super::scope::{Scope, invalid};
use super::tree::Term;
use crate::error::{Error, Result};
use crate::table::{Column, Type};
use crate::value::Bound;

/// A number that has been multiplied by ten to the power of `scale`.
pub(crate) struct Scaled {
    pub(crate) value: Expr,
    pub(crate) scale: u8,
}

impl Scaled {
    pub(crate) fn plain(value: Expr) -> Self {
        Self { value, scale: 0 }
    }

    /// Returns the value at another scale, rounding halves away from zero.
    pub(crate) fn at(self, scale: u8) -> Expr {
        let factor = format!("1{}", "0".repeat(scale.abs_diff(self.scale).into()));
        match Ord::cmp(&scale, &self.scale) {
            std::cmp::Ordering::Equal => self.value,
            std::cmp::Ordering::Greater => fill(&format!("(? * {factor})"), self.value),
            std::cmp::Ordering::Less => {
                fill(&format!("((? + sign(?) * {factor} / 2) / {factor})"), self.value)
            }
        }
    }
}

impl Scope<'_> {
    /// Returns the result of arithmetic, and describes it as a column.
    pub(super) fn arithmetic(&self, formula: &Formula) -> Result<(Expr, Column, Form)> {
        let number = self.number(formula)?;
        let column = result_column(formula, number.scale);
        let form = self.dialect.own_form(&column);
        Ok((self.finish(number, &column, &form)?, column, form))
    }

    /// Returns the result of arithmetic as the new value of a column.
    pub(super) fn arithmetic_for(&self, formula: &Formula, at: usize) -> Result<Expr> {
        let column = &self.layout.columns[at];
        let form = &self.layout.forms[at];
        let fits = match (Type::of(formula.field.kind), &form.stored) {
            (Type::Integer { .. }, Type::Integer { .. }) => form.stored != Type::YEAR,
            (Type::Float { .. }, Type::Float { .. })
            | (Type::Numeric, Type::Decimal { .. } | Type::Numeric) => true,
            _ => false,
        };
        if !fits {
            return Err(Error::Unsupported(format!(
                "`{}` stores its numbers in another type than its field, so it cannot be set from \
                 arithmetic; use `increase` or `set`",
                column.name
            )));
        }
        let value = self.finish(self.number(formula)?, column, form)?;
        // The value is checked for its field before it is stored, so it must be rounded already.
        Ok(if self.layout.admits_unreadable(at) {
            self.dialect.fit(value, &form.stored)
        } else {
            value
        })
    }

    /// Returns a number in the form that a column stores.
    fn finish(&self, number: Scaled, column: &Column, form: &Form) -> Result<Expr> {
        match form.stored {
            Type::Decimal { .. } | Type::Numeric => self.dialect.unscaled(number, column, form),
            // A step rounds its result and checks its range.
            _ => self.dialect.step(number.value, (Add, Expr::Constant(0.into())), column, form),
        }
    }

    /// Returns the value of a formula as an operand of arithmetic.
    fn number(&self, formula: &Formula) -> Result<Scaled> {
        let ty = Type::of(formula.field.kind);
        if ![Type::INTEGER, Type::DOUBLE, Type::Numeric].contains(&ty) {
            let message =
                "arithmetic needs integers, floats or decimals; use `sql` for other types";
            return Err(Error::Unsupported(message.into()));
        }
        match &*formula.source {
            Computation::Term(Term { column, function: None }) => self.column_number(*column, &ty),
            Computation::Value(value) => self.bound_number(formula, value, &ty),
            Computation::Converted(integer) if ty == Type::INTEGER => self.number(integer),
            Computation::Converted(integer) => {
                Ok(Scaled::plain(self.dialect.widen(self.number(integer)?.value, &ty)))
            }
            Computation::Arithmetic(left, operator, right) => {
                self.combine(self.number(left)?, *operator, self.number(right)?, &ty)
            }
            _ => {
                let (scope, term) = self.appending(formula)?;
                scope.column_number(term.column, &ty)
            }
        }
    }

    /// Returns a column as an operand of arithmetic in the type `ty`.
    fn column_number(&self, at: usize, ty: &Type) -> Result<Scaled> {
        self.check_fit(at)?;
        self.widened(self.view(at), ty, &self.layout.columns[at], &self.layout.forms[at])
    }

    /// Returns the `value` that a formula consists of as an operand of arithmetic in the type `ty`.
    fn bound_number(&self, formula: &Formula, value: &Bound, ty: &Type) -> Result<Scaled> {
        let places = if let Bound::Decimal(text) = value { decimal::scale(text) } else { 0 };
        let Ok(scale @ 0..=30) = u8::try_from(places) else {
            return Err(invalid(None, "it has over 30 decimal places"));
        };

        let column = result_column(formula, scale);
        let value = coerce(value.clone(), Some(&column.ty), Purpose::Store)
            .and_then(|value| self.dialect.encode(value, Some(&column.ty), Purpose::Store))
            .map_err(|reason| invalid(None, &reason))?;
        let value = self.dialect.operand(value, &column.ty);
        self.widened(value, ty, &column, &Form::plain(column.ty.clone()))
    }

    /// Converts a value of a column to the widest type of the kind `ty`.
    fn widened(&self, value: Expr, ty: &Type, column: &Column, form: &Form) -> Result<Scaled> {
        let value = self.dialect.widen(value, ty);
        match ty {
            Type::Numeric => self.dialect.scaled(value, column, form),
            _ => Ok(Scaled::plain(value)),
        }
    }

    fn combine(&self, left: Scaled, operator: BinOper, right: Scaled, ty: &Type) -> Result<Scaled> {
        let (value, scale) = match operator {
            Div if *ty == Type::Numeric => {
                return Err(Error::Unsupported(
                    "each database keeps other digits of a decimal's quotient; multiply by a \
                     fraction, or use `sql`"
                        .into(),
                ));
            }
            Div => {
                let sign =
                    if *ty == Type::INTEGER { self.builder.can.integer_division } else { "/" };
                // A division by zero is `NULL`.
                let template = format!("? {sign} nullif(?, 0)");
                (Expr::cust_with_exprs(template, [left.value, right.value]), 0)
            }
            Mul => (left.value.mul(right.value), left.scale.saturating_add(right.scale)),
            _ => {
                let scale = Ord::max(left.scale, right.scale);
                (left.at(scale).binary(operator, right.at(scale)), scale)
            }
        };
        Ok(Scaled { value: fill("(?)", value), scale })
    }
}

/// Describes the result of a formula as a column. A decimal has `scale` decimal places.
fn result_column(formula: &Formula, scale: u8) -> Column {
    let ty = match Type::of(formula.field.kind) {
        Type::Numeric => Type::Decimal { precision: 65, scale },
        other => other,
    };
    Column::computed(*formula.field, ty)
}
