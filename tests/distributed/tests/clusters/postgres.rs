//! A PostgreSQL primary with a standby.

use doudou_connect::Target;
use doudou_distributed_tests::dao::account;
use doudou_distributed_tests::domain::Account;
use doudou_distributed_tests::press::{NOTES, Note};
use doudou_rt::db::Db;
use doudou_schema::connection::{Connection, Waits};
use doudou_test_support::needs;
use futures_util::future::try_join_all;
use tokio::net::{TcpListener, TcpStream};

use super::servers::{listing, pgpool, primary_and_standby, value};
use super::{assert_refused, start};
use crate::until;

const ROLE: &str = "SELECT pg_is_in_recovery()::text";

/// Returns the URL of a load balancer that gives each connection the next server.
async fn round_robin(servers: [&'static str; 2]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("postgres://doudou@{}/postgres", listener.local_addr().unwrap());
    tokio::spawn(async move {
        for server in servers.into_iter().cycle() {
            let mut client = listener.accept().await.unwrap().0;
            let mut server = TcpStream::connect(server).await.unwrap();
            tokio::spawn(
                async move { tokio::io::copy_bidirectional(&mut client, &mut server).await },
            );
        }
    });
    url
}

#[tokio::test]
async fn no_pool_mistakes_a_standby_that_lags_or_is_promoted() {
    needs!(Postgres);
    let [primary, standby] = primary_and_standby();
    let url = round_robin([standby.address(), primary.address()]).await;
    let balanced = start(&url, false).await.unwrap();
    for connection in try_join_all((0..6).map(|_| balanced.connection())).await.unwrap() {
        assert_eq!(value(&connection, ROLE).await, "false");
    }

    let reader = Db::connect(&format!("{}postgres", standby.url)).await.unwrap();
    balanced.insert(&Account { id: 1, balance: 0 }).await.unwrap();
    until("the row", async || reader.count(account::all()).await.is_ok_and(|rows| rows == 1)).await;
    standby.run("SELECT pg_wal_replay_pause()").await.unwrap();
    let state = "SELECT pg_get_wal_replay_pause_state()";
    until("the pause", async || value(&reader, state).await == "paused").await;
    let before = NOTES.position(&balanced).await.unwrap();
    NOTES.publish(&balanced, 0, &Note { name: String::new(), key: 0 }).await.unwrap();
    until("the event's place", async || NOTES.position(&balanced).await.unwrap() != before).await;
    let position = NOTES.position(&balanced).await.unwrap();
    let error = NOTES.stream(&reader, 0, Some(position)).await.map(drop).unwrap_err();
    assert_eq!(error.status(), 503, "{error}");

    let spare = primary.standby();
    let url = listing([&primary.url, &standby.url, &spare.url], "postgres");
    let reader = Db::connect(&format!("{url}?target_session_attrs=prefer-standby")).await.unwrap();
    let port = async || value(&reader, "SELECT current_setting('port')").await;
    assert!(standby.address().ends_with(&port().await));
    standby.run("SELECT pg_promote()").await.unwrap();
    until("the other standby", async || spare.address().ends_with(&port().await)).await;
}

#[tokio::test]
#[ignore = "it needs Pgpool-II; `tests/run --soak clusters` runs it"]
async fn pgpool_is_refused_while_it_spreads_reads() {
    needs!(Postgres);
    let servers = primary_and_standby();
    let pools = [true, false].map(|balances| pgpool(servers, balances));
    let [spreading, plain] =
        pools.each_ref().map(|pool| format!("postgres://doudou@127.0.0.1:{}/postgres", pool.port));
    assert_refused(Db::connect(&spreading).await, "load_balance_mode = off");

    // A sync needs nothing of the standby.
    servers[1].run("SELECT pg_wal_replay_pause()").await.unwrap();
    start(&spreading, true).await.unwrap();
    let db = start(&plain, false).await.unwrap();
    db.insert(&Account { id: 1, balance: 0 }).await.unwrap();
    assert_eq!(db.count(account::all()).await.unwrap(), 1);
    let (target, _) = Target::parse(&spreading).unwrap();
    let mut sync = Connection::open(&target, Waits::default()).await.unwrap();
    assert_eq!(sync.query("counting", "SELECT id FROM account").await.unwrap().len(), 1);
}
