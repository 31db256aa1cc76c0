//! Reads the related rows of many rows, and groups them by their owners.

use std::collections::HashMap;

use crate::db::handle::Db;
use crate::error::Result;
use crate::sql::tree::{Owners, Relation, Select};
use crate::table::Shape;
use crate::value::{Bound, Fetched, Field, Read, Value as _};

/// The maximum number of keys in one statement.
const MAX_KEYS: usize = 10_000;

/// Reads the key at a row and column.
pub(super) type KeyOf = fn(&Fetched, usize, usize) -> Result<Bound>;

pub(super) fn key_of<V: Field>(rows: &Fetched, row: usize, column: usize) -> Result<Bound> {
    Ok(rows.read::<V::Plain>(row, column)?.into_bound())
}

/// A query for related rows, without the keys of their owners.
pub(super) struct Fetch {
    pub(super) operation: &'static str,
    pub(super) owner: &'static Shape,
    pub(super) path: Vec<Relation>,
    /// Whether the owners refer to the rows, so that each has at most one.
    pub(super) is_parent: bool,
    pub(super) select: Select,
    pub(super) key_of: KeyOf,
}

#[derive(Default)]
struct Found {
    batches: Vec<Fetched>,
    /// The batch and the position of each row, by the tagged key of its owner.
    groups: HashMap<String, Vec<(usize, usize)>>,
}

impl Fetch {
    /// Returns the rows of each key. Owners that share a row each get a copy.
    pub(super) async fn run<R: Read>(self, db: &Db, keys: &[Bound]) -> Result<Vec<Vec<R>>> {
        let found = self.find(db, keys, R::WIDTH).await?;
        let rows_of = |key: &Bound| {
            let places = found.groups.get(&key.to_tagged()).into_iter().flatten();
            places.map(|&(batch, row)| found.batches[batch].read(row, 0)).collect()
        };
        keys.iter().map(rows_of).collect()
    }

    async fn find(mut self, db: &Db, keys: &[Bound], width: usize) -> Result<Found> {
        self.select.sorts = self.select.total_order();
        let mut found = Found::default();
        let mut keys: Vec<&Bound> = keys.iter().filter(|key| **key != Bound::Null).collect();
        keys.retain(|key| found.groups.insert(key.to_tagged(), Vec::new()).is_none());
        // Other keys can be equal for the database although they are spelled differently.
        let is_exact = keys.iter().all(|key| matches!(key, Bound::Integer(_) | Bound::Uuid(_)));
        // Joining the owners would repeat a parent for all its children, so that is the last resort.
        if is_exact || self.is_parent {
            self.read(db, (&keys, false), width, &mut found).await?;
            keys.retain(|key| found.groups[&key.to_tagged()].is_empty());
        }
        if !is_exact {
            self.read(db, (&keys, true), width, &mut found).await?;
        }
        Ok(found)
    }

    async fn read(
        &self,
        db: &Db,
        (keys, is_joined): (&[&Bound], bool),
        width: usize,
        found: &mut Found,
    ) -> Result<()> {
        for keys in keys.chunks(MAX_KEYS) {
            let keys: Vec<Bound> = keys.iter().map(|&key| key.clone()).collect();
            let owners = Owners { shape: self.owner, path: self.path.clone(), keys, is_joined };
            let select = Select { owners: Some(Box::new(owners)), ..self.select.clone() };
            let rows = db.select(self.operation, &select).await?;
            for row in 0..rows.len() {
                let key = (self.key_of)(&rows, row, width)?.to_tagged();
                let group = found.groups.entry(key).or_default();
                if !self.is_parent || group.is_empty() {
                    group.push((found.batches.len(), row));
                }
            }
            found.batches.push(rows);
        }
        Ok(())
    }
}
