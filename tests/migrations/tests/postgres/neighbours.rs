//! Changes beside autovacuum, row-level security, publications and the features of newer servers.

use std::time::Duration;

use doudou_connect::Target;
use doudou_schema::Connection;
use doudou_schema::plan::{Allow, Options};
use doudou_test_support::needs;
use doudou_test_support::postgres_server::{private, servers};

use super::{apply, column, connect, plan, sync, tables};

const TABLE: &str =
    "CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, NULL)";
const REQUIRED: &str = "pub struct T { #[dd(pk)] id: i32, n: i32 }";

async fn open(url: &str) -> Connection {
    let (target, _) = Target::parse_with(url, &|_| None).unwrap();
    Connection::open(&target, Default::default()).await.unwrap()
}

#[tokio::test]
async fn autovacuum_yields_to_a_statement_outside_a_plan() {
    needs!(Postgres);
    let server = Box::leak(Box::new(private("autovacuum = on\nautovacuum_naptime = 1", &[])));
    let database = server.database("vacuum").await;
    let slow = "CREATE TABLE t WITH (fillfactor = 10, autovacuum_vacuum_cost_delay = 100, \
                autovacuum_vacuum_cost_limit = 1) AS SELECT generate_series(1, 30000) AS n";
    database.run(slow).await.unwrap();
    let owner = database.account("ALTER TABLE t OWNER TO {}").await;
    let mut client = database.connect().await;
    let running = "SELECT pid FROM pg_stat_progress_vacuum WHERE relid = 't'::regclass";
    while column(&mut client, running).await.is_empty() {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    open(&owner).await.query("testing", r#"ALTER TABLE "t" ADD m integer"#).await.unwrap();
}

#[tokio::test]
async fn the_owner_of_a_table_with_forced_row_security_gets_a_cure() {
    for server in servers() {
        let database = server.database("forced").await;
        let force =
            "ALTER TABLE t OWNER TO {}, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY";
        let mut connection = open(&database.account(&format!("{TABLE}; {force}")).await).await;
        let error =
            connection.query("filling", "UPDATE t SET n = 1").await.unwrap_err().to_string();
        assert!(error.contains("NO FORCE") && !error.contains("connect as the owner"), "{error}");

        let wider = tables("pub struct T { #[dd(pk)] id: i32, n: Option<i64> }");
        let plan = connection.plan(&wider, &Options::default()).await.unwrap();
        assert_eq!(connection.blocking(&plan, 0).await.unwrap().len(), 1);
        assert_eq!(connection.blocking(&plan, 1000).await.unwrap(), []);
    }
}

#[tokio::test]
async fn a_publication_gets_the_new_values_or_is_named() {
    for server in servers() {
        let database = server.database("published").await;
        database.run(&format!("{TABLE}; CREATE PUBLICATION feed FOR TABLE t")).await.unwrap();
        let mut connection = connect(&database.url).await;
        plan(&mut connection, &tables(&REQUIRED.replace("n: i32", "n: i64"))).await;
        assert!(connection.take_warnings().concat().contains("the publication `feed`"));
        let report = apply(&mut connection, &tables(REQUIRED), &[Allow::DataLoss]).await.unwrap();
        assert!(report.done[0].statement.sql.starts_with("UPDATE"), "{report:?}");
    }
}

#[tokio::test]
async fn a_generated_column_is_stored_if_it_cannot_be_virtual() {
    let structs = r#"pub enum Status { Open, Paid }
        pub struct T {
            #[dd(index(where = "indexed > 0"))] n: i32,
            status: Status,
            #[dd(generated = "status = 'Paid'")] is_paid: bool,
            #[dd(generated = "twice(n)")] doubled: i32,
            #[dd(generated = "n + 1")] indexed: i32,
            #[dd(generated = "abs(n)")] plain: i32,
        }"#;
    for server in servers() {
        let database = server.database("virtual").await;
        database
            .run("CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE RETURN 2 * n")
            .await
            .unwrap();
        sync(&mut connect(&database.url).await, &tables(structs)).await;
        let found =
            database.column("SELECT attname FROM pg_attribute WHERE attgenerated = 'v'").await;
        assert_eq!(
            found,
            (server.version >= 18).then_some("plain").into_iter().collect::<Vec<_>>()
        );
    }
}

#[tokio::test]
#[ignore = "run by `tests/run --soak`; it needs PostgreSQL 18"]
async fn a_not_null_that_is_not_valid_is_drift() {
    let server = servers().iter().find(|server| server.version >= 18).expect("PostgreSQL 18 runs");
    let database = server.database("unvalidated").await;
    database.run(&format!("{TABLE}; ALTER TABLE t ADD NOT NULL n NOT VALID")).await.unwrap();
    let mut connection = connect(&database.url).await;
    let error = apply(&mut connection, &tables(REQUIRED), &[]).await.unwrap_err().to_string();
    assert!(error.contains("1 rows with NULL"), "{error}");
    database.run("UPDATE t SET n = 1").await.unwrap();
    assert_eq!(sync(&mut connection, &tables(REQUIRED)).await.done.len(), 1);
}

#[tokio::test]
async fn an_index_is_built_without_the_timeouts_of_the_database() {
    for server in servers() {
        let database = server.database("timeouts").await;
        let setting =
            if server.version >= 17 { "transaction_timeout" } else { "statement_timeout" };
        let setup = format!(
            "{TABLE}; ALTER DATABASE \"{}\" SET {setting} = '1h';
             CREATE FUNCTION unlimited(n int) RETURNS bool IMMUTABLE LANGUAGE plpgsql
             AS $$BEGIN ASSERT current_setting('{setting}') = '0'; RETURN true; END$$",
            database.name
        );
        database.run(&setup).await.unwrap();
        let structs =
            REQUIRED.replace("n: i32", "#[dd(index(where = \"unlimited(n)\"))] n: Option<i32>");
        sync(&mut connect(&database.url).await, &tables(&structs)).await;
    }
}
