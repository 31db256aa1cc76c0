use doudou_rt::Result;

#[doudou_rt::service]
#[envelope(keys(code = "code", data = "data"), success(code = 0))]
pub trait Shop {
    async fn get_book(&self) -> Result<u8, ShopError>;

    #[envelope(keys(code = "errno", data = "data"), success(code = 0))]
    async fn get_own(&self) -> Result<u8>;

    #[envelope(true)]
    async fn get_asked(&self) -> Result<u8>;
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum ShopError {
    #[error("")]
    #[status(404)]
    Uncoded,
    #[error("")]
    #[status(409, code = 0)]
    Success,
    #[error("")]
    #[status(409, code = "A1")]
    Text,
    #[error("")]
    #[status(409, code = TAKEN)]
    Constant,
    #[error("")]
    #[status(410, code = 5)]
    Own(#[body] u8),
}
