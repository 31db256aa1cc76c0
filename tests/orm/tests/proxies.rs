//! Behind a MySQL proxy, a pool works or says why not.

use doudou_db::{Db, Error};
use doudou_test_support::mysql_server::{self, Database, servers};
use doudou_test_support::orm::options;
use doudou_test_support::sql_proxy::{Habits, SqlProxy, account};
use doudou_test_support::{counter, fails};
use doudou_test_tables::dao::team;
use tracing::Level;

use crate::start;
use crate::warnings::logged_at;

const ALLOWED: (&str, &str) = ("DB_ALLOW_UNSAFE_TOPOLOGY", "true");

/// The habits of a proxy that is harmless, but refuses a computed `SET`.
fn literal() -> Habits {
    Habits { needs_literals: true, ..Habits::default() }
}

async fn connect(url: &str, variables: &[(&str, &str)]) -> doudou_db::Result<Db> {
    Db::connect_with(options(&[variables, &[("DATABASE_URL", url)]].concat())?).await
}

/// Returns the warnings of a pool about its proxy.
async fn warnings(url: &str, variables: &[(&str, &str)]) -> String {
    let log = logged_at(Level::WARN, connect(url, variables)).await;
    log.lines().filter(|line| line.contains("proxy") || line.starts_with('-')).collect()
}

/// Asserts that a habit is the only finding, and that it is refused unless the settings allow it.
async fn assert_found(database: &Database, reader: &str, habits: Habits, cause: &str) {
    let proxy = SqlProxy::with_reader(database, reader, habits.clone()).await;
    let Err(Error::Config(refusal)) = connect(&proxy.url, &[]).await else {
        panic!("{habits:?} is not refused");
    };
    assert!(refusal.contains(cause) && refusal.contains(ALLOWED.0), "{refusal}");
    // A read on another server is in another session too.
    assert_eq!(refusal.matches("\n- ").count(), 1 + usize::from(habits.splits_reads), "{refusal}");
    assert!(warnings(&proxy.url, &[ALLOWED]).await.contains(cause), "{habits:?}");
}

#[tokio::test]
async fn a_proxy_that_needs_literals_works_in_every_zone() {
    for server in servers() {
        for zone in ["", "&loc=Asia/Tokyo", "&time_zone=%27%2B08:00%27"] {
            let database = server.database("literals").await;
            let proxy = SqlProxy::start(&database, literal()).await;
            let url = format!("{}{zone}", proxy.url);
            assert_eq!(warnings(&url, &[]).await, "");
            let db = start(&url, &[]).await.unwrap();
            db.insert(team::New { name: "a".into() }).await.unwrap();
            let session = db.query::<(String, String)>("SELECT @@time_zone, @@sql_mode", ());
            let (session_zone, mode) = session.await.unwrap().remove(0);
            assert_eq!(session_zone, if zone.contains("08") { "+08:00" } else { "+00:00" });
            assert!(
                mode.contains("STRICT_ALL_TABLES") && mode.contains("ERROR_FOR_DIVISION_BY_ZERO")
            );
        }
    }
}

#[tokio::test]
async fn a_login_is_short_and_only_the_first_has_probes() {
    for server in servers() {
        let database = server.database("login").await;
        let proxy = SqlProxy::start(&database, literal()).await;
        let db = connect(&proxy.url, &[]).await.unwrap();
        db.execute("DO 'done'", ()).await.unwrap();
        let [first, later] = &proxy.statements()[..] else { panic!("{:#?}", proxy.statements()) };
        // The probes begin by reading the variables again.
        let probes = first.iter().rposition(|sql| *sql == first[1]).unwrap();
        assert_eq!(probes, 7, "{first:#?}");
        assert!(!first.concat().contains("character_sets"), "{first:#?}");
        // Behind MySQL Router, one more statement keeps the session from other clients.
        let is_shared = !server.mariadb && std::env::var_os("DOUDOU_ROUTER").is_some();
        let length = if is_shared { 4 } else { 3 };
        assert_eq!(later.iter().position(|sql| sql == "DO 'done'"), Some(length), "{later:#?}");
        assert!(
            later[1].contains("NAMES utf8mb4, time_zone = '+00:00', sql_mode = '"),
            "{later:#?}"
        );
        assert!(!later[1].contains("autocommit"), "it has that value already: {later:#?}");
        assert_eq!(database.column("SHOW TABLES").await, [""; 0]);
    }
}

