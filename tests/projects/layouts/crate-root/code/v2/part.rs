#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Part {
    pub id: u64,
}
