//! Upserts: inserting a row, or updating it if it exists.

use doudou_schema::declared::{self, IndexKind};
use sea_query::BinOper;

use super::handle::Db;
use super::insert::omit_computed;
use super::session::Session;
use crate::error::{Error, Index, Result};
use crate::query::IntoInsert;
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::{Column, Shape, Table};
use crate::value::{Bound, Fetched};

/// Maximum retries of an upsert after a deadlock. Inside a transaction there are none.
const RETRIES: u32 = 10;

/// Reads the primary key of a whole row.
type KeyOf = fn(&Fetched) -> Result<Vec<Bound>>;

fn key_of<T: Table>(found: &Fetched) -> Result<Vec<Bound>> {
    let row: T = found.read(0, 0)?;
    Ok(T::shape().key().iter().map(|column| row.bind_column(*column)).collect())
}

struct Upsert {
    shape: &'static Shape,
    index: Index,
    /// The rows that the index covers.
    among: Rows,
    /// Whether the index has a condition. Only the database can tell whether the new row meets it.
    is_partial: bool,
    /// The columns of the index, and the row's values in them.
    columns: Vec<usize>,
    values: Vec<Bound>,
    /// The values for a new row, and for an existing one.
    row: Changes,
    changes: Changes,
    key_of: KeyOf,
}

impl Db {
    /// Inserts a row, or updates the one that has its values in `index`. Returns the stored row.
    ///
    /// An update sets the given columns except the primary key, and restores a soft-deleted row.
    /// As in [`update`](Self::update), the `on_update` columns of a whole row are left to the
    /// database. A conflict with another row in another index is [`Error::Duplicate`].
    pub async fn upsert<I: IntoInsert>(&self, row: I, index: Index) -> Result<I::Table> {
        let (row, mut session) = (row.into_insert().0, self.session("upsert").await?);
        let upsert =
            session.plan(I::Table::shape(), row, index, I::IS_WHOLE_ROW, key_of::<I::Table>)?;
        let stored = session.upsert(&upsert).await;
        session.end_with_row(stored).await
    }
}

impl Session<'_> {
    fn plan(
        &self,
        shape: &'static Shape,
        mut row: Changes,
        index: Index,
        is_whole_row: bool,
        key_of: KeyOf,
    ) -> Result<Upsert> {
        let layout = self.builder.layout(shape);
        omit_computed(&mut row, &layout.columns);
        let declared =
            shape.indexes().find(|own| own.name == index.name && shape.name() == index.table);
        let found =
            declared.and_then(|it| Some((it, unique_values(shape, &layout.columns, &row, it)?)));
        let (declared, mut pairs) = found.ok_or_else(|| {
            Error::Unsupported(format!(
                "`upsert` needs a unique index of `{}` and a value for each of its columns, but got `{}` of `{}`",
                shape.name(), index.name, index.table
            ))
        })?;
        let mut changes = row.clone();
        changes.0.retain(|(at, _)| {
            let is_stale = is_whole_row && layout.columns[*at].is_maintained();
            !(is_stale || pairs.iter().any(|(own, _)| own == at) || shape.key().contains(at))
        });
        let nulls = pairs.extract_if(.., |it| declared.nulls_not_distinct && it.1 == Bound::Null);
        let tests = nulls.map(|(at, _)| Node::IsNull(Term::column(at), true));
        let tests = tests.chain(declared.condition.as_deref().map(Node::Declared));
        let among = tests.fold(Node::Absent, |all, test| all.combine(BinOper::And, test));
        let (among, is_partial) =
            (Rows::new(shape, among).with_deleted(), declared.condition.is_some());
        let stored = |(at, value): (usize, Bound)| (at, self.builder.stored(shape, at, &value));
        let (columns, values) = pairs.into_iter().map(stored).unzip();
        if let Some(column) = shape.deleted.filter(|column| row.get(*column).is_none()) {
            let is_time = shape.columns()[column].nullable;
            changes.set(column, Change::To(if is_time { Bound::Null } else { false.into() }));
        }
        Ok(Upsert { shape, index, among, is_partial, columns, values, row, changes, key_of })
    }

    async fn upsert(&mut self, upsert: &Upsert) -> Result<Fetched> {
        if !self.builder.can.locks_rows && !upsert.is_partial {
            self.begin().await?;
            let Upsert { shape, among, columns, values, changes, .. } = upsert;
            let rows = among.having(columns, values.clone());
            return match self.select(&Select::new(rows)).await?.is_empty() {
                true => self.insert(shape, upsert.row.clone(), None).await,
                false => self.patch(among, columns, values.clone(), changes).await,
            };
        }
        if self.depth > 0 {
            // An upsert waits for another of the same key and then writes the row that it left.
            self.lease.connection()?.write_latest(true).await?;
            let result = self.upsert_with_row_locks(upsert).await;
            let restored = async { self.lease.connection()?.write_latest(false).await }.await;
            return result.and_then(|row| restored.map(|()| row));
        }
        let mut retries = 0;
        loop {
            match self.upsert_with_row_locks(upsert).await {
                Err(Error::Deadlock) if retries < RETRIES => retries += 1,
                result => return result,
            }
        }
    }

    /// The upserts of SQL would use up an id each time. Some also react to every unique index, and
    /// could change a wrong row.
    async fn upsert_with_row_locks(&mut self, upsert: &Upsert) -> Result<Fetched> {
        let Upsert { shape, index, among, is_partial, columns, values, row, changes, key_of } =
            upsert;
        // A failed insert uses up an id and locks gaps, which blocks other keys. So look for the
        // row first, unless that read would itself take a shared lock.
        if !is_partial && !self.lease.connection()?.link()?.reads_lock() {
            let rows = among.having(columns, values.clone());
            let found = self.select(&Select::new(rows)).await?;
            if !found.is_empty() {
                // Access by the primary key locks no index entry that a concurrent upsert needs.
                let (columns, values) = match key_of(&found) {
                    Ok(key) => ([shape.key(), columns].concat(), [key, values.clone()].concat()),
                    Err(_) => (columns.clone(), values.clone()),
                };
                match self.patch(among, &columns, values, changes).await {
                    Err(Error::NotFound { .. }) => {}
                    other => return other,
                }
            }
        }
        for attempt in 0..4 {
            let lock = (self.depth > 0 && attempt == 0).then_some(*index);
            let hit = match self.insert(shape, row.clone(), lock).await {
                Err(Error::Duplicate(hit)) if hit == *index || !is_partial => hit,
                other => return other,
            };
            match self.patch(among, columns, values.clone(), changes).await {
                // The row was deleted meanwhile, or the locked row conflicts in another index.
                Err(Error::NotFound { .. }) if hit == *index => {}
                Err(Error::NotFound { .. }) => return Err(Error::Duplicate(hit)),
                other => return other,
            }
        }
        Err(Error::Duplicate(*index))
    }
}

/// Returns the columns of a unique index, each with a row's value.
fn unique_values(
    shape: &Shape,
    columns: &[Column],
    row: &Changes,
    index: &declared::Index,
) -> Option<Vec<(usize, Bound)>> {
    let pair = |name| {
        let at = shape.position(name)?;
        Some((at, row.value(at).cloned().or(columns[at].is_auto.then_some(Bound::Null))?))
    };
    let pairs: Vec<_> = index.columns().map(pair).collect::<Option<_>>()?;
    let is_unique = matches!(index.kind, IndexKind::Primary | IndexKind::Unique);
    (is_unique && pairs.len() == index.parts.len()).then_some(pairs)
}
