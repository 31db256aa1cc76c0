//! Read replicas. The steps for one kind of database share its three servers.
#![allow(clippy::print_stderr, clippy::print_stdout, reason = "a process reports to its parent")]

mod callers;
mod faults;
mod pool;
mod servers;

use std::time::Duration;

use doudou_distributed_tests::dao::account;
use doudou_distributed_tests::domain::Account;
use doudou_rt::db::{Db, Error, Options, Result};
use doudou_test_support::{mysql_server, needs};

use self::servers::Replicated;

fn options(url: &str, replicas: &str, max_lag: &str) -> Result<Options> {
    let variables =
        [("DATABASE_URL", url), ("DB_REPLICAS", replicas), ("DB_REPLICA_MAX_LAG", max_lag)];
    let lookup =
        |name: &str| Some(variables.iter().find(|variable| variable.0 == name)?.1.to_owned());
    Options::from_variables(lookup)
}

/// Opens a pool whose reads stay on a replica that is only starved of CPU.
async fn connect(url: &str, replicas: &str, max_lag: &str) -> Result<Db> {
    let mut options = options(url, replicas, max_lag)?;
    options.replica_tick = Duration::from_secs(10);
    Db::connect_with(options).await
}

/// Defines tests that each run on new servers of every kind. Each has a process of its own, because
/// a process shares one bookmark.
macro_rules! on_each_replicated {
    ($($name:ident),*) => {
        on_each_replicated!(@ on_mariadb, MariaDb, mysql(true), $($name)*);
        on_each_replicated!(@ on_mysql, MySql, mysql(false), $($name)*);
        on_each_replicated!(@ on_postgres, Postgres, postgres(), $($name)*);
    };
    (@ $module:ident, $server:ident, $start:ident $arguments:tt, $($name:ident)*) => {
        mod $module {$(
            #[tokio::test]
            async fn $name() {
                doudou_test_support::needs!($server);
                if !doudou_test_support::ran_in_own_process() {
                    super::$name(&super::Replicated::$start $arguments.await).await;
                }
            }
        )*}
    };
}

on_each_replicated!(callers_read_their_writes, timed_reads_avoid_a_silent_or_lagging_replica);

async fn callers_read_their_writes(servers: &Replicated) {
    Box::pin(callers::run_all(servers)).await;
    Box::pin(faults::run_all(servers)).await;
    Box::pin(pool::run_all(servers)).await;
}

async fn timed_reads_avoid_a_silent_or_lagging_replica(servers: &Replicated) {
    Box::pin(faults::run_timed(servers)).await;
}

/// Checks that the members of a cluster serve as its read replicas. `hosts` lists them all.
pub(crate) async fn read_from_members(hosts: &str) {
    let db = connect(hosts, hosts, "").await.unwrap();
    let writer = db.query::<i64>("SELECT @@port", ()).await.unwrap()[0];
    for id in 100..150 {
        db.insert(&Account { id, balance: 0 }).await.unwrap();
        db.replica().get::<Account>(id).await.unwrap();
    }
    crate::until("another member", async || pool::port(&db).await != writer).await;
}

#[tokio::test]
async fn settings_that_cannot_work_are_refused() {
    needs!(MariaDb);
    let without_log = &*format!("{}mysql", mysql_server::mariadb().url);
    for (url, replicas, max_lag, cause) in [
        (without_log, without_log, "", "set `log_bin`"),
        (without_log, "postgres://127.0.0.1:1/app", "", "the same kind"),
        ("sqlite::memory:", "sqlite::memory:", "", "can't be a read replica"),
        ("sqlite::memory:", "db2", "", "DB_REPLICAS: unsupported database URL"),
        ("sqlite::memory:", "", "1h", "from 1s to 5m"),
    ] {
        let error = connect(url, replicas, max_lag).await.unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
}

on_each!(without_replicas_the_handle_reads_the_primary_and_cannot_write);

async fn without_replicas_the_handle_reads_the_primary_and_cannot_write(db: Db) {
    db.insert(&Account { id: 1, balance: 7 }).await.unwrap();
    for sql in [
        "/* SELECT */ DELETE FROM account RETURNING id",
        "WITH gone AS (DELETE FROM account RETURNING id) SELECT id FROM gone",
        "WITH one AS (SELECT 1) UPDATE account SET balance = 0",
        "SELECT 1; DROP TABLE account",
        "SELECT id INTO copy FROM account",
        "SELECT id FROM account FOR UPDATE",
        "SELECT get_lock('a', 0)",
        "SELECT pg_try_advisory_lock(1)",
    ] {
        let refusal = db.replica().query::<i64>(sql, ()).await;
        assert!(
            matches!(refusal, Err(Error::Unsupported(message)) if message.contains("only reads")),
            "{sql}"
        );
    }
    let sql = "SELECT max(balance) FROM account WHERE 'DELETE; INTO' <> ?;";
    assert_eq!(db.replica().query::<i64>(sql, ("",)).await.unwrap(), [7]);
    assert_eq!(db.replica().page(account::all(), 1, 5).await.unwrap().total, 1);
}
