//! The operators `+`, `-`, `*` and `/` on numeric columns.

use std::ops::{Add, Div, Mul, Sub};

use sea_query::BinOper;

use super::column::Column;
use super::computed::Computed;
use super::expr::{Expr, Origin};
use crate::sql::{Computation, Formula};
use crate::table::Table;
use crate::value::{Field, Number};

/// The right side of arithmetic on numbers of type `V` in the table `T`: a `V`, or a column or
/// computed value of that type.
#[diagnostic::on_unimplemented(
    message = "arithmetic on `{V}` cannot take `{Self}`",
    note = "both sides need one type; `.to::<{V}>()` converts an integer column"
)]
pub trait Amount<T, V> {
    /// `V`, or `Option<V>` if this side can be `NULL`.
    type Field: Field;
    #[doc(hidden)]
    fn into_formula(self) -> Formula;
}

impl<T, V: Number> Amount<T, V> for V {
    type Field = V;

    fn into_formula(self) -> Formula {
        Formula::new::<V>(Computation::Value(self.into_bound()))
    }
}

impl<T: Table, V: Field, O: Origin> Expr<T, V, O> {
    fn to_formula(&self) -> Formula {
        match self.origin.formula() {
            Some(formula) => formula.clone(),
            None => Formula::new::<V>(Computation::Term(self.term)),
        }
    }

    /// Converts an integer to another type of number, for arithmetic with that.
    pub fn to<W: Number>(&self) -> Computed<T, V::Either<W>>
    where
        V::Plain: Number + Into<i128>,
    {
        Computed::new(Computation::Converted(self.to_formula()))
    }
}

macro_rules! operators {
    ($($ty:ident $($extra:ident)?),*) => {$(
        impl<T: Table, V, W: Field<Plain = V>, $($extra)?> Amount<T, V> for $ty<T, W, $($extra)?> {
            type Field = W;

            fn into_formula(self) -> Formula {
                self.to_formula()
            }
        }

        operators!($ty $($extra)?: Add add -> V::Either<A::Field>);
        operators!($ty $($extra)?: Sub sub -> V::Either<A::Field>);
        operators!($ty $($extra)?: Mul mul -> V::Either<A::Field>);
        // A division by zero is `NULL`.
        operators!($ty $($extra)?: Div div -> Option<V::Plain>);
    )*};
    ($ty:ident $($extra:ident)?: $operator:ident $method:ident -> $result:ty) => {
        impl<T: Table, V: Field<Plain: Number>, A: Amount<T, V::Plain>, $($extra)?> $operator<A>
            for $ty<T, V, $($extra)?>
        {
            type Output = Computed<T, $result>;

            fn $method(self, other: A) -> Self::Output {
                let left = self.to_formula();
                let right = other.into_formula();
                Computed::new(Computation::Arithmetic(left, BinOper::$operator, right))
            }
        }
    };
}

operators!(Column R, Expr, Computed);
