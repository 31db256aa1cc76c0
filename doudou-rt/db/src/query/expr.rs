//! Column expressions, and the conditions and sort orders built from them.

use std::fmt;
use std::marker::PhantomData;

use sea_query::BinOper;
use serde::Serialize;

use super::Marker;
use super::filter::{Condition, Filter};
use super::operand::{Comparable, Maybe, Operand};
use super::order::Order;
use super::select::Query;
use crate::sql::Formula;
use crate::sql::tree::{Node, Pattern, Right, Term};
use crate::table::Table;
use crate::value::{Bound, Document, Field, Value};

/// A value of type `V` in each row of `T`: a column, or a function of one.
///
/// As in SQL, `NULL` matches no comparison, not even `ne`.
///
/// The third parameter lets a [`Computed`](super::Computed) value share these comparisons.
///
/// ```
/// # use doudou_db::*;
/// # async fn f<Book: Keyed<Key = u64>>(
/// #     db: Db, PRICE: Column<Book, u32>, TITLE: Column<Book, String>,
/// # ) -> Result<()> {
/// let classics = TITLE.lower().is_in(["emma", "dune"]);
/// let books = db.list(classics.and(PRICE.between(500, 1000))).await?;
/// # Ok(()) }
/// ```
pub struct Expr<T, V, O = ()> {
    pub(super) term: Term,
    pub(super) marker: Marker<(T, V)>,
    /// See [`Origin`].
    pub(super) origin: O,
}

impl<T, V, O: Copy> Copy for Expr<T, V, O> {}

impl<T, V, O: Clone> Clone for Expr<T, V, O> {
    fn clone(&self) -> Self {
        Self { term: self.term, marker: PhantomData, origin: self.origin.clone() }
    }
}

impl<T, V, O: fmt::Debug> fmt::Debug for Expr<T, V, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Expr").field(&self.term).field(&self.origin).finish()
    }
}

/// The formula that an [`Expr`] stands for, or `()` for a column.
pub trait Origin {
    fn formula(&self) -> Option<&Formula>;
}

impl Origin for () {
    fn formula(&self) -> Option<&Formula> {
        None
    }
}

impl Origin for Formula {
    fn formula(&self) -> Option<&Formula> {
        Some(self)
    }
}

