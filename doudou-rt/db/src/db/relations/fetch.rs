//! Reads the related rows of many rows, and groups them by their owners.
//!
//! They get a query of their own, because a join in the owners' query would multiply its rows. Text
//! keys are read from the owners' table, because a collation may let a child spell them
//! differently.

use std::sync::OnceLock;

use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::driver::errors::warn_once;
use crate::error::Result;
use crate::sql::Builder;
use crate::sql::tree::{Owners, Relation, Select};
use crate::table::Shape;
use crate::value::{Bound, Fetched, Read};

/// The maximum number of keys in one statement.
const MAX_KEYS: usize = 10_000;
/// The maximum if each key has a condition or a query of its own. SQLite allows no longer union.
const MAX_PARTS: usize = 500;

/// A query for related rows, without the keys of their owners.
pub(super) struct Fetch {
    pub(super) operation: Operation,
    pub(super) owner: &'static Shape,
    pub(super) path: Vec<Relation>,
    pub(super) yields: Yield,
    pub(super) select: Select,
}

/// The value that a [`Fetch`] finds for each owner.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Yield {
    /// At most one row.
    Parent,
    List,
    Count,
}

/// Identifies the value of a key.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Integer(i128),
    Tagged(Vec<String>),
}

impl Identity {
    fn of(key: &[Bound]) -> Self {
        if let [Bound::Integer(number)] = key {
            Self::Integer(*number)
        } else {
            Self::Tagged(key.iter().map(Bound::to_tagged).collect())
        }
    }
}

/// The value that an owner makes of its related rows.
pub(super) trait Gather<R>: Default + Send + 'static {
    fn add(&mut self, row: R);
}

impl<R: Send + 'static> Gather<R> for Vec<R> {
    fn add(&mut self, row: R) {
        self.push(row);
    }
}

/// A parent.
impl<R: Send + 'static> Gather<R> for Option<R> {
    fn add(&mut self, row: R) {
        *self = Some(row);
    }
}

/// A count.
impl Gather<Self> for u64 {
    fn add(&mut self, count: Self) {
        *self += count;
    }
}

/// The table from which a query reads the owner's key of each related row.
#[derive(Clone, Copy, PartialEq, Eq)]
enum KeySource {
    /// The table that the relation leads to, whose spelling of a key may differ from the owner's.
    Target,
    /// The owners' table, which the query joins.
    Owners,
}

/// The related rows that have been read.
#[derive(Default)]
struct RowsByOwner {
    batches: Vec<Fetched>,
    /// One for each row, sorted by owner.
    locations: Vec<Location>,
}

/// The owner of a related row, and its place in [`RowsByOwner::batches`].
struct Location {
    owner: Identity,
    batch: usize,
    row: usize,
}

impl RowsByOwner {
    /// Returns the batch and the position of each row of an owner.
    fn of(&self, owner: Identity) -> impl Iterator<Item = (&Fetched, usize)> {
        let first = self.locations.partition_point(|location| location.owner < owner);
        self.locations[first..]
            .iter()
            .take_while(move |location| location.owner == owner)
            .map(|location| (&self.batches[location.batch], location.row))
    }
}

impl Fetch {
    /// Makes the tenant a part of each key, if the handle reaches the shards of all tenants.
    pub(super) fn keep_tenants_apart(&mut self, db: &Db) {
        let mut source = self.owner;
        for relation in &mut self.path {
            if db.spans_shards(source) {
                *relation = relation.with_tenant(source);
            }
            source = relation.target;
        }
    }

    /// Returns the rows of each key. Owners that share a row each get a copy.
    ///
    /// `keys` has one key after the other, each with a value for each of its columns.
    pub(super) async fn run<R: Read, V: Gather<R>>(
        mut self,
        db: &Db,
        keys: &[Bound],
    ) -> Result<Vec<Option<V>>> {
        let max_rows = if self.yields == Yield::Parent { 1 } else { self.lift_limit(db) };
        let keys = keys.chunks(self.path[0].columns.len());
        if self.is_needless(db) {
            return Ok(keys.map(|_| Some(V::default())).collect());
        }

        let related = self.find(db, distinct(keys.clone()), R::WIDTH).await?;
        let mut values = Vec::with_capacity(keys.len());
        for key in keys {
            let mut value = V::default();
            for (batch, row) in related.of(Identity::of(key)).take(max_rows) {
                value.add(batch.read(row, 0)?);
            }
            values.push(Some(value));
        }
        Ok(values)
    }

