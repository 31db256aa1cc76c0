pub mod part;

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Item {
    pub price: u64,
}