#[tokio::test]
async fn each_broken_guarantee_is_named() {
    let replacing = |old, new| Habits { replaces: Some((old, new)), ..Habits::default() };
    let cases = [
        (replacing("time_zone = '+00:00'", "time_zone = '+08:00'"), "session's `time_zone`"),
        (replacing("STRICT_ALL_TABLES", "NO_DIR_IN_CREATE"), "session's `sql_mode`"),
        (replacing("NAMES utf8mb4", "NAMES latin1"), "session's `character_set_client`"),
        (replacing("LEVEL READ COMMITTED", "LEVEL REPEATABLE READ"), "ignores isolation levels"),
        (Habits { counts_changed_rows: true, ..Habits::default() }, "CLIENT_FOUND_ROWS"),
        (Habits { pools_sessions: true, ..Habits::default() }, "to different sessions"),
    ];
    for server in servers() {
        let database = server.database("faults").await;
        for (habits, cause) in cases.clone() {
            assert_found(&database, &server.url, habits, cause).await;
        }
    }
}

#[tokio::test]
async fn reads_on_another_server_are_refused() {
    for server in mysql_server::private_servers() {
        let reader = if server.mariadb {
            Box::leak(Box::new(mysql_server::private("-reader", &[], &[])))
        } else {
            counter::mysql()
        };
        let habits = Habits { splits_reads: true, ..Habits::default() };
        assert_found(&server.database("split").await, &reader.url, habits, "outlive its logout")
            .await;
    }
}

#[tokio::test]
async fn a_probe_that_the_account_may_not_run_is_skipped() {
    for server in servers() {
        let database = server.database("rights").await;
        let habits = Habits { counts_changed_rows: true, pools_sessions: true, ..literal() };
        let proxy = SqlProxy::start(&database, habits).await;
        fails!(connect(&proxy.url, &[]), Error::Config(_));
        let revoke = format!(
            "REVOKE CREATE TEMPORARY TABLES ON {}.* FROM {}@'127.0.0.1'",
            database.name,
            account(&database)
        );
        database.run(&revoke).await.unwrap();
        assert_eq!(warnings(&proxy.url, &[]).await, "");
    }
}

#[tokio::test]
async fn the_probes_add_nothing_to_the_binary_log() {
    doudou_test_support::needs!(MariaDb);
    for format in ["MIXED", "ROW"] {
        let options = ["--log-bin=log", &format!("--binlog-format={format}")];
        let server = Box::leak(Box::new(mysql_server::private(format, &options, &[])));
        let database = server.database("logged").await;
        let before = database.column("SELECT @@gtid_binlog_pos").await;
        assert_eq!(warnings(&database.url, &[]).await, "");
        assert_eq!(database.column("SELECT @@gtid_binlog_pos").await, before, "{format}");
    }
}

#[tokio::test]
async fn a_sharding_proxy_is_refused_by_its_name() {
    for server in servers() {
        let replaces = Some(("SELECT VERSION()", "SELECT '5.7.22-ShardingSphere-Proxy 5.1.0'"));
        let database = server.database("sharded").await;
        let proxy = SqlProxy::start(&database, Habits { replaces, ..Habits::default() }).await;
        let error = connect(&proxy.url, &[ALLOWED]).await.unwrap_err().to_string();
        assert!(error.contains("ShardingSphere-Proxy is not supported"), "{error}");
    }
}

#[tokio::test]
async fn a_service_migrates_through_its_direct_url() {
    for server in servers() {
        let database = server.database("direct").await;
        let habits = Habits { pools_sessions: true, ..Habits::default() };
        let proxy = SqlProxy::start(&database, habits).await;
        let error = start(&proxy.url, &[("DB_DIRECT_URL", &database.url)]).await.unwrap_err();
        assert!(error.to_string().contains(ALLOWED.0), "{error}");

        let other = server.database("other").await;
        let error = start(&proxy.url, &[ALLOWED, ("DB_DIRECT_URL", &other.url)]).await.unwrap_err();
        assert!(error.to_string().contains("is another database"), "{error}");
        assert_eq!(other.column("SHOW TABLES").await, [""; 0]);

        start(&proxy.url, &[ALLOWED, ("DB_DIRECT_URL", &database.url)]).await.unwrap();
        // With nothing to change, a service needs no session of its own.
        let db = connect(&proxy.url, &[ALLOWED]).await.unwrap();
        db.release(doudou_test_tables::dao::TABLES, "shop", "1").await.unwrap();
        assert!(!proxy.statements().concat().concat().contains("GET_LOCK"));
    }
}
