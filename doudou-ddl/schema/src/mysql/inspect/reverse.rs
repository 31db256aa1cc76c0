//! Reads a database in order to write structs from it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::{Inspected, read};
use crate::declared::{self, Described};
use crate::mysql::describe::{self, Structs};
use crate::mysql::diff::live::timestamps::keep_implicit;
use crate::mysql::diff::live::{foreign_keys, trial};
use crate::mysql::diff::{Changing, complete};
use crate::mysql::model::{Column, ColumnType, GENERATED_KEY, Mapping, Schema, Table};
use crate::mysql::normalise::canonical;
use crate::mysql::session::Connection;
use crate::mysql::{lower, naming, sql};
use crate::plan::{Error, Kept};

/// Describes the tables that have a struct or whose names begin with `prefix`.
pub(crate) async fn describe_declared(
    connection: &mut Connection,
    declared: &[declared::Table],
    prefix: &str,
    mapping: Mapping,
) -> Result<Described, Error> {
    let lowered =
        &Schema { tables: declared.iter().map(lower::lenient).collect(), views: Vec::new() };
    let Inspected { schema: actual, inexpressible: mut omitted } =
        inspect_for_structs(connection, lowered, prefix).await?;
    let lowered = &*keep_implicit(connection, lowered, &actual);
    let server = &connection.server().clone();
    omitted.retain(|kept| server.has_prefix(&kept.table, prefix));
    let describe = |understood: &[Table]| {
        let structs = Structs { declared, lowered: Some(lowered), understood };
        describe::describe(&structs, &actual, prefix, server, mapping)
    };
    let mut tables = describe(&[]);

    // A table may differ from its struct only in the server's spelling. Asking the server costs
    // statements, so it is done only for the tables that seem to differ.
    let naming = naming(server);
    let structs = naming.index(declared);
    let differs = |table: &&declared::Table| {
        structs.get(&naming.of(table)).is_some_and(|declared| declared != table)
    };
    let differing: HashSet<_> =
        tables.iter().filter(differs).map(|table| naming.of(table)).collect();
    if !differing.is_empty() {
        let is_differing = |table: &Table| differing.contains(&naming.key_in(None, &table.name));
        tables = describe(&respell_existing(connection, lowered, &actual, is_differing).await?);
    }
    Ok(Described { tables, omitted, approximate: Vec::new() })
}

/// Like [`inspect`](super::inspect()), for writing the structs of the tables that start with
/// `prefix`. `declared` holds the structs that exist already.
///
/// A table with a foreign key that doesn't match the referenced table is moved to
/// [`Inspected::inexpressible`], because its struct would be invalid. A foreign key to a missing
/// table is kept, with a [warning](Connection::take_warnings).
///
/// # Errors
/// As [`inspect`](super::inspect()).
async fn inspect_for_structs(
    connection: &mut Connection,
    declared: &Schema,
    prefix: &str,
) -> Result<Inspected, Error> {
    let Inspected { mut schema, mut inexpressible } = read(connection, declared).await?;
    let server = connection.server().clone();
    let by_name = |table: &Table| (server.table_key(&table.name), canonical(table, &server));
    let tables: BTreeMap<_, _> = schema.tables.iter().map(by_name).collect();

    // The primary key that MySQL generated is omitted, unless a foreign key refers to it.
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
        let Some(table) = table.filter(|table| server.has_prefix(&table.name, prefix)) else {
            return true;
        };
        for key in table.foreign_keys.iter().filter(|key| key.database.is_none()) {
            let parent = tables.get(&key.table);
            if let Some(problem) =
                parent.and_then(|parent| foreign_keys::column_problem(table, key, parent))
            {
                let reason = format!("foreign key `{}` is broken: {problem}", key.name);
                inexpressible.push(Kept { table: original.name.clone(), reason });
                return false;
            }
            // A parent that is omitted does exist.
            if parent.is_none()
                && !inexpressible.iter().any(|kept| server.table_key(&kept.table) == key.table)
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

/// Returns the declared tables that exist in `actual` and that `is_wanted` accepts, in the server's
/// spelling. Each costs three statements.
async fn respell_existing(
    connection: &mut Connection,
    declared: &Schema,
    actual: &Schema,
    is_wanted: impl Fn(&Table) -> bool,
) -> Result<Vec<Table>, Error> {
    let server = connection.server();
    let actual = &describe::after_renames(actual, declared, "", server);
    let existing = actual.matcher(server);
    let tables = complete(declared, actual, server, Changing::Structs, None).tables.into_iter();
    let tables: Vec<_> = tables
        .filter(|table| is_wanted(table) && existing(table).is_some())
        .map(Cow::into_owned)
        .collect();
    drop(existing);
    Ok(trial::respell(connection, &tables, actual).await?.0)
}

/// Reads the columns of a view.
pub(crate) async fn view_columns(
    connection: &mut Connection,
    view: &str,
) -> Result<Vec<Column>, Error> {
    let show = format!("SHOW COLUMNS FROM {}", sql::identifier(view));
    let sets = connection.query(show).await.complete("reading the view")?;
    let columns = sets.iter().flatten().map(|row| {
        let ty = row.text(1).parse().unwrap_or_else(|_| ColumnType::Other(row.text(1)));
        Column { nullable: row.text(2) == "YES", ..Column::new(row.text(0), ty) }
    });
    Ok(columns.collect())
}
