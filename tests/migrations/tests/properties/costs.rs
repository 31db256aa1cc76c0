//! Compares the cost of each statement with what InnoDB did.

use std::time::Duration;

use doudou_ddl::Statement;
use doudou_schema::mysql::database::{ConnectOptions, Connection, Failed, Progress};
use doudou_schema::plan::Work;
use doudou_test_support::mysql_server::on_a_thread;
use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use sqlx::{AssertSqlSafe, ConnectOptions as _};

/// Notes for each statement whether a table has got a new id.
pub(super) struct Copies {
    options: MySqlConnectOptions,
    query: String,
    before: u64,
    seen: Vec<(Statement, bool)>,
}

impl Copies {
    pub(super) fn new(connection: &Connection) -> Self {
        let ConnectOptions { host, port, user, password, schema, .. } = connection.options();
        let options = MySqlConnectOptions::new()
            .host(host)
            .port(*port)
            .username(user)
            .password(password.as_deref().unwrap_or_default())
            .ssl_mode(MySqlSslMode::Disabled);
        let view =
            if connection.server().is_mariadb() { "innodb_sys_tables" } else { "innodb_tables" };
        // A full-text index has tables of its own.
        let query = format!(
            "SELECT CAST(COALESCE(SUM(table_id), 0) AS unsigned) FROM information_schema.{view} \
             WHERE name LIKE '{schema}/%' AND name NOT LIKE '%/fts\\_0%' AND name NOT LIKE '%#sql%'"
        );
        Self { options, query, before: 0, seen: Vec::new() }
    }

    fn ids(&self) -> u64 {
        on_a_thread(async {
            let mut connection = self.options.connect().await.unwrap();
            sqlx::query_scalar(AssertSqlSafe(&*self.query))
                .fetch_one(&mut connection)
                .await
                .unwrap()
        })
    }

    /// Returns a statement whose cost was neither true nor called an estimate.
    pub(super) fn false_cost(self, connection: &Connection) -> Option<Failed> {
        self.seen.into_iter().find_map(|(statement, is_copied)| {
            let cost = connection.cost(&statement).filter(|cost| !cost.is_estimate)?;
            (is_copied != (cost.work == Work::Rewrite))
                .then(|| Failed { statement, message: format!("a false cost: {cost}") })
        })
    }
}

impl Progress for Copies {
    fn started(&mut self, _: usize, statement: &Statement) {
        if statement.alter {
            self.before = self.ids();
        }
    }

    fn done(&mut self, _: usize, statement: &Statement, _: Duration) {
        if statement.alter {
            self.seen.push((statement.clone(), self.ids() != self.before));
        }
    }
}
