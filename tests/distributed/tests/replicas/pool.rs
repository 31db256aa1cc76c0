//! The choice of a replica by one pool.

use doudou_context::Current;
use doudou_context::bookmark::Caller;
use doudou_distributed_tests::dao::account;
use doudou_distributed_tests::domain::Account;
use doudou_distributed_tests::ledger::port_query;
use doudou_distributed_tests::owned::Quota;
use doudou_distributed_tests::owned_dao::{self, quota};
use doudou_distributed_tests::press::NOTES;
use doudou_distributed_tests::tree::Branch;
use doudou_distributed_tests::tree_dao::{self, branch};
use doudou_rt::db::{Db, Error, parent};
use doudou_test_support::postgres_server::Process;
use sqlx::{Executor as _, MySqlConnection, PgConnection};

use super::servers::{Replicated, Server};
use super::{connect, options};
use crate::clusters::servers::listing;
use crate::proxy::Proxy;
use crate::until;

/// Runs `work` as a request that has arrived without a bookmark.
pub(super) async fn request<T>(work: impl Future<Output = T>) -> T {
    let mut current = Current { caller: Some(Caller::of_request(None)), ..Current::NOTHING };
    let mut work = Box::pin(work);
    std::future::poll_fn(|context| current.during(|| work.as_mut().poll(context))).await
}

pub(super) async fn port(db: &Db) -> i64 {
    db.replica().query(port_query(db), ()).await.unwrap()[0]
}

pub(super) async fn until_served_by(db: &Db, server: &Server) {
    until(&server.address(), async || request(port(db)).await == server.port).await;
}

async fn balance(db: &Db, id: i32) -> i64 {
    db.replica().get::<Account>(id).await.unwrap().balance
}

pub(super) async fn set(db: &Db, id: i32, balance: i64) {
    db.patch(id, [account::BALANCE.set(balance)]).await.unwrap();
}

pub(super) fn gauge(name: &str, server: &Server) -> f64 {
    let family = doudou_db::gather().into_iter().find(|family| family.name() == name).unwrap();
    let series =
        family.get_metric().iter().find(|metric| metric.get_label()[0].value() == server.address());
    series.unwrap().get_gauge().get_value()
}

pub(super) async fn run_all(servers: &Replicated) {
    the_handle_keeps_its_tenant_and_follows_a_migration(servers).await;
    a_replica_that_lags_or_has_other_data_is_not_used(servers).await;
    a_request_never_reads_an_older_state_than_before(servers).await;
    each_connection_behind_a_load_balancer_is_checked(servers).await;
    the_rows_of_the_primary_find_their_parents(servers).await;
    if servers.primary.is_postgres() {
        a_pooler_hides_no_return_to_an_earlier_state(servers).await;
        a_full_pooler_moves_no_running_read(servers).await;
    }
    a_replica_of_the_former_primary_is_not_used(servers).await;
}

