//! Citus. The default suite tests the refusals and the plans on a PostgreSQL that imitates its metadata.
//!
//! The ignored tests need a running cluster of a coordinator and two workers: `DOUDOU_CITUS_URL` is
//! the URL of a superuser for a database on the coordinator. They move shards, and crash the coordinator.

mod imports;
mod logins;
mod migrations;
mod operations;
mod refusals;
mod views;

use doudou_distributed_tests::{dao, spread_dao};
use doudou_rt::db::{Db, Options, Result, Tables};
use doudou_test_support::ddl_program;
use doudou_test_support::ddl_program::Folder;
use doudou_test_support::postgres_server::{self, Database};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _, PgConnection, Row as _};

const STRUCTS: &str = include_str!("../../src/spread.rs");
const MANIFEST: &str = include_str!("../../src/spread.toml");

const NO_CLUSTER: &str = "DOUDOU_CITUS_URL names no coordinator of Citus";

/// The tables and functions of Citus that doudou uses. They only record the placement.
const IMITATION: &str = "
    SET allow_system_table_mods = on;
    INSERT INTO pg_extension SELECT 9999, 'citus', extowner, extnamespace, false, '1'
      FROM pg_extension WHERE extname = 'plpgsql';
    CREATE TABLE pg_catalog.pg_dist_local_group AS SELECT 0 AS groupid;
    CREATE TABLE pg_catalog.pg_dist_partition
      (logicalrelid regclass, colocationid int, repmodel text, partkey text);
    CREATE FUNCTION pg_catalog.column_to_column_name(regclass, text) RETURNS text RETURN $2;
    CREATE FUNCTION pg_catalog.truncate_local_data_after_distributing_table(regclass) RETURNS int
      RETURN 0;
    CREATE FUNCTION pg_catalog.create_distributed_table(regclass, text, colocate_with text = '')
      RETURNS void AS $$INSERT INTO pg_dist_partition VALUES ($1, 1, 's', $2)$$ LANGUAGE sql;
    CREATE FUNCTION pg_catalog.create_reference_table(regclass) RETURNS void
      AS $$INSERT INTO pg_dist_partition VALUES ($1, 2, 't')$$ LANGUAGE sql;
    CREATE FUNCTION pg_catalog.citus_add_local_table_to_metadata(regclass) RETURNS void
      AS $$INSERT INTO pg_dist_partition VALUES ($1, 0, 's')$$ LANGUAGE sql";

/// An empty schema for one test.
pub(crate) struct Schema {
    pub(crate) url: String,
    _database: Option<Database>,
}

impl Schema {
    async fn imitated() -> Self {
        let database = postgres_server::servers()[0].database("citus").await;
        let schema = Self { url: database.url.clone(), _database: Some(database) };
        schema.run(IMITATION).await;
        schema
    }

    /// Empties or creates a schema on the cluster. Without a cluster, it reports a skip.
    async fn on_cluster(name: &str) -> Option<Self> {
        let Ok(url) = std::env::var("DOUDOU_CITUS_URL") else {
            doudou_test_support::skip(NO_CLUSTER);
            return None;
        };
        let name = format!("doudou_test_{name}");
        let cluster = Self { url, _database: None };
        cluster.run(&format!("DROP SCHEMA IF EXISTS {name} CASCADE")).await;
        cluster.run(&format!("CREATE SCHEMA {name}")).await;
        Some(Self { url: cluster.with(&format!("options=-csearch_path%3D{name}")), ..cluster })
    }

    /// Returns a schema on the cluster in which a service with `distribute-tenants` has started.
    pub(crate) async fn released(name: &str) -> Option<(Self, Db)> {
        let schema = Self::on_cluster(name).await?;
        let db = schema.release().await.unwrap();
        Some((schema, db))
    }

    async fn release(&self) -> Result<Db> {
        let db = connect(&self.url, &[]).await?;
        db.release(spread_dao::TABLES, "desk", "1.0.0").await.map(|()| db)
    }

    /// Runs `doudou-ddl` in a project, expects an exit code, and returns the output.
    async fn ddl(&self, project: &Folder, arguments: &str, code: i32) -> String {
        let child = project.start(arguments, &[("DATABASE_URL", &self.url)]);
        let output = tokio::task::spawn_blocking(|| child.wait_with_output()).await;
        let run = ddl_program::Run::from(output.unwrap().unwrap());
        let text = run.out + &run.err;
        assert_eq!(run.code, Some(code), "{arguments}: {text}");
        text
    }

