use doudou_rt::{Result, Service, client::outbox, db::Db, jobs::Worker};

use crate::billing::api::BillingClient;
use crate::dao::purchase;

doudou_rt::include_service!(pub mod api, "checkout");

#[doudou_rt::service]
pub trait Checkout {
    async fn post_purchase(&self, #[query] title: String) -> Result<u64>;
}

struct App {
    db: Db,
    billing: BillingClient,
}

impl Checkout for App {
    async fn post_purchase(&self, title: String) -> Result<u64> {
        let id = self.db.transaction(async |db| {
            let purchase = db.insert(purchase::New { title }).await?;
            self.billing.charge(purchase.id, 990).later(&db).await?;
            Ok(purchase.id)
        });
        id.await
    }
}

/// Returns the service, and the worker that delivers its calls.
pub fn server(db: Db, billing: BillingClient) -> (impl Service, Worker) {
    let (billing, delivery) = outbox("checkout.billing", billing);
    (api::CheckoutServer::new(App { db, billing }), delivery)
}

#[tokio::test]
async fn a_purchase_is_charged() {
    use doudou_rt::{jobs::TestWorker, testing};

    let db = Db::test(crate::dao::TABLES).await;
    let billing = BillingClient::from(testing::client(crate::billing::server(db.clone())));
    let (checkout, delivery) = server(db.clone(), billing.clone());
    let checkout = api::CheckoutClient::from(testing::client(checkout));
    let jobs = TestWorker::new(delivery, &db).await;

    checkout.post_purchase("Emma".into()).await.unwrap();
    assert!(billing.get_invoices().await.unwrap().is_empty());
    jobs.run_due().await;
    assert_eq!(billing.get_invoices().await.unwrap()[0].cents, 990);
}
