//! The methods of `clients.md`, `grpc.md` and `tools.md`.

use doudou_rt::{Result, Upload};
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct User {
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Book {
    #[serde(alias = "title")]
    pub name: String,
}

#[doudou_rt::service]
pub trait Usersvc {
    #[annotation(timeout = "2s")]
    async fn get_user(&self, id: u64) -> Result<User>;

    #[annotation(idempotent = "true")]
    async fn post_search(&self, text: String) -> Result<Vec<User>>;

    #[grpc(skip)]
    async fn post_cover(&self, file: Upload) -> Result<()>;

    /// Finds a book by its id. The price is in cents.
    #[tool("find_book")]
    async fn get_book(&self, id: u64) -> Result<Book>;
}
