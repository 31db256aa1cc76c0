//! Replicas that don't answer, stop a query, or are being restored.
//!
//! Each obstacle lasts until its read has returned, so a read that doesn't move hangs or fails.

use std::sync::Arc;
use std::time::Duration;

use doudou_context::Current;
use doudou_context::bookmark::Writes;
use doudou_distributed_tests::ledger::port_query;
use doudou_rt::db::{Db, Error, Result};
use futures_util::future::LocalBoxFuture;

use super::pool::{gauge, port, request, set, until_served_by};
use super::servers::{Replicated, Server};
use super::{connect, options};
use crate::clusters::servers::value;
use crate::proxy::Proxy;
use crate::until;

pub(super) async fn run_all(servers: &Replicated) {
    // These mostly wait, and don't disturb each other.
    tokio::join!(
        Box::pin(a_read_leaves_a_replica_that_refuses_logins(servers)),
        Box::pin(a_slow_read_stays_also_behind_a_load_balancer(servers)),
        Box::pin(a_stopped_query_is_not_repeated(servers)),
    );
    Box::pin(a_read_leaves_a_locked_table(servers)).await;
    if !servers.primary.is_postgres() {
        Box::pin(a_replica_serves_nothing_during_its_restore(servers)).await;
    }
}

/// Runs the steps that a stall of the machine would fail.
pub(super) async fn run_timed(servers: &Replicated) {
    for timeout in [None, Some(Duration::from_millis(600))] {
        Box::pin(a_read_leaves_a_silent_connection(servers, timeout)).await;
    }
    Box::pin(reads_prefer_the_replica_without_lag(servers)).await;
}

/// Returns the port of the server that has run a query with this ending.
fn port_with<'a>(db: &'a Db, rest: &str) -> LocalBoxFuture<'a, Result<i64>> {
    let sql = format!("{} {rest}", port_query(db));
    Box::pin(request(async move { Ok(db.replica().query::<i64>(&sql, ()).await?[0]) }))
}

/// Returns the ending of a query that takes `seconds` for each of two rows, but only on `server`.
fn sleep_on(server: &Server, seconds: u32) -> String {
    let port = server.port;
    let condition = if server.is_postgres() {
        format!("pg_sleep((inet_server_port() = {port})::int * {seconds}) IS NOT NULL")
    } else {
        format!("sleep((@@port = {port}) * {seconds}) = 0")
    };
    format!("FROM account WHERE id < 2 AND {condition}")
}

/// Opens a pool with the usual time limits, whose only replica is behind a proxy.
async fn behind_proxy(servers: &Replicated, timeout: Option<Duration>) -> (Db, Arc<Proxy>) {
    let replica = &servers.replicas[0];
    let proxy = Proxy::new(|_| false).await;
    proxy.lead_to(replica.address().parse().ok());
    let url = replica.url.replace(&replica.address(), &proxy.url["http://".len()..]);
    let mut options = options(&servers.primary.url, &url, "5m").unwrap();
    options.timeout = timeout;
    options.wait = Duration::from_hours(1);
    (Box::pin(Db::connect_with(options)).await.unwrap(), proxy)
}

async fn a_read_leaves_a_silent_connection(servers: &Replicated, timeout: Option<Duration>) {
    let (db, proxy) = behind_proxy(servers, timeout).await;
    until_served_by(&db, &servers.replicas[0]).await;
    proxy.freeze.notify_waiters();
    tokio::task::yield_now().await;
    assert_eq!(port_with(&db, "").await.unwrap(), servers.primary.port);
}

async fn a_read_leaves_a_replica_that_refuses_logins(servers: &Replicated) {
    let (db, proxy) = behind_proxy(servers, None).await;
    // Only the monitor has a connection so far, and keeps it.
    proxy.lead_to(None);
    assert_eq!(port_with(&db, "").await.unwrap(), servers.primary.port);
}

async fn a_slow_read_stays_also_behind_a_load_balancer(servers: &Replicated) {
    let (db, balancer) = behind_proxy(servers, None).await;
    let other = &servers.replicas[1];
    balancer.lead_to(other.address().parse().ok());
    let slow = sleep_on(other, 1);
    until("a slow read", async || port_with(&db, &slow).await.unwrap() == other.port).await;
}

