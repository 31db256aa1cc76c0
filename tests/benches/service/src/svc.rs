//! The service of all loads but "articles".

use chrono::{DateTime, Utc};
use doudou_rt::Result;
use serde::{Deserialize, Serialize};

use crate::domain::{Book, Customer, Line, Purchase};

#[doudou_rt::service]
pub trait Books {
    #[get("/books/{id}")]
    async fn read(&self, id: i64) -> Result<Book>;

    /// Lists the 20 books after an id.
    #[get("/books")]
    async fn page(&self, after: i64) -> Result<Vec<Book>>;

    #[post("/books")]
    async fn add(&self, book: Draft) -> Result<Book>;

    #[patch("/books/{id}")]
    async fn edit(&self, id: i64, book: Draft) -> Result<Book>;

    #[post("/purchases")]
    async fn order(&self, order: Order) -> Result<Purchase>;

    /// Lists the 20 purchases after an id.
    #[get("/purchases")]
    async fn purchases(&self, after: i64) -> Result<Vec<PurchaseView>>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PurchaseView {
    pub id: i64,
    pub total: i32,
    pub created_at: DateTime<Utc>,
    pub customer: Customer,
    pub lines: Vec<Line>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Draft {
    pub title: String,
    pub price: i32,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Order {
    pub customer: i64,
    pub total: i32,
}
