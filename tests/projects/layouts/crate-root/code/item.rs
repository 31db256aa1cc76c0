//! An unused file at the usual location of `crate::item`.

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Item {
    pub id: u64,
}
