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
    let violated = || {
        let name_in = |shape: &Shape| declared_name(&(shape.define)(&builder.prefix), error);
        let has_key = |shape: &Shape| name_in(shape).is_some();
        let shape =
            statement.filter(|shape| has_key(shape)).or_else(|| builder.find_table(has_key))?;
        Some((shape, name_in(shape)?))
    };
    match error.code() {
        "23505" => violated().map(|(shape, name)| duplicate(Some(shape), "", &name)),
        "23001" | "23503" => {
            violated().map(|(_, name)| Error::ForeignKey { constraint: Some(name) })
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

/// Returns the ORM's name for the key of `table` that an error quotes.
fn declared_name(table: &Table, error: &PgDatabaseError) -> Option<String> {
    // During a rename, the key has the name that the old table or column gave it.
    let mut former = table.clone();
    former.name = table.renamed_from.clone().unwrap_or(former.name);
    for part in former.indexes.iter_mut().flat_map(|index| &mut index.parts) {
        if let IndexKey::Column(name) = &mut part.key
            && let Some(old) = table.column(name).and_then(|column| column.renamed_from.clone())
        {
            *name = old;
        }
    }
    // Translated messages have other quotes.
    let mut quoted = error.message().split(['"', '«', '»']).skip(1).step_by(2).map(str::trim);
    let name = match quoted
        .find_map(|name| key_of_shard(table, name).or_else(|| key_of_shard(&former, name)))?
    {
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

fn key_of_shard<'a>(table: &'a Table, on_shard: &str) -> Option<Key<'a>> {
    let (name, shard) = on_shard.rsplit_once('_')?;
    shard.parse::<u64>().ok()?;
    key_named(table, name).or_else(|| {
        // A long name is cut at a character, and followed by a hash.
        let (start, _) = name
            .rsplit_once('_')
            .filter(|(_, hash)| hash.len() == 8 && on_shard.len() > LONGEST - 4)?;
        let names = of_keys(std::slice::from_ref(table)).concat();
        let mut keys = Key::all(table).zip(names).filter(|(_, name)| name.starts_with(start));
        keys.next().filter(|_| keys.next().is_none()).map(|(key, _)| key)
    })
}
