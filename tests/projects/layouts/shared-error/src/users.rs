use crate::error::AppError;

#[doudou_rt::service]
pub trait Users {
    async fn get_item(&self) -> doudou_rt::Result<u8, AppError>;
}
