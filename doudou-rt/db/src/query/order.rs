//! Sort orders.

use std::marker::PhantomData;

use doudou_model::declared::Nulls;

use super::Marker;
use super::column::Column;
use crate::error::{Error, Result};
use crate::sql::Formula;
use crate::sql::tree::{Select, Sort, Term};
use crate::table::Table;

/// One sort key with its direction, made by `asc` or `desc`.
#[must_use]
pub struct Order<T>(pub(crate) Sort, Marker<T>);
wrapper!(Order<T>: Copy);

impl<T> Order<T> {
    pub(super) const fn new(term: Term, descending: bool) -> Self {
        Self(Sort::new(term, descending), PhantomData)
    }

    /// Returns the same sort key with the opposite direction.
    pub const fn reverse(self) -> Self {
        Self(Sort { descending: !self.0.descending, ..self.0 }, PhantomData)
    }

    /// Puts `NULL` before all values, also after [`reverse`](Self::reverse).
    pub const fn nulls_first(self) -> Self {
        Self(Sort { nulls: Some(Nulls::First), ..self.0 }, PhantomData)
    }

    /// Puts `NULL` after all values, also after [`reverse`](Self::reverse).
    pub const fn nulls_last(self) -> Self {
        Self(Sort { nulls: Some(Nulls::Last), ..self.0 }, PhantomData)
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

/// An [`Order`] by a [`Computed`](super::Computed) value. Each takes its own call of `sort`.
#[must_use]
pub struct ComputedOrder<T>(pub(super) Order<T>, pub(super) Formula);
wrapper!(ComputedOrder<T>, |this| Self(this.0, this.1.clone()));

impl<T> ComputedOrder<T> {
    /// Returns the same sort key with the opposite direction.
    pub fn reverse(self) -> Self {
        Self(self.0.reverse(), self.1)
    }

    /// Puts `NULL` before all values.
    pub fn nulls_first(self) -> Self {
        Self(self.0.nulls_first(), self.1)
    }

    /// Puts `NULL` after all values.
    pub fn nulls_last(self) -> Self {
        Self(self.0.nulls_last(), self.1)
    }
}

/// The argument of `sort`: an [`Order`], a list of them, or a [`ComputedOrder`].
#[diagnostic::on_unimplemented(
    message = "`{T}` cannot be sorted by `{Self}`",
    note = "call `asc()` or `desc()`, and give each computed value its own call of `sort`"
)]
pub trait Orders<T> {
    #[doc(hidden)]
    fn append_to(self, select: &mut Select);
}

impl<T, I: IntoIterator<Item = Order<T>>> Orders<T> for I {
    fn append_to(self, select: &mut Select) {
        select.sorts.extend(self.into_iter().map(|order| order.0));
    }
}

impl<T> Orders<T> for ComputedOrder<T> {
    fn append_to(self, select: &mut Select) {
        let term = select.adopt(self.0.0.term, self.1);
        select.sorts.push(Sort { term, ..self.0.0 });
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
        let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
        parts.map(|part| self.read_one(part)).collect()
    }

    /// Parses one name, which may have a sign.
    fn read_one(&self, part: &str) -> Result<Order<T>> {
        let name = part.strip_prefix(['-', '+']).unwrap_or(part);
        let Some((_, order)) = self.0.iter().find(|(known, _)| *known == name) else {
            let known = self.0.iter().map(|(known, _)| *known).collect::<Vec<_>>().join(", ");
            return Err(Error::invalid(format!(
                "cannot sort by `{name:.64}`; use one of: {known}"
            )));
        };
        Ok(if part.starts_with('-') { order.reverse() } else { *order })
    }
}
