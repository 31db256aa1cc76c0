//! The round trips of a method with an idempotency key.

use doudou_rt::db::{Db, Options, SyncMode};
use doudou_test_support::counter::assert_as_documented;
use doudou_test_support::needs;
use doudou_test_support::postgres_server::servers;

use crate::{Desk, keys};

async fn synced(url: &str) {
    let mut options = Options::new(url).unwrap();
    options.sync = SyncMode::Apply;
    let owner = Db::connect_with(options).await.unwrap();
    owner.sync(doudou_distributed_tests::dao::TABLES).await.unwrap();
}

#[tokio::test]
async fn a_wait_for_the_pooler_is_not_taken_for_a_running_request() {
    needs!(Postgres);
    let database = servers()[0].database("busy").await;
    synced(&database.url).await;
    let pooler = servers()[0].pooler("default_pool_size = 1");
    let url = database.url_behind(&pooler);
    let desk = Desk::new(&Db::connect(&url).await.unwrap());
    let holder = Db::connect(&url).await.unwrap();
    holder.ping().await.unwrap();
    desk.app.db.ping().await.unwrap();
    let held = holder.transaction(async |holder| {
        holder.ping().await?;
        let post = tokio::spawn(async move { keys::post(&desk, &["idempotency-key: k"]).await });
        holder.execute("SELECT pg_sleep(2.5)", ()).await.map(|_| (post,))
    });
    assert!(held.await.unwrap().0.await.unwrap().status < 300);
}

#[tokio::test]
async fn a_keyed_method_takes_the_round_trips_that_the_manual_lists() {
    assert_as_documented(async |counter, direct| {
        synced(direct).await;
        let desk = Desk::new(&counter.connect().await);
        let post = async |run| {
            let seen = keys::post(&desk, &[&format!("idempotency-key: {run}")]).await;
            if seen.status < 300 { Ok(()) } else { Err(seen) }
        };
        vec![
            ("a method with an idempotency key and one `insert`", counter.lowest(post).await),
            ("its repeat", counter.lowest(post).await),
        ]
    })
    .await;
}
