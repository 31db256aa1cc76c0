//! Describes tables as declared tables, from which structs are written.

use std::collections::{BTreeSet, HashMap};

use sqlx::SqliteConnection;

use super::super::error::Error;
use super::{Found, columns, own};
use crate::declared::{self, Described};
use crate::mysql::describe::spelling::{Comparison, share_enums};
use crate::mysql::describe::{fresh, renames};
use crate::mysql::lower;
use crate::mysql::model::{Column, ColumnType, DefaultValue, Index, Mapping, Server, Table};
use crate::naming::Case;
use crate::plan::Kept;
use crate::sqlite::diff::search;
use crate::sqlite::diff::write::{literal, storage};
use crate::sqlite::inspect;

/// The collation that compares as SQLite does by default.
const BINARY: &str = "utf8mb4_bin";

/// Describes the tables that have a struct or whose names begin with `prefix`.
pub async fn describe(
    connection: &mut SqliteConnection,
    declared: &[declared::Table],
    prefix: &str,
    mapping: Mapping,
) -> Result<Described, Error> {
    let structs: HashMap<_, _> =
        declared.iter().map(|table| (table.name.to_ascii_lowercase(), table)).collect();
    let struct_of = |name: &str| structs.get(&name.to_ascii_lowercase()).copied();
    let former = declared.iter().filter_map(|table| table.renamed_from.as_ref());
    let former: BTreeSet<_> = former.map(|name| name.to_ascii_lowercase()).collect();
    let is_wanted = |name: &str| name.starts_with(prefix) || struct_of(name).is_some();
    // A table that is about to be renamed is still under its former name.
    let is_read = |name: &str| is_wanted(name) || former.contains(&name.to_ascii_lowercase());
    let Found { mut schema, mut omitted, foreign } = super::read(connection, &is_read).await?;
    omitted.retain(|kept| is_wanted(&kept.table));

    let mut described = Described { omitted, ..Described::default() };
    let server = &server();
    // This is kept by position, because the renames change the names.
    let foreign: Vec<_> = schema.tables.iter().map(|table| foreign.contains(&table.name)).collect();
    let lowered: Vec<_> = declared.iter().map(lower::lenient).collect();
    let comparable = |table: &Table| own::as_created(table).unwrap_or_else(|| table.clone());
    renames::apply(&mut schema.tables, &lowered, [Case::AsciiInsensitive; 2], comparable);

    let tables = schema.tables.iter().zip(foreign);
    for (actual, is_foreign) in tables.filter(|(table, _)| is_wanted(&table.name)) {
        let mut table = fresh::table(actual, server, mapping);
        // The members of a set aren't recorded, so they can't be compared.
        let actual = &without_set_members(actual);
        if let Some(declared) = struct_of(&actual.name) {
            let completed = &lower::lenient(declared);
            let (meant, actual) = &comparable_forms(completed, actual, is_foreign);
            table = Comparison { declared, completed, meant, actual, server }.respell(&table);
        }
        if is_foreign {
            described.approximate.push(table.name.clone());
        } else {
            state_differences(&mut table, actual);
        }
        described.tables.push(table);
    }

    share_enums(&mut described.tables, declared);
    remove_unfit_keys(&mut described);
    Ok(described)
}

/// Returns the table that a struct means and the existing one, in forms that are equal wherever they
/// mean the same. `is_foreign` says that another tool made the existing table.
fn comparable_forms(declared: &Table, actual: &Table, is_foreign: bool) -> (Table, Table) {
    if !is_foreign && let Some(mut created) = own::as_created(declared) {
        let mut actual = actual.clone();
        search::align(declared, &mut created, &mut actual);
        return (created, actual);
    }
    loosely(declared, actual)
}

/// Describes the views whose names begin with `prefix`, with types that fit their rows.
pub(crate) async fn views(
    connection: &mut SqliteConnection,
    prefix: &str,
    mapping: Mapping,
) -> Result<Described, Error> {
    let mut described = Described::default();
    let all = inspect::read(connection).await?.into_values();
    for view in all.filter(|actual| actual.kind == "view" && actual.name.starts_with(prefix)) {
        match columns::read(connection, &view).await {
            Ok(found) => {
                let columns = found.into_iter().map(|found| found.column).collect();
                let view = Table { name: view.name, columns, ..Table::default() };
                described.tables.push(fresh::table(&view, &server(), mapping));
            }
            Err(error) => {
                described.omitted.push(Kept { table: view.name, reason: error.to_string() });
            }
        }
    }
    Ok(described)
}

