use doudou_rt::{Download, EventStream, Result, Schema, Upload};
use serde::{Deserialize, Serialize};

#[doudou_rt::service]
pub trait Tools {
    #[tool]
    async fn get_undescribed(&self) -> Result<()>;

    /// Repeats a name.
    #[tool("get_undescribed")]
    #[hidden]
    async fn get_hidden(&self, #[header] if_match: String) -> Result<()>;

    /// Has unusable names.
    #[tool("find a page")]
    #[get("/pages/{size}")]
    async fn get_pages(&self, size: u8, page: Page, #[query("a[b]")] tiefé: u8) -> Result<()>;

    /// Has files.
    #[tool]
    async fn post_file(&self, file: Upload) -> Result<Download>;

    /// Has bytes and events.
    #[tool]
    async fn post_bytes(&self, #[body(bytes)] data: Vec<u8>) -> Result<EventStream<u8>>;

    /// Has a recursive argument and several statuses.
    #[tool]
    #[idempotency_key(required)]
    async fn post_trees(&self, trees: Vec<Tree>) -> Result<Saved>;

    /// Has no JSON.
    #[tool]
    async fn post_form(
        &self,
        #[body(media_type = "application/x-www-form-urlencoded")] page: Page,
    ) -> Result<Located>;
}

#[derive(Serialize, Deserialize)]
pub struct Page {
    pub size: u8,
}

#[derive(Serialize, Deserialize)]
pub struct Tree {
    pub children: Vec<Tree>,
}

#[derive(Schema)]
pub enum Saved {
    #[status(200)]
    Updated(u64),
    #[status(201)]
    Created(u64),
}

#[derive(Schema)]
pub struct Located {
    #[header]
    pub location: String,
}
