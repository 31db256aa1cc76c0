//! Upserts: inserting a row, or updating it if it exists.

use doudou_model::declared::{self, IndexKey, IndexKind};
use sea_query::BinOper;

use super::any_row::{AnyRow, RowType};
use super::handle::Db;
use super::insert::omit_computed;
use super::operation::Operation;
use super::session::Session;
use super::tenancy::{Tenancy, admit};
use crate::driver::Access;
use crate::error::{Error, Index, Result};
use crate::query::{IntoInsert, Set, changes};
use crate::sql::Builder;
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::{Live, PRIMARY, Shape};
use crate::value::{Bound, Fetched};

/// Maximum retries of an upsert after a deadlock. Inside a transaction there are none.
const RETRIES: u32 = 10;
/// Maximum number of times that [`Session::upsert_separately`] tries an insert and then an update.
const MAX_ATTEMPTS: u32 = 4;

/// The values that an upsert gives an existing row.
#[derive(Clone)]
pub(super) enum Update {
    /// Those of the new row.
    Given,
    /// Those of the new row. The lock on the owner of the link protects it.
    Link,
    /// Those of the new row, except for the columns that the database maintains.
    WholeRow,
    With(Changes),
}

/// A write that may meet a concurrent one with the same unique values.
#[derive(Clone, Copy)]
pub(super) enum Write<'a> {
    Upsert(&'a Upsert),
    /// Upserts that share their statements.
    Batch {
        batch: &'a [Upsert],
        is_repeated: bool,
    },
    Insert(&'static Shape, &'a Changes),
}

/// The upsert of one row, made by [`Session::plan`].
pub(super) struct Upsert {
    pub(super) shape: &'static Shape,
    pub(super) index: Index,
    /// The rows that the index covers, and that equal the new row in its computed parts.
    pub(super) among: Rows,
    /// Whether the index has a condition. Only the database can tell whether the new row meets it.
    pub(super) is_partial: bool,
    /// Whether the index has an expression or a generated column.
    is_computed: bool,
    /// The columns of the index, and the row's values in them.
    pub(super) columns: Vec<usize>,
    pub(super) values: Vec<Bound>,
    /// The values for a new row, and for an existing one.
    pub(super) row: Changes,
    pub(super) changes: Changes,
    pub(super) row_type: RowType,
}

