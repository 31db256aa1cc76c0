//! The service of all loads but "articles".

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

use crate::domain::Book;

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
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Draft {
    pub title: String,
    pub price: i32,
}
