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

#[derive(Default)]
struct Found {
    batches: Vec<Fetched>,
    /// For each row, the key of its owner, its batch and its position; sorted.
    places: Vec<(Identity, usize, usize)>,
}

impl Found {
    /// Returns the batch and the position of each row of an owner.
    fn of(&self, key: Identity) -> impl Iterator<Item = (&Fetched, usize)> {
        let first = self.places.partition_point(|place| place.0 < key);
        let own = self.places[first..].iter().take_while(move |place| place.0 == key);
        own.map(|&(_, batch, row)| (&self.batches[batch], row))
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
    pub(super) async fn run<R: Read, V: Gather<R>>(
        mut self,
        db: &Db,
        keys: &[Bound],
    ) -> Result<Vec<Option<V>>> {
        let most = if self.yields == Yield::Parent { 1 } else { self.lift_limit(db) };
        let keys = keys.chunks(self.path[0].columns.len());
        if self.is_needless(db) {
            return Ok(keys.map(|_| Some(V::default())).collect());
        }
        let found = self.find(db, distinct(keys.clone()), R::WIDTH).await?;
        let mut values = Vec::with_capacity(keys.len());
        for key in keys {
            let mut value = V::default();
            for (batch, row) in found.of(Identity::of(key)).take(most) {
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
        let mut names = target_columns.iter().map(|column| &target.columns()[*column].name);
        if !db.0.shared.pool.source.builder().can.indexes_foreign_keys
            && !names.any(|name| target.indexes().any(|index| target.leads(index, name)))
        {
            self.select.limit = None;
            warn_once(format!(
                "a `limit` reads all related rows of `{}`; give their foreign key `#[dd(index)]`",
                target.name()
            ));
        }
        limit as usize
    }

    async fn find(mut self, db: &Db, mut keys: Vec<&[Bound]>, width: usize) -> Result<Found> {
        let is_parent = self.yields == Yield::Parent;
        // A primary key leads to one row, which needs no order.
        if !is_parent || self.select.rows.shape.key() != self.path[0].target_columns {
            self.select.sorts = self.select.total_order();
        }
        let mut found = Found::default();

        // Other keys can be equal for the database although they are spelled differently.
        let is_exact = keys
            .iter()
            .copied()
            .flatten()
            .all(|value| matches!(value, Bound::Integer(_) | Bound::Uuid(_)));
        // Joining the owners would repeat a parent for all its children, so that is the last resort.
        if is_exact || is_parent {
            self.read(db, (&keys, false), width, &mut found).await?;
        }
        if !is_exact {
            keys.retain(|key| found.of(Identity::of(key)).next().is_none());
            self.read(db, (&keys, true), width, &mut found).await?;
        }
        Ok(found)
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

    async fn read(
        &mut self,
        db: &Db,
        (mut keys, is_joined): (&[&[Bound]], bool),
        width: usize,
        found: &mut Found,
    ) -> Result<()> {
        let columns = self.path[0].columns;
        let mut most =
            if columns.len() > 1 || self.select.is_limited() { MAX_PARTS } else { MAX_KEYS };
        let mut key = Vec::new();
        while !keys.is_empty() {
            let (batch, rest) = keys.split_at(most.min(keys.len()));
            let owners = Owners {
                shape: self.owner,
                path: self.path.clone(),
                keys: batch.concat(),
                is_joined,
            };
            self.select.owners = Some(Box::new(owners));
            // A limit repeats the arguments of the filter for each key.
            let parts = OnceLock::new();
            let build = |builder: &Builder| {
                let statement = builder.select_related(&self.select)?;
                parts.get_or_init(|| statement.values.len().div_ceil(builder.can.max_arguments));
                Ok(statement)
            };
            let rows = match (db.read(self.operation, &build).await, parts.get()) {
                // It was refused before it was sent.
                (Err(_), Some(parts @ 2..)) if batch.len() > 1 => {
                    most = (batch.len() / parts).max(1);
                    continue;
                }
                (rows, _) => rows?,
            };
            keys = rest;
            found.places.reserve(rows.len());
            for row in 0..rows.len() {
                key.clear();
                for (at, column) in (width..).zip(columns) {
                    key.push(rows.rebind(row, at, self.owner.field(*column))?);
                }
                found.places.push((Identity::of(&key), found.batches.len(), row));
            }
            found.batches.push(rows);
        }
        // The sort is stable, so the rows of each owner keep their order.
        found.places.sort_by(|one, other| one.0.cmp(&other.0));
        Ok(())
    }
}

/// Returns each key once, and omits `NULL`.
fn distinct<'k>(keys: impl Iterator<Item = &'k [Bound]>) -> Vec<&'k [Bound]> {
    let mut keys: Vec<_> = keys.map(|key| (Identity::of(key), key)).collect();
    keys.retain(|(_, key)| !key.contains(&Bound::Null));
    keys.sort_unstable_by(|one, other| one.0.cmp(&other.0));
    keys.dedup_by(|one, other| one.0 == other.0);
    keys.iter().map(|pair| pair.1).collect()
}
