//! Reads the tables of a SQLite database.

pub(super) mod definition;

use std::collections::BTreeMap;

use doudou_model::sqlite::search::MARK;
use sqlx::SqliteConnection;

/// The tables and views, by lower-case name.
pub(super) type Catalog = BTreeMap<String, Actual>;

/// A table or view in the database.
#[derive(Default)]
pub(super) struct Actual {
    pub(super) name: String,
    /// The kind of object: `table`, `view`, `virtual`, `shadow`, or `search` for a table of a
    /// full-text index of ours.
    pub(super) kind: String,
    pub(super) sql: String,
    /// Each column's name, and whether it is generated.
    pub(super) columns: Vec<(String, bool)>,
    /// Name and definition of each explicitly created index.
    pub(super) indexes: Vec<(String, String)>,
    /// Name and definition of each trigger.
    pub(super) triggers: Vec<(String, String)>,
    /// Whether the query planner has statistics on the table.
    pub(super) is_analyzed: bool,
}

impl Actual {
    pub(super) fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|(name, _)| name.eq_ignore_ascii_case(column))
    }
}

pub(super) async fn read(connection: &mut SqliteConnection) -> sqlx::Result<Catalog> {
    // Only `sqlite_schema` makes the connection notice changes by other connections: read it first.
    let objects = "SELECT type, name, tbl_name, sql FROM sqlite_schema \
                   WHERE sql NOT NULL AND tbl_name NOT GLOB 'sqlite_*' ORDER BY rowid";
    let objects: Vec<(String, String, String, String)> =
        sqlx::query_as(objects).fetch_all(&mut *connection).await?;
    let mut catalog = Catalog::new();
    for (kind, name, table, sql) in objects {
        let actual = catalog.entry(table.to_ascii_lowercase()).or_default();
        match &*kind {
            "index" => actual.indexes.push((name, sql)),
            "trigger" => actual.triggers.push((name, sql)),
            _ => (actual.name, actual.sql) = (name, sql),
        }
    }

    let kinds = "SELECT name, type FROM pragma_table_list WHERE schema = 'main'";
    let kinds: Vec<(String, String)> = sqlx::query_as(kinds).fetch_all(&mut *connection).await?;
    for (name, kind) in kinds {
        // SQLite's table of statistics exists only after an `ANALYZE`.
        if name == "sqlite_stat1" {
            let tables =
                sqlx::query_scalar::<_, String>("SELECT DISTINCT lower(tbl) FROM sqlite_stat1");
            for table in tables.fetch_all(&mut *connection).await? {
                catalog.entry(table).and_modify(|actual| actual.is_analyzed = true);
            }
        }
        let Some(actual) = catalog.get_mut(&name.to_ascii_lowercase()) else { continue };
        // The columns of a view or a virtual table are left out.
        if kind == "table" {
            let columns = "SELECT name, hidden > 1 FROM pragma_table_xinfo(?) ORDER BY cid";
            actual.columns = sqlx::query_as(columns).bind(name).fetch_all(&mut *connection).await?;
        }
        let is_search = kind != "shadow" && actual.name.contains(MARK);
        actual.kind = if is_search { "search".to_owned() } else { kind };
    }
    Ok(catalog)
}
