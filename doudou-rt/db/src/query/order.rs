//! Sort orders.

use std::marker::PhantomData;

use super::Marker;
use super::column::Column;
use crate::error::{Error, Result};
use crate::sql::tree::{Path, Sort, Term};
use crate::table::Table;

/// One sort key with its direction, made by `asc` or `desc`.
#[must_use]
pub struct Order<T>(pub(crate) Sort, Marker<T>);
wrapper!(Order<T>: Copy);

impl<T> Order<T> {
    pub(super) const fn new(term: Term, descending: bool) -> Self {
        Self(Sort { term, path: Path::EMPTY, descending, breaks_ties: false }, PhantomData)
    }

    /// Returns the same sort key with the opposite direction.
    pub const fn reverse(self) -> Self {
        Self(Sort { descending: !self.0.descending, ..self.0 }, PhantomData)
    }
}

impl<T: Table> Order<T> {
    /// Sorts rows by the row that `column` refers to. A missing one counts as `NULL`.
    ///
    /// `user::NAME.asc().of_parent(post::AUTHOR_ID)` sorts posts by the names of their authors.
    pub const fn of_parent<C: Table, V>(self, column: Column<C, V, T>) -> Order<C> {
        Order(Sort { path: self.0.path.after(column.to_parent(), false), ..self.0 }, PhantomData)
    }

    /// Sorts rows by an aggregate of the rows that refer to them through `column`.
    ///
    /// `count().desc().of_children(post::AUTHOR_ID)` sorts users by the number of their posts.
    pub const fn of_children<P: Table, V>(self, column: Column<T, V, P>) -> Order<P> {
        Order(Sort { path: self.0.path.after(column.to_children(), true), ..self.0 }, PhantomData)
    }
}

/// Lets a single order be passed where a list of orders is expected.
impl<T> IntoIterator for Order<T> {
    type Item = Self;
    type IntoIter = std::iter::Once<Self>;

    fn into_iter(self) -> Self::IntoIter {
        std::iter::once(self)
    }
}

/// The names by which clients may sort a table.
#[derive(Debug)]
pub struct Sortable<T: 'static>(&'static [(&'static str, Order<T>)]);

impl<T> Sortable<T> {
    /// Creates the allow-list from names and their orders.
    pub const fn new(orders: &'static [(&'static str, Order<T>)]) -> Self {
        Self(orders)
    }

    /// Parses comma-separated names, such as `-createdAt,name`. A leading `-` reverses the order.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an unknown name. The message lists the allowed ones.
    pub fn read(&self, text: &str) -> Result<Vec<Order<T>>> {
        let read = |part: &str| {
            let name = part.strip_prefix(['-', '+']).unwrap_or(part);
            let Some((_, order)) = self.0.iter().find(|(known, _)| *known == name) else {
                let known = self.0.iter().map(|(known, _)| *known).collect::<Vec<_>>().join(", ");
                return Err(Error::invalid(format!(
                    "cannot sort by `{name:.64}`; use one of: {known}"
                )));
            };
            Ok(if part.starts_with('-') { order.reverse() } else { *order })
        };
        text.split(',').map(str::trim).filter(|part| !part.is_empty()).map(read).collect()
    }
}
