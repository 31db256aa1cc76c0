//! The relation to the row that a column refers to.

use std::fmt;
use std::marker::PhantomData;

use sea_query::BinOper;

use super::fetch::{Fetch, Yield};
use super::list::List;
use super::load::{IntoRelated, Load, Related};
use crate::db::operation::Operation;
use crate::query::{Column, Filter, Selection};
use crate::sql::Omission;
use crate::sql::tree::{Node, Rows, Select, Step};
use crate::table::Table;
use crate::value::{Field, Read};

/// The row of `R` that a column of type `V` in `T` refers to, made by [`parent`].
#[must_use]
pub struct Parent<T, V, R> {
    step: Step,
    filter: Option<Rows>,
    types: PhantomData<Column<T, V, R>>,
}

/// Returns the relation from a row to the one that `column` refers to.
///
/// A nullable column yields an `Option`, which is `None` for a soft-deleted parent.
///
/// # Soft-deleted parents
///
/// If the column is required and its parent's table has soft delete, say what becomes of a row whose
/// parent is deleted. Otherwise the query fails with `Error::Unsupported`, whatever its rows are.
///
/// | To | Write |
/// |---|---|
/// | keep the row, with `None` | `parent(AUTHOR_ID.or_none())` or `join(AUTHOR_ID.or_none())` |
/// | keep the row, with its deleted parent | `parent(AUTHOR_ID).with_deleted()`, or `with_deleted()` on the filter of a join |
/// | omit the row | `AUTHOR_ID.has(author::all())` in the filter, so that a count with that filter agrees |
///
/// `Db::load` has no filter, so it needs one of the first two.
pub const fn parent<T: Table, V: Field, R: Table>(column: Column<T, V, R>) -> Parent<T, V, R> {
    Parent { step: column.to_parent(), filter: None, types: PhantomData }
}

impl<T: Table, V: Field, R: Table> Parent<T, V, R> {
    /// Yields `None` for a parent that does not match or is deleted, and keeps the row.
    pub fn filter<P>(mut self, filter: Filter<R, P>) -> Parent<T, Option<V::Plain>, R> {
        let filter = Some(self.rows().combine(BinOper::And, filter.0));
        Parent { step: self.step, filter, types: PhantomData }
    }

    /// Loads a soft-deleted parent too.
    pub fn with_deleted(mut self) -> Self {
        self.filter = Some(self.rows().with_deleted());
        self
    }

    /// Loads only the given values.
    pub fn select<S>(self, selection: S) -> Related<T, V::Map<S::Row>>
    where
        S: Selection<R, Row: Read + Send + 'static>,
        V::Map<S::Row>: 'static,
    {
        let omissions = self.omissions(Vec::new());
        let mut fetch = self.fetch();
        selection.add_to(&mut fetch.select);
        Self::only(Related::rows::<S::Row>(fetch), omissions)
    }

    /// Loads the parent in a tuple with relations of its own.
    pub fn with<L: Load<Table = R>>(self, relations: L) -> Related<T, V::Map<L::Row>>
    where
        V::Map<L::Row>: 'static,
    {
        let mut parents = List::of_filter(R::shape(), self.filter.as_ref());
        let relations = relations.fold_into(&mut parents);
        let omissions = self.omissions(parents.into_omissions());
        Self::only(
            Related::<T, Option<R>>::rows::<R>(self.fetch()).nest::<_, Option<L::Row>>(relations),
            omissions,
        )
    }

    /// Returns the required parents that may be deleted: this one, and those `nested` in it.
    fn omissions(&self, nested: Vec<Omission>) -> Vec<Omission> {
        let relation = self.step.relation();
        let with_deleted = self.filter.as_ref().is_some_and(|rows| rows.with_deleted);
        let own =
            if V::NULLABLE || with_deleted { None } else { Omission::of(T::shape(), relation) };
        own.into_iter().chain(nested.into_iter().map(|far| far.behind_parent(relation))).collect()
    }

    fn rows(&mut self) -> Rows {
        self.filter.take().unwrap_or_else(|| Rows::new(R::shape(), Node::Absent))
    }

    fn fetch(mut self) -> Fetch {
        Fetch {
            operation: Operation::Load,
            owner: T::shape(),
            path: vec![self.step.relation()],
            yields: Yield::Parent,
            select: Select::new(self.rows()),
        }
    }

    /// Unwraps the parent unless the column is nullable. A row without its required parent is
    /// omitted.
    fn only<X: Send + 'static>(
        parent: Related<T, Option<X>>,
        omissions: Vec<Omission>,
    ) -> Related<T, V::Map<X>>
    where
        V::Map<X>: 'static,
    {
        parent.and_then(V::require).omitting(omissions)
    }
}

impl<T: Table, V: Field + 'static, R: Table> IntoRelated for Parent<T, V, R>
where
    V::Map<R>: Send,
{
    type Table = T;
    type Value = V::Map<R>;

    fn into_related(self) -> Related<T, V::Map<R>> {
        let omissions = self.omissions(Vec::new());
        Self::only(Related::<T, Option<R>>::rows::<R>(self.fetch()), omissions)
    }
}

impl<T, V, R> Clone for Parent<T, V, R> {
    fn clone(&self) -> Self {
        Self { filter: self.filter.clone(), ..*self }
    }
}

impl<T, V, R> fmt::Debug for Parent<T, V, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Parent").field("filter", &self.filter).finish_non_exhaustive()
    }
}
