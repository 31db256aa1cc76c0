//! Columns, their functions and their aggregates.

use std::marker::PhantomData;
use std::ops::Deref;

use chrono::NaiveDate;
use sea_query::BinOper;

use super::Marker;
use super::change::Set;
use super::computed::RowValue;
use super::expr::Expr;
use super::filter::Filter;
use super::operand::{Assign, Maybe, Now, Operand};
use super::order::Order;
use super::presence::Presence;
use crate::sql::tree::{Cases, Change, Function, Node, Relation, Right, Step, Term};
use crate::table::Table;
use crate::value::{Field, Number, Value as _};

/// A column of type `V` in the table `T`. `R` is the table that it refers to, if any.
///
/// It has all comparisons of [`Expr`].
pub struct Column<T, V, R = ()>(pub(super) Expr<T, V>, Marker<R>);
wrapper!(Column<T, V, R>: Copy);

impl<T, V, R> Deref for Column<T, V, R> {
    type Target = Expr<T, V>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T, V, R> Column<T, V, R> {
    #[doc(hidden)]
    pub const fn new(position: usize) -> Self {
        Self(Expr::new(Term::column(position)), PhantomData)
    }

    pub(crate) const fn position(self) -> usize {
        self.0.term.column
    }

    const fn apply<W>(self, function: Function) -> Expr<T, W> {
        Expr::new(Term { column: self.position(), function: Some(function) })
    }

    const fn aggregate<W>(self, function: Function) -> Aggregate<T, W> {
        Aggregate(self.apply(function))
    }

    fn change(self, change: Option<Change>) -> Set<T> {
        Set(change.map(|change| (self.position(), change)), PhantomData)
    }

    /// Sorts in ascending order, with `NULL` first. Enums are in declaration order.
    pub const fn asc(self) -> Order<T> {
        self.0.asc()
    }

    /// Sorts in descending order, with `NULL` last.
    pub const fn desc(self) -> Order<T> {
        self.0.desc()
    }

    /// Sets the column. For a nullable column, `None` is `NULL`.
    pub fn set(self, value: impl Assign<V>) -> Set<T> {
        self.change(Some(value.into_change()))
    }

    /// Like [`set`](Self::set), but `None` leaves the column unchanged. `Some(None)` is `NULL`.
    pub fn set_some(self, value: impl Maybe<Item: Assign<V>>) -> Set<T> {
        self.change(value.into_iter().next().map(Assign::into_change))
    }
}

impl<T, V: Field, R> Column<T, V, R> {
    /// Sets the column to another column of its row, to a function of one or to a
    /// [`Computed`](super::Computed) value, from the row as it was before the update.
    ///
    /// Two columns need the same type and precision, but texts and integers may differ in size.
    pub fn set_from<W: Field<Plain = V::Plain>>(self, source: impl RowValue<T, W>) -> Set<T> {
        self.change(Some(source.into_source()))
    }

    /// The smallest value, or `None` without values. Enums compare by their stored text here.
    pub const fn min(self) -> Aggregate<T, Option<V::Plain>> {
        self.aggregate(Function::Min)
    }

    /// The largest value, or `None` without values. Enums compare by their stored text here.
    pub const fn max(self) -> Aggregate<T, Option<V::Plain>> {
        self.aggregate(Function::Max)
    }

    /// The number of different values other than `NULL`.
    pub const fn count_distinct(self) -> Aggregate<T, u64> {
        self.aggregate(Function::CountDistinct)
    }

    /// The date of a point in time, in UTC unless the connection has another time zone.
    pub const fn date(self) -> Expr<T, V::Map<NaiveDate>>
    where
        Now: Assign<V>,
    {
        self.apply(Function::Date)
    }
}

impl<T, V: Field<Plain: Dated>, R> Column<T, V, R> {
    /// The Monday of the week of the [`date`](Self::date).
    pub const fn week(self) -> Expr<T, V::Map<NaiveDate>> {
        self.apply(Function::Week)
    }

    /// The first day of the month of the [`date`](Self::date).
    pub const fn month(self) -> Expr<T, V::Map<NaiveDate>> {
        self.apply(Function::Month)
    }

