//! Records in the database which program versions and external readers use the tables.

pub mod history;
pub(crate) mod identity;
mod local_times;
pub mod protection;
pub(crate) mod store;
pub mod zones;

use std::collections::BTreeSet;
use std::time::Duration;

use crate::Connection;
use crate::Program;
use crate::declared::names::{HISTORY, STEPS, VERSIONS, same_name};
use crate::declared::{Column, Table};
use crate::naming::{Naming, TableKey};
use crate::plan::{ApplyOptions, Error};
use crate::release::model::version::{READER, Version};

/// The rollback window stored for an external reader. It is so long that programs which treat the
/// reader as an ordinary version never see it expire.
const READER_ROLLBACK_WINDOW: Duration = Duration::from_hours(100 * 365 * 24);

/// Creates the tables for version records and the migration history, on behalf of a service whose
/// own database account may not create tables.
///
/// # Errors
/// The account can't create them either.
pub async fn create(connection: &mut Connection) -> Result<(), Error> {
    store::prepare(connection, true).await?;
    history::prepare(connection).await
}

/// Returns the names of the tables that [`create`] would create.
///
/// # Errors
/// A query fails.
pub async fn missing(connection: &mut Connection) -> Result<Vec<&'static str>, Error> {
    let mut missing = Vec::new();
    for name in [VERSIONS, STEPS, HISTORY] {
        if !store::exists(connection, name).await? {
            missing.push(name);
        }
    }
    Ok(missing)
}

/// Like [`create`], and records what the structs of `version` declare, so that a later sync knows
/// those objects from unmanaged ones.
///
/// # Errors
/// As [`create`].
pub async fn begin(connection: &mut Connection, version: &Version) -> Result<(), Error> {
    create(connection).await?;
    store::add_baseline(connection, version).await
}

/// Returns the fields of the structs that lack a column in the `existing` tables, and that no record
/// shows to have had one, as `table.column`. They may be new, and await their first sync.
///
/// # Errors
/// A query fails.
pub async fn unsynced_fields(
    connection: &mut Connection,
    declared: &[Table],
    existing: &[Table],
) -> Result<Vec<String>, Error> {
    let naming = connection.naming();
    let existing = naming.index(existing);
    let mut missing = Vec::new();
    for own in declared {
        let Some(actual) = existing.get(&naming.of(own)) else { continue };
        for field in &own.columns {
            if !field.is_tenant && !has_column_for(actual, field) {
                missing.push((own, field));
            }
        }
    }

    // A field that a recorded version has had isn't new, so its column was dropped.
    if !missing.is_empty() {
        let mut records = store::read(connection).await?;
        records.versions.retain(Version::was_applied);
        missing.retain(|(own, field)| {
            records.declarations(own).all(|used| used.column(&field.name).is_none())
        });
    }
    Ok(missing.iter().map(|(own, field)| format!("{}.{}", own.full_name(), field.name)).collect())
}

/// Whether `table` has a column with the name of `field`, or with that in its `rename_from`.
fn has_column_for(table: &Table, field: &Column) -> bool {
    let mut names = field.renamed_from.iter().chain([&field.name]);
    names.any(|name| table.columns.iter().any(|column| same_name(&column.name, name)))
}

/// Returns the recorded program versions that have completed a startup, and the external readers.
///
/// An external reader is a program without doudou, such as a reporting tool, whose columns were
/// registered with [`add_reader`]. It is returned as a [`Version`] too.
///
/// # Errors
/// A query fails.
pub async fn list(connection: &mut Connection) -> Result<Vec<Version>, Error> {
    let mut versions = store::read(connection).await?.versions;
    versions.retain(|version| version.has_started);
    Ok(versions)
}

