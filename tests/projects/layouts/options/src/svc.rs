#[doudou_rt::service]
pub trait Shop {
    /// Finds an [`Item`] with [its id](Item::id), at most [`LIMIT`] times.
    #[cfg(has_items)]
    async fn get_item(&self) -> doudou_rt::Result<Item>;
}

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Item {
    pub id: u64,
}

pub const LIMIT: u8 = 1;
