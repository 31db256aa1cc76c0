//! Writes the shop's set.

use std::time::Duration;

use doudou_rt::jobs::{TestWorker, Worker};
use doudou_rt::{Result, Server, db::Db};

use crate::api::ShopServer;
use crate::app::{App, CENTURY, at, calls, claims, pay, tokens};
use crate::rows::{parcel, sales};
use crate::svc::{ChoresJobs, ChoresWorker};
use crate::{dao, first_dao};

/// Fills an empty database, and returns a caller's token.
pub async fn write(db: &Db) -> Result<String> {
    db.release(first_dao::TABLES, "shop", "1.0.0").await?;
    db.insert(first_dao::book::New { title: "Emma".into(), price: 990 }).await?;
    let mut app = App::start(db, "2.0.0").await?;
    app.is_writer = true;
    db.insert(first_dao::book::New { title: "Ulysses".into(), price: 1290 }).await?;
    db.insert(dao::book::New { title: "Dune".into(), cents: 500, letters: 99 }).await?;
    for sale in sales() {
        db.insert(&sale).await?;
    }
    // The longest rollback window is a year. This is the only value that doudou doesn't write itself.
    db.execute("UPDATE doudou_versions SET needed_until = 4800000000000", ()).await?;

    let server = Server::new(ShopServer::new(app.clone(), tokens()?));
    let server = server.listen("127.0.0.1:0").bind().await?;
    let url = format!("http://{}", server.local_addr());
    let handle = server.handle();
    let server = tokio::spawn(server.serve(std::future::pending()));
    let token = tokens()?.issue(&claims())?;
    let (shop, _) = calls(&url, &token)?;

    // The jobs are stored in 2020, so they are due by any clock. That day's tick fails once.
    let then = at("2020-02-29T01:00:00Z");
    let jobs = TestWorker::starting_at(ChoresWorker::new(app), db, then).await;
    ChoresJobs::mail("nobody".into()).later(db).await?;
    assert_eq!(jobs.advance(Duration::from_secs(3600)).await.len(), 2);
    ChoresJobs::pack(u64::MAX, parcel()).later(db).await?;
    ChoresJobs::restock(2).later(db).await?;
    ChoresJobs::remind("delayed".into()).later(db).delay(CENTURY).await?;
    let far = at("2121-01-01T00:00:00Z");
    ChoresJobs::remind("unique".into()).later(db).at(far).unique("Kunde é 7").await?;
    let via = vec!["a&b".into(), "c".into()];
    shop.ship("north 1/é".into(), via, "4".into(), parcel()).later(db).await?;
    shop.pay(2, 700, "4".into(), parcel()).idempotency_key("lost").later(db).await?;

    // The keys are recorded in 2130, because `keep` ends at ten years.
    let _clock = TestWorker::starting_at(Worker::default(), db, at("2130-01-01T00:00:00Z")).await;
    pay(&url, &token, 500).await?.error_for_status()?;
    // As if the second stored call had arrived, and its answer was lost.
    shop.pay(2, 700, "4".into(), parcel()).idempotency_key("lost").await?;
    handle.shutdown();
    server.await??;
    Ok(token)
}
