//! The methods of a new project that the guides call.

use doudou_rt::db::{self, Db};

use crate::dao::book;
use crate::domain::Book;

#[doudou_rt::service]
pub trait Bookshop {
    #[get("/books/{id}")]
    async fn get_book(&self, id: u64) -> Result<Book, BookError>;

    #[post("/books")]
    async fn add_book(&self, book: NewBook) -> Result<Book, BookError>;
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct NewBook {
    pub title: String,
    pub price: u32,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum BookError {
    #[error("there is no such book")]
    #[status(404)]
    NotFound,
    #[error(transparent)]
    Database(#[from] db::Error),
}

pub struct App {
    pub db: Db,
}

impl Bookshop for App {
    async fn get_book(&self, id: u64) -> Result<Book, BookError> {
        self.db.find(book::ID.eq(id)).await?.ok_or(BookError::NotFound)
    }

    async fn add_book(&self, book: NewBook) -> Result<Book, BookError> {
        Ok(self.db.insert(book::New { title: book.title, price: book.price }).await?)
    }
}
