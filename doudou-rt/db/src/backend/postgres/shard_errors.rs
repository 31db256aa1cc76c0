//! Recognizes the errors of Citus.
//!
//! The coordinator passes on a worker's message without the fields for the table and the constraint.
//! The message has their names with the number of the shard: `"tag_name_idx_102008"`.

use doudou_model::declared::{IndexKey, IndexKind, Table};
use doudou_model::postgres::names::{Key, LONGEST, key_named, of_keys};
use sqlx::postgres::PgDatabaseError;

use crate::driver::errors::duplicate;
use crate::error::Error;
use crate::sql::Builder;
use crate::table::{PRIMARY, Shape};

pub(super) fn recognize(
    error: &PgDatabaseError,
    statement: Option<&'static Shape>,
    builder: &Builder,
) -> Option<Error> {
    let message = error.message();
    match error.code() {
        "23505" => {
            let (shape, name) = violated_key(error, statement, builder)?;
            Some(duplicate(Some(shape), "", &name))
        }
        "23001" | "23503" => {
            let (_, name) = violated_key(error, statement, builder)?;
            Some(Error::foreign_key(Some(name)))
        }
        "0A000" if statement.is_some_and(|shape| builder.is_spread(shape)) => {
            Some(Error::Unsupported(format!(
                "Citus can't run this statement: {message}; read the rows first and write them by \
                 their keys, through the handle of their tenant"
            )))
        }
        _ => None,
    }
}

/// Returns the table of the key that an error quotes, and the ORM's name for the key. The
/// statement's own table is tried first.
fn violated_key(
    error: &PgDatabaseError,
    statement: Option<&'static Shape>,
    builder: &Builder,
) -> Option<(&'static Shape, String)> {
    let name_in = |shape: &Shape| declared_name(&(shape.define)(&builder.prefix), error);
    let has_key = |shape: &Shape| name_in(shape).is_some();
    let shape = match statement {
        Some(shape) if has_key(shape) => shape,
        _ => builder.find_table(has_key)?,
    };
    Some((shape, name_in(shape)?))
}

/// Returns a table with its old name, and with the old names of the columns in its indexes.
fn before_renames(table: &Table) -> Table {
    let mut former = table.clone();
    former.name = table.renamed_from.clone().unwrap_or(former.name);
    for part in former.indexes.iter_mut().flat_map(|index| &mut index.parts) {
        if let IndexKey::Column(name) = &mut part.key
            && let Some(old) = table.column(name).and_then(|column| column.renamed_from.clone())
        {
            *name = old;
        }
    }
    former
}

/// Returns the ORM's name for the key of `table` that an error quotes.
fn declared_name(table: &Table, error: &PgDatabaseError) -> Option<String> {
    // During a rename, the key has the name that the old table or column gave it.
    let former = before_renames(table);
    // Translated messages have other quotes.
    let mut quoted = error.message().split(['"', '«', '»']).skip(1).step_by(2).map(str::trim);
    let key = quoted
        .find_map(|name| key_of_shard(table, name).or_else(|| key_of_shard(&former, name)))?;

    let name = match key {
        Key::Index(index) if index.kind == IndexKind::Primary => PRIMARY,
        Key::Index(index) => &index.name,
        // Only the form with the tenant exists on shards.
        Key::Foreign(wider) => {
            let mut keys = table.foreign_keys.iter();
            &keys.find(|key| table.is_key_with_tenant(wider, key)).unwrap_or(wider).name
        }
        Key::Check(_) => return None,
    };
    Some(name.to_owned())
}

/// Returns the key of `table` that has this name on a shard.
fn key_of_shard<'a>(table: &'a Table, on_shard: &str) -> Option<Key<'a>> {
    let (name, shard) = on_shard.rsplit_once('_')?;
    shard.parse::<u64>().ok()?;
    if let Some(key) = key_named(table, name) {
        return Some(key);
    }

    // A long name is cut at a character, and followed by a hash.
    let (start, hash) = name.rsplit_once('_')?;
    let is_shortened = hash.len() == 8 && on_shard.len() > LONGEST - 4;
    if !is_shortened {
        return None;
    }
    let names = of_keys(std::slice::from_ref(table)).concat();
    let mut candidates = Key::all(table).zip(names).filter(|(_, name)| name.starts_with(start));
    let (key, _) = candidates.next()?;
    let is_ambiguous = candidates.next().is_some();
    if is_ambiguous { None } else { Some(key) }
}
