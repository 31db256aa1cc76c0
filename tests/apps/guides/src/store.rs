use doudou_rt::{Result, Service};
use serde::{Deserialize, Serialize};

doudou_rt::include_service!(pub mod api, "store");

#[doudou_rt::service]
#[envelope(
    keys(code = "code", message = "msg", data = "data"),
    success(code = 0, message = "ok"),
    error_status = 200
)]
pub trait Store {
    #[get("/items/{id}")]
    async fn get_item(&self, #[garde(range(min = 1))] id: u64) -> Result<Item, StoreError>;
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Item {
    pub title: String,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum StoreError {
    #[error("no such item")]
    #[status(404, code = 1001)]
    NotFound,
}

struct App;

impl Store for App {
    async fn get_item(&self, id: u64) -> Result<Item, StoreError> {
        if id == 1 { Ok(Item { title: "Emma".into() }) } else { Err(StoreError::NotFound) }
    }
}

pub fn server() -> impl Service {
    api::StoreServer::new(App)
}

#[tokio::test]
async fn the_client_opens_the_envelope() {
    use doudou_rt::client::ClientError;

    let store = api::StoreClient::from(doudou_rt::testing::client(server()));
    assert_eq!(store.get_item(1).await.unwrap().title, "Emma");
    let error = store.get_item(2).await.unwrap_err();
    assert!(matches!(error, ClientError::Service(StoreError::NotFound)));
}
