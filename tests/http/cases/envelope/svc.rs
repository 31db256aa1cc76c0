//! Results and errors in an envelope.

use doudou_rt::{Download, EventStream, Result, Schema};
use serde::{Deserialize, Serialize};

/// Sells books.
#[doudou_rt::service]
#[envelope(
    keys(code = "code", message = "msg", data = "data"),
    success(code = 0, message = "ok"),
    error(status = 401, code = 4010, message = "请先登录"),
    error_status = 200,
    keep_status(403, 413)
)]
#[security(none)]
pub trait Shop {
    /// Finds a book.
    #[get("/books/{id}")]
    async fn get_book(&self, #[garde(range(min = 1))] id: u64) -> Result<Book, ShopError>;

    /// Returns the book of the day, if there is one.
    async fn get_tip(&self) -> Result<Option<Book>>;

    /// Removes a book.
    #[delete("/books/{id}")]
    #[security(bearer)]
    #[roles("ADMIN")]
    async fn remove(&self, id: u64) -> Result<(), ShopError>;

    /// Stores a book, unless it is stored already.
    #[post("/books")]
    async fn add(&self, envelope: Book) -> Result<Added>;

    /// Cancels an order.
    #[delete("/orders/{id}")]
    async fn cancel(&self, id: u64) -> Result<Vec<Book>, OrderError>;

    /// Fails as `how` says.
    async fn get_failure(&self, how: String) -> Result<u8>;

    /// Confirms a payment in the format of its provider.
    #[envelope(false)]
    async fn post_callback(&self, id: u64) -> Result<String, ShopError>;

    async fn get_export(&self, id: u64) -> Result<Download>;

    async fn get_news(&self) -> Result<EventStream<Book>>;
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Book {
    pub id: u64,
    pub title: String,
}

#[derive(Debug, PartialEq, Schema)]
pub enum Added {
    #[status(201)]
    New {
        #[header]
        location: String,
        #[body]
        id: u64,
    },
    #[status(204)]
    Known,
}

#[derive(Debug, PartialEq, thiserror::Error, doudou_rt::Problem)]
pub enum ShopError {
    /// There is no such book.
    #[error("no such book")]
    #[status(404, code = 1001)]
    NotFound,
    /// Too few copies are in stock.
    #[error("only {left} left")]
    #[status(409, code = 1002)]
    TooFew { left: u32 },
    #[error("the shop is closed")]
    #[status(503, code = -1)]
    Closed,
    #[error("the warehouse is unreadable")]
    Warehouse,
}

#[derive(Debug, PartialEq, thiserror::Error, doudou_rt::Problem)]
pub enum OrderError {
    /// The router's 404 has this code too.
    #[error("no such order")]
    #[status(404, code = 404)]
    // doudou: keep
    NotFound,
    /// Problem details reserve the names of two fields.
    #[error("the order is on its way")]
    #[status(409, code = 2001)]
    Shipped {
        status: String,
        code: u32,
        #[serde(rename = "parcelIds")]
        parcel_ids: Vec<u64>,
        note: Option<String>,
    },
}
