//! The two databases of a trial: one to migrate and one to create from scratch.

use std::collections::BTreeMap;

use doudou_ddl::Server;
use doudou_schema::mysql::database::Connection;
use doudou_schema::mysql::sql::identifier;
use doudou_test_support::mysql_server::{Database, TestServer};
use sqlx::mysql::{MySqlConnection, MySqlRow};
use sqlx::{AssertSqlSafe, Row as _};

/// A database with a doudou-ddl connection and a plain one.
#[derive(Debug)]
pub(super) struct Sandbox {
    /// The connection under test.
    pub(super) connection: Connection,
    link: MySqlConnection,
    _database: Database,
}

/// The databases of a trial.
#[derive(Debug)]
pub(super) struct Bench {
    /// Migrated from `before` to `after`.
    pub(super) migrated: Sandbox,
    /// Gets `after` from scratch.
    pub(super) fresh: Sandbox,
}

impl Bench {
    pub(super) async fn new(server: &'static TestServer, options: &str) -> Self {
        Self {
            migrated: Sandbox::new(server, options).await,
            fresh: Sandbox::new(server, options).await,
        }
    }

    pub(super) fn server(&self) -> &Server {
        self.migrated.connection.server()
    }
}

impl Sandbox {
    async fn new(server: &'static TestServer, options: &str) -> Self {
        let database = server.database_with("random", options).await;
        let connection = Connection::open(&database.url.parse().unwrap()).await.unwrap();
        let mut migrated = Self { connection, link: database.connect().await, _database: database };
        migrated.run("SET time_zone = '+00:00'").await.unwrap();
        migrated
    }

    /// Runs statements.
    pub(super) async fn run(&mut self, sql: &str) -> Result<(), sqlx::Error> {
        sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(&mut self.link).await.map(|_| ())
    }

    /// Returns the rows of a query as text.
    pub(super) async fn query(
        &mut self,
        sql: &str,
    ) -> Result<Vec<Vec<Option<String>>>, sqlx::Error> {
        let rows = sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).fetch_all(&mut self.link).await?;
        Ok(rows.iter().map(texts).collect())
    }

    /// The names of the tables.
    pub(super) async fn tables(&mut self) -> Vec<String> {
        let rows = self.query("SHOW TABLES").await.unwrap();
        rows.into_iter().filter_map(|mut row| row.remove(0)).collect()
    }

    /// Drops every table.
    pub(super) async fn clear(&mut self) {
        let tables = self.tables().await;
        if !tables.is_empty() {
            let names: Vec<_> = tables.iter().map(|name| identifier(name)).collect();
            let sql = format!(
                "SET foreign_key_checks = 0; DROP TABLE {}; SET foreign_key_checks = 1",
                names.join(", ")
            );
            self.run(&sql).await.unwrap();
        }
    }

    /// Deletes all rows.
    pub(super) async fn empty(&mut self) {
        let mut sql = "SET foreign_key_checks = 0;".to_owned();
        for name in self.tables().await {
            sql += &format!("DELETE FROM {};", identifier(&name));
        }
        self.run(&(sql + "SET foreign_key_checks = 1")).await.unwrap();
    }

    /// Each table as the server shows it, without the counter.
    pub(super) async fn definitions(&mut self) -> BTreeMap<String, String> {
        let mut definitions = BTreeMap::new();
        for name in self.tables().await {
            let sql = format!("SHOW CREATE TABLE {}", identifier(&name));
            let create = self.query(&sql).await.unwrap().remove(0).remove(1).unwrap();
            definitions.insert(name, doudou_test_support::mysql_server::without_counter(&create));
        }
        definitions
    }
}

fn texts(row: &MySqlRow) -> Vec<Option<String>> {
    let text = |at| {
        let bytes: Option<&[u8]> = row.try_get_unchecked(at).unwrap();
        bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned())
    };
    (0..row.len()).map(text).collect()
}
