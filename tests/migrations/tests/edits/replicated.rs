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
use super::project::{PREFIX, Project};
use super::wrapper::{tool, with_wrapper, wrapped};

pub(super) async fn until(db: &Db, count: &str) {
    let minutes = super::variable("DOUDOU_ROWS").map_or(3, |_| 60);
    let began = Instant::now();
    while !db.query::<i64>(count, ()).await.is_ok_and(|rows| rows[0] > 0) {
        assert!(began.elapsed() < Duration::from_mins(minutes), "{count}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Returns a project on a new MySQL or MariaDB, and the URL of its replica.
pub(super) async fn replicated(letter: char) -> (Project, String) {
    static SERVERS: AtomicU8 = AtomicU8::new(0);
    let start = |id: u8| {
        let suffix = format!("-replicated-{letter}{}", SERVERS.fetch_add(1, Ordering::Relaxed));
        let options = [
            &*format!("--server-id={id}"),
            if id == 1 { "--log-bin=binlog" } else { "--skip-log-bin" },
        ];
        let server = match letter {
            'm' => mysql_server::private_mysql(&suffix, &options),
            _ => mysql_server::private(&suffix, &options, &[]),
        };
        &*Box::leak(Box::new(server))
    };
    let primary = start(1);
    let replica = start(2);
    let port = primary.url.trim_end_matches('/').rsplit(':').next().unwrap();
    let place = format!(
        "SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {port}, SOURCE_USER = 'doudou', SOURCE_PASSWORD = 'secret'"
    );
    let (reset, follow) = match letter {
        'm' => (
            "RESET BINARY LOGS AND GTIDS",
            format!("CHANGE REPLICATION SOURCE TO {place}, GET_SOURCE_PUBLIC_KEY = 1"),
        ),
        _ => ("RESET MASTER", format!("CHANGE MASTER TO {}", place.replace("SOURCE", "MASTER"))),
    };
    primary.database("setup").await.run(reset).await.unwrap();
    replica.database("setup").await.run(&format!("{follow}; START REPLICA")).await.unwrap();
    let project = Project::on_mysql(primary).await;
    let url = project.url.replace(&primary.url, &replica.url);
    (project, url)
}

/// Stops the replica, and sees a backfill wait for it.
async fn pause_backfill(project: &mut Project, url: &str, [stop, resume]: [&str; 2]) {
    declare(project, "a: i32");
    project.run("sync").ended(0);
    project.sql("INSERT INTO north_item (id, a) VALUES (1, 21)").await.unwrap();
    let target = Target::parse(url).unwrap().0;
    while Connection::open(&target, Waits::default()).await.is_err() {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let replica = Db::connect(url).await.unwrap();
    replica.execute(stop, ()).await.unwrap();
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
    assert!(
        !lines.find(|line| line.contains("paused until the replica")).unwrap().contains("secret")
    );
    assert_eq!(project.value("SELECT count(b) FROM north_item").await, "0");
    replica.execute(resume, ()).await.unwrap();
    let rest: Vec<_> = lines.collect();
    assert!(sync.wait().unwrap().success(), "{rest:?}");
    until(&replica, "SELECT count(*) FROM north_item WHERE b = 42").await;
    project.sql("DROP TABLE north_item").await.unwrap();
}

/// Syncs as a service does when it starts.
pub(super) async fn start_service(project: &Project, fields: &str) {
    start_version(project, "1.0", fields).await;
}

pub(super) async fn start_version(project: &Project, name: &str, fields: &str) {
    declare(project, fields);
    start_declared(project, name).await;
}

/// Starts a version of a service with the project's structs.
pub(super) async fn start_declared(project: &Project, name: &str) {
    let tables =
        doudou_ddl::parse::declare(&project.root().join("src/domain"), PREFIX, Kind::MySql)
            .unwrap()
            .declared;
    let version = Version::new("shop", name, Kind::MySql, &tables, Duration::from_hours(24));
    let mut options = Options::default();
    options.keep_undeclared = true;
    let mut release = Release::new(tables, options, Role::Recorded, version);
    let connection =
        &mut Connection::open(&Target::parse(&project.url).unwrap().0, Waits::default())
            .await
            .unwrap();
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

/// Inserts, updates and deletes rows. Returns the count and the checksum that the table must have.
#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn write(db: Db, rows: i64, stop: Arc<AtomicBool>) -> (i64, i64) {
    let mut count = rows;
    let mut sum = 0;
    let mut round = 0;
    let mut slowest = Duration::ZERO;
    while !stop.load(Ordering::Relaxed) {
        round += 1;
        let odd = round * 7919 % (rows / 2) * 2 + 1;
        for (sql, id, added, weight) in [
            ("INSERT INTO north_item (id, n) VALUES (?, 1)", rows + round, 1, 1),
            ("UPDATE north_item SET n = n + 1 WHERE id = ?", odd, 0, 1),
            ("DELETE FROM north_item WHERE id = ?", odd + 1, -1, 0),
        ] {
            let began = Instant::now();
            let changed = db.execute(sql, (id,)).await.unwrap().cast_signed();
            slowest = slowest.max(began.elapsed());
            count += changed * added;
            sum += changed * weight * id;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    println!("{} writes, of which the slowest took {slowest:.1?}", round * 3);
    (count, sum)
}

#[allow(clippy::print_stdout, reason = "cargo shows it on request")]
async fn widen(project: &mut Project, replica: &str) {
    let Some(tool) = tool() else { return };
    let rows = i64::try_from(super::variable("DOUDOU_ROWS").unwrap_or(20_000)).unwrap();
    start_service(project, "n: i32").await;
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
    let db = Db::connect(&project.url).await.unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    let writer = tokio::spawn(write(db.clone(), rows, stop.clone()));
    declare(project, "n: i64");

    let port = replica.rsplit([':', '/']).nth(1).unwrap();
    let tool = format!("{tool} --check-slave-lag h=127.0.0.1,P={port},u={{USER}}");
    let replica = Db::connect(replica).await.unwrap();
    until(&replica, &format!("SELECT count(*) FROM north_item WHERE id > {rows}")).await;

    // The guide's plugin lets this version of the tool watch a replica of MySQL 8.4.
    let plugin =
        super::wrapper::GUIDE.split("```perl").nth(1).unwrap().split("```").next().unwrap();
    std::fs::write(project.root().join("lag.pl"), plugin).unwrap();
    // This one holds the tool at half of the rows.
    let hold = "my $chunks; sub get_slave_lag { sub { sleep 600 if ++$chunks == 51; 0 } } 1;";
    std::fs::write(project.root().join("half.pl"), [plugin, hold].concat()).unwrap();
    let held = format!("{tool} --chunk-size {} --plugin ./half.pl", rows / 100);
    let mut sync = with_wrapper(project, "sync", &held)
        .process_group(0)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    until(
        &db,
        &format!(
            "SELECT count(*) DIV 20 FROM _north_item_new WHERE id BETWEEN {0} - 100 AND {0}",
            rows / 2
        ),
    )
    .await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    sync.kill().unwrap();
    let beside_orphan = wrapped(project, "sync", &tool);
    Command::new("sh").args(["-c", &format!("kill -9 -{}", sync.id())]).status().unwrap();
    sync.wait().unwrap();
    beside_orphan.ended(2).prints("still runs");
    project.run("check").ended(1);

    let tool = format!("{tool} --plugin ./lag.pl --progress time,1");
    replica.execute("STOP REPLICA", ()).await.unwrap();
    let began = Instant::now();
    let mut sync = with_wrapper(project, "sync", &tool)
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
    stop.store(true, Ordering::Relaxed);
    let expected = writer.await.unwrap();

    project.run("check").ended(0);
    project.run("history").prints("--alter-wrapper");
    assert!(project.query("SHOW TRIGGERS").await.unwrap().is_empty());
    assert!(project.query(r"SHOW TABLES LIKE '\_%'").await.unwrap().is_empty());
    start_service(project, "n: i32").await;
    project.sql("INSERT INTO north_item (id, n) VALUES (-1, 5000000000)").await.unwrap();
    for db in [db, replica] {
        until(&db, "SELECT count(*) FROM north_item WHERE id = -1 AND n = 5000000000").await;
        let found: Vec<(i64, i64)> = db
            .query("SELECT count(*), CAST(sum(id * n) AS SIGNED) FROM north_item WHERE id > 0", ())
            .await
            .unwrap();
        assert_eq!(found, [expected]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_copy_is_repeated_and_loses_no_write() {
    needs!(MySql);
    let (mut project, replica) = replicated('m').await;
    pause_backfill(&mut project, &replica, ["STOP REPLICA", "START REPLICA"]).await;
    Box::pin(widen(&mut project, &replica)).await;
}

#[tokio::test]
async fn a_backfill_waits_for_a_replica() {
    needs!(MariaDb, Postgres);
    let (mut project, replica) = replicated('a').await;
    pause_backfill(&mut project, &replica, ["STOP REPLICA", "START REPLICA"]).await;

    let primary = &*Box::leak(Box::new(postgres_server::private("", &[])));
    let mut project = Project::on_postgres(primary).await;
    let standby = primary.standby();
    let replica = project.url.replace(&primary.url, &standby.url);
    pause_backfill(
        &mut project,
        &replica,
        ["SELECT pg_wal_replay_pause()", "SELECT pg_wal_replay_resume()"],
    )
    .await;
}
