#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum AppError {
    #[error("not found")]
    #[status(404)]
    NotFound,
}
