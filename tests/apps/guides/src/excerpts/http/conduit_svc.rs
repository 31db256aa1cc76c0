//! The operation that `moving-an-api.md` calls with an imported client.

#[doudou_rt::service]
pub trait Conduit {
    async fn get_tags(&self) -> doudou_rt::Result<Tags>;
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Tags {
    pub tags: Vec<String>,
}
