//! Reads keys and indexes, and fits them into the limits of the model.

use std::collections::{BTreeSet, HashMap};

use sqlx::SqliteConnection;

use super::columns::Described;
use crate::mysql::model::{Action, ColumnType, ForeignKey, Index, IndexKind, Schema, Table};

/// Maximum length of a name, and of all text columns of an index, in characters.
const NAME_LENGTH: usize = 64;
pub(super) const INDEX_LENGTH: u32 = 765;

/// One part of an existing index.
struct PartRow {
    index: String,
    is_unique: bool,
    /// The source of the index: `c` for `CREATE INDEX`, `u` for `UNIQUE`, `pk` for the primary key.
    origin: String,
    /// `None` for an expression.
    column: Option<String>,
    is_descending: bool,
}

/// Assembles a table with its primary key and its indexes.
pub(super) async fn table(
    connection: &mut SqliteConnection,
    name: &str,
    described: Vec<Described>,
) -> sqlx::Result<Table> {
    let rows = read_parts(connection, name).await?;
    let mut table = Table { name: name.to_owned(), ..Table::default() };
    for parts in rows.chunk_by(|one, other| one.index == other.index) {
        if parts[0].origin != "pk" {
            add_index(&mut table, parts, &described);
        }
    }
    table.primary_key = primary_key(&described);

    // Only an alias of the rowid is a primary key without an index.
    let is_rowid = rows.iter().all(|part| part.origin != "pk");
    for Described { mut column, key_position, .. } in described {
        if is_rowid && key_position > 0 {
            column.auto_increment = true;
            column.default = None;
        }
        // The type must fit into the widest index that has the column.
        let indexes = table.primary_key.iter().chain(&table.indexes);
        let own = indexes.filter(|index| index.columns().any(|name| name == column.name));
        if let Some(width) = own.map(|index| index.parts.len()).max() {
            column.ty = indexable(&column.ty, width);
        }
        table.columns.push(column);
    }
    Ok(table)
}

/// Reads the parts of a table's indexes, except partial ones. Those of one index are consecutive.
async fn read_parts(connection: &mut SqliteConnection, table: &str) -> sqlx::Result<Vec<PartRow>> {
    let query = "SELECT list.name, list.\"unique\", list.origin, part.name, part.\"desc\" \
                 FROM pragma_index_list(?) list, pragma_index_xinfo(list.name) part \
                 WHERE NOT list.partial AND part.\"key\" ORDER BY list.seq DESC, part.seqno";
    let rows: Vec<(String, bool, String, Option<String>, bool)> =
        sqlx::query_as(query).bind(table).fetch_all(connection).await?;
    let mut parts = Vec::new();
    for (index, is_unique, origin, column, is_descending) in rows {
        parts.push(PartRow { index, is_unique, origin, column, is_descending });
    }
    Ok(parts)
}

/// Adds the index with these parts, unless one is an expression or a column that isn't comparable.
fn add_index(table: &mut Table, parts: &[PartRow], described: &[Described]) {
    let mut columns = Vec::new();
    for part in parts {
        let Some(name) = part.column.as_deref() else { return };
        if !described.iter().any(|found| found.comparable && found.column.name == name) {
            return;
        }
        columns.push(name);
    }

    let first = &parts[0];
    // The index of a `UNIQUE` constraint has only an internal name.
    let mut name = if first.origin == "u" { columns.join("_") } else { first.index.clone() };
    if name.len() > NAME_LENGTH || table.index(&name).is_some() {
        name = format!("{name:.50}_{}", table.indexes.len());
    }

    let kind = if first.is_unique { IndexKind::Unique } else { IndexKind::Plain };
    let mut index = Index::new(name, kind, columns);
    for (part, row) in index.parts.iter_mut().zip(parts) {
        part.descending = row.is_descending;
    }
    table.indexes.push(index);
}

fn primary_key(described: &[Described]) -> Option<Index> {
    let mut key: Vec<_> = described.iter().filter(|found| found.key_position > 0).collect();
    if key.is_empty() {
        return None;
    }
    key.sort_by_key(|found| found.key_position);
    Some(Index::new("PRIMARY", IndexKind::Primary, key.iter().map(|found| &*found.column.name)))
}