/// Defines each comparison method and its `…_some` variant, which takes an `Option`.
///
/// An entry reads `name, name_some(bound of the argument) => |term, argument| node`.
macro_rules! conditions {
    ($($(#[$doc:meta])* $name:ident, $optional:ident($($bound:tt)*) => |$term:ident, $value:ident| $node:expr;)*) => {$(
        $(#[$doc])*
        pub fn $name(&self, $value: impl $($bound)*) -> Condition<T> {
            let $term = self.term;
            self.condition($node)
        }

        #[doc = concat!("Like [`", stringify!($name), "`](Self::", stringify!($name), "), but `None` omits the condition.")]
        pub fn $optional(&self, $value: impl Maybe<Item: $($bound)*>) -> Filter<T> {
            let condition = $value.into_iter().next().map(|value| self.$name(value));
            condition.into()
        }
    )*};
}

impl<T, V> Expr<T, V> {
    pub(super) const fn new(term: Term) -> Self {
        Self { term, marker: PhantomData, origin: () }
    }

    /// Sorts in ascending order, with `NULL` first.
    pub const fn asc(&self) -> Order<T> {
        Order::new(self.term, false)
    }

    /// Sorts in descending order, with `NULL` last.
    pub const fn desc(&self) -> Order<T> {
        Order::new(self.term, true)
    }
}

impl<T: Table, V: Field, O: Origin> Expr<T, V, O> {
    /// Turns a node about this expression into a condition, which has its formula if there is one.
    fn condition(&self, node: Node) -> Condition<T> {
        match self.origin.formula() {
            Some(formula) => Filter::new(Node::With(formula.clone(), Box::new(node))),
            None => Filter::new(node),
        }
    }

    conditions! {
        /// Matches rows where this expression equals the value.
        eq, eq_some(Operand<T, V::Plain>)
            => |term, value| Node::Compare(term, BinOper::Equal, value.into_right());
        /// Matches rows where this expression does not equal the value.
        ne, ne_some(Operand<T, V::Plain>)
            => |term, value| Node::Compare(term, BinOper::NotEqual, value.into_right());
        /// Matches rows where this expression is less than the value.
        lt, lt_some(Operand<T, V::Plain>)
            => |term, value| Node::Compare(term, BinOper::SmallerThan, value.into_right());
        /// Matches rows where this expression is less than or equal to the value.
        le, le_some(Operand<T, V::Plain>)
            => |term, value| Node::Compare(term, BinOper::SmallerThanOrEqual, value.into_right());
        /// Matches rows where this expression is greater than the value.
        gt, gt_some(Operand<T, V::Plain>)
            => |term, value| Node::Compare(term, BinOper::GreaterThan, value.into_right());
        /// Matches rows where this expression is greater than or equal to the value.
        ge, ge_some(Operand<T, V::Plain>)
            => |term, value| Node::Compare(term, BinOper::GreaterThanOrEqual, value.into_right());
        /// Matches rows where this expression equals one of the values. An empty list matches no
        /// row.
        ///
        /// The result does not keep the order of the list.
        is_in, is_in_some(IntoIterator<Item: Operand<T, V::Plain>>)
            => |term, values| Node::In(term, values.into_iter().map(Operand::into_right).collect());
    }

    /// Matches rows where this expression is among the results of a query, which selects one value.
    ///
    /// Both need the same type, but integers may differ in size and sign. Results that are `NULL`
    /// are left out, so they do not keep `not()` from matching.
    pub fn in_query<S, W: Field<Plain: Comparable<V::Plain>>>(
        &self,
        query: Query<S, W>,
    ) -> Condition<T> {
        self.condition(Node::InQuery(self.term, Box::new(query.finish())))
    }

    /// Matches rows where this expression is between the two values, including both.
    pub fn between(
        &self,
        low: impl Operand<T, V::Plain>,
        high: impl Operand<T, V::Plain>,
    ) -> Condition<T> {
        self.ge(low).and(self.le(high))
    }
}

impl<T: Table, V: Value, O: Origin> Expr<T, Option<V>, O> {
    /// Matches rows where this expression is `NULL`.
    pub fn is_null(&self) -> Condition<T> {
        self.condition(Node::IsNull(self.term, true))
    }

    /// Matches rows where this expression is not `NULL`.
    pub fn is_not_null(&self) -> Condition<T> {
        self.condition(Node::IsNull(self.term, false))
    }

    /// Matches rows where this expression equals the value. `None` matches `NULL`.
    pub fn is(&self, value: impl Maybe<Item: Operand<T, V>>) -> Condition<T> {
        match value.into_iter().next() {
            // The null test makes `not()` match `NULL`.
            Some(value) => self.eq(value).and(self.is_not_null()),
            None => self.is_null(),
        }
    }
}

impl<T: Table, V: Field<Plain: AsRef<str>>, O: Origin> Expr<T, V, O> {
    conditions! {
        /// Matches values that contain the text, ignoring case (on SQLite, only of ASCII letters).
        /// The text has no wildcards.
        contains, contains_some(AsRef<str>)
            => |term, text| Node::Matches(term, Pattern::Contains, text.as_ref().to_owned());
        /// Matches values that end with the text, ignoring case as [`contains`](Self::contains)
        /// does.
        ends_with, ends_with_some(AsRef<str>)
            => |term, text| Node::Matches(term, Pattern::EndsWith, text.as_ref().to_owned());
        /// Matches values that start with the text, which has no wildcards. Case is treated as in
        /// [`like`](Self::like), so that MySQL can use an index.
        starts_with, starts_with_some(AsRef<str>)
            => |term, text| Node::Matches(term, Pattern::StartsWith, text.as_ref().to_owned());
        /// Matches a pattern: `%` is any text, `_` one character, and a backslash escapes.
        ///
        /// PostgreSQL ignores case, and SQLite that of ASCII letters. MySQL follows the column's collation, which
        /// ignores case by default.
        like, like_some(AsRef<str>)
            => |term, pattern| Node::Matches(term, Pattern::Like, pattern.as_ref().to_owned());
    }
}

impl<T: Table, V: Field<Plain = Vec<E>>, E: Field, O: Origin> Expr<T, V, O> {
    conditions! {
        /// Matches lists that have this element.
        ///
        /// An element that is a JSON array or object is `Error::Unsupported`.
        includes, includes_some(Operand<T, E::Plain>)
            => |term, value| includes::<T, E::Plain>(term, Needed::All, [value]);
        /// Matches lists that have each of the elements. Without elements, it matches every row.
        includes_all, includes_all_some(IntoIterator<Item: Operand<T, E::Plain>>)
            => |term, values| includes::<T, E::Plain>(term, Needed::All, values);
        /// Matches lists that have at least one of the elements.
        includes_any, includes_any_some(IntoIterator<Item: Operand<T, E::Plain>>)
            => |term, values| includes::<T, E::Plain>(term, Needed::Any, values);
    }
}

/// The values that a list must have, out of those that it is searched for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Needed {
    All,
    Any,
}

/// Returns the condition that the list in a column has all or any of the values.
fn includes<T, E: Value>(
    term: Term,
    needed: Needed,
    values: impl IntoIterator<Item: Operand<T, E>>,
) -> Node {
    let element = |value| match Operand::into_right(value) {
        Right::Value(value) => value.into_element(E::KIND),
        _ => Bound::invalid("a list can be searched only for values"),
    };
    let elements = values.into_iter().map(element).collect();
    Node::Includes { column: term.column, needs_all: needed == Needed::All, elements }
}

impl<T: Table, V: Field<Plain: Document>, O: Origin> Expr<T, V, O> {
    /// Matches documents that have a member at this path of object keys, even if it is `null`.
    ///
    /// `not()` matches all other rows, also those where the column is `NULL`.
    pub fn has_member(&self, path: &[&str]) -> Condition<T> {
        self.member(path, None)
    }

    /// Matches documents whose member at this path of object keys equals the JSON of a value.
    ///
    /// `not()` matches all other rows, also those without the member.
    pub fn member_eq(&self, path: &[&str], value: impl Serialize) -> Condition<T> {
        self.member(path, Some(Box::new(Bound::json(&value))))
    }

    /// Matches documents that have a member at a path, with the JSON text `value` if there is one.
    fn member(&self, path: &[&str], value: Option<Box<Bound>>) -> Condition<T> {
        let keys = path.iter().map(|&key| key.to_owned()).collect();
        self.condition(Node::Member(self.term.column, keys, value))
    }
}

#[diagnostic::do_not_recommend]
impl<T, V, W: Field<Plain = V>> Operand<T, V> for Expr<T, W> {
    fn into_right(self) -> Right {
        Right::Term(self.term)
    }
}
