//! Values for inserts and updates.

use std::marker::PhantomData;

use super::Marker;
use crate::sql::tree::{Change, Changes};
use crate::table::Table;

/// A new value for one column, made by `Column::set`. If a list sets a column twice, the last wins.
#[must_use]
pub struct Set<T>(pub(super) Option<(usize, Change)>, pub(super) Marker<T>);
wrapper!(Set<T>);

/// Lets a single value stand for a list.
impl<T> IntoIterator for Set<T> {
    type Item = Self;
    type IntoIter = std::iter::Once<Self>;

    fn into_iter(self) -> Self::IntoIter {
        std::iter::once(self)
    }
}

/// A row to insert. Columns that are not set get their defaults.
#[must_use]
pub struct Insert<T>(pub(crate) Changes, Marker<T>);
wrapper!(Insert<T>);

impl<T> Insert<T> {
    /// Creates a row from values. Unlike the table's `New`, it does not check for missing columns.
    pub fn new(sets: impl IntoIterator<Item = Set<T>>) -> Self {
        let sets = sets.into_iter();
        // The spare room saves a reallocation in most calls of `with`.
        Self(Changes(Vec::with_capacity(sets.size_hint().0 + 3)), PhantomData).with(sets)
    }

    /// Sets further columns.
    #[inline]
    pub fn with(mut self, sets: impl IntoIterator<Item = Set<T>>) -> Self {
        let sets = sets.into_iter();
        self.0.0.reserve(sets.size_hint().0);
        sets.filter_map(|set| set.0).for_each(|(column, change)| self.0.set(column, change));
        self
    }
}

pub(crate) fn changes<T>(sets: impl IntoIterator<Item = Set<T>>) -> Changes {
    Insert::new(sets).0
}

/// Returns the values of all columns.
pub(crate) fn whole_row<T: Table>(row: &T) -> Changes {
    let columns = 0..T::shape().columns().len();
    Changes(columns.map(|column| (column, Change::To(row.bind_column(column)))).collect())
}

/// A row that can be inserted: a table's `New`, an [`Insert`], or a reference to a whole row.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be inserted",
    note = "pass the table's `New`, or a reference to a row: `&row`"
)]
pub trait IntoInsert {
    /// The table.
    type Table: Table;
    #[doc(hidden)]
    const IS_WHOLE_ROW: bool = false;

    /// Returns the values to insert.
    fn into_insert(self) -> Insert<Self::Table>;
}

impl<T: Table> IntoInsert for Insert<T> {
    type Table = T;

    fn into_insert(self) -> Self {
        self
    }
}

impl<T: Table> IntoInsert for &T {
    type Table = T;
    const IS_WHOLE_ROW: bool = true;

    fn into_insert(self) -> Insert<T> {
        Insert(whole_row(self), PhantomData)
    }
}