impl<S: Tenancy> Db<S> {
    /// Inserts a row, or updates the existing row that has the same values in the unique index
    /// `index`. Returns the stored row.
    ///
    /// An update sets the given columns except the primary key.
    /// As in [`update`](Self::update), the `on_update` columns of a whole row are left to the
    /// database. A conflict with another row in another index is [`Error::Duplicate`].
    ///
    /// It does not report whether it inserted or updated, and takes no condition for the update.
    /// For either purpose, call [`insert_or_ignore`](Self::insert_or_ignore), and then
    /// [`update_where`](Self::update_where) if that returns `None`.
    ///
    /// # Soft-deleted rows
    ///
    /// A soft-deleted row with the values is [`Error::Duplicate`], so that no new row inherits its id
    /// and its old values. The upsert restores it instead if it sets the `#[dd(deleted)]` column, or
    /// every column but the keys and the automatic timestamps.
    ///
    /// # Indexes
    ///
    /// The index can be composite, partial, or on an expression such as `lower(email)`. For an
    /// index on an expression or a generated column, the row must set each column that the
    /// expression reads, or leave it `NULL`. Index a generated column instead of the expression on
    /// MariaDB, and for `md5(…)` on MySQL, which may not use that index to find the row.
    ///
    /// On MySQL and MariaDB, text keys ignore case by default. Matching another spelling logs a
    /// warning, unless the field or its struct declares a `collation`.
    ///
    /// # Gaps in the ids
    ///
    /// Updating a row uses up an auto-increment id in two cases:
    ///
    /// - The index is partial, unless its condition only excludes soft-deleted rows.
    /// - The transaction is serializable, on MySQL or MariaDB.
    ///
    /// # Concurrency
    ///
    /// Concurrent upserts of one key wait for each other instead of failing, even under MariaDB's
    /// snapshot isolation. A transaction still needs [retries](crate::Transaction::retries) in
    /// these cases:
    ///
    /// - It writes several keys.
    /// - On MySQL, the transaction that inserted the key first may roll back.
    /// - On PostgreSQL, the isolation level is higher than `ReadCommitted`.
    ///
    /// # Triggers
    ///
    /// If a trigger changes the key of a new row, for example to lower case, the row with the
    /// changed key is updated. To find it, the ORM runs inserts and rolls them back, which uses up
    /// ids. On MySQL and MariaDB, this needs a primary key of one integer column.
    ///
    /// On PostgreSQL, one upsert may fire the `FOR EACH STATEMENT` triggers of both `INSERT` and
    /// `UPDATE`, as `ON CONFLICT` does.
    ///
    /// # Example
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, PRICE: Column<Book, u32>, TITLE: Column<Book, String>, TITLE_IDX: Index) -> Result<()> {
    /// let book = db.upsert(Insert::new([TITLE.set("Emma"), PRICE.set(990)]), TITLE_IDX).await?;
    /// # Ok(()) }
    /// ```
    #[doc(alias("on conflict", "on duplicate key update"))]
    pub fn upsert<I: IntoInsert>(
        &self,
        row: I,
        index: Index,
    ) -> impl Future<Output = Result<I::Table>> {
        let db = admit!(self, mut I::Table);
        async move {
            let update = if I::IS_WHOLE_ROW { Update::WholeRow } else { Update::Given };
            let row_type = RowType::of::<I::Table>();
            db.upsert_row(row_type, row.into_insert().0, index, update).await.map(AnyRow::typed)
        }
    }

    /// Like [`upsert`](Self::upsert), but an existing row gets `sets` instead of the values of
    /// `row`. With `increase`, the increment is atomic, so concurrent calls lose no update.
    ///
    /// A new row does not get `sets`, so give it its first value.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(
    /// #     db: Db, PRICE: Column<Book, u32>, TITLE: Column<Book, String>, TITLE_IDX: Index,
    /// # ) -> Result<()> {
    /// let row = Insert::new([TITLE.set("Emma"), PRICE.set(100)]);
    /// db.upsert_with(row, TITLE_IDX, PRICE.increase(100)).await?;
    /// # Ok(()) }
    /// ```
    pub fn upsert_with<I: IntoInsert>(
        &self,
        row: I,
        index: Index,
        sets: impl IntoIterator<Item = Set<I::Table>>,
    ) -> impl Future<Output = Result<I::Table>> {
        let db = admit!(self, mut I::Table);
        async move {
            let row = row.into_insert().0;
            let update = Update::With(changes(sets));
            db.upsert_row(RowType::of::<I::Table>(), row, index, update).await.map(AnyRow::typed)
        }
    }

    /// Inserts a row and returns it, or returns `None` if a unique index has its values already.
    ///
    /// Other errors are not ignored. A soft-deleted row with the values stays deleted.
    ///
    /// Except on SQLite, a call that inserts nothing still uses up an auto-increment id.
    ///
    /// The example finds or creates a row. In a transaction on MySQL, add `for_update()` to its
    /// query, because a plain read may not see a row that another request has just inserted. A
    /// soft-deleted row is `NotFound` unless the filter has `with_deleted()`.
    ///
    /// ```
    /// # use doudou_db::*;
    /// # async fn f<Book: Keyed<Key = u64>>(db: Db, TITLE: Column<Book, String>) -> Result<()> {
    /// let book = match db.insert_or_ignore(Insert::new([TITLE.set("Emma")])).await? {
    ///     Some(created) => created,
    ///     None => db.one(TITLE.eq("Emma")).await?,
    /// };
    /// # Ok(()) }
    /// ```
    pub fn insert_or_ignore<I: IntoInsert>(
        &self,
        row: I,
    ) -> impl Future<Output = Result<Option<I::Table>>> {
        let db = admit!(self, mut I::Table);
        async move {
            let inserted = db.insert_if_new(RowType::of::<I::Table>(), row.into_insert().0).await?;
            Ok(inserted.map(AnyRow::typed))
        }
    }
}

impl Db {
    async fn insert_if_new(&self, row_type: RowType, row: Changes) -> Result<Option<AnyRow>> {
        let inserted = self.write(Operation::InsertOrIgnore, Access::Shared, move |session| {
            Box::pin(async move {
                let inserted = session.contend(Write::Insert(row_type.shape, &row)).await;
                session.end_with_row(row_type, inserted).await
            })
        });
        match inserted.await {
            // A trigger can meet a duplicate in another table.
            Err(Error::Duplicate(index)) if index.table == row_type.shape.name() => Ok(None),
            other => other.map(Some),
        }
    }

