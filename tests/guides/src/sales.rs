use doudou_rt::{Error, EventStream, Result, Service};
use futures_util::stream;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;

doudou_rt::include_service!(pub mod api, "sales");

#[doudou_rt::service]
pub trait Sales {
    /// Announces a sale.
    async fn post_sale(&self, sale: Sale) -> Result<()>;

    /// Sends each sale from now on.
    async fn get_sales(&self) -> Result<EventStream<Sale>>;

    /// Counts to three. A caller that reconnects continues after its last number.
    async fn get_numbers(&self, #[header] last_event_id: Option<u32>) -> Result<EventStream<u32>>;
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Sale {
    pub title: String,
}

pub struct App {
    sales: broadcast::Sender<Sale>,
}

impl Sales for App {
    async fn post_sale(&self, sale: Sale) -> Result<()> {
        // Sending fails only if there is no subscriber.
        let _ = self.sales.send(sale);
        Ok(())
    }

    async fn get_sales(&self) -> Result<EventStream<Sale>> {
        let sales = stream::unfold(self.sales.subscribe(), |mut receiver| async move {
            let sale = receiver.recv().await.map_err(|_| Error::unavailable("sales were missed"));
            Some((sale, receiver))
        });
        Ok(EventStream::new(sales))
    }

    async fn get_numbers(&self, last_event_id: Option<u32>) -> Result<EventStream<u32>> {
        let unseen = (1..=3).filter(|number| Some(*number) > last_event_id);
        Ok(EventStream::from_iter(unseen).with_ids(|number| *number))
    }
}

pub fn server() -> impl Service {
    api::SalesServer::new(App { sales: broadcast::Sender::new(100) })
}

#[tokio::test]
async fn a_subscriber_gets_a_sale() {
    use futures_util::StreamExt;

    let shop = api::SalesClient::from(doudou_rt::testing::client(server()));
    let mut sales = shop.get_sales().await.unwrap();
    shop.post_sale(Sale { title: "Emma".into() }).await.unwrap();
    assert_eq!(sales.next().await.unwrap().unwrap().title, "Emma");
}
