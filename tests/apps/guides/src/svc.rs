//! The methods of a new project that the guides call.

use doudou_rt::db::{self, Db};

use crate::dao::book;
use crate::domain::Book;

#[doudou_rt::service]
pub trait Bookshop {
    /// Finds a book.
    #[tool]
    #[get("/books/{id}")]
    async fn get_book(&self, id: u64) -> Result<Book, BookError>;

    /// Adds a book.
    #[tool]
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
        Ok(self.db.get(id).await?)
    }

    async fn add_book(&self, book: NewBook) -> Result<Book, BookError> {
        Ok(self.db.insert(book::New { title: book.title, price: book.price }).await?)
    }
}

#[tokio::test]
async fn errors_of_the_data_become_variants_or_problems() {
    use doudou_rt::ProblemType;

    let db = Db::test(crate::dao::TABLES).await;
    let sent = |error: db::Error| BookError::from(error).to_problem();
    let missing = sent(db.get::<Book>(7).await.unwrap_err());
    assert_eq!((missing.status.as_u16(), missing.code()), (404, Some("NotFound")));
    assert_eq!(missing.extensions().count(), 1, "the variant has no fields");

    let emma = db.insert(book::New { title: "Emma".into(), price: 990 }).await.unwrap();
    let duplicate = sent(db.insert(&emma).await.unwrap_err());
    assert_eq!(duplicate.to_string(), "409 Conflict: this book exists already");
    let long = book::New { title: "a".repeat(1000), price: 0 };
    let invalid = sent(db.insert(long).await.unwrap_err());
    assert!(invalid.status == 422 && invalid.get::<String>("reason").unwrap().contains("title"));
    let failure = sent(db.execute("DELETE FROM missing", ()).await.unwrap_err());
    assert!(failure.status == 500 && !failure.to_string().contains("missing"));

    // The plain error keeps its cause.
    let plain = doudou_rt::Error::from(db.get::<Book>(7).await.unwrap_err());
    assert_eq!(plain.status(), 404);
    assert!(matches!(plain.downcast_ref(), Some(db::Error::NotFound { .. })));
}