    async fn upsert_row(
        &self,
        row_type: RowType,
        row: Changes,
        index: Index,
        update: Update,
    ) -> Result<AnyRow> {
        self.write(Operation::Upsert, Access::Shared, move |session| {
            Box::pin(async move {
                let upsert = session.plan(row_type, row, index, update)?;
                let stored = session.contend(Write::Upsert(&upsert)).await;
                session.end_with_row(row_type, stored).await
            })
        })
        .await
    }
}

impl Session<'_> {
    /// Works out how an upsert finds the existing row, and what it changes there. Fails unless
    /// `index` is a unique index of the table, and the row has values for it.
    pub(super) fn plan(
        &self,
        row_type: RowType,
        mut row: Changes,
        index: Index,
        update: Update,
    ) -> Result<Upsert> {
        let shape = row_type.shape;
        let layout = self.builder.layout(shape);
        omit_computed(&mut row, &layout.columns);
        self.builder.give_tenant(shape, &mut row)?;
        let tenant = self.builder.tenant(shape)?.map(|(column, _)| column);

        let declared =
            shape.indexes().find(|other| other.name == index.name && shape.name() == index.table);
        let declared = declared.ok_or_else(|| unusable_index(shape, index))?;
        let UniqueValues { mut plain, computed } =
            unique_values(&self.builder, shape, &row, declared)
                .ok_or_else(|| unusable_index(shape, index))?;
        let is_computed = !matches!(computed, Node::Absent);

        let is_whole_row = matches!(update, Update::WholeRow);
        let identifies_row = |at: usize| {
            tenant == Some(at)
                || plain.iter().any(|(column, _)| *column == at)
                || shape.key().contains(&at)
        };
        let is_updated = |at: usize| {
            let is_left_to_database = is_whole_row && layout.columns[at].is_maintained();
            !identifies_row(at) && !is_left_to_database
        };
        let mut changes = match update {
            Update::With(changes) => changes,
            _ => Changes(row.0.iter().filter(|(at, _)| is_updated(*at)).cloned().collect()),
        };

        let may_restore = shape.deleted.is_none_or(|mark| {
            let is_replaced = |at: usize| {
                identifies_row(at)
                    || changes.get(at).is_some_and(|change| !change.reads_row())
                    || shape.markers().any(|marker| marker.column == at)
                    || layout.columns[at].is_automatic()
            };
            changes.get(mark).or(row.get(mark)).is_some()
                || (0..layout.columns.len()).all(is_replaced)
        });

        let mut node = computed;
        if declared.nulls_not_distinct {
            // Such an index takes two `NULL` for equal, but a comparison doesn't.
            for (at, _) in plain.extract_if(.., |(_, value)| *value == Bound::Null) {
                node = node.combine(BinOper::And, Node::IsNull(Term::column(at), true));
            }
        }
        // A new row that is not deleted meets the condition of an index that ignores deleted rows.
        // The usual filter for soft deletes then takes the place of that condition.
        let is_among_live_rows = is_in_index_of_live_rows(shape, declared, &row);
        let condition = if is_among_live_rows { None } else { declared.condition.as_deref() };
        if let Some(sql) = condition {
            node = node.combine(BinOper::And, Node::Declared(sql));
        }
        let is_partial = condition.is_some();
        let among =
            Rows { with_deleted: may_restore && !is_among_live_rows, ..Rows::new(shape, node) };

        let stored = |(at, value): (usize, Bound)| (at, self.builder.stored(shape, at, &value));
        let (columns, values) = plain.into_iter().map(stored).unzip();

        if among.with_deleted {
            restore(shape, &row, &mut changes);
        }
        Ok(Upsert {
            shape,
            index,
            among,
            is_partial,
            is_computed,
            columns,
            values,
            row,
            changes,
            row_type,
        })
    }

    /// Runs a write so that it waits for a concurrent one, and then sees the row which that left.
    pub(super) async fn contend(&mut self, write: Write<'_>) -> Result<Fetched> {
        if self.depth > 0 {
            self.checkout.connection()?.write_latest(true).await?;
            let result = self.attempt(write).await;
            let restored = async { self.checkout.connection()?.write_latest(false).await }.await;
            let row = result?;
            restored?;
            return Ok(row);
        }

        let mut retries = 0;
        loop {
            match self.attempt(write).await {
                Err(Error::Deadlock) if retries < RETRIES => retries += 1,
                result => return result,
            }
        }
    }

    async fn attempt(&mut self, write: Write<'_>) -> Result<Fetched> {
        match write {
            Write::Upsert(upsert) => self.upsert(upsert).await,
            Write::Batch { batch, is_repeated } => {
                let stored = Box::pin(self.upsert_batch(batch, is_repeated)).await;
                self.undo_failed(stored).await
            }
            Write::Insert(shape, row) => self.insert_locking_conflict(shape, row).await,
        }
    }

    /// Inserts a row. If the account may update rows, a conflict locks the existing row for an
    /// update.
    async fn insert_locking_conflict(
        &mut self,
        shape: &'static Shape,
        row: &Changes,
    ) -> Result<Fetched> {
        if !self.shared.append_only.contains(shape) {
            let any_index = Index { table: shape.name(), name: PRIMARY };
            match self.insert(shape, row.clone(), Some(any_index)).await {
                Err(error) if self.builder.is_denial(&error) => {
                    self.checkout.connection()?.recover(self.depth).await?;
                }
                result => return result,
            }
        }

        let result = Box::pin(self.insert(shape, row.clone(), None)).await;
        // Only the lock was denied, so later inserts into this table skip the attempt with it.
        if matches!(result, Ok(_) | Err(Error::Duplicate(_))) {
            self.shared.append_only.insert(shape);
        }
        result
    }

    async fn upsert(&mut self, upsert: &Upsert) -> Result<Fetched> {
        if let Some(account) = self.shared.accounts.upserted(upsert) {
            let ended = Box::pin(self.end_logins(account)).await;
            self.undo_failed(ended).await?;
        }
        if self.builder.can.locks_rows || upsert.is_partial {
            return Box::pin(self.upsert_with_row_locks(upsert)).await;
        }

        // The transaction locks the whole database, so no writer comes between the query and the
        // write.
        self.begin().await?;
        let Upsert { shape, among, columns, values, changes, .. } = upsert;
        let rows = among.having(columns, values.clone());
        let found = self.select(&Select::new(rows)).await?;
        if found.is_empty() {
            return self.insert(shape, upsert.row.clone(), None).await;
        }
        self.warn_of_match(upsert, &found, 0);
        self.patch(among, columns, values.clone(), changes).await
    }

    /// Updates and returns the row that has the upsert's values in its index.
    async fn patch_existing(&mut self, upsert: &Upsert) -> Result<Fetched> {
        let Upsert { shape, among, columns, values, changes, row_type, .. } = upsert;
        let (columns, values) = if upsert.is_computed && !self.builder.can.update_returns {
            // The plain columns of the index could not find the row again.
            let found = self.read_back(among.having(columns, values.clone())).await?;
            ([shape.key(), columns].concat(), [row_type.read_key(&found)?, values.clone()].concat())
        } else {
            (columns.clone(), values.clone())
        };
        self.patch(among, &columns, values, changes).await
    }

    /// Upserts a row with a separate insert and update. `is_missing` says that the caller has just
    /// found the row to be missing.
    ///
    /// The upsert statements of SQL would use up an id each time. Some also react to every unique
    /// index, and could change a wrong row.
    pub(super) async fn upsert_separately(
        &mut self,
        upsert: &Upsert,
        is_missing: bool,
    ) -> Result<Fetched> {
        let Upsert {
            shape, index, among, is_partial, columns, values, row, changes, row_type, ..
        } = upsert;
        // A failed insert uses up an id and locks gaps, which blocks other keys. So look for the
        // row first, unless that read would itself take a shared lock.
        if !is_missing && !is_partial && !self.checkout.connection()?.physical()?.reads_lock() {
            let rows = among.having(columns, values.clone());
            let found = self.select(&Select::new(rows)).await?;
            if !found.is_empty() {
                self.warn_of_match(upsert, &found, 0);
                // Access by the primary key locks no index entry that a concurrent upsert needs.
                let (columns, values) = match row_type.read_key(&found) {
                    Ok(key) => ([shape.key(), columns].concat(), [key, values.clone()].concat()),
                    Err(error) if upsert.is_computed => return Err(error),
                    Err(_) => (columns.clone(), values.clone()),
                };
                match self.patch(among, &columns, values, changes).await {
                    Err(Error::NotFound { .. }) => {}
                    other => return other,
                }
            }
        }

        for attempt in 0..MAX_ATTEMPTS {
            let lock = if self.depth > 0 && attempt == 0 { Some(*index) } else { None };
            let violated = match self.insert(shape, row.clone(), lock).await {
                Err(Error::Duplicate(violated)) if violated == *index || !is_partial => violated,
                other => return other,
            };
            match self.patch_existing(upsert).await {
                Err(Error::NotFound { .. }) if violated != *index => {
                    return Err(Error::Duplicate(violated));
                }
                // A trigger may have changed the values of the new row.
                Err(Error::NotFound { .. }) if lock.is_none() => {
                    if let Some(stored) = Box::pin(self.patch_conflict(upsert)).await? {
                        return Ok(stored);
                    }
                }
                // The row was deleted meanwhile, or the locked row conflicts in another index.
                Err(Error::NotFound { .. }) => {}
                other => return other,
            }
        }
        Err(Error::Duplicate(*index))
    }
}