async fn the_handle_keeps_its_tenant_and_follows_a_migration(servers: &Replicated) {
    let Replicated { primary, replicas } = servers;
    let hosts = replicas.each_ref().map(|replica| replica.url.trim_end_matches("app").to_owned());
    let db = connect(&primary.url, &listing(&hosts, "app"), "5m").await.unwrap();
    until_served_by(&db, &replicas[0]).await;
    until_served_by(&db, &replicas[1]).await;
    servers.pause().await;
    db.sync(owned_dao::TABLES).await.unwrap();
    assert_eq!(request(port(&db)).await, primary.port);
    servers.resume().await;

    let body = "INSERT INTO account (id, balance) VALUES (99, 0);";
    let head = "CREATE FUNCTION sneak() RETURNS bigint";
    let mysql = format!("{head} DETERMINISTIC BEGIN {body} RETURN 1; END");
    primary.run(&format!("{head} LANGUAGE sql AS '{body} SELECT 1'"), &mysql).await;
    for org in [1, 2] {
        db.tenant(org).insert(&Quota { org }).await.unwrap();
    }
    for replica in replicas {
        until("a replica", async || port(&db).await == replica.port).await;
    }
    for handle in [db.tenant(2).replica(), db.replica().tenant(2)] {
        assert_eq!(handle.list(quota::all().select(quota::ORG)).await.unwrap(), [2]);
        let sql = "SELECT org FROM quota WHERE 0 < {tenant}";
        assert_eq!(handle.query::<i64>(sql, ()).await.unwrap(), [2]);
        assert_ne!(handle.query::<i64>(port_query(&db), ()).await.unwrap(), [primary.port]);
    }
    assert!(db.replica().query::<i64>("SELECT org FROM quota", ()).await.is_err());
    let write = db.replica().query::<i64>("SELECT sneak()", ()).await;
    assert!(matches!(write, Err(Error::ReadOnly)), "{write:?}");

    servers.pause().await;
    let sql = "UPDATE account SET balance = 1 WHERE id = 5";
    if primary.is_postgres() {
        drop(db.sqlx::<PgConnection>().await.unwrap().connection().execute(sql).await);
    } else {
        drop(db.sqlx::<MySqlConnection>().await.unwrap().connection().execute(sql).await);
    }
    assert_eq!(balance(&db, 5).await, 1);
    let after_position = async {
        NOTES.position(&db).await.unwrap();
        balance(&db, 5).await
    };
    assert_eq!([request(balance(&db, 5)).await, request(after_position).await], [0, 1]);
    // Another process has added a table, which the replicas lack.
    let other = Db::connect(&primary.url).await.unwrap();
    other.execute("CREATE TABLE late (id bigint PRIMARY KEY)", ()).await.unwrap();
    request(db.replica().query::<i64>("SELECT id FROM late", ())).await.unwrap();
    servers.resume().await;
    db.close().await;
}

async fn a_replica_that_lags_or_has_other_data_is_not_used(servers: &Replicated) {
    let Replicated { primary, replicas: [slow, foreign] } = servers;
    let list = format!("{} {}other", slow.url, foreign.url.trim_end_matches("app"));
    let db = connect(&primary.url, &list, "1s").await.unwrap();
    until_served_by(&db, slow).await;
    slow.pause().await;
    set(&primary.admin, 6, 1).await;
    until("the lag", async || gauge("db_replica_lag_seconds", slow) > 1.0).await;
    assert_eq!([slow, foreign].map(|server| gauge("db_replica_usable", server)), [0.0; 2]);
    assert_eq!(request(port(&db)).await, primary.port);
    slow.resume().await;
    until_served_by(&db, slow).await;
    until("no lag", async || gauge("db_replica_lag_seconds", slow) < 0.1).await;
}

async fn a_request_never_reads_an_older_state_than_before(servers: &Replicated) {
    let db = connect(&servers.primary.url, &servers.list(), "5m").await.unwrap();
    until_served_by(&db, &servers.replicas[0]).await;
    servers.replicas[0].pause().await;
    set(&servers.primary.admin, 7, 1).await;
    for expected in [0, 1] {
        until("a balance", async || request(balance(&db, 7)).await == expected).await;
    }
    for _ in 0..10 {
        let reads = async { [balance(&db, 7).await, balance(&db, 7).await, balance(&db, 7).await] };
        assert!(request(reads).await.is_sorted());
    }
    servers.replicas[0].resume().await;
}

async fn each_connection_behind_a_load_balancer_is_checked(servers: &Replicated) {
    let Replicated { primary, replicas: [current, paused] } = servers;
    let balancer = Proxy::new(|_| false).await;
    balancer.lead_to(current.address().parse().ok());
    let url = current.url.replace(&current.address(), &balancer.url["http://".len()..]);
    paused.pause().await;
    set(&primary.admin, 8, 1).await;
    let db = Db::connect_with(options(&primary.url, &url, "5m").unwrap()).await.unwrap();
    // Only the monitor has a connection so far.
    balancer.lead_to(paused.address().parse().ok());
    assert_eq!(request(balance(&db, 8)).await, 1);
    paused.resume().await;
    until_served_by(&db, paused).await;

    // The replica fails, and returns.
    balancer.lead_to(None);
    balancer.cut.notify_waiters();
    for _ in 0..3 {
        assert_eq!(request(balance(&db, 8)).await, 1);
    }
    until_served_by(&db, primary).await;
    balancer.lead_to(current.address().parse().ok());
    until_served_by(&db, current).await;
}

