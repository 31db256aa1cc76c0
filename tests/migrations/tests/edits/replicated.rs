//! Large tables on servers with a replica.
//!
//! `DOUDOU_ROWS=5000000` makes this the full proof. `--nocapture` shows the figures.

use std::io::{BufRead as _, BufReader};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::{Duration, Instant};

use doudou_connect::Target;
use doudou_db::Db;
use doudou_schema::plan::{ApplyOptions, Options, Waits};
use doudou_schema::release::{Locking, MigrationLock, Release, Role, Version};
use doudou_schema::{Connection, Kind};
use doudou_test_support::{mysql_server, needs, postgres_server};

use super::consent::declare;
use super::engine::Engine;
use super::project::{PREFIX, Project};
use super::wrapper::{tool, with_wrapper, wrapped};

/// Waits until the query `count` returns a positive number. A failing query is repeated too.
pub(super) async fn until(db: &Db, count: &str) {
    let minutes = if super::variable("DOUDOU_ROWS").is_some() { 60 } else { 3 };
    let began = Instant::now();
    while !db.query::<i64>(count, ()).await.is_ok_and(|rows| rows[0] > 0) {
        assert!(began.elapsed() < Duration::from_mins(minutes), "{count}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Starts a private MySQL or MariaDB server, which runs until the process ends.
fn start_server(engine: Engine, options: &[&str]) -> &'static mysql_server::TestServer {
    static STARTED: AtomicU8 = AtomicU8::new(0);
    let number = STARTED.fetch_add(1, Ordering::Relaxed);
    let suffix = format!("-replicated-{}{number}", engine.letter());
    let server = if engine == Engine::MySql {
        mysql_server::private_mysql(&suffix, options)
    } else {
        mysql_server::private(&suffix, options, &[])
    };
    Box::leak(Box::new(server))
}

/// Returns a project on a new server, and the URL of its replica. `engine` is MySQL or MariaDB.
pub(super) async fn replicated(engine: Engine) -> (Project, String) {
    assert!(engine.is_mysql_family(), "{engine} has no binary log");
    let primary = start_server(engine, &["--server-id=1", "--log-bin=binlog"]);
    let replica = start_server(engine, &["--server-id=2", "--skip-log-bin"]);

    let port = primary.url.trim_end_matches('/').rsplit(':').next().unwrap();
    let source = format!(
        "SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {port}, SOURCE_USER = 'doudou', SOURCE_PASSWORD = 'secret'"
    );
    let (reset_log, set_source) = if engine == Engine::MySql {
        (
            "RESET BINARY LOGS AND GTIDS",
            format!("CHANGE REPLICATION SOURCE TO {source}, GET_SOURCE_PUBLIC_KEY = 1"),
        )
    } else {
        ("RESET MASTER", format!("CHANGE MASTER TO {}", source.replace("SOURCE", "MASTER")))
    };
    primary.database("setup").await.run(reset_log).await.unwrap();
    replica.database("setup").await.run(&format!("{set_source}; START REPLICA")).await.unwrap();

    let project = Project::on_mysql(primary).await;
    let replica_url = project.url.replace(&primary.url, &replica.url);
    (project, replica_url)
}

/// The statements with which a replica stops and resumes applying changes.
#[derive(Clone, Copy)]
struct ReplicaControl {
    stop: &'static str,
    resume: &'static str,
}

const MYSQL_REPLICA: ReplicaControl =
    ReplicaControl { stop: "STOP REPLICA", resume: "START REPLICA" };

const POSTGRES_STANDBY: ReplicaControl = ReplicaControl {
    stop: "SELECT pg_wal_replay_pause()",
    resume: "SELECT pg_wal_replay_resume()",
};

/// Stops the replica, and sees a backfill wait for it.
async fn pause_backfill(project: &mut Project, url: &str, control: ReplicaControl) {
    declare(project, "a: i32");
    project.run("sync").ended(0);
    project.sql("INSERT INTO north_item (id, a) VALUES (1, 21)").await.unwrap();

    // The project's database may not have reached the replica yet.
    let target = Target::parse(url).unwrap().0;
    while Connection::open(&target, Waits::default()).await.is_err() {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let replica = Db::connect(url).await.unwrap();
    replica.execute(control.stop, ()).await.unwrap();

    declare(project, r#"a: i32, #[dd(fill = "a * 2")] b: Option<i32>"#);
    let (output, input) = std::io::pipe().unwrap();
    let mut sync = project
        .command("sync")
        .env("DB_BACKFILL_REPLICAS", url)
        .stdout(input.try_clone().unwrap())
        .stderr(input)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(output).lines().map(Result::unwrap);
    let notice = lines.find(|line| line.contains("paused until the replica")).unwrap();
    assert!(!notice.contains("secret"));
    assert_eq!(project.value("SELECT count(b) FROM north_item").await, "0");

    replica.execute(control.resume, ()).await.unwrap();
    let rest: Vec<_> = lines.collect();
    assert!(sync.wait().unwrap().success(), "{rest:?}");
    until(&replica, "SELECT count(*) FROM north_item WHERE b = 42").await;
    project.sql("DROP TABLE north_item").await.unwrap();
}

/// Syncs as a service does when it starts.
pub(super) async fn start_service(project: &Project, fields: &str) {
    start_version(project, "1.0", fields).await;
}

/// Declares `north_item` with these fields, and starts the version `name` of a service.
pub(super) async fn start_version(project: &Project, name: &str, fields: &str) {
    declare(project, fields);
    start_declared(project, name).await;
}

/// Starts a version of a service with the project's structs.
pub(super) async fn start_declared(project: &Project, name: &str) {
    let tables =
        doudou_ddl::parse::declare(&project.root().join("src/domain"), PREFIX, Kind::MySql)
            .unwrap()
            .schema
            .tables;
    let version = Version::new("shop", name, Kind::MySql, &tables, Duration::from_hours(24));
    let mut options = Options::default();
    options.keep_undeclared = true;
    let mut release = Release::new(tables, options, Role::Recorded, version);

    let target = Target::parse(&project.url).unwrap().0;
    let connection = &mut Connection::open(&target, Waits::default()).await.unwrap();
    let mut migration_lock = MigrationLock::new(Locking::Patient);
    release.enrol(connection, &mut migration_lock, &mut ()).await.unwrap();
    let pass = release.prepare(connection, &mut migration_lock, &[], &mut ()).await.unwrap();
    let (report, rest) =
        Box::pin(release.run(connection, &migration_lock, pass, &ApplyOptions::default(), &mut ()))
            .await
            .unwrap();
    assert!(report.failed.is_none() && !rest.is_refused());
    release.mark_running(connection).await.unwrap();
}

/// The contents that `north_item` must have.
struct Expected {
    count: i64,
    /// The sum of `id * n` over all rows.
    checksum: i64,
}

/// Inserts, updates and deletes rows until `stop` is set. The table starts with `rows` rows, in
/// which `n` is 0.
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn write(db: Db, rows: i64, stop: Arc<AtomicBool>) -> Expected {
    let mut expected = Expected { count: rows, checksum: 0 };
    let mut round = 0;
    let mut slowest = Duration::ZERO;
    while !stop.load(Ordering::Relaxed) {
        round += 1;
        // Only odd rows are updated and only even rows are deleted, so a deleted row's `n` is 0.
        let odd = round * 7919 % (rows / 2) * 2 + 1;
        for (sql, id, count_change, n_change) in [
            ("INSERT INTO north_item (id, n) VALUES (?, 1)", rows + round, 1, 1),
            ("UPDATE north_item SET n = n + 1 WHERE id = ?", odd, 0, 1),
            ("DELETE FROM north_item WHERE id = ?", odd + 1, -1, 0),
        ] {
            let began = Instant::now();
            let changed = db.execute(sql, (id,)).await.unwrap().cast_signed();
            slowest = slowest.max(began.elapsed());
            expected.count += changed * count_change;
            expected.checksum += changed * n_change * id;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    println!("{} writes, of which the slowest took {slowest:.1?}", round * 3);
    expected
}

/// Fills `north_item` with the ids from 1 to `rows`, by copying the existing rows repeatedly.
async fn fill_table(project: &mut Project, rows: i64) {
    project.sql("INSERT INTO north_item (id, n) VALUES (1, 0)").await.unwrap();
    let mut done = 1;
    while done < rows {
        let more = done.min(rows - done).min(100_000);
        project
            .sql(&format!(
                "INSERT INTO north_item (id, n) \
                 SELECT id + {done}, 0 FROM north_item WHERE id <= {more}"
            ))
            .await
            .unwrap();
        done += more;
    }
    // The tool copies a table that seems small in one piece.
    project.sql("ANALYZE TABLE north_item").await.unwrap();
}

/// Writes the tool's plugins `lag.pl` and `half.pl` into the project's folder.
fn write_plugins(project: &Project) {
    // The guide's plugin lets this version of the tool watch a replica of MySQL 8.4.
    let plugin =
        super::wrapper::GUIDE.split("```perl").nth(1).unwrap().split("```").next().unwrap();
    std::fs::write(project.root().join("lag.pl"), plugin).unwrap();

    // This one holds the tool at half of the rows.
    let hold = "my $chunks; sub get_slave_lag { sub { sleep 600 if ++$chunks == 51; 0 } } 1;";
    std::fs::write(project.root().join("half.pl"), [plugin, hold].concat()).unwrap();
}

/// Kills a sync whose tool has copied half of the rows. A second sync must refuse to start while
/// the orphaned tool runs. Then kills that tool too.
async fn kill_copy_halfway(project: &mut Project, db: &Db, tool: &str, rows: i64) {
    let held_tool = format!("{tool} --chunk-size {} --plugin ./half.pl", rows / 100);
    let mut sync = with_wrapper(project, "sync", &held_tool)
        .process_group(0)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let has_reached_half = format!(
        "SELECT count(*) DIV 20 FROM _north_item_new WHERE id BETWEEN {0} - 100 AND {0}",
        rows / 2
    );
    until(db, &has_reached_half).await;
    tokio::time::sleep(Duration::from_secs(1)).await;

    sync.kill().unwrap();
    let beside_orphan = wrapped(project, "sync", tool);
    Command::new("sh").args(["-c", &format!("kill -9 -{}", sync.id())]).status().unwrap();
    sync.wait().unwrap();

    beside_orphan.ended(2).prints("still runs");
    project.run("check").ended(1);
}

/// Runs the whole copy. The replica is stopped at first, and restarts when the tool has noticed.
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn copy_with_stopped_replica(project: &mut Project, replica: &Db, tool: &str, rows: i64) {
    let watching_tool = format!("{tool} --plugin ./lag.pl --progress time,1");
    replica.execute("STOP REPLICA", ()).await.unwrap();
    let began = Instant::now();
    let mut sync = with_wrapper(project, "sync", &watching_tool)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    let mut log = String::new();
    for line in BufReader::new(sync.stderr.take().unwrap()).lines().map(Result::unwrap) {
        if line.contains("is stopped") {
            replica.execute("START REPLICA", ()).await.unwrap();
        }
        log += &line;
    }
    assert!(sync.wait().unwrap().success() && log.contains("is stopped"), "{log}");
    println!("{rows} rows widened in {:.1?}", began.elapsed());
}

/// Widens a column with the online tool under concurrent writes, after a first copy was killed.
/// Neither the primary nor the replica may lose a write.
async fn widen(project: &mut Project, replica_url: &str) {
    let Some(tool) = tool() else { return };
    let rows = i64::try_from(super::variable("DOUDOU_ROWS").unwrap_or(20_000)).unwrap();
    start_service(project, "n: i32").await;
    fill_table(project, rows).await;

    let primary = Db::connect(&project.url).await.unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    let writer = tokio::spawn(write(primary.clone(), rows, stop.clone()));
    declare(project, "n: i64");

    let port = replica_url.rsplit([':', '/']).nth(1).unwrap();
    let tool = format!("{tool} --check-slave-lag h=127.0.0.1,P={port},u={{USER}}");
    let replica = Db::connect(replica_url).await.unwrap();
    until(&replica, &format!("SELECT count(*) FROM north_item WHERE id > {rows}")).await;

    write_plugins(project);
    kill_copy_halfway(project, &primary, &tool, rows).await;
    copy_with_stopped_replica(project, &replica, &tool, rows).await;
    stop.store(true, Ordering::Relaxed);
    let expected = writer.await.unwrap();

    project.run("check").ended(0);
    project.run("history").prints("--alter-wrapper");
    assert!(project.query("SHOW TRIGGERS").await.unwrap().is_empty());
    assert!(project.query(r"SHOW TABLES LIKE '\_%'").await.unwrap().is_empty());

    // A start of the old version must leave the column wide.
    start_service(project, "n: i32").await;
    project.sql("INSERT INTO north_item (id, n) VALUES (-1, 5000000000)").await.unwrap();
    for db in [primary, replica] {
        until(&db, "SELECT count(*) FROM north_item WHERE id = -1 AND n = 5000000000").await;
        let found: Vec<(i64, i64)> = db
            .query("SELECT count(*), CAST(sum(id * n) AS SIGNED) FROM north_item WHERE id > 0", ())
            .await
            .unwrap();
        assert_eq!(found, [(expected.count, expected.checksum)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_copy_is_repeated_and_loses_no_write() {
    needs!(MySql);
    let (mut project, replica) = replicated(Engine::MySql).await;
    pause_backfill(&mut project, &replica, MYSQL_REPLICA).await;
    Box::pin(widen(&mut project, &replica)).await;
}

#[tokio::test]
async fn a_backfill_waits_for_a_replica() {
    needs!(MariaDb, Postgres);
    let (mut project, replica) = replicated(Engine::MariaDb).await;
    pause_backfill(&mut project, &replica, MYSQL_REPLICA).await;

    let primary = &*Box::leak(Box::new(postgres_server::private("", &[])));
    let mut project = Project::on_postgres(primary).await;
    let standby = primary.standby();
    let replica = project.url.replace(&primary.url, &standby.url);
    pause_backfill(&mut project, &replica, POSTGRES_STANDBY).await;
}