/// Removes a foreign key from the description of another tool's table if its two sides have
/// different types, as when one is inferred and a struct has chosen the other. The table still
/// enforces the key.
fn remove_unfit_keys(Described { tables, approximate, .. }: &mut Described) {
    let mut types = HashMap::new();
    for table in tables.iter() {
        let key =
            |column: &declared::Column| (table.name.to_ascii_lowercase(), column.name.clone());
        types.extend(table.columns.iter().map(|column| (key(column), column.ty.clone())));
    }
    let ty =
        |table: &str, column: &String| types.get(&(table.to_ascii_lowercase(), column.clone()));
    for table in tables.iter_mut().filter(|table| approximate.contains(&table.name)) {
        table.foreign_keys.retain(|key| {
            key.columns.iter().zip(&key.references).all(|(own, referenced)| {
                let referenced = ty(&key.parent.name, referenced);
                referenced.is_none() || referenced == ty(&table.name, own)
            })
        });
    }
}

/// Structs omit the attributes that equal a server's defaults. SQLite's tables have no others.
fn server() -> Server {
    Server::with_collation(BINARY)
}

fn without_set_members(table: &Table) -> Table {
    let mut table = table.clone();
    for column in &mut table.columns {
        if let ColumnType::Set(members) = &mut column.ty {
            members.clear();
        }
    }
    table
}

/// States what would otherwise be created differently: the spelling of a type, which a column
/// records, and the collation of a column that doesn't have that of the struct.
fn state_differences(table: &mut declared::Table, actual: &Table) {
    let Some(created) = own::as_created(&lower::lenient(table)) else { return };
    let columns = table.columns.iter_mut().zip(created.columns.iter().zip(&actual.columns));
    for (column, (created, actual)) in columns {
        if created.ty != actual.ty {
            column.sql_type = Some(actual.ty.to_string());
        }
        if created.collation.is_some() && actual.collation.is_none() {
            column.collation = Some(BINARY.to_owned());
        }
    }
}

/// Returns a struct's table and another tool's, equal wherever the struct fits that table. The
/// description of such a table is approximate, so the struct is trusted in all that it lacks.
fn loosely(declared: &Table, actual: &Table) -> (Table, Table) {
    let mut meant = Table { name: actual.name.clone(), ..Table::default() };
    meant.columns.extend(declared.columns.iter().map(|column| {
        actual
            .column(&column.name)
            .map_or_else(|| column.clone(), |existing| like(column, existing))
    }));
    let key = |index: &Index| Index::new("PRIMARY", index.kind, index.columns());
    meant.primary_key = declared.primary_key.as_ref().map(key);

    // Keys are paired by their columns, since this crate would give them its own names.
    let mut actual = actual.clone();
    for index in &declared.indexes {
        let plain = Index::new(&index.name, index.kind, index.columns());
        let is_same =
            |index: &&mut Index| index.kind == plain.kind && index.columns().eq(plain.columns());
        if let Some(found) = actual.indexes.iter_mut().find(is_same) {
            found.clone_from(&plain);
            meant.indexes.push(plain);
        }
    }
    for key in &declared.foreign_keys {
        if let Some(found) =
            actual.foreign_keys.iter_mut().find(|existing| existing.has_same_columns(key))
        {
            found.name.clone_from(&key.name);
            meant.foreign_keys.push(found.clone());
        }
    }
    (meant, actual)
}

/// Returns `actual`, with the properties of `declared` that contradict it.
fn like(declared: &Column, actual: &Column) -> Column {
    let is_number = |ty: &ColumnType| matches!(storage(ty), "INTEGER" | "REAL");
    let fits = storage(&declared.ty) == storage(&actual.ty)
        || matches!(declared.ty, ColumnType::Decimal { .. } | ColumnType::Float { .. })
            && is_number(&actual.ty);
    let has_same_default = match (&declared.default, &actual.default) {
        (Some(DefaultValue::Literal(one)), Some(DefaultValue::Literal(other))) => {
            literal(&declared.ty, one) == literal(&declared.ty, other)
        }
        (one, other) => one.is_some() == other.is_some(),
    };
    let is_as_generated = declared.generated.is_some() == actual.generated.is_some();
    Column {
        ty: if fits { actual } else { declared }.ty.clone(),
        nullable: declared.nullable,
        default: if has_same_default { actual } else { declared }.default.clone(),
        generated: if is_as_generated { actual } else { declared }.generated.clone(),
        ..actual.clone()
    }
}
