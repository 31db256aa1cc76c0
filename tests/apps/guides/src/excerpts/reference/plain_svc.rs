//! A service of `reference/responses.md`.

use doudou_rt::Result;

#[doudou_rt::service]
pub trait Titles {
    /// Responds with 200 and a JSON array.
    async fn get_titles(&self) -> Result<Vec<String>>;

    /// Responds with 201 and the new id.
    #[status(201)]
    async fn post_title(&self, title: String) -> Result<u64>;

    /// Responds with 204 and no body.
    async fn delete_title(&self, id: u64) -> Result<()>;
}
