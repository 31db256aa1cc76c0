#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Item {
    pub id: u64,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum AppError {
    #[error("not found")]
    #[status(404)]
    NotFound,
}