    /// The first day of the year of the [`date`](Self::date).
    pub const fn year(self) -> Expr<T, V::Map<NaiveDate>> {
        self.apply(Function::Year)
    }
}

/// A date, or a point in time.
pub trait Dated {}

impl<Zone: chrono::TimeZone> Dated for chrono::DateTime<Zone> {}
impl Dated for chrono::NaiveDateTime {}
impl Dated for NaiveDate {}
#[cfg(feature = "time")]
const _: () = {
    impl Dated for time::OffsetDateTime {}
    impl Dated for time::PrimitiveDateTime {}
    impl Dated for time::UtcDateTime {}
    impl Dated for time::Date {}
};

impl<T, V: Field<Plain = bool>, R> Column<T, V, R> {
    /// Inverts the stored flag atomically. `NULL` stays `NULL`.
    pub fn toggle(self) -> Set<T> {
        let case = |old: bool| {
            (Node::Compare(self.0.term, BinOper::Equal, Right::Value(old.into())), (!old).into())
        };
        self.change(Some(Change::Cases(Cases(vec![case(false), case(true)]))))
    }
}

impl<T, V: Field<Plain: Number>, R> Column<T, V, R> {
    /// Adds to the stored value atomically. `NULL` stays `NULL`.
    pub fn increase(self, amount: V::Plain) -> Set<T> {
        self.change(Some(Change::By(Box::new((BinOper::Add, amount.into_bound())))))
    }

    /// Subtracts from the stored value atomically. `NULL` stays `NULL`.
    pub fn decrease(self, amount: V::Plain) -> Set<T> {
        self.change(Some(Change::By(Box::new((BinOper::Sub, amount.into_bound())))))
    }

    /// The sum, or zero without values.
    pub const fn sum(self) -> Aggregate<T, <V::Plain as Number>::Sum> {
        self.aggregate(Function::Sum)
    }

    /// The arithmetic mean, or `None` without values.
    pub const fn avg(self) -> Aggregate<T, Option<f64>> {
        self.aggregate(Function::Average)
    }
}

impl<T, V: Field<Plain: AsRef<str>>, R> Column<T, V, R> {
    /// The text in lower case. SQLite converts ASCII letters only.
    pub const fn lower(self) -> Expr<T, V> {
        self.apply(Function::Lower)
    }

    /// The text in upper case. SQLite converts ASCII letters only.
    pub const fn upper(self) -> Expr<T, V> {
        self.apply(Function::Upper)
    }

    /// The number of characters.
    pub const fn length(self) -> Expr<T, V::Map<u64>> {
        self.apply(Function::Length)
    }
}

impl<T: Table, V, R: Table> Column<T, V, R> {
    /// Matches rows whose referenced row matches `filter`. An omitted filter stays omitted.
    pub fn has<P: Presence>(self, filter: Filter<R, P>) -> Filter<T, P> {
        Filter::new(filter.0.related_through(self.relation()))
    }

    /// Makes the referenced row an `Option` in `parent` and `join`, so that a row whose parent is
    /// soft-deleted is kept, with `None`.
    pub const fn or_none(self) -> Column<T, Option<V::Plain>, R>
    where
        V: Field,
    {
        Column::new(self.position())
    }

    pub(crate) const fn to_parent(self) -> Step {
        Step { resolve: |column| Self::new(column).relation(), column: self.position() }
    }

    pub(crate) const fn to_children(self) -> Step {
        let resolve = |column| {
            let back = Self::new(column).relation();
            Relation {
                columns: back.target_columns,
                target: T::shape(),
                target_columns: back.columns,
            }
        };
        Step { resolve, column: self.position() }
    }

    pub(crate) fn relation(self) -> Relation {
        let target = R::shape();
        let reference = T::shape()
            .reference(self.position(), target)
            .expect("the generator sets `R` only for a declared foreign key");
        Relation { columns: &reference.columns, target, target_columns: &reference.target_columns }
    }
}

impl<T, V, R> From<Column<T, V, R>> for Expr<T, V> {
    fn from(column: Column<T, V, R>) -> Self {
        column.0
    }
}

#[diagnostic::do_not_recommend]
impl<T, V, W: Field<Plain = V>, R> Operand<T, V> for Column<T, W, R> {
    fn into_right(self) -> Right {
        Right::Term(self.0.term)
    }
}

/// A value of type `V` that is computed from a group of rows of `T`.
pub struct Aggregate<T, V>(pub(super) Expr<T, V>);
wrapper!(Aggregate<T, V>: Copy);

impl<T, V> Aggregate<T, V> {
    /// Sorts the groups in ascending order.
    pub const fn asc(self) -> Order<T> {
        self.0.asc()
    }

    /// Sorts the groups in descending order.
    pub const fn desc(self) -> Order<T> {
        self.0.desc()
    }
}

/// The number of rows in a group.
pub const fn count<T>() -> Aggregate<T, u64> {
    Column::<T, ()>::new(0).aggregate(Function::Count)
}