    /// Begins to rename `entry.amount` to `cents`.
    pub(crate) async fn rename_amount(&self) {
        let renamed = edited(&[("pub amount", r#"#[dd(rename_from = "amount")] pub cents"#)]);
        self.ddl(&project(&renamed), "sync", 0).await;
    }

    /// Returns the shard of a tenant, its worker and another worker, as a subquery.
    fn workers(table: &str, tenant: i64) -> String {
        format!(
            "(SELECT shardid, own.nodeid AS own, other.* FROM pg_dist_placement
              JOIN pg_dist_node own USING (groupid), pg_dist_node other
              WHERE shardid = get_shard_id_for_distribution_column('{table}', '{tenant}')
                AND other.groupid NOT IN (0, own.groupid) LIMIT 1) AS workers"
        )
    }

    /// Moves the shards of a tenant to the other worker, without blocking its writes.
    pub(crate) async fn move_shard(&self, table: &str, tenant: i64) {
        let workers = Self::workers(table, tenant);
        self.run("CALL citus_cleanup_orphaned_resources()").await;
        self.run(&format!("SELECT citus_move_shard_placement(shardid, own, nodeid, 'force_logical') FROM {workers}")).await;
    }

    /// Returns the URL of the first of some rows of `pg_dist_node`.
    async fn url_of(&self, nodes: &str) -> String {
        let addresses = self.run(&format!("SELECT nodename || ':' || nodeport FROM {nodes}")).await;
        let coordinator = self.url.rsplit('@').next().unwrap().split('/').next().unwrap();
        self.url.replace(coordinator, &addresses[0])
    }

    /// Kills a process of the coordinator, which may run on another machine.
    pub(crate) async fn kill(&self, process: u32) {
        let mut connection = PgConnection::connect(&self.url).await.unwrap();
        let sql = format!("COPY (SELECT WHERE false) TO PROGRAM 'kill -KILL {process}'");
        // The crash may end this session before it answers.
        let _ = connection.execute(AssertSqlSafe(sql)).await;
    }

    /// Returns the URL with a further parameter.
    fn with(&self, parameter: &str) -> String {
        format!("{}{}{parameter}", self.url, if self.url.contains('?') { '&' } else { '?' })
    }

    /// Runs statements, and returns the first column of their rows as text.
    pub(crate) async fn run(&self, sql: &str) -> Vec<String> {
        let mut connection = PgConnection::connect(&self.url).await.unwrap();
        let rows = connection.fetch_all(AssertSqlSafe(sql)).await;
        let rows = rows.unwrap_or_else(|error| panic!("{sql}: {error}"));
        let values = rows.iter().map(|row| row.get_unchecked::<Option<String>, _>(0));
        values.map(Option::unwrap_or_default).collect()
    }
}

fn project(structs: &str) -> Folder {
    Folder::new().with("Cargo.toml", MANIFEST).with("src/domain.rs", structs)
}

/// Returns the structs with the first place of each text replaced.
fn edited(edits: &[(&str, &str)]) -> String {
    edits.iter().fold(STRUCTS.to_owned(), |structs, (from, to)| {
        assert!(structs.contains(from), "{from}");
        structs.replacen(from, to, 1)
    })
}

/// Returns a schema whose accounts and entries were distributed by hand, after the cure that the
/// start names.
pub(crate) async fn distributed(name: &str) -> Option<Schema> {
    let schema = Schema::on_cluster(name).await?;
    start(&schema.url, dao::TABLES, &[]).await.unwrap();
    for table in ["account", "entry"] {
        schema.run(&format!("SELECT create_distributed_table('{table}', 'id')")).await;
    }
    let text = refusal(start(&schema.url, dao::TABLES, &[]).await, "run `SELECT");
    schema.run(text.split('`').nth(1).unwrap()).await;
    Some(schema)
}

/// Connects as a service in production that may change tables, unless `variables` say otherwise.
async fn connect(url: &str, variables: &[(&str, &str)]) -> Result<Db> {
    let usual = [("DATABASE_URL", url), ("GDD_ENV", "prod"), ("DB_SYNC", "apply")];
    let variable = |name: &str| {
        let given = variables.iter().chain(&usual).find(|pair| pair.0 == name);
        given.map(|pair| pair.1.to_owned())
    };
    Db::connect_with(Options::from_variables(variable)?).await
}

async fn start(url: &str, tables: Tables, variables: &[(&str, &str)]) -> Result<Db> {
    let db = connect(url, variables).await?;
    db.sync(tables).await.map(|()| db)
}

/// Returns the text of an error that mentions `cause`.
#[track_caller]
fn refusal<T>(result: Result<T>, cause: &str) -> String {
    let text = result.map(drop).expect_err(cause).to_string();
    assert!(text.contains(cause) && text.contains("DB_ALLOW_UNSAFE_TOPOLOGY=true"), "{text}");
    text
}