async fn a_stopped_query_is_not_repeated(servers: &Replicated) {
    let Replicated { primary, replicas: [replica, _] } = servers;
    let db = connect(&primary.url, &replica.url, "5m").await.unwrap();
    let find = if replica.is_postgres() {
        "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    } else {
        "SELECT id FROM information_schema.processlist WHERE state = 'User sleep'"
    };
    let sleepers = async || replica.admin.query::<i64>(find, ()).await.unwrap();
    for (postgres, mysql) in [("cancel", "QUERY"), ("terminate", "CONNECTION")] {
        until_served_by(&db, replica).await;
        let stop = async {
            until("the query", async || !sleepers().await.is_empty()).await;
            // The pool must have seen the query. These steps slow down whenever its own do.
            for _ in 0..20 {
                tokio::time::sleep(Duration::from_millis(150)).await;
                sleepers().await;
            }
            let id = sleepers().await[0];
            replica
                .run(&format!("SELECT pg_{postgres}_backend({id})"), &format!("KILL {mysql} {id}"))
                .await;
            std::future::pending().await
        };
        let result = tokio::select! {
            result = port_with(&db, &sleep_on(replica, 600)) => result,
            never = stop => never,
        };
        assert!(matches!(result, Err(Error::Timeout)), "{mysql}: {result:?}");
    }
}

async fn a_read_leaves_a_locked_table(servers: &Replicated) {
    let Replicated { primary, replicas: [replica, _] } = servers;
    let db = connect(&primary.url, &replica.url, "5m").await.unwrap();
    until_served_by(&db, replica).await;
    // The replicated migration waits for the report, and the reads of its table wait for it.
    let report = replica.admin.transaction(async |report| {
        report.execute("SELECT id FROM account", ()).await?;
        primary
            .run(
                "ALTER TABLE account ALTER balance DROP DEFAULT",
                "ALTER TABLE account COMMENT 'new'",
            )
            .await;
        let has_moved = async || port_with(&db, "FROM account").await.unwrap() == primary.port;
        until("a read that moves", has_moved).await;
        Ok::<_, Error>(())
    });
    report.await.unwrap();

    let writes = request(async {
        db.query::<i64>("SELECT count(*) FROM account WHERE id IN (1)", ()).await.unwrap();
        Current::caller().unwrap().writes()
    });
    assert_eq!(writes.await, Writes::None);
}

async fn reads_prefer_the_replica_without_lag(servers: &Replicated) {
    let Replicated { primary, replicas: [current, paused] } = servers;
    let db = connect(&primary.url, &servers.list(), "5s").await.unwrap();
    until_served_by(&db, paused).await;
    paused.pause().await;
    set(&primary.admin, 16, 1).await;
    let lag = |server| gauge("db_replica_lag_seconds", server);
    until("the lag", async || lag(paused) > 0.5 && lag(current) < 0.01).await;
    for _ in 0..2 {
        assert_ne!(port_with(&db, "").await.unwrap(), paused.port);
    }
    paused.resume().await;
}

async fn a_replica_serves_nothing_during_its_restore(servers: &Replicated) {
    let Replicated { primary, replicas: [_, replica] } = servers;
    let db = connect(&primary.url, &replica.url, "5m").await.unwrap();
    until_served_by(&db, replica).await;
    let run = async |sql: &str| replica.run("", sql).await;
    run("STOP REPLICA").await;
    set(&db, 16, 2).await;
    let is_mariadb = value(&primary.admin, "SELECT version()").await.contains("MariaDB");
    if is_mariadb {
        let position = value(&primary.admin, "SELECT @@gtid_binlog_pos").await;
        run(&format!("SET GLOBAL gtid_slave_pos = '{position}'")).await;
    } else {
        let position = value(&primary.admin, "SELECT @@gtid_executed").await;
        run("RESET BINARY LOGS AND GTIDS").await;
        run(&format!("SET GLOBAL gtid_purged = '+{position}'")).await;
    }
    let started_meanwhile = connect(&primary.url, &replica.url, "5m").await.unwrap();
    for db in [&db, &started_meanwhile] {
        assert_eq!(port(db).await, primary.port);
    }
    until("the end of all reads", async || {
        if is_mariadb {
            run("SET STATEMENT sql_log_bin = 0 FOR CREATE TABLE IF NOT EXISTS account (id int)")
                .await;
        }
        port_with(&db, "").await.unwrap() == primary.port
    })
    .await;
    run("START REPLICA").await;
    set(&db, 17, 1).await;
    until_served_by(&db, replica).await;
}
