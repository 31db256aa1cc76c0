//! Values that the database computes: raw SQL expressions, and their sorts and aggregates.

use std::marker::PhantomData;
use std::ops::Deref;

use super::Marker;
use super::column::Column;
use super::expr::Expr;
use super::operand::Operand;
use super::order::{ComputedOrder, Order};
use crate::sql::tree::{Change, Function, Right, Term};
use crate::sql::{Computation, Formula, Input};
use crate::table::Table;
use crate::value::{Bound, Field, Number, argument};

/// A value of type `V` that the database computes for each row of `T`: arithmetic on columns, or
/// the result of [`sql`].
///
/// It has all comparisons of [`Expr`], and serves in `sort`, `select` and `set_from`.
///
/// The operators, `select` and `set_from` take ownership of it. It uses the columns of one table,
/// so it has no `of_parent` or `of_children`. In an insert it cannot refer to columns, because the
/// row does not exist yet.
///
/// It also works in cursor pagination. To sort by several computed values, call `sort` once for
/// each value.
///
/// # Arithmetic
///
/// `+`, `-`, `*` and `/` give the same result on every database, as long as values stay within the
/// range of `i64`. The left operand is a column or a computed value. Both operands need the same
/// Rust type; see [`Expr::to`].
///
/// - For integers, `/` drops the remainder. An intermediate result may exceed the range of its
///   column. If the final result does not fit its Rust type, reading or storing it fails.
/// - Decimals are exact, and are rounded half away from zero when they are stored. SQLite fails if
///   a result has more than 18 digits, and MySQL keeps at most 30 decimal places. They have no `/`;
///   multiply by a fraction, such as 0.25.
/// - The result is `None` if an operand is `NULL`, or the divisor is zero.
///
/// ```
/// # use doudou_db::{Column, Db, Result, Table};
/// # async fn f<Item: Table>(db: Db, STOCK: Column<Item, i32>, SOLD: Column<Item, i32>) -> Result<()> {
/// let left = STOCK - SOLD;
/// let scarce = db.list(left.lt(10).sort(left.asc())).await?;
/// # Ok(()) }
/// ```
#[must_use]
pub struct Computed<T, V>(pub(super) Expr<T, V, Formula>);
wrapper!(Computed<T, V>, |this| Self(this.0.clone()));

impl<T, V> Deref for Computed<T, V> {
    type Target = Expr<T, V, Formula>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

/// Creates a value of type `V` from an SQL expression, with a `?` for each column or argument.
///
/// The database does not check `V`: a result that it cannot read is `Error::Decode`. Use an `Option`
/// if the result can be `NULL`. Values from outside belong in `inputs`, never in the text.
///
/// A column among the inputs always refers to the row of the outer query, even inside a subquery on
/// the same table. MySQL rejects an update or delete whose subquery reads the same table; wrap that
/// subquery in a derived table, such as `FROM (SELECT DISTINCT score FROM player) AS p`.
///
/// The database may evaluate the expression several times for one row, so it must not call a
/// function with side effects, such as `nextval`.
///
/// ```
/// # use doudou_db::{Column, Db, Result, Table, sql};
/// # async fn f<Item: Table>(db: Db, PRICE: Column<Item, i64>, wanted: i64) -> Result<()> {
/// let distance = sql::<i64, _>("abs(? - ?)", (PRICE, wanted));
/// let closest = db.find(distance.le(100).sort(distance.asc())).await?;
/// # Ok(()) }
/// ```
///
/// # Common expressions
///
/// | To | Write |
/// |---|---|
/// | filter by an expression | `sql::<bool, _>("? @@ websearch_to_tsquery(?)", (entry::WORDS, text)).eq(true)` |
/// | store an expression, in an update or an insert | `entry::WORDS.set_from(sql::<String, _>("to_tsvector(?)", (title,)))` |
/// | replace `NULL` | `sql::<String, _>("coalesce(?, ?)", (user::EMAIL, "none"))` |
/// | match a regular expression | `sql::<bool, _>("? ~ ?", (user::NAME, "^a")).eq(true)` on PostgreSQL, and `? REGEXP ?` on MySQL. doudou's SQLite has no `REGEXP` function. |
/// | count the rows of each group that meet a condition | `sql::<i64, _>("CASE WHEN ? > 5 THEN 1 ELSE 0 END", (user::POINTS,)).sum()` |
/// | select a window function | `sql::<i64, _>("rank() OVER (ORDER BY ?)", (user::POINTS,))` |
///
/// If the expression is itself an aggregate, such as `group_concat`, mark it with `aggregate()`.
/// Read an `array_agg` as a `Vec`, and a `json_agg` as a `db::Json<Vec<T>>`.
///
/// To group by hour or minute, select a SQL function, such as PostgreSQL's `date_trunc('hour', ?)`.
///
/// To read one key of a JSON column on MySQL, write `json_value(?, '$.city')`, because `->>` reads
/// a JSON `null` as the text `null`.
pub fn sql<V: Field, T: Table>(text: &str, inputs: impl Inputs<T>) -> Computed<T, V> {
    Computed::new(Computation::Sql(text.into(), inputs.into_inputs()))
}

impl<T: Table, V: Field> Computed<T, V> {
    /// Its term is the first column after those of the table.
    pub(super) fn new(source: Computation) -> Self {
        let term = Term::column(T::shape().columns().len());
        Self(Expr { term, marker: PhantomData, origin: Formula::new::<V>(source) })
    }

