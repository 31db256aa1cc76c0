//! The reuse of connections between operations.

use std::collections::BTreeSet;
use std::time::Instant;

use doudou_db::{Db, Error};
use doudou_test_support::mysql_server;
use doudou_test_support::{fails, needs};
use futures_util::future::try_join_all;

use crate::{named, names, start};

#[tokio::test]
async fn a_busy_connection_is_not_pinged_after_each_statement() {
    needs!(MariaDb);
    let schema = mysql_server::mariadb().database("pings").await;
    let started = Instant::now();
    let db = start(&schema.url, &[("DB_POOL_SIZE", "1"), ("DB_SYNC", "off")]).await.unwrap();
    let ids = try_join_all((0..100).map(|_| db.query::<u64>("SELECT CONNECTION_ID()", ())));
    assert_eq!(ids.await.unwrap().into_iter().collect::<BTreeSet<_>>().len(), 1);
    let pings = async || {
        let sql = "SHOW SESSION STATUS LIKE 'Com_admin_commands'";
        db.query::<(String, u64)>(sql, ()).await.unwrap()[0].1
    };
    // Only a connection that was idle for half a second is tested.
    assert!(u128::from(pings().await) <= started.elapsed().as_millis() / 500);
}

#[tokio::test]
async fn an_idle_connection_that_the_server_closed_is_replaced() {
    needs!(MariaDb);
    let schema = mysql_server::mariadb().database("closed").await;
    let db = Db::connect(&schema.url).await.unwrap();
    let id = db.query::<u64>("SELECT CONNECTION_ID()", ()).await.unwrap()[0];
    schema.run(&format!("KILL {id}")).await.unwrap();
    // Only a connection that has been idle for a while is tested.
    tokio::time::sleep(std::time::Duration::from_millis(600)).await;
    db.ping().await.unwrap();
}

#[tokio::test]
async fn the_only_connection_is_shared_with_users_of_the_sqlx_pool() {
    let db = start("sqlite::memory:", &[]).await.unwrap();
    db.insert(named("a")).await.unwrap();
    let pool = db.sqlite_pool().unwrap();
    Db::from(pool.clone()).insert(named("b")).await.unwrap();
    assert_eq!(names(&db).await, ["a", "b"]);
    pool.close().await;
    fails!(db.ping(), Error::Connection(_), "closed");
}

#[tokio::test]
async fn a_caller_whose_login_stalls_takes_a_connection_that_becomes_free() {
    let (urls, _guard) = crate::all_urls().await;
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    for url in &urls[1..] {
        let proxy = crate::proxy::Proxy::new(url).await;
        let db = Db::connect(&proxy.url).await.unwrap();
        let held = db.connection().await.unwrap();
        proxy.lead_to(&silent.local_addr().unwrap().to_string());
        let release = async move { held.ping().await };
        tokio::try_join!(try_join_all((0..3).map(|_| db.ping())), release).unwrap();
    }
}
