//! Conditions on groups.

use std::marker::PhantomData;

use sea_query::BinOper;

use super::Marker;
use super::column::Aggregate;
use super::computed::ComputedAggregate;
use super::operand::Operand;
use crate::sql::tree::Node;
use crate::value::Field;

/// A condition on the groups of a query, made by comparing an [`Aggregate`].
#[must_use]
pub struct Having<T>(pub(super) Node, Marker<T>);
wrapper!(Having<T>);

impl<T> Having<T> {
    /// Matches groups that match both sides.
    pub fn and(self, other: Self) -> Self {
        Self(self.0.combine(BinOper::And, other.0), PhantomData)
    }

    /// Matches groups that match either side.
    pub fn or(self, other: Self) -> Self {
        Self(self.0.combine(BinOper::Or, other.0), PhantomData)
    }
}

macro_rules! comparisons {
    ($($name:ident $operator:ident $text:literal,)*) => {
        impl<T, V: Field> Aggregate<T, V> {$(
            #[doc = concat!("Matches groups where this aggregate ", $text, " the value.")]
            pub fn $name(self, value: impl Operand<T, V::Plain>) -> Having<T> {
                let test = Node::Compare(self.0.term, BinOper::$operator, value.into_right());
                Having(test, PhantomData)
            }
        )*}

        impl<T, V: Field> ComputedAggregate<T, V> {$(
            #[doc = concat!("Matches groups where this aggregate ", $text, " the value.")]
            pub fn $name(self, value: impl Operand<T, V::Plain>) -> Having<T> {
                let test = Node::Compare(self.0.0, BinOper::$operator, value.into_right());
                Having(Node::With(self.0.1, Box::new(test)), PhantomData)
            }
        )*}
    };
}

comparisons! {
    eq Equal "equals",
    ne NotEqual "does not equal",
    lt SmallerThan "is less than",
    le SmallerThanOrEqual "is less than or equal to",
    gt GreaterThan "is greater than",
    ge GreaterThanOrEqual "is greater than or equal to",
}