async fn the_rows_of_the_primary_find_their_parents(servers: &Replicated) {
    let db = connect(&servers.primary.url, &servers.list(), "5m").await.unwrap();
    db.sync(tree_dao::TABLES).await.unwrap();
    until_served_by(&db, &servers.replicas[0]).await;
    servers.pause().await;
    let row = servers.primary.admin.insert(&Branch { id: 1, parent_id: 1 }).await.unwrap();
    request(async { db.replica().load_one(row, (parent(branch::PARENT_ID),)).await })
        .await
        .unwrap();
    servers.resume().await;
}

/// Starts PgBouncer in front of a proxy that leads to `server`. Returns both, and the URL.
async fn pooled(server: &Server, size: u32) -> (std::sync::Arc<Proxy>, Process, String) {
    let switch = Proxy::new(|_| false).await;
    switch.lead_to(server.address().parse().ok());
    let settings = format!(
        "[databases]\n* = host=127.0.0.1 port={} user=app\n[pgbouncer]\nlisten_addr = 127.0.0.1\n\
         listen_port = $PORT\nunix_socket_dir =\npool_mode = transaction\nauth_type = any\n\
         default_pool_size = {size}\n",
        switch.url.rsplit(':').next().unwrap()
    );
    let start = move || Process::start("true", "pgbouncer ini", &[("ini".to_owned(), &*settings)]);
    // Its first login needs the proxy, which runs on this thread.
    let pooler = tokio::task::spawn_blocking(start).await.unwrap();
    let url = format!("postgres://app@127.0.0.1:{}/app", pooler.port);
    (switch, pooler, url)
}

async fn a_full_pooler_moves_no_running_read(servers: &Replicated) {
    let Replicated { primary, replicas: [replica, _] } = servers;
    let (switch, _pooler, url) = pooled(replica, 1).await;
    let mut options = options(&primary.url, &url, "5m").unwrap();
    options.replica_tick = std::time::Duration::from_millis(600);
    let db = Db::connect_with(options).await.unwrap();
    until_served_by(&db, replica).await;
    let report = format!("{} FROM pg_sleep(4)", port_query(&db));
    assert_eq!(request(db.replica().query::<i64>(&report, ())).await.unwrap(), [replica.port]);
    // A server that was frozen before the read is still left.
    until_served_by(&db, replica).await;
    // The pooler may replace its connection, and a frozen server answers no new one either.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    switch.lead_to(silent.local_addr().ok());
    switch.freeze.notify_waiters();
    tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    let moved = tokio::time::timeout(std::time::Duration::from_mins(1), request(port(&db)));
    assert_eq!(moved.await.unwrap(), primary.port);
}

async fn a_pooler_hides_no_return_to_an_earlier_state(servers: &Replicated) {
    let Replicated { primary, replicas: [current, paused] } = servers;
    let (switch, _pooler, url) = pooled(current, 20).await;
    let db = connect(&primary.url, &url, "5m").await.unwrap();
    paused.pause().await;
    set(&db, 15, 1).await;
    until("the replica", async || port(&db).await == current.port).await;
    switch.lead_to(paused.address().parse().ok());
    switch.cut.notify_waiters();
    // A read that met the closed connection would fail, and so prove nothing.
    tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    assert_eq!(balance(&db, 15).await, 1);
    paused.resume().await;
}

/// The former primary's log goes further than that of the new one, with other commits.
async fn a_replica_of_the_former_primary_is_not_used(servers: &Replicated) {
    let Replicated { primary: former, replicas: [promoted, forgotten] } = servers;
    promoted.run("SELECT pg_promote()", "STOP REPLICA").await;
    // On MariaDB, this makes the numbers of its own commits lower than those that it has replicated.
    let _ = promoted.admin.execute("RESET MASTER", ()).await;
    set(&promoted.admin, 9, -1).await;
    let db = connect(&promoted.url, &forgotten.url, "5m").await.unwrap();
    assert_eq!(request(balance(&db, 9)).await, -1);
    for balance in 1..30 {
        set(&former.admin, 9, balance).await;
        former.run("CHECKPOINT", "DO 1").await;
    }
    until("the lost commits", async || balance(&forgotten.admin, 9).await == 29).await;
    until("the lag", async || gauge("db_replica_lag_seconds", forgotten) > 2.0).await;
    assert_eq!(request(balance(&db, 9)).await, -1);
}
