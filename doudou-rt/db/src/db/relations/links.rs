//! Replaces the rows of a join table.

use doudou_model::declared::{self, IndexKind};
use futures_util::future::BoxFuture;
use sea_query::BinOper;

use crate::db::any_row::RowType;
use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::db::tenancy::{Tenancy, admit};
use crate::db::update::soft_delete_changes;
use crate::db::upsert::Update;
use crate::error::{Error, Index, Result};
use crate::query::{Assign, Column};
use crate::sql::tree::{Change, Changes, Node, Relation, Right, Rows, Select, Term};
use crate::table::{Shape, Table};
use crate::value::Bound;

impl<S: Tenancy> Db<S> {
    /// Makes the rows of a join table that have `key` in `from` exactly those with the `values` in
    /// `to`. A repeated value counts once, and a link that stays keeps its other columns.
    ///
    /// The two columns must be the primary key or a unique index, and all others need defaults. The
    /// row that `key` refers to is locked meanwhile; if it is missing, that is [`Error::NotFound`].
    ///
    /// It inserts and deletes links in one transaction, and never creates or deletes the linked
    /// rows. An empty list clears the relation. Concurrent calls for one key run one after another.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>, BookTag: Table, Tag: Table>(
    /// #     db: Db, BOOK_ID: Column<BookTag, u64, Book>, TAG_ID: Column<BookTag, u64, Tag>,
    /// # ) -> Result<()> {
    /// db.set_links(BOOK_ID, 7, TAG_ID, [1, 2]).await?;
    /// # Ok(()) }
    /// ```
    pub fn set_links<Link: Table, V, T: Table, W, R>(
        &self,
        from: Column<Link, V, T>,
        key: impl Assign<V>,
        to: Column<Link, W, R>,
        values: impl IntoIterator<Item: Assign<W>>,
    ) -> BoxFuture<'_, Result<()>> {
        admit!(self, T);
        let db = admit!(self, mut Link);
        let links = Links {
            row_type: RowType::of::<Link>(),
            owner: from.relation(),
            key: link_value(key.into_change()),
            column: to.position(),
            values: values.into_iter().map(|value| link_value(value.into_change())).collect(),
        };
        Box::pin(links.replace(db))
    }
}

/// Returns the value that a change sets, or else an invalid one.
fn link_value(change: Change) -> Bound {
    match change {
        Change::To(value) => value,
        _ => Bound::invalid("a link needs values, not `now()`"),
    }
}

/// Whether a unique index has both of these columns, and at most the tenant column besides.
fn identifies_link(shape: &Shape, index: &declared::Index, names: [&str; 2]) -> bool {
    let has_column = |name: &str| index.columns().any(|column| column == name);
    let adds_tenant = shape.table().tenant().is_some_and(|tenant| {
        let name = tenant.name.as_str();
        !names.contains(&name) && has_column(name)
    });
    matches!(index.kind, IndexKind::Primary | IndexKind::Unique)
        && index.parts.len() == 2 + usize::from(adds_tenant)
        && names.into_iter().all(has_column)
}

/// The links that one row, their owner, is to have.
struct Links {
    /// The struct of the join table.
    row_type: RowType,
    /// The relation from the join table to the owner's table.
    owner: Relation,
    /// The key of the owner.
    key: Bound,
    /// The column of the join table that gets the `values`.
    column: usize,
    values: Vec<Bound>,
}

impl Links {
    /// Returns the unique index by which the links are upserted.
    fn index(&self) -> Result<Index> {
        let shape = self.row_type.shape;
        let table = shape.name();
        if self.owner.columns.len() > 1 {
            let message =
                "`set_links` needs a key of one column; use `upsert_many` and `delete_where`";
            return Err(Error::Unsupported(message.into()));
        }

        let names = [self.owner.columns[0], self.column].map(|at| &*shape.columns()[at].name);
        let Some(index) = shape.indexes().find(|index| identifies_link(shape, index, names)) else {
            let names = names.join(", ");
            return Err(Error::Unsupported(format!(
                "`set_links` needs a unique index; add `#[dd(unique(columns({names})))]` to `{table}`"
            )));
        };
        Ok(Index { table, name: &index.name })
    }

    /// Returns the row of the join table that links the owner to a value. It is not soft-deleted.
    fn row(&self, value: &Bound) -> Changes {
        let mut row = Changes::default();
        for (at, live) in self.row_type.shape.live_values() {
            row.set(at, Change::To(live));
        }
        row.set(self.owner.columns[0], Change::To(self.key.clone()));
        row.set(self.column, Change::To(value.clone()));
        row
    }

    async fn replace(self, db: &Db) -> Result<()> {
        db.repeat(|| db.transaction(|db| self.store(db))).await
    }

    /// Upserts the links, and deletes the owner's other links. `db` is a transaction.
    async fn store(&self, db: Db) -> Result<()> {
        let Self { row_type, owner, key, column, values } = self;
        let shape = row_type.shape;
        let index = self.index()?;

        // The lock makes concurrent calls take turns, so that their lists are not merged.
        let owner_row = Rows::by(owner.target, owner.target_columns, vec![key.clone()]);
        let locked = Select::new(owner_row).locked();
        if db.select(Operation::SetLinks, &locked).await?.is_empty() {
            return Err(Error::NotFound { table: owner.target.name() });
        }

        let rows = values.iter().map(|value| self.row(value)).collect();
        db.upsert_rows(*row_type, rows, index, Update::Link).await?;

        // A delete may lock gaps, so inserts after it could deadlock with those for another key.
        let kept =
            Node::In(Term::column(*column), values.iter().cloned().map(Right::Value).collect());
        let mut stale = Rows::by(shape, owner.columns, vec![key.clone()]);
        stale.node = stale.node.combine(BinOper::And, Node::Not(Box::new(kept)));
        db.change_rows(Operation::SetLinks, stale, soft_delete_changes(shape)).await.map(drop)
    }
}
