//! Relations to any number of rows: children, and the rows behind a join table.

use std::fmt;
use std::marker::PhantomData;

use sea_query::BinOper;

use super::fetch::{Fetch, Yield};
use super::list::List;
use super::load::{IntoRelated, Load, Related};
use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::db::tenancy::{Tenancy, admit};
use crate::error::Result;
use crate::query::{Column, Filter, Orders, Presence, Selection, count};
use crate::sql::Omission;
use crate::sql::tree::{Node, Rows, Select, Step};
use crate::table::Table;
use crate::value::{Field, Read};

/// The rows of `R` that belong to a row of `T`, made by [`children`] or [`linked`].
///
/// [`Db::load`] reads them as a `Vec<R>`, in key order unless they are sorted.
///
/// ```
/// # use doudou_db::*;
/// # async fn f<Book: Keyed<Key = u64>, Author: Table>(
/// #     db: Db, PRICE: Column<Book, u32>, AUTHOR_ID: Column<Book, u64, Author>,
/// # ) -> Result<()> {
/// let cheapest = children(AUTHOR_ID).sort(PRICE.asc()).limit(3).select(PRICE);
/// let rows: Vec<(Author, Vec<u32>)> = db.list_with(Filter::all(), cheapest).await?;
/// # Ok(()) }
/// ```
///
/// # Kinds of relation
///
/// | Relation | How to declare and load it |
/// |---|---|
/// | one-to-one | Add `unique` to the foreign key: `#[dd(unique, references(User.id))]`. `children` then gives a `Vec` of at most one row. |
/// | a tree | Give the table a nullable `parent_id` that references its own primary key. `parent` and `children` each load one level; all descendants need a recursive query in raw SQL. |
/// | many-to-many in reverse | Swap the columns: `linked(article_tag::TAG_ID, article_tag::ARTICLE_ID)`. |
/// | many-to-many with extra fields | Add them to the join table's struct. Load its rows with `children`, and nest the other side with `with`. |
/// | several foreign keys to one table | A relation is named by its column, so they need no configuration. `linked(follow::FOLLOWER_ID, follow::FOLLOWEE_ID)` loads the users that a user follows. |
/// | a composite foreign key | Its constant is named after its last column. For `foreign_key(columns(series, number), …)` on `Line`, write `parent(line::references::NUMBER)`. The constant works in every kind of relation, but not in `set_links`. |
///
/// A relation needs `references`, and no option disables the foreign key constraint that a
/// migration creates for it. Only a reference from or to a view struct has no constraint.
#[must_use]
pub struct Many<T, R> {
    /// The step to the children, or to the join table.
    first: Step,
    /// The step from the join table.
    second: Option<Step>,

    /// `None` stands for all rows, because a constant cannot call `Table::shape`.
    select: Option<Select>,
    tables: PhantomData<fn() -> (T, R)>,
}

/// Returns the relation from a row to the rows that refer to it through `column`.
pub const fn children<T: Table, R: Table, V: Field>(column: Column<R, V, T>) -> Many<T, R> {
    Many::new(column.to_children(), None)
}

/// Returns the relation from a row to the rows that a join table pairs it with. `from` refers to
/// the row, and `to` to the others.
pub const fn linked<T: Table, R: Table, Link: Table, V: Field, W>(
    from: Column<Link, V, T>,
    to: Column<Link, W, R>,
) -> Many<T, R> {
    Many::new(from.to_children(), Some(to.to_parent()))
}

impl<T: Table, R: Table> Many<T, R> {
    const fn new(first: Step, second: Option<Step>) -> Self {
        Self { first, second, select: None, tables: PhantomData }
    }

    /// Matches the rows of `T` with a related row that matches `filter`. `not()` matches all
    /// others. An omitted filter stays omitted.
    ///
    /// For example, with a relation `TAGS` from articles to tags:
    ///
    /// - `TAGS.any(tag::NAME.is_in(names))` matches the articles that have one of these tags. To
    ///   require all tags, combine one `TAGS.any(…)` per tag with `and`.
    /// - `TAGS.any(tag::all()).not()` matches the articles that have no tag. In an update or a
    ///   delete, write `TAGS.any(Condition::every_row()).not()`.
    pub fn any<P: Presence>(self, filter: Filter<R, P>) -> Filter<T, P> {
        if matches!(filter.0.node, Node::Absent) {
            return Filter::new(Node::Absent);
        }
        let first = self.first.relation();
        let second = self.second.map(Step::relation);
        let mut rows = self.filter(filter).take().rows;
        if let Some(second) = second {
            rows = Rows::new(first.target, rows.related_through(second));
        }
        Filter::new(rows.related_through(first))
    }