/// Returns the error for an index by which an upsert can't find a row.
fn unusable_index(shape: &Shape, index: Index) -> Error {
    Error::Unsupported(format!(
        "`upsert` needs a unique index of `{}` and a value for each of its columns, but got `{}` of `{}`",
        shape.name(),
        index.name,
        index.table
    ))
}

/// Adds the changes that give an existing row the `#[dd(deleted)]` columns of a new `row`.
fn restore(shape: &Shape, row: &Changes, changes: &mut Changes) {
    let Some(flag) = shape.deleted else { return };
    let is_live = leaves_row_live(shape, changes.get(flag).or(row.get(flag)));
    for (column, live) in shape.live_values() {
        // A row that stays deleted keeps the time of its deletion.
        if changes.get(column).is_none() && (is_live || column == flag) {
            changes.set(column, row.get(column).cloned().unwrap_or(Change::To(live)));
        }
    }
}

/// Whether an upserted row is live, given its change of the `#[dd(deleted)]` column, if it has one.
fn leaves_row_live(shape: &Shape, change: Option<&Change>) -> bool {
    match change {
        None => true,
        Some(Change::To(value)) => shape.is_live(value),
        Some(_) => false,
    }
}

/// Whether an index has exactly the rows that aren't soft-deleted, and a new row is one of those.
fn is_in_index_of_live_rows(shape: &Shape, index: &declared::Index, row: &Changes) -> bool {
    let Some((at, live)) = shape.live() else { return false };
    ignores_deleted(index, &shape.columns()[at], live) && leaves_row_live(shape, row.get(at))
}

