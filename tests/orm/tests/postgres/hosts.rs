//! Several hosts, and the sessions on them.

use std::net::TcpListener;

use doudou_db::{Db, Error};
use doudou_test_support::postgres_server::servers;
use doudou_test_support::{fails, needs};
use futures_util::future::try_join_all;

#[tokio::test]
async fn timed_a_silent_host_is_not_tried_for_each_connection() {
    needs!(Postgres);
    let database = servers()[0].database("silent").await;
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = database.url.replace('@', &format!("@{},", silent.local_addr().unwrap()));
    let db = Db::connect(&format!("{url}?connect_timeout=4")).await.unwrap();
    try_join_all((0..5).map(|_| db.connection())).await.unwrap();
    silent.set_nonblocking(true).unwrap();
    assert_eq!(silent.incoming().map_while(Result::ok).count(), 1);
}

#[tokio::test]
async fn a_pool_that_prefers_a_standby_stays_ready_without_writes() {
    needs!(Postgres);
    let database = servers()[0].database("reader").await;
    let url = format!("{}?target_session_attrs=prefer-standby", database.url);
    let db = Db::connect(&url).await.unwrap().connection().await.unwrap();
    db.execute("SET default_transaction_read_only = on", ()).await.unwrap();
    db.ready()().await.unwrap();
}

#[tokio::test]
async fn a_session_has_keepalives_and_ends_with_its_lock() {
    needs!(Postgres);
    let database = servers()[0].database("session").await;
    database.run("CREATE SCHEMA a; CREATE EXTENSION dblink").await.unwrap();
    let query = "keepalives_count=3&currentSchema=a,public&application_name=shop@web1";
    let db = Db::connect(&format!("{}?{query}", database.url)).await.unwrap();
    let sql = "SELECT setting FROM pg_settings WHERE name LIKE 'tcp_keepalives%' ORDER BY name";
    assert_eq!(db.query::<u32>(sql, ()).await.unwrap(), [3, 60, 10]);
    let session = async || db.query::<i32>("SELECT pg_backend_pid()", ()).await.unwrap();
    let first = session().await;
    let foreign = (format!("{}_missing", database.url),);
    fails!(db.execute("SELECT dblink_connect(?)", foreign), Error::Other(_), "connection");
    assert_eq!(session().await, first);
    db.connection().await.unwrap().execute("SELECT pg_advisory_lock(1)", ()).await.unwrap();
    assert_ne!(session().await, first);
}
