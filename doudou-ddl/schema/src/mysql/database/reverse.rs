//! Reads a database in order to write structs from it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::inspect::{Inspected, read};
use super::{Connection, Error, foreign_keys, trial};
use crate::mysql::diff::complete;
use crate::mysql::model::{GENERATED_KEY, Schema, Table};
use crate::mysql::normalise::canonical;
use crate::plan::Kept;

/// Like [`inspect`](super::inspect()), for writing the structs of the tables that start with
/// `prefix`. `declared` holds the structs that exist already.
///
/// A table with a foreign key that doesn't match the referenced table is moved to
/// [`Inspected::inexpressible`], because its struct would be invalid. A foreign key to a missing
/// table is kept, with a [warning](Connection::take_warnings).
///
/// # Errors
/// As [`inspect`](super::inspect()).
pub async fn inspect_for_structs(
    connection: &mut Connection,
    declared: &Schema,
    prefix: &str,
) -> Result<Inspected, Error> {
    let Inspected { mut schema, mut inexpressible } = read(connection, declared).await?;
    let server = connection.server().clone();
    let by_name = |table: &Table| (server.table_key(&table.name), canonical(table, &server));
    let tables: BTreeMap<_, _> = schema.tables.iter().map(by_name).collect();
    let keys = tables.values().flat_map(|table| &table.foreign_keys);
    let needs_generated_key: BTreeSet<_> = keys
        .filter(|key| key.database.is_none() && key.references == [GENERATED_KEY])
        .map(|key| &key.table)
        .collect();
    schema.tables.retain_mut(|original| {
        if !needs_generated_key.contains(&server.table_key(&original.name)) {
            original.remove_generated_key(&server);
        }
        let table = tables.get(&server.table_key(&original.name));
        let Some(table) = table.filter(|it| server.has_prefix(&it.name, prefix)) else {
            return true;
        };
        for key in table.foreign_keys.iter().filter(|key| key.database.is_none()) {
            let parent = tables.get(&key.table);
            if let Some(problem) =
                parent.and_then(|it| foreign_keys::column_problem(table, key, it))
            {
                let reason = format!("foreign key `{}` is broken: {problem}", key.name);
                inexpressible.push(Kept { table: original.name.clone(), reason });
                return false;
            }
            if parent.is_none()
                && !inexpressible.iter().any(|it| server.table_key(&it.table) == key.table)
            {
                connection.warn(format!(
                    "`{}`: foreign key `{}` references the table `{}`, which does not exist",
                    original.name, key.name, key.table
                ));
            }
        }
        true
    });
    Ok(Inspected { schema, inexpressible })
}

/// Returns the declared tables that exist in `actual`, in the server's spelling, for
/// `update_understood`.
///
/// # Errors
/// Fails if the connection is lost.
pub async fn server_spelling(
    connection: &mut Connection,
    declared: &Schema,
    actual: &Schema,
) -> Result<Vec<Table>, Error> {
    let server = connection.server();
    let existing = actual.matcher(server);
    let tables = complete(declared, actual, server).tables.into_iter();
    let tables: Vec<_> = tables.filter(|it| existing(it).is_some()).map(Cow::into_owned).collect();
    drop(existing);
    Ok(trial::respell(connection, &tables, actual).await?.0)
}
