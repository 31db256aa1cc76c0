//! Idempotency keys and the outbox see the real outcome of a method with an envelope.

pub mod svc;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bookshop::dao::{self, invoice};
use doudou_rt::client::outbox;
use doudou_rt::db::Db;
use doudou_rt::http::Request;
use doudou_rt::jobs::TestWorker;
use doudou_rt::{Body, Problem, Result, Service, testing};
use http_body_util::BodyExt as _;

doudou_rt::include_service!(mod api, "till");

/// Its first charge fails, after it has written the invoice.
struct App {
    db: Db,
    has_failed: AtomicBool,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl svc::Till for App {
    async fn charge(&self, cents: u32) -> Result<u64> {
        let invoice = self.db.insert(invoice::New { purchase: 1, cents }).await?;
        if self.has_failed.swap(true, Ordering::Relaxed) {
            Ok(invoice.cents.into())
        } else {
            Err(Problem::new(500).into())
        }
    }
}

async fn start() -> (Db, impl Service) {
    let db = Db::test(dao::TABLES).await;
    (db.clone(), api::TillServer::new(App { db, has_failed: false.into() }))
}

async fn invoices(db: &Db) -> usize {
    db.list(invoice::all()).await.unwrap().len()
}

#[tokio::test]
async fn a_failure_is_rolled_back_and_a_result_is_replayed() {
    let (db, till) = start().await;
    for (body, count) in [
        (r#"{"code":500,"data":null}"#, 0),
        (r#"{"code":0,"data":990}"#, 1),
        (r#"{"code":0,"data":990}"#, 1),
    ] {
        let request = Request::post("/charge?cents=990").header("idempotency-key", "a");
        let response = till.clone().call(request.body(Body::empty()).unwrap()).await;
        assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), body);
        assert_eq!(invoices(&db).await, count);
    }
}

#[tokio::test]
async fn the_outbox_repeats_a_call_that_failed_with_status_200() {
    let (db, till) = start().await;
    let (till, delivery) = outbox("test.till", api::TillClient::from(testing::client(till)));
    let worker = TestWorker::new(delivery, &db).await;
    till.charge(990).later(&db).await.unwrap();
    assert!(worker.run_due().await[0].error.is_some());
    assert_eq!(worker.advance(Duration::from_hours(1)).await[0].error, None);
    assert_eq!(invoices(&db).await, 1);
}
