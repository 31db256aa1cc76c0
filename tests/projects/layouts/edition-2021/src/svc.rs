use doudou_rt::*;

#[service]
pub trait Shop {
    #[get("/items/{id}")]
    async fn item(&self, context: Context, id: u64) -> Result<Item, AppError>;
    async fn post_item(&self, item: Item) -> Result<EventStream<Item>>;
    async fn post_file(&self, file: Upload) -> Result<Download>;
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Item {
    pub id: u64,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum AppError {
    #[error("not found")]
    #[status(404)]
    NotFound,
}
