//! A server that stays read-only for a while, and the failover that ends that.

use std::time::{Duration, Instant};

use doudou_db::{Db, Error};
use doudou_test_support::{fails, mysql_server, needs, postgres_server};
use futures_util::future::join_all;
use tokio::time::sleep;

use crate::proxy::Proxy;
use crate::{named, names, start};

const SETTINGS: [(&str, &str); 1] = [("DB_SYNC", "off")];

/// Sends refused writes and working reads through a pool whose server is read-only. Then it moves the
/// address to `writer`.
async fn outlast_the_outage(db: &Db, proxy: &Proxy, writer: &str) {
    let refusals = async |rounds| {
        for _ in 0..rounds {
            let refused = async || fails!(db.insert(named("refused")), Error::ReadOnly);
            join_all((0..5).map(|_| refused())).await;
            names(db).await;
            sleep(Duration::from_millis(10)).await;
        }
    };
    // The pool is replaced once.
    refusals(5).await;

    let before = proxy.connections();
    let start = Instant::now();
    refusals(200).await;
    // Four logins per second look for a writer, and each connection is replaced after ten seconds.
    // The pool may also still grow, and checks once a minute that the address is no load balancer.
    let allowed = 5 * start.elapsed().as_secs() + 16;
    let opened = proxy.connections() - before;
    assert!(opened <= allowed, "{opened} connections in {:?}", start.elapsed());

    // The move comes right after a search and a refusal. A read in between could use up the search
    // that the refusal asks for.
    sleep(Duration::from_secs(1)).await;
    fails!(db.insert(named("refused")), Error::ReadOnly);
    // A quarter of a second after the move, no write is refused any more, on whichever connection.
    proxy.lead_to(writer);
    sleep(Duration::from_millis(250)).await;
    db.insert(named("first")).await.unwrap();
    for result in join_all(["a", "b", "c", "d", "e"].map(|name| db.insert(named(name)))).await {
        result.unwrap();
    }
}

#[tokio::test]
async fn refused_writes_cause_no_storm_of_connections_on_mysql() {
    needs!(MySql);
    let old =
        Box::leak(Box::new(mysql_server::private_mysql("-refusing", &[]))).database("old").await;
    let new =
        Box::leak(Box::new(mysql_server::private_mysql("-writer", &[]))).database("new").await;
    for schema in [&old, &new] {
        schema.run("CREATE DATABASE app").await.unwrap();
        start(&format!("{}app", schema.server.url), &[]).await.unwrap();
    }
    let proxy = Proxy::new(&format!("{}app", old.server.url)).await;
    let db = start(&proxy.url, &SETTINGS).await.unwrap();
    old.run("SET GLOBAL super_read_only = 1").await.unwrap();
    outlast_the_outage(&db, &proxy, &new.url).await;
    old.run("SET GLOBAL read_only = 0").await.unwrap();
}

#[tokio::test]
async fn refused_writes_cause_no_storm_of_connections_on_postgres() {
    needs!(Postgres);
    let primary = postgres_server::private("", &[]);
    let url = format!("{}postgres", primary.url);
    start(&url, &[]).await.unwrap();
    let standby = primary.standby();
    let proxy = Proxy::new(&url).await;
    let db = start(&proxy.url, &SETTINGS).await.unwrap();

    proxy.lead_to(&standby.url);
    let others = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity \
                  WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
    primary.run(others).await.unwrap();
    while db.ping().await.is_err() {}
    outlast_the_outage(&db, &proxy, &url).await;
}
