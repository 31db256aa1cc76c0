//! Replaces the rows of a join table.

use doudou_model::declared::IndexKind;
use futures_util::future::BoxFuture;
use sea_query::BinOper;

use crate::db::any_row::RowType;
use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::db::tenancy::{Tenancy, admit};
use crate::db::update::mark;
use crate::db::upsert::Update;
use crate::error::{Error, Index, Result};
use crate::query::{Assign, Column};
use crate::sql::tree::{Change, Changes, Node, Relation, Right, Rows, Select, Term};
use crate::table::Table;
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
        let bound = |change| match change {
            Change::To(value) => value,
            _ => Bound::invalid("a link needs values, not `now()`"),
        };
        let links = Links {
            row_type: RowType::of::<Link>(),
            owner: from.relation(),
            key: bound(key.into_change()),
            column: to.position(),
            values: values.into_iter().map(|value| bound(value.into_change())).collect(),
        };
        Box::pin(links.replace(db))
    }
}

struct Links {
    row_type: RowType,
    owner: Relation,
    key: Bound,
    column: usize,
    values: Vec<Bound>,
}

impl Links {
    fn index(&self) -> Result<Index> {
        let shape = self.row_type.shape;
        let table = shape.name();
        if self.owner.columns.len() > 1 {
            let message =
                "`set_links` needs a key of one column; use `upsert_many` and `delete_where`";
            return Err(Error::Unsupported(message.into()));
        }
        let names = [self.owner.columns[0], self.column].map(|at| &*shape.columns()[at].name);
        let index = shape.indexes().find(|index| {
            let has_both = names.iter().all(|name| index.columns().any(|own| own == *name));
            let tenant = shape
                .table()
                .tenant()
                .map(|column| &*column.name)
                .filter(|name| !names.contains(name));
            let has_tenant = index.columns().any(|own| Some(own) == tenant);
            index.kind <= IndexKind::Unique
                && index.parts.len() == 2 + usize::from(has_tenant)
                && has_both
        });
        index.map(|index| Index { table, name: &index.name }).ok_or_else(|| {
            let names = names.join(", ");
            Error::Unsupported(format!(
                "`set_links` needs a unique index; add `#[dd(unique(columns({names})))]` to `{table}`"
            ))
        })
    }

    async fn replace(self, db: &Db) -> Result<()> {
        db.repeat(|| db.transaction(|db| self.store(db))).await
    }

    async fn store(&self, db: Db) -> Result<()> {
        let Self { row_type, owner, key, column, values } = self;
        let shape = row_type.shape;
        let index = self.index()?;
        // The lock makes concurrent calls take turns, so that their lists are not merged.
        let locked = Rows::by(owner.target, owner.target_columns, vec![key.clone()]);
        let locked = Select::new(locked).locked();
        if db.select(Operation::SetLinks, &locked).await?.is_empty() {
            return Err(Error::NotFound { table: owner.target.name() });
        }
        let link = |value: &Bound| {
            let mut row = Changes::default();
            shape.live_values().for_each(|(at, live)| row.set(at, Change::To(live)));
            row.set(owner.columns[0], Change::To(key.clone()));
            row.set(*column, Change::To(value.clone()));
            row
        };
        let rows = values.iter().map(link).collect();
        db.upsert_rows(*row_type, rows, index, Update::Link).await?;
        // A delete may lock gaps, so inserts after it could deadlock with those for another key.
        let kept =
            Node::In(Term::column(*column), values.iter().cloned().map(Right::Value).collect());
        let mut stale = Rows::by(shape, owner.columns, vec![key.clone()]);
        stale.node = stale.node.combine(BinOper::And, Node::Not(Box::new(kept)));
        db.change_rows(Operation::SetLinks, stale, mark(shape)).await.map(drop)
    }
}