/// Registers an external reader, so that migrations keep the columns that it uses.
///
/// An earlier reader with the same name is replaced. Each entry of `uses` is `table.column`, or
/// `table` for all its columns.
///
/// # Errors
/// A table or a column doesn't exist, or a query fails.
pub async fn add_reader(
    connection: &mut Connection,
    name: &str,
    uses: &[String],
) -> Result<(), Error> {
    let _guard = connection.lock(ApplyOptions::default().wait).await?;
    let mut tables = connection.describe_like(&[], "").await?.tables;
    connection.take_warnings();
    let naming = connection.naming();

    let unknown = keep_used_columns(&naming, &mut tables, uses);
    if let Some(entry) = unknown.first() {
        let records = store::read(connection).await?;
        return Err(unknown_use(&naming, &records, entry));
    }
    tables.retain(|table| !table.columns.is_empty());

    // Add the new record before the earlier one is removed, so that one of them always exists.
    create(connection).await?;
    let reader = Version::new(name, READER, connection.kind(), &tables, READER_ROLLBACK_WINDOW);
    store::add_version(connection, &reader, Some(READER_ROLLBACK_WINDOW)).await?;
    for earlier in list(connection).await? {
        if earlier.is_reader() && earlier.service == name && earlier.id != reader.id {
            store::remove_version(connection, &earlier.id).await?;
        }
    }
    history::note(connection, &format!("register the reader {name}: {}", uses.join(", "))).await
}

/// Removes from `tables` the columns that no entry of `uses` names. Returns the entries that name no
/// column.
fn keep_used_columns<'a>(
    naming: &Naming,
    tables: &mut [Table],
    uses: &'a [String],
) -> BTreeSet<&'a String> {
    let mut unknown: BTreeSet<_> = uses.iter().collect();
    for table in tables {
        let key = naming.of(table);
        table.columns.retain(|column| {
            let mut is_used = false;
            for entry in uses {
                if names_column(naming, entry, &key, &column.name) {
                    unknown.remove(entry);
                    is_used = true;
                }
            }
            is_used
        });
    }
    unknown
}

/// Whether a reader's `entry` is `table.column` for this column, or the name of its whole table.
fn names_column(naming: &Naming, entry: &str, table: &TableKey, column: &str) -> bool {
    let without_column = entry.strip_suffix(&format!(".{column}"));
    naming.parse(entry) == *table || without_column.is_some_and(|name| naming.parse(name) == *table)
}

/// Returns the error for a reader's `entry` that names no existing table or column.
fn unknown_use(naming: &Naming, records: &store::Records, entry: &str) -> Error {
    // The entry may name the view of a table's rename. A dot in it may follow the table's namespace
    // or precede a column, so both readings count.
    let without_column = entry.rsplit_once('.').map_or(entry, |(table, _)| table);
    let keys = [naming.parse(entry), naming.parse(without_column)];
    if let Some(rename) =
        records.table_renames().find(|rename| keys.contains(&rename.view_key(naming)))
    {
        return Error::Options(format!(
            "the rename of `{}` to `{}` is unfinished; run `{Program} sync` once nothing needs the old name, and then register the reader",
            rename.table, rename.target
        ));
    }

    Error::Options(format!(
        "the database has no `{entry}`; write `table` or `table.column`, with the table's prefix"
    ))
}

/// Deletes the records of the external reader or service called `name`, or of the version with that
/// short id. A service loses its time zone too. Returns the labels of the records. A version that is
/// still running will record itself again.
///
/// # Errors
/// No record has that name or id, or a query fails.
pub async fn forget(connection: &mut Connection, name: &str) -> Result<Vec<String>, Error> {
    let _guard = connection.lock(ApplyOptions::default().wait).await?;
    let mut labels = Vec::new();
    for version in store::read(connection).await?.versions {
        // The records of `doudou ddl sync` have an empty service name, which must not match.
        let is_of_service = !name.is_empty() && version.service == name;
        if is_of_service || version.short_id() == name {
            store::remove_version(connection, &version.id).await?;
            labels.push(version.label());
        }
    }
    labels.extend(zones::forget(connection, name).await?);
    if labels.is_empty() {
        return Err(Error::Options(format!(
            "no reader, service or version is recorded as `{name}`; `{Program} versions` lists them"
        )));
    }
    history::note(connection, &format!("forget {}", labels.join(", "))).await.map(|()| labels)
}

/// Deletes the recorded time zone of a service, so that it may start in another. Returns the
/// labels of the records.
///
/// # Errors
/// The service has no recorded zone, or a query fails.
pub async fn forget_zone(connection: &mut Connection, service: &str) -> Result<Vec<String>, Error> {
    let labels = zones::forget(connection, service).await?;
    if labels.is_empty() {
        return Err(Error::Options(format!("no time zone is recorded for a service `{service}`")));
    }
    history::note(connection, &format!("forget {}", labels.join(", "))).await.map(|()| labels)
}