    fn apply<W>(&self, function: Function) -> ComputedAggregate<T, W> {
        ComputedAggregate(
            (Term { function: Some(function), ..self.0.term }, self.0.origin.clone()),
            PhantomData,
        )
    }

    /// Sorts in ascending order, with `NULL` first.
    pub fn asc(&self) -> ComputedOrder<T> {
        ComputedOrder(Order::new(self.0.term, false), self.0.origin.clone())
    }

    /// Sorts in descending order, with `NULL` last.
    pub fn desc(&self) -> ComputedOrder<T> {
        self.asc().reverse()
    }

    /// The smallest value, or `None` without values.
    pub fn min(&self) -> ComputedAggregate<T, Option<V::Plain>> {
        self.apply(Function::Min)
    }

    /// The largest value, or `None` without values.
    pub fn max(&self) -> ComputedAggregate<T, Option<V::Plain>> {
        self.apply(Function::Max)
    }

    /// The number of different values other than `NULL`.
    pub fn count_distinct(&self) -> ComputedAggregate<T, u64> {
        self.apply(Function::CountDistinct)
    }

    /// Declares that the SQL is itself an aggregate, such as `string_agg(?, ', ')`.
    pub fn aggregate(&self) -> ComputedAggregate<T, V> {
        self.apply(Function::Raw)
    }
}

impl<T: Table, V: Field<Plain: Number>> Computed<T, V> {
    /// The sum, or zero without values.
    pub fn sum(&self) -> ComputedAggregate<T, <V::Plain as Number>::Sum> {
        self.apply(Function::Sum)
    }

    /// The arithmetic mean, or `None` without values.
    pub fn avg(&self) -> ComputedAggregate<T, Option<f64>> {
        self.apply(Function::Average)
    }
}

#[diagnostic::do_not_recommend]
impl<T, V, W: Field<Plain = V>> Operand<T, V> for Computed<T, W> {
    fn into_right(self) -> Right {
        Right::Formula(self.0.origin)
    }
}

/// An [`Aggregate`](super::Aggregate) of a [`Computed`] value.
#[must_use]
pub struct ComputedAggregate<T, V>(pub(super) (Term, Formula), Marker<(T, V)>);
wrapper!(ComputedAggregate<T, V>);

impl<T, V> ComputedAggregate<T, V> {
    /// Sorts the groups in ascending order.
    pub fn asc(self) -> ComputedOrder<T> {
        ComputedOrder(Order::new(self.0.0, false), self.0.1)
    }

    /// Sorts the groups in descending order.
    pub fn desc(self) -> ComputedOrder<T> {
        self.asc().reverse()
    }
}

/// A value of type `V` in each row of `T`: a [`Column`], an [`Expr`] or a [`Computed`] value.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a value of a row of `{T}`",
    note = "for a value of the program, use `set`"
)]
pub trait RowValue<T, V> {
    #[doc(hidden)]
    fn into_source(self) -> Change;
}

impl<T, V, E: Into<Expr<T, V>>> RowValue<T, V> for E {
    fn into_source(self) -> Change {
        Change::From(self.into().term)
    }
}

impl<T, V> RowValue<T, V> for Computed<T, V> {
    fn into_source(self) -> Change {
        Change::Computed(self.0.origin)
    }
}

/// The inputs of [`sql`]: `()`, or a tuple of up to 12 values and columns of `T`.
#[diagnostic::on_unimplemented(
    note = "pass a tuple of values and columns: `()`, `(a,)` or `(a, b)`"
)]
pub trait Inputs<T> {
    #[doc(hidden)]
    fn into_inputs(self) -> Vec<Input>;
}

#[diagnostic::on_unimplemented(message = "`{Self}` is neither a value nor a column of `{T}`")]
pub trait IntoInput<T> {
    fn into_input(self) -> Input;
}

#[diagnostic::do_not_recommend]
impl<T, V: Into<Bound>> IntoInput<T> for V {
    fn into_input(self) -> Input {
        Input::Value(argument(self))
    }
}

impl<T, V, R> IntoInput<T> for Column<T, V, R> {
    fn into_input(self) -> Input {
        Input::Column(self.position())
    }
}

macro_rules! tuples {
    (@impl $($name:ident)*) => {
        impl<T, $($name: IntoInput<T>),*> Inputs<T> for ($($name,)*) {
            #[allow(non_snake_case)]
            fn into_inputs(self) -> Vec<Input> {
                let ($($name,)*) = self;
                vec![$($name.into_input()),*]
            }
        }
    };
    ($($first:ident $($rest:ident)*)?) => {
        tuples!(@impl $($first $($rest)*)?);
        $(tuples!($($rest)*);)?
    };
}

tuples!(A B C D E F G H I J K L);
