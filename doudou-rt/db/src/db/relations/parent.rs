//! The relation to the row that a column refers to.

use std::fmt;
use std::marker::PhantomData;

use sea_query::BinOper;

use super::fetch::{Fetch, Yield};
use super::list::List;
use super::load::{IntoRelated, Load, Related};
use crate::db::operation::Operation;
use crate::query::{Column, Filter, Selection};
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
/// A nullable column yields an `Option`. A soft-deleted parent counts as missing: it is `None` for
/// a nullable column, and omits the row otherwise. [`Column::or_none`] keeps it.
///
/// To load a soft-deleted parent anyway, write `parent(…).with_deleted()`. To hide the rows of
/// deleted parents everywhere, use a filter such as `article::AUTHOR_ID.has(author::all())`.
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
        let needs = self.needs(Node::Absent);
        let mut fetch = self.fetch();
        selection.add_to(&mut fetch.select);
        Self::only(Related::rows::<S::Row>(fetch), needs)
    }

    /// Loads the parent in a tuple with relations of its own.
    pub fn with<L: Load<Table = R>>(self, relations: L) -> Related<T, V::Map<L::Row>>
    where
        V::Map<L::Row>: 'static,
    {
        let mut parents = List::of_needs(R::shape());
        let relations = relations.fold_into(&mut parents);
        let needs = self.needs(parents.into_condition());
        Self::only(
            Related::<T, Option<R>>::rows::<R>(self.fetch()).nest::<_, Option<L::Row>>(relations),
            needs,
        )
    }

    /// Returns the condition that a required parent is not deleted and meets `nested`.
    fn needs(&self, nested: Node) -> Node {
        let with_deleted = self.filter.as_ref().is_some_and(|rows| rows.with_deleted);
        let may_be_deleted = !with_deleted && R::shape().deleted.is_some();
        let may_be_missing = may_be_deleted || !matches!(nested, Node::Absent);
        if V::NULLABLE || !may_be_missing {
            return Node::Absent;
        }

        if !with_deleted {
            Column::<T, V, R>::new(self.step.column).warn_of_omission();
        }
        let parents = Rows { with_deleted, ..Rows::new(R::shape(), nested) };
        // The double negation makes it a lookup for each row. For `IN`, SQLite would read all
        // parents.
        let lacks = Node::Not(Box::new(Node::Has(self.step.relation(), Box::new(parents))));
        Node::Not(Box::new(lacks))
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
    fn only<X: Send + 'static>(parent: Related<T, Option<X>>, needs: Node) -> Related<T, V::Map<X>>
    where
        V::Map<X>: 'static,
    {
        parent.and_then(V::require).needing(needs)
    }
}

impl<T: Table, V: Field + 'static, R: Table> IntoRelated for Parent<T, V, R>
where
    V::Map<R>: Send,
{
    type Table = T;
    type Value = V::Map<R>;

    fn into_related(self) -> Related<T, V::Map<R>> {
        let needs = self.needs(Node::Absent);
        Self::only(Related::<T, Option<R>>::rows::<R>(self.fetch()), needs)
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
