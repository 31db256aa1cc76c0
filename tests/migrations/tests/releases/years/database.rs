//! Plain SQL on the database of a year. It blocks, so that a sync's callbacks can use it.

use doudou_connect::Target;
use doudou_db::Db;
use doudou_schema::Kind;

use super::structs::as_text;

/// Blocks until a future is ready, also inside another one.
pub(super) fn wait<T>(future: impl Future<Output = T>) -> T {
    tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(future))
}

pub(super) struct Database {
    pub(super) url: String,
    pub(super) kind: Kind,
    db: Db,
}

impl Drop for Database {
    fn drop(&mut self) {
        wait(self.db.close());
    }
}

impl Database {
    pub(super) fn open(url: &str) -> Self {
        let db = wait(crate::releases::connect(url, &[("DB_POOL_SIZE", "1")]));
        Self { url: url.to_owned(), kind: Target::parse(url).unwrap().0.kind(), db }
    }

    pub(super) fn try_run(&self, sql: &str) -> Result<(), String> {
        wait(self.db.execute(sql, ())).map(drop).map_err(|error| format!("{error}, in: {sql}"))
    }

    pub(super) fn run(&self, sql: &str) {
        self.try_run(sql).unwrap_or_else(|error| panic!("a statement fails: {error}"));
    }

    /// Returns the rows of `from` as texts, in sorted order. `NULL` is `"NULL"`.
    pub(super) fn select(&self, columns: &[&str], from: &str) -> Vec<Vec<String>> {
        let text = |column: &&str| format!("coalesce({}, 'NULL')", as_text(self.kind, column));
        let texts: Vec<_> = columns.iter().map(text).collect();
        let sql = match self.kind {
            Kind::MySql => format!("SELECT concat_ws('|', {}) FROM {from}", texts.join(", ")),
            _ => format!("SELECT {} FROM {from}", texts.join(" || '|' || ")),
        };
        let mut rows: Vec<String> = wait(self.db.query(&sql, ()))
            .unwrap_or_else(|error| panic!("a read fails: {error}, in: {sql}"));
        rows.sort();
        rows.iter().map(|row| row.split('|').map(str::to_owned).collect()).collect()
    }

    pub(super) fn has_rows(&self, from: &str) -> bool {
        !self.select(&["1"], from).is_empty()
    }

    /// Returns the part of a server's `information_schema` that describes this database.
    pub(super) fn catalogue(&self, view: &str, schema_column: &str) -> String {
        let schema = if self.kind == Kind::MySql { "database()" } else { "'public'" };
        format!("information_schema.{view} WHERE {schema_column} = {schema}")
    }

    /// Describes all columns.
    pub(super) fn columns(&self) -> Vec<Vec<String>> {
        let parts = ["table_name", "column_name", "data_type", "is_nullable", "column_default"];
        match self.kind {
            Kind::Sqlite => self.select(&["sql"], "sqlite_schema"),
            _ => self.select(&parts, &self.catalogue("columns", "table_schema")),
        }
    }

    /// Returns the statements that drop the triggers and views whose names have these prefixes.
    pub(super) fn drops(&self, trigger_prefix: &str, view_prefix: &str) -> Vec<String> {
        let mut triggers = match self.kind {
            Kind::Sqlite => self.select(&["name"], "sqlite_schema WHERE type = 'trigger'"),
            Kind::Postgres => self.select(&["tgname || ' ON ' || tgrelid::regclass"], "pg_trigger"),
            Kind::MySql => {
                self.select(&["trigger_name"], &self.catalogue("triggers", "event_object_schema"))
            }
        }
        .concat();
        let mut views = match self.kind {
            Kind::Sqlite => self.select(&["name"], "sqlite_schema WHERE type = 'view'"),
            _ => self.select(&["table_name"], &self.catalogue("views", "table_schema")),
        }
        .concat();
        triggers.retain(|name| name.starts_with(trigger_prefix));
        views.retain(|name| name.to_lowercase().starts_with(view_prefix));
        let triggers = triggers.iter().map(|name| format!("DROP TRIGGER {name}"));
        triggers.chain(views.iter().map(|name| format!("DROP VIEW {name}"))).collect()
    }

    /// Whether a request between two statements of a plan would wait for the plan's locks.
    pub(super) fn is_locked_by_plan(&self) -> bool {
        match self.kind {
            Kind::Sqlite => true,
            Kind::MySql => {
                let sql = "SHOW OPEN TABLES WHERE In_use > 0 AND `Database` = database()";
                !wait(self.db.query::<(String, String, i64, i64)>(sql, ())).unwrap().is_empty()
            }
            Kind::Postgres => self.has_rows(
                "pg_locks JOIN pg_database ON oid = database WHERE datname = current_database() \
                 AND locktype = 'relation' AND mode ~ '^(Share|ShareRowExclusive|AccessExclusive)Lock'",
            ),
        }
    }
}