/// Returns a type that fits into an index of `width` columns. Queries do not enforce its length.
fn indexable(ty: &ColumnType, width: usize) -> ColumnType {
    let length = INDEX_LENGTH / u32::try_from(width.max(3)).unwrap_or(INDEX_LENGTH);
    match ty {
        ColumnType::Varchar(own) => ColumnType::Varchar(length.min(*own)),
        ColumnType::Text(_) => ColumnType::Varchar(length),
        ColumnType::Blob(_) => ColumnType::Varbinary(length),
        other => other.clone(),
    }
}

/// A row of `foreign_key_list`: id, parent, column, parent's column, `ON DELETE`, `ON UPDATE`.
type Reference = (u32, String, String, Option<String>, String, String);

/// Adds the foreign keys of the tables that are named in `foreign`.
pub(super) async fn add_foreign_keys(
    connection: &mut SqliteConnection,
    schema: &mut Schema,
    foreign: &BTreeSet<String>,
) -> sqlx::Result<()> {
    let query = "SELECT id, \"table\", \"from\", \"to\", on_delete, on_update \
                 FROM pragma_foreign_key_list(?) ORDER BY id DESC, seq";
    let names = schema.tables.iter().map(|table| table.name.to_ascii_lowercase());
    let positions: HashMap<_, usize> = names.zip(0..).collect();
    // SQLite doesn't list the names of foreign keys, so they are numbered.
    let mut number = 0;
    for at in 0..schema.tables.len() {
        if !foreign.contains(&schema.tables[at].name) {
            continue;
        }
        let parts: Vec<Reference> =
            sqlx::query_as(query).bind(&schema.tables[at].name).fetch_all(&mut *connection).await?;
        for parts in parts.chunk_by(|(one_id, ..), (other_id, ..)| one_id == other_id) {
            number += 1;
            let (_, parent_name, ..) = &parts[0];
            let Some(&parent) = positions.get(&parent_name.to_ascii_lowercase()) else { continue };
            let Some(key) = foreign_key(&schema.tables[at], &schema.tables[parent], parts, number)
            else {
                continue;
            };
            let table = &mut schema.tables[at];
            for column in
                table.columns.iter_mut().filter(|column| key.columns.contains(&column.name))
            {
                column.ty = indexable(&column.ty, parts.len());
            }
            table.foreign_keys.push(key);
        }
    }
    Ok(())
}

/// Builds a foreign key from its rows of `foreign_key_list`. Returns `None` unless the columns
/// reference a key with compatible types.
fn foreign_key(
    table: &Table,
    parent: &Table,
    parts: &[Reference],
    number: u32,
) -> Option<ForeignKey> {
    use Action::{Cascade, Restrict, SetNull};
    let (.., on_delete, on_update) = parts.first()?;
    // A key that names no columns of its parent refers to the primary key.
    let mut implied = parent.primary_key.iter().flat_map(Index::columns);
    let mut columns = Vec::new();
    let mut references = Vec::new();
    let mut nullable = true;
    for (_, _, from, to, ..) in parts {
        let from = table.column(from)?;
        let to = parent.column(to.as_deref().or(implied.next())?)?;
        if !may_refer_to(&from.ty, &to.ty) {
            return None;
        }
        nullable &= from.nullable;
        columns.push(from.name.clone());
        references.push(to.name.clone());
    }

    let mut parent_keys = parent.primary_key.iter().chain(&parent.indexes);
    if !parent_keys.any(|index| index.columns().eq(&references)) {
        return None;
    }

    // Other actions are left out, as is `SET NULL` unless all columns are optional.
    let action = |sql: &str| {
        [Cascade, Restrict]
            .into_iter()
            .chain(nullable.then_some(SetNull))
            .find(|action| action.as_sql() == sql)
    };
    Some(ForeignKey {
        name: format!("fk_{:.50}_{number}", table.name),
        columns,
        database: None,
        table: parent.name.clone(),
        references,
        on_delete: action(on_delete),
        on_update: action(on_update),
    })
}

/// Whether a column of the type `from` may refer to one of the type `to`. Texts and bytes may differ
/// in their lengths.
fn may_refer_to(from: &ColumnType, to: &ColumnType) -> bool {
    from == to
        || matches!(
            (indexable(from, 1), to),
            (ColumnType::Varchar(_), ColumnType::Varchar(_))
                | (ColumnType::Varbinary(_), ColumnType::Varbinary(_))
        )
}
