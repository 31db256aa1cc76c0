use doudou_rt::topics::Topic;
use doudou_rt::{EventStream, Result, Service, db::Db};
use serde::{Deserialize, Serialize};

use crate::dao::book;

doudou_rt::include_service!(pub mod api, "sales");

const SALES: Topic<Sale> = Topic::new("bookshop.sales");

#[derive(Debug, Serialize, Deserialize)]
pub struct Sale {
    pub title: String,
}

#[doudou_rt::service]
pub trait Sales {
    #[post("/shops/{shop}/sales")]
    async fn sell(&self, shop: u64, sale: Sale) -> Result<()>;

    /// Sends the sales of one shop.
    #[get("/shops/{shop}/sales")]
    async fn watch(
        &self,
        shop: u64,
        #[header] last_event_id: Option<String>,
    ) -> Result<EventStream<Sale>>;

    /// Sends the sales of all shops, for other services.
    #[get("/sales")]
    async fn watch_all(&self, #[header] last_event_id: Option<String>)
    -> Result<EventStream<Sale>>;
}

pub struct App(Db);

impl Sales for App {
    async fn sell(&self, shop: u64, sale: Sale) -> Result<()> {
        let work = async |db: Db| {
            db.update_where(book::TITLE.eq(&sale.title), book::PRICE.increase(10)).await?;
            SALES.publish(&db, shop, &sale).await
        };
        Ok(self.0.transaction(work).await?)
    }

    async fn watch(&self, shop: u64, last_event_id: Option<String>) -> Result<EventStream<Sale>> {
        SALES.stream(&self.0, shop, last_event_id).await
    }

    async fn watch_all(&self, last_event_id: Option<String>) -> Result<EventStream<Sale>> {
        SALES.stream_all(&self.0, last_event_id).await
    }
}

pub fn server(db: Db) -> impl Service {
    api::SalesServer::new(App(db))
}

#[doudou_rt::jobs]
pub trait Stocking {
    async fn reorder(&self, db: Db, sale: Sale) -> Result<()>;
}

/// Pass the result to `Server::jobs`.
pub fn worker(shop: api::SalesClient, jobs: impl Stocking) -> doudou_rt::jobs::Worker {
    let open = move |after| shop.watch_all(after);
    let sales = doudou_rt::topics::subscribe("depot.sales", open, StockingJobs::reorder);
    doudou_rt::jobs::Worker::from(sales).and(StockingWorker::new(jobs))
}