    /// Removes a limit that would make the database scan a table once for each owner. Returns the
    /// number of rows that each owner keeps.
    fn lift_limit(&mut self, db: &Db) -> usize {
        let Some(limit) = self.select.limit else { return usize::MAX };
        let Relation { target, target_columns, .. } = self.path[0];
        let starts_index = |column: &usize| {
            let name = &target.columns()[*column].name;
            target.indexes().any(|index| target.leads(index, name))
        };
        let is_indexed = db.0.shared.pool.source.builder().can.indexes_foreign_keys
            || target_columns.iter().any(starts_index);
        if !is_indexed {
            self.select.limit = None;
            warn_once(format!(
                "a `limit` reads all related rows of `{}`; give their foreign key `#[dd(index)]`",
                target.name()
            ));
        }
        limit as usize
    }

    /// Reads the related rows of some distinct keys. A related row has `width` columns.
    async fn find(mut self, db: &Db, mut keys: Vec<&[Bound]>, width: usize) -> Result<RowsByOwner> {
        let is_parent = self.yields == Yield::Parent;
        // A primary key leads to one row, which needs no order.
        if !is_parent || self.select.rows.shape.key() != self.path[0].target_columns {
            self.select.sorts = self.select.total_order();
        }
        let mut related = RowsByOwner::default();

        // Other keys can be equal for the database although they are spelled differently.
        let is_exact = keys
            .iter()
            .copied()
            .flatten()
            .all(|value| matches!(value, Bound::Integer(_) | Bound::Uuid(_)));
        // Joining the owners would repeat a parent for all its children, so that is the last resort.
        if is_exact || is_parent {
            self.read(db, &keys, KeySource::Target, width, &mut related).await?;
        }
        if !is_exact {
            keys.retain(|key| related.of(Identity::of(key)).next().is_none());
            self.read(db, &keys, KeySource::Owners, width, &mut related).await?;
        }
        Ok(related)
    }

    /// Returns whether the query is valid and can find no row. Its aggregates are grouped by their
    /// owners, so they yield no row either.
    ///
    /// A transaction still runs it: it may have failed, or take its snapshot with this statement.
    fn is_needless(&self, db: &Db) -> bool {
        self.select.rows.node.matches_nothing()
            && db.is_open_pool()
            && db.0.shared.pool.source.builder().select(&self.select).is_ok()
    }

    /// Adds the rows of some keys to `related`, with as many statements as the limits require.
    async fn read(
        &mut self,
        db: &Db,
        mut keys: &[&[Bound]],
        key_source: KeySource,
        width: usize,
        related: &mut RowsByOwner,
    ) -> Result<()> {
        let columns = self.path[0].columns;
        let mut max_keys =
            if columns.len() > 1 || self.select.is_limited() { MAX_PARTS } else { MAX_KEYS };
        let mut key = Vec::new();
        while !keys.is_empty() {
            let (batch, rest) = keys.split_at(max_keys.min(keys.len()));
            let owners = Owners {
                shape: self.owner,
                path: self.path.clone(),
                keys: batch.concat(),
                is_joined: key_source == KeySource::Owners,
            };
            self.select.owners = Some(Box::new(owners));

            // A limit repeats the arguments of the filter for each key, so they may be too many for
            // one statement. `parts` is the number of statements that they need.
            let parts = OnceLock::new();
            let build = |builder: &Builder| {
                let statement = builder.select_related(&self.select)?;
                parts.get_or_init(|| statement.values.len().div_ceil(builder.can.max_arguments));
                Ok(statement)
            };
            let rows = match (db.read(self.operation, &build).await, parts.get()) {
                // The statement was refused before it was sent, so try again with fewer keys.
                (Err(_), Some(parts @ 2..)) if batch.len() > 1 => {
                    max_keys = (batch.len() / parts).max(1);
                    continue;
                }
                (rows, _) => rows?,
            };
            keys = rest;

            // Each row ends with the key of its owner.
            related.locations.reserve(rows.len());
            for row in 0..rows.len() {
                key.clear();
                for (at, column) in (width..).zip(columns) {
                    key.push(rows.rebind(row, at, self.owner.field(*column))?);
                }
                let owner = Identity::of(&key);
                related.locations.push(Location { owner, batch: related.batches.len(), row });
            }
            related.batches.push(rows);
        }

        // The sort is stable, so the rows of each owner keep their order.
        related.locations.sort_by(|one, other| one.owner.cmp(&other.owner));
        Ok(())
    }
}

/// Returns each key once, and omits `NULL`.
fn distinct<'k>(keys: impl Iterator<Item = &'k [Bound]>) -> Vec<&'k [Bound]> {
    let mut keys: Vec<_> = keys.map(|key| (Identity::of(key), key)).collect();
    keys.retain(|(_, key)| !key.contains(&Bound::Null));
    keys.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
    keys.dedup_by(|(one, _), (other, _)| one == other);
    keys.iter().map(|(_, key)| *key).collect()
}
