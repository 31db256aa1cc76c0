//! Conditions and their combinations.

use std::marker::PhantomData;

use sea_query::BinOper;

use super::Marker;
use super::inference::Settled;
use super::presence::{Optional, Presence, Required};
use crate::sql::tree::{Node, Rows};
use crate::table::Table;
use crate::value::Arguments;

/// A condition on the rows of `T` that may have optional parts, and so may match every row.
///
/// Reads accept it. Updates and deletes need a [`Condition`], so that one `None` cannot widen them
/// to the whole table.
///
/// Filters and queries are plain values. To reuse a filter, clone it or return it from a function.
/// To build a filter in a loop, start with `user::all()`. A function for any model takes the bound
/// `T: db::Table`, or `T: db::Keyed` if it needs the primary key `T::Key`.
///
/// If every part of its filter is `None`, `Db::one` or `Db::find` would return an arbitrary row.
/// That is `Error::Invalid`. A sorted query or an aggregate without groups is exempt, and so is a
/// plain `user::all()`.
///
/// The third parameter is always `()`. It only serves type inference.
#[must_use]
pub struct Filter<T, P = Optional, Unit = ()>(pub(crate) Rows, Marker<(T, P, Unit)>);
wrapper!(Filter<T, P>);

/// A [`Filter`] without optional parts. `into()` turns it into a `Filter`.
pub type Condition<T> = Filter<T, Required>;

impl<T: Table> Filter<T> {
    /// Matches all rows.
    pub fn all() -> Self {
        Self::new(Node::Constant(true))
    }
}

impl<T: Table> Condition<T> {
    /// Matches all rows, for an update or delete that is meant to reach the whole table.
    pub fn every_row() -> Self {
        Self::new(Node::Constant(true))
    }
}

impl<T: Table, P: Presence> Filter<T, P> {
    pub(crate) fn new(node: Node) -> Self {
        Self(Rows::new(T::shape(), node), PhantomData)
    }

    /// Creates a condition from SQL, with a `?` for each argument.
    ///
    /// The text can be built at run time, but values from outside belong in `arguments`.
    ///
    /// Write `Condition::raw` for one that is first read and then given to an update or delete. A
    /// read takes an unannotated `Filter::raw` for a filter with optional parts.
    pub fn raw(sql: &str, arguments: impl Arguments) -> Self {
        Self::new(Node::Raw(sql.into(), arguments.into_arguments()))
    }

    /// Matches rows that match both sides. An omitted side leaves only the other.
    pub fn and<Q: Presence>(
        self,
        other: Filter<T, Q, impl Settled<P::Dropped<Q>>>,
    ) -> Filter<T, P::With<Q>>
    where
        (): Settled<P>,
    {
        Filter(self.0.combine(BinOper::And, other.0), PhantomData)
    }

    /// Matches rows that match either side. An omitted side leaves only the other.
    pub fn or<Q: Presence>(
        self,
        other: Filter<T, Q, impl Settled<P::Dropped<Q>>>,
    ) -> Filter<T, P::With<Q>>
    where
        (): Settled<P>,
    {
        Filter(self.0.combine(BinOper::Or, other.0), PhantomData)
    }

    /// Negates the condition. An omitted condition stays omitted.
    ///
    /// As in SQL, a comparison with `NULL` matches neither before nor after.
    #[allow(clippy::should_implement_trait, reason = "it chains without importing `Not`")]
    pub fn not(mut self) -> Self {
        if !matches!(self.0.node, Node::Absent) {
            self.0.node = Node::Not(Box::new(self.0.node));
        }
        self
    }

    /// Includes soft-deleted rows, also in every combination with this condition.
    pub fn with_deleted(self) -> Self {
        Self(self.0.with_deleted(), PhantomData)
    }
}

impl<T> From<Condition<T>> for Filter<T> {
    fn from(condition: Condition<T>) -> Self {
        Self(condition.0, PhantomData)
    }
}

/// Converts an optional condition to a filter. `None` omits the condition.
impl<T: Table> From<Option<Condition<T>>> for Filter<T> {
    fn from(condition: Option<Condition<T>>) -> Self {
        condition.map_or_else(|| Self::new(Node::Absent), Self::from)
    }
}
