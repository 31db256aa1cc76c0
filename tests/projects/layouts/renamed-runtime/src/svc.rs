#[rt::service]
pub trait Shop {
    async fn get_item(&self) -> rt::Result<rt::Download, rt::Error>;
    async fn get_second(&self) -> rt::Result<rt::Base64, AppError>;
}

#[derive(Debug, thiserror::Error, rt::Problem)]
pub enum AppError {
    #[error("not found")]
    #[status(404)]
    NotFound,
}
