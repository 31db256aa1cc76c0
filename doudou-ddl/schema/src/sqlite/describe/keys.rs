//! Reads keys and indexes, and fits them into the limits of the model.

use std::collections::{BTreeSet, HashMap};

use sqlx::SqliteConnection;

use super::columns::Described;
use crate::mysql::model::{Action, ColumnType, ForeignKey, Index, IndexKind, Schema, Table};

/// Maximum length of a name, and of all text columns of an index, in characters.
const NAME_LENGTH: usize = 64;
pub(super) const INDEX_LENGTH: u32 = 765;

/// Assembles a table with its primary key and its indexes.
pub(super) async fn table(
    connection: &mut SqliteConnection,
    name: &str,
    described: Vec<Described>,
) -> sqlx::Result<Table> {
    let query = "SELECT list.name, list.\"unique\", list.origin, part.name, part.\"desc\" \
                 FROM pragma_index_list(?) list, pragma_index_xinfo(list.name) part \
                 WHERE NOT list.partial AND part.\"key\" ORDER BY list.seq DESC, part.seqno";
    let parts: Vec<(String, bool, String, Option<String>, bool)> =
        sqlx::query_as(query).bind(name).fetch_all(connection).await?;
    let mut table = Table { name: name.to_owned(), ..Table::default() };
    for parts in parts.chunk_by(|one, other| one.0 == other.0).filter(|parts| parts[0].2 != "pk") {
        let usable = |name: &&str| {
            described.iter().any(|described| described.comparable && described.column.name == *name)
        };
        let columns: Option<Vec<&str>> =
            parts.iter().map(|part| part.3.as_deref().filter(usable)).collect();
        let (Some(columns), (own, unique, origin, ..)) = (columns, &parts[0]) else { continue };
        // The index of a `UNIQUE` constraint has only an internal name.
        let mut own = if origin == "u" { columns.join("_") } else { own.clone() };
        if own.len() > NAME_LENGTH || table.index(&own).is_some() {
            own = format!("{own:.50}_{}", table.indexes.len());
        }
        let kind = if *unique { IndexKind::Unique } else { IndexKind::Plain };
        let mut index = Index::new(own, kind, columns);
        index.parts.iter_mut().zip(parts).for_each(|(part, row)| part.descending = row.4);
        table.indexes.push(index);
    }

    let mut key: Vec<_> = described.iter().filter(|described| described.key_position > 0).collect();
    key.sort_by_key(|described| described.key_position);
    let key = Index::new(
        "PRIMARY",
        IndexKind::Primary,
        key.iter().map(|described| &*described.column.name),
    );
    table.primary_key = Some(key).filter(|key| !key.parts.is_empty());
    // Only an alias of the rowid is a primary key without an index.
    let is_rowid = parts.iter().all(|part| part.2 != "pk");
    for Described { mut column, key_position, .. } in described {
        if is_rowid && key_position > 0 {
            column.auto_increment = true;
            column.default = None;
        }
        let indexes = table.primary_key.iter().chain(&table.indexes);
        let own = indexes.filter(|index| index.columns().any(|name| name == column.name));
        if let Some(width) = own.map(|index| index.parts.len()).max() {
            column.ty = indexable(&column.ty, width);
        }
        table.columns.push(column);
    }
    Ok(table)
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
    let mut number = 0;
    for at in 0..schema.tables.len() {
        if !foreign.contains(&schema.tables[at].name) {
            continue;
        }
        let parts: Vec<Reference> =
            sqlx::query_as(query).bind(&schema.tables[at].name).fetch_all(&mut *connection).await?;
        for parts in parts.chunk_by(|one, other| one.0 == other.0) {
            number += 1;
            let Some(&parent) = positions.get(&parts[0].1.to_ascii_lowercase()) else { continue };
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
    let mut implied = parent.primary_key.iter().flat_map(Index::columns);
    let mut columns = Vec::new();
    let mut references = Vec::new();
    let mut nullable = true;
    for (_, _, from, to, ..) in parts {
        let from = table.column(from)?;
        let to = parent.column(to.as_deref().or(implied.next())?)?;
        if from.ty != to.ty
            && !matches!(
                (indexable(&from.ty, 1), &to.ty),
                (ColumnType::Varchar(_), ColumnType::Varchar(_))
                    | (ColumnType::Varbinary(_), ColumnType::Varbinary(_))
            )
        {
            return None;
        }
        nullable &= from.nullable;
        columns.push(from.name.clone());
        references.push(to.name.clone());
    }
    parent
        .primary_key
        .iter()
        .chain(&parent.indexes)
        .find(|index| index.columns().eq(&references))?;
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
