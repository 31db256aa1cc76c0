//! Changes on MySQL and MariaDB beside other sessions.

use doudou_connect::Target;
use doudou_ddl::model::Schema;
use doudou_ddl::{Options, Statement};
use doudou_schema::Connection;
use doudou_schema::mysql::database::{ApplyOptions, Lock, Progress, Report, apply};
use doudou_test_support::mysql_server::{Database, on_a_thread, servers};
use sqlx::Executor as _;

use crate::apply::{open, pair};
use crate::cli::{Project, Run, waits};

const KEY: &str = "CONSTRAINT k FOREIGN KEY (p) REFERENCES parent (id)";

fn family(id: &str, child: &str) -> String {
    format!(
        "CREATE TABLE parent (id {id} PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY, {child});
         INSERT INTO parent VALUES (1); INSERT INTO child (id, p) VALUES (1, 1);"
    )
}

/// Calls a function before each statement.
struct Before<F>(F);

impl<F: FnMut(&Statement) + Send> Progress for Before<F> {
    fn started(&mut self, _number: usize, statement: &Statement) {
        self.0(statement);
    }
}

async fn run(
    database: &Database,
    desired: &Schema,
    lock: Option<Lock>,
    progress: &mut dyn Progress,
) -> Report {
    let options = ApplyOptions { lock, ..ApplyOptions::default() };
    apply(&mut open(database).await, desired, &Options::default(), &options, progress)
        .await
        .unwrap()
}

#[tokio::test]
async fn requests_pass_a_plan_that_waits_for_a_transaction() {
    for server in servers() {
        let structs = "struct T { n: Option<i32>, m: Option<i32> }";
        let project = Project::with(server, "CREATE TABLE t (n int)", structs).await;
        let mut reader = project.database.connect().await;
        reader.execute("BEGIN; SELECT * FROM t").await.unwrap();
        let sync = project.start("sync --lock-wait-timeout 300");
        waits(&project.database).await;
        // This would wait for the sync, the sync for the reader, and the reader for this.
        project
            .database
            .run("SET lock_wait_timeout = 100; INSERT INTO t VALUES (1)")
            .await
            .unwrap();
        reader.execute("COMMIT").await.unwrap();
        Run::from(sync.wait_with_output().unwrap()).ended(0);
    }
}

#[tokio::test]
async fn other_statements_yield_too_and_leave_no_lock_after_an_error() {
    const WRITE: &str = "SET lock_wait_timeout = 100; INSERT INTO t VALUES (1)";
    for server in servers() {
        let database = server.database("yield").await;
        let mut reader = database.connect().await;
        reader.execute("CREATE TABLE t (n int); BEGIN; SELECT * FROM t").await.unwrap();
        let url = format!("{}?lock-wait-timeout=300", database.url);
        let (target, _) = Target::parse_with(&url, &|_| None).unwrap();
        let mut connection = Connection::open(&target, Default::default()).await.unwrap();
        let request = async {
            waits(&database).await;
            database.run(WRITE).await.unwrap();
            reader.execute("COMMIT").await.unwrap();
        };
        let sql = "LOCK TABLES t WRITE; SELECT missing FROM t; UNLOCK TABLES";
        let (result, ()) = tokio::join!(connection.query("testing", sql), request);
        let error = result.unwrap_err().to_string();
        assert!(error.contains("missing"), "{error}");
        database.run(WRITE).await.unwrap();
    }
}

#[tokio::test]
async fn a_key_is_added_or_made_required_while_writes_continue() {
    for server in servers() {
        let optional = format!("p int, {KEY}");
        for (before, after, orphan) in [
            ("p int", &*optional, "2, 9"),
            ("p int", &format!("p int, q int, {}", KEY.replace("(p)", "(q)")), "2, 1, 9"),
            (&optional, &format!("p int NOT NULL, {KEY}"), "2, 9"),
        ] {
            let (database, desired) =
                pair(server, &family("int", before), &family("int", after)).await;
            // The server refuses `LOCK=NONE` for a statement that blocks writes.
            let report = run(&database, &desired, Some(Lock::None), &mut ()).await;
            assert_eq!((report.failed, report.done.len()), (None, 1), "{after}");
            let error = database.run(&format!("INSERT INTO child VALUES ({orphan})")).await;
            assert!(error.unwrap_err().to_string().contains("foreign key"), "{after}");
        }
    }
}

#[tokio::test]
async fn an_orphan_that_is_written_after_the_count_fails_the_key() {
    for server in servers() {
        let after = family("int", &format!("p int, {KEY}"));
        let (database, desired) = pair(server, &family("int", "p int"), &after).await;
        let delete = |_: &Statement| on_a_thread(database.run("DELETE FROM parent")).unwrap();
        let failed = run(&database, &desired, None, &mut Before(delete)).await.failed.unwrap();
        assert!(failed.message.contains("missing parent rows"), "{}", failed.message);
        assert!(!database.dump().await.contains("FOREIGN KEY"));
    }
}

#[tokio::test]
async fn no_write_passes_while_a_key_is_dropped() {
    let new = "CREATE TABLE more (p bigint, CONSTRAINT m FOREIGN KEY (p) REFERENCES parent (id))";
    for server in servers() {
        for after in [
            family("bigint", &format!("p bigint, {KEY}")) + new,
            family("int", &format!("p int, {KEY} ON UPDATE CASCADE")),
        ] {
            let before = family("int", &format!("p int, {KEY}"));
            let (database, desired) = pair(server, &before, &after).await;
            let write = |statement: &Statement| {
                let (delete, insert) = on_a_thread(async {
                    tokio::join!(
                        database.run("SET lock_wait_timeout = 0; DELETE FROM parent"),
                        database.run("SET lock_wait_timeout = 0; INSERT INTO child VALUES (2, 9)"),
                    )
                });
                assert!(delete.is_err() && insert.is_err(), "before {}", statement.sql);
            };
            assert_eq!(run(&database, &desired, None, &mut Before(write)).await.failed, None);
            assert_eq!(run(&database, &desired, None, &mut ()).await.done, []);
        }
    }
}