/// Returns whether the condition of an index is just that `marker` does not mark a row as deleted.
fn ignores_deleted(index: &declared::Index, marker: &declared::Column, live: Live) -> bool {
    // These are normalized, and `?` stands for the name of the column.
    let spellings: &[&str] = match live {
        Live::Null => &["?isnull"],
        Live::NullOrZero => &["?isnull", "?isnottrue"],
        Live::Number(0) => &["not?", "!?", "?=false", "?=0", "?='0'", "?isfalse"],
        Live::Number(_) => &["?", "?=true", "?=1", "?='1'", "?istrue"],
    };
    let condition = index.condition.as_deref().map(normalize);
    let name = normalize(&marker.name);
    spellings.iter().any(|spelling| condition == Some(spelling.replace('?', &name)))
}

/// Returns SQL in lower case, without whitespace, quotes around names, and parentheses.
fn normalize(sql: &str) -> String {
    sql.to_lowercase()
        .replace(|character: char| character.is_whitespace() || "`\"()".contains(character), "")
}

/// The values of a new row in a unique index.
struct UniqueValues {
    /// The plain columns of the index, each with its value.
    plain: Vec<(usize, Bound)>,
    /// The condition that a row equals the new one in the expressions and generated columns.
    computed: Node,
}

/// Returns a row's values in an index, or `None` if an upsert can't find a row by them.
fn unique_values(
    builder: &Builder,
    shape: &'static Shape,
    row: &Changes,
    index: &'static declared::Index,
) -> Option<UniqueValues> {
    if !matches!(index.kind, IndexKind::Primary | IndexKind::Unique) {
        return None;
    }

    let layout = builder.layout(shape);
    let mut plain = Vec::new();
    let mut computed = Node::Absent;
    for part in &index.parts {
        if let IndexKey::Column(name) = &part.key
            && let Some(at) = shape.position(name)
            && !layout.columns[at].is_generated
        {
            let value = match row.value(at) {
                Some(value) => value.clone(),
                None if layout.columns[at].is_auto => Bound::Null,
                None => return None,
            };
            plain.push((at, value));
        } else if shape.key().is_empty() && !builder.can.update_returns {
            // Without `RETURNING`, `patch_existing` needs the primary key to find the row again.
            return None;
        } else {
            let is_equal = builder.same_part(shape, (index, &part.key), row)?;
            computed = computed.combine(BinOper::And, is_equal);
        }
    }
    Some(UniqueValues { plain, computed })
}
