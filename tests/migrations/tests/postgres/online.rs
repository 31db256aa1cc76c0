//! Changes beside other sessions.

use std::convert::Infallible;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use doudou_schema::plan::{ApplyOptions, Error, Options, Plan, Progress, Stage, Statement};
use doudou_test_support::mysql_server::on_a_thread;
use doudou_test_support::needs;
use doudou_test_support::postgres_server::{Database, servers};
use sqlx::{AssertSqlSafe, Executor as _};

use super::{apply, column, connect, plan, sync, tables};
use crate::cli::executable;

const BEFORE: &str =
    "CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, 1)";

fn with(field: &str) -> Vec<doudou_schema::declared::Table> {
    tables(&format!("pub struct T {{ #[dd(pk)] id: i32, {field} }}"))
}

/// Waits until a statement that starts with `start` waits for a lock. Returns its process.
async fn waiting(database: &Database, start: &str) -> String {
    let query = format!(
        "SELECT pid FROM pg_stat_activity WHERE datname = current_database() \
         AND wait_event_type = 'Lock' AND query ~ '{start}'"
    );
    let mut client = database.connect().await;
    loop {
        if let Some(process) = column(&mut client, &query).await.pop() {
            return process;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
async fn a_locked_table_is_retried_and_requests_pass_in_between() {
    let wider = with("n: Option<i32>, m: Option<i32>");
    for server in servers() {
        let database = server.database("retry").await;
        database.run(BEFORE).await.unwrap();
        let mut reader = database.connect().await;
        let mut connection = connect(&database.url).await;
        reader.execute("BEGIN; TABLE t").await.unwrap();

        connection.lock_wait_timeout = Duration::ZERO;
        let failed = apply(&mut connection, &wider, &[]).await.unwrap().failed.unwrap();
        assert!(failed.message.contains("end the long transaction"), "{}", failed.message);

        connection.lock_wait_timeout = Duration::from_secs(600);
        let request = async {
            waiting(&database, "LOCK").await;
            // This would wait for the reader, and the reader for this, if the change didn't yield.
            database.run("UPDATE t SET n = 2").await.unwrap();
            reader.execute("COMMIT").await.unwrap();
        };
        tokio::join!(sync(&mut connection, &wider), request);
    }
}

#[tokio::test]
async fn the_next_run_finishes_a_killed_one() {
    let keyed = with("#[dd(unique(constraint), references(T.id))] n: i32");
    for server in servers() {
        let database = server.database("killed").await;
        database.run(BEFORE).await.unwrap();
        let mut old = database.connect().await;
        let mut connection = connect(&database.url).await;
        // A concurrent build waits for older snapshots.
        old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await.unwrap();
        let kill = async {
            let process = waiting(&database, "CONCURRENTLY").await;
            let mut other = connect(&database.url).await;
            let wait = Duration::ZERO;
            assert!(other.lock_status().await.unwrap().is_some());
            let impatient = ApplyOptions { wait, ..ApplyOptions::default() };
            let second = other.apply(&keyed, &Options::default(), &impatient, &mut ()).await;
            assert!(matches!(second, Err(Error::Locked { .. })), "{second:?}");
            database.run(&format!("SELECT pg_terminate_backend({process})")).await.unwrap();
        };
        let (report, ()) = tokio::join!(apply(&mut connection, &keyed, &[]), kill);
        assert!(report.unwrap().failed.is_some());
        old.execute("COMMIT").await.unwrap();
        assert_eq!(
            database.column("SELECT count(*) FROM pg_index WHERE NOT indisvalid").await,
            ["1"]
        );

        // A service's own start finishes it too.
        let mut options = Options::default();
        options.keep_undeclared = true;
        let report = connection.apply(&keyed, &options, &ApplyOptions::default(), &mut ()).await;
        assert_eq!(report.unwrap().failed, None);
        let rest = plan(&mut connection, &keyed).await;
        assert!(rest.is_empty() && rest.kept.is_empty(), "{}: {rest:?}", server.name);
    }
}

/// Interrupts a run before the statement with this `number`.
struct StopAt {
    number: usize,
    /// The number of statements that have started.
    started: usize,
}

impl Progress for StopAt {
    fn started(&mut self, _: usize, _: &Statement) {
        self.started += 1;
    }

    fn interrupted(&self) -> bool {
        self.number == self.started
    }
}

#[tokio::test]
async fn a_run_can_stop_before_any_statement() {
    let changed =
        with(r#"#[dd(unique(constraint), references(T.id), check = "n > 0")] n: i32, m: i32"#);
    for server in servers() {
        let database = server.database("stopped").await;
        let mut connection = connect(&database.url).await;
        let mut client = database.connect().await;
        for number in 0.. {
            let sql = format!("DROP TABLE IF EXISTS t; {BEFORE}; CREATE INDEX t_n_key ON t (n)");
            column(&mut client, &sql).await;
            let options = Options::default();
            let apply = ApplyOptions::default();
            let report = connection
                .apply(&changed, &options, &apply, &mut StopAt { number, started: 0 })
                .await;
            let report = report.unwrap();
            sync(&mut connection, &changed).await;
            if !report.interrupted {
                assert_eq!((report.done.len(), report.failed), (number, None));
                break;
            }
        }
    }
}

/// Ends a transaction once the build has been seen to wait for it.
struct Watching(Option<tokio::sync::oneshot::Sender<()>>);

impl Progress for Watching {
    fn poll_interval(&self) -> Option<Duration> {
        Some(Duration::from_millis(5))
    }

    fn advanced(&mut self, _: usize, _: &Statement, stage: &Stage) {
        self.0.take_if(|_| stage.name == "waiting for old snapshots");
    }
}

#[tokio::test]
async fn a_build_reports_what_it_waits_for() {
    for server in servers() {
        let database = server.database("progress").await;
        database.run(BEFORE).await.unwrap();
        let mut old = database.connect().await;
        let mut connection = connect(&database.url).await;
        old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await.unwrap();
        let (sender, seen) = tokio::sync::oneshot::channel();
        let indexed = with("#[dd(index)] n: Option<i32>");
        let mut watching = Watching(Some(sender));
        let options = Options::default();
        let apply = ApplyOptions::default();
        let run = connection.apply(&indexed, &options, &apply, &mut watching);
        let end = async {
            let _ = seen.await;
            old.execute("COMMIT").await.unwrap();
            std::future::pending::<Infallible>().await
        };
        let report = tokio::select! { report = run => report, never = end => match never {} };
        assert_eq!(report.unwrap().failed, None);
    }
}

/// Runs SQL between the planning and the first statement.
struct Meanwhile<'a> {
    database: &'a Database,
    sql: &'a str,
}

impl Progress for Meanwhile<'_> {
    fn planned(&mut self, _: &Plan) {
        on_a_thread(self.database.run(self.sql)).unwrap();
    }
}

#[tokio::test]
async fn a_value_that_is_written_after_the_count_is_not_lost() {
    for server in servers() {
        let database = server.database("meanwhile").await;
        database.run(&format!("{BEFORE}; ALTER TABLE t ALTER n TYPE numeric")).await.unwrap();
        let mut meanwhile = Meanwhile { database: &database, sql: "INSERT INTO t VALUES (2, 0.5)" };
        let options = Options::default();
        let apply = ApplyOptions::default();
        let mut connection = connect(&database.url).await;
        let result =
            connection.apply(&with("n: Option<i32>"), &options, &apply, &mut meanwhile).await;
        assert!(matches!(result, Err(Error::Refused(_))), "{result:?}");
        assert_eq!(database.column("SELECT n FROM t WHERE id = 2").await, ["0.5"]);
    }
}

/// `DOUDOU_ROWS=1000000` makes this the full proof. `--nocapture` shows the figures.
#[tokio::test]
async fn keys_are_added_under_load_and_no_request_fails() {
    const CLIENTS: usize = 4;
    let rows: usize = std::env::var("DOUDOU_ROWS").map_or(20_000, |rows| rows.parse().unwrap());
    let keyed = tables(
        "pub struct Owner { #[dd(pk)] id: i32, seen: i32 }
         pub struct Item { #[dd(pk, auto)] id: i64, #[dd(index, references(Owner.id))] owner: i32 }",
    );
    for server in servers() {
        let database = server.database("load").await;
        let sql = format!(
            "CREATE TABLE owner (id int PRIMARY KEY, seen int NOT NULL);
             CREATE TABLE item (id bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY, owner int);
             INSERT INTO owner SELECT generate_series(0, 99), 0;
             INSERT INTO item (owner) SELECT generate_series(1, {rows}) % 100"
        );
        database.run(&sql).await.unwrap();
        let database = &database;
        let is_done = &AtomicBool::new(false);
        let client = |number: usize| async move {
            let mut connection = database.connect().await;
            let mut times = Vec::new();
            while !is_done.load(Ordering::Relaxed) {
                let id = (times.len() * 7919 % (rows / CLIENTS)) * CLIENTS + number + 1;
                let request = match times.len() % 3 {
                    0 => format!("SELECT * FROM item WHERE id = {id}"),
                    1 => format!("UPDATE item SET owner = {number} WHERE id = {id}"),
                    _ => format!(
                        "INSERT INTO item (owner) VALUES ({number}); \
                         UPDATE owner SET seen = seen + 1 WHERE id = {number}"
                    ),
                };
                let start = Instant::now();
                connection.execute(AssertSqlSafe(request)).await.unwrap();
                times.push(start.elapsed());
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            times
        };
        let change = async {
            let mut connection = connect(&database.url).await;
            let start = Instant::now();
            for statement in plan(&mut connection, &keyed).await.statements {
                let cost = connection.cost(&statement).unwrap().to_string();
                assert!(!cost.contains("the table") || cost.contains("blocks no"), "{statement:?}");
            }
            sync(&mut connection, &keyed).await;
            is_done.store(true, Ordering::Relaxed);
            start.elapsed()
        };
        let (times, took) =
            tokio::join!(futures_util::future::join_all((0..CLIENTS).map(client)), change);
        let count = times.iter().flatten().count();
        let longest = times.iter().flatten().max().unwrap();
        #[expect(clippy::print_stderr, reason = "the figures are the result")]
        {
            eprintln!(
                "{}: {rows} rows in {took:.1?}; {count} requests, the longest {longest:.1?}",
                server.name
            );
        }
    }
}

#[tokio::test]
async fn every_format_of_a_plan_shows_locks_and_work() {
    needs!(Postgres);
    let folder = tempfile::tempdir().unwrap();
    let source = "#[derive(doudou_ddl::Table)] pub struct T { #[dd(pk)] id: i32, n: Option<i64> }";
    std::fs::write(folder.path().join("domain.rs"), source).unwrap();
    let database = servers()[0].database("formats").await;
    database.run(BEFORE).await.unwrap();
    for (format, expected) in [
        ("text", "ACCESS EXCLUSIVE lock, blocks reads and writes; rewrites the table"),
        ("sql", "rewrites the table; transaction 1\nALTER TABLE"),
        ("sql", "::bigint;\n\nCOMMIT;\n"),
        ("json", "\"work\": \"rewrite\""),
    ] {
        let mut command = Command::new(executable());
        command.args(["plan", "--format", format]).env("DATABASE_URL", &database.url);
        let shown = command.current_dir(&folder).output().unwrap();
        assert!(String::from_utf8_lossy(&shown.stdout).contains(expected), "{shown:?}");
    }
}
