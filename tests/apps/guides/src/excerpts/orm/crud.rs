//! The service of `guides/crud.md`.

use doudou_rt::db::Db;

use super::crud_tables as domain;

type ApiError = doudou_rt::Error;

#[doudou_rt::service]
pub trait Library {
    /// Finds a row of `book`.
    #[get("/book/{id}")]
    #[tag("book")]
    async fn get_book(&self, id: u32) -> Result<domain::Book, ApiError>;
}

struct App {
    db: Db,
}

impl Library for App {
    async fn get_book(&self, id: u32) -> Result<domain::Book, ApiError> {
        Ok(self.db.get(id).await?)
    }
}