    /// Keeps only the related rows that match.
    ///
    /// `is_in(None)` matches nothing, and outside a transaction the relation then runs no
    /// statement.
    pub fn filter<P>(mut self, filter: Filter<R, P>) -> Self {
        let select = self.take();
        let rows = select.rows.combine(BinOper::And, filter.0);
        Self { select: Some(Select { rows, ..select }), ..self }
    }

    /// Appends sort keys for the related rows of each row.
    pub fn sort(mut self, orders: impl Orders<R>) -> Self {
        let mut select = self.take();
        orders.append_to(&mut select);
        Self { select: Some(select), ..self }
    }

    /// Loads at most this many related rows for each row. `count`, `exists` and `any` ignore it.
    ///
    /// With an index on the foreign key and the sort keys, the database reads only those rows.
    pub fn limit(mut self, rows: u32) -> Self {
        Self { select: Some(Select { limit: Some(rows.into()), ..self.take() }), ..self }
    }

    /// Loads only the given values. With an aggregate among them, the others form the groups.
    ///
    /// An aggregate such as `sum()` is still a `Vec`: `[3]`, or `[]` without related rows.
    pub fn select<S>(self, selection: S) -> Related<T, Vec<S::Row>>
    where
        S: Selection<R, Row: Read + Send + 'static>,
    {
        let mut fetch = self.fetch();
        selection.add_to(&mut fetch.select);
        Related::rows::<S::Row>(fetch)
    }

    /// Loads the number of related rows.
    pub fn count(mut self) -> Related<T, u64> {
        let mut select = Select::new(self.take().rows);
        count::<R>().add_to(&mut select);
        Related::rows::<u64>(Fetch { yields: Yield::Count, select, ..self.fetch() })
    }

    /// Loads whether there is a related row.
    pub fn exists(self) -> Related<T, bool> {
        self.count().and_then(|count| Some(count > 0))
    }

    /// Loads each related row in a tuple with relations of its own.
    pub fn with<L: Load<Table = R>>(self, relations: L) -> Related<T, Vec<L::Row>> {
        let mut rows = List::of_filter(R::shape(), self.select.as_ref().map(|select| &select.rows));
        let relations = relations.fold_into(&mut rows);
        let omissions = rows.into_omissions().into_iter().map(Omission::behind_children);
        self.into_related().nest(relations).omitting(omissions.collect())
    }

    fn take(&mut self) -> Select {
        self.select.take().unwrap_or_else(|| Select::new(Rows::new(R::shape(), Node::Absent)))
    }

    fn fetch(mut self) -> Fetch {
        Fetch {
            operation: Operation::Load,
            owner: T::shape(),
            path: [self.first].into_iter().chain(self.second).map(Step::relation).collect(),
            yields: Yield::List,
            select: self.take(),
        }
    }
}

impl<T: Table, R: Table> IntoRelated for Many<T, R> {
    type Table = T;
    type Value = Vec<R>;

    fn into_related(self) -> Related<T, Vec<R>> {
        Related::rows::<R>(self.fetch())
    }
}

impl<T, R> Clone for Many<T, R> {
    fn clone(&self) -> Self {
        Self { select: self.select.clone(), ..*self }
    }
}

impl<T, R> fmt::Debug for Many<T, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Many").field("select", &self.select).finish_non_exhaustive()
    }
}

impl<S: Tenancy> Db<S> {
    /// Pairs each parent with the rows that refer to it through `column`, in key order.
    ///
    /// It is short for [`load`](Self::load) with [`children`].
    pub fn children<P: Table, C: Table, V: Field>(
        &self,
        parents: Vec<P>,
        column: Column<C, V, P>,
    ) -> impl Future<Output = Result<Vec<(P, Vec<C>)>>> {
        admit!(self, P);
        let db = admit!(self, C);
        async move {
            let fetch = Fetch { operation: Operation::Children, ..children(column).fetch() };
            db.load_rows(parents, Related::<P, Vec<C>>::rows::<C>(fetch)).await
        }
    }
}
