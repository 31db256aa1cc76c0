//! Excerpts of `openapi.md`.

use doudou_rt::Result;
use serde::{Deserialize, Serialize};

/// The books of the shop.
#[doudou_rt::service]
pub trait Books {
    /// Finds a book.
    ///
    /// Books that are **sold out** are included.
    #[get("/books/{id}")]
    #[tag("catalog")]
    async fn get_book(&self, #[example(7)] id: u64) -> Result<Book>;
}

#[derive(Debug, Serialize, Deserialize, doudou_rt::Schema)]
pub struct Book {
    /// The title on the cover.
    #[example("Emma")]
    pub title: String,
}
