use doudou_rt::Result;

#[doudou_rt::service]
#[envelope(keys(code = "code", data = "data"), success(code = 0))]
pub trait Shop {
    async fn get_book(&self) -> Result<u8, ShopError>;

    #[envelope(keys(code = "errno", data = "data"), success(code = 0))]
    async fn get_own(&self) -> Result<u8>;

    #[envelope(true)]
    async fn get_asked(&self) -> Result<u8>;

    async fn get_alike(&self) -> Result<u8, Alike>;

    #[envelope(false)]
    async fn get_plain(&self) -> Result<u8, Plain>;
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

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Alike {
    #[error("")]
    #[status(404, code = 404)]
    LikeTheRuntime,
    #[error("")]
    #[status(402, code = 402)]
    UnlikeTheRuntime,
    #[error("")]
    #[status(404, code = 40401)]
    First { title: String },
    #[error("")]
    #[status(404, code = 40401)]
    Second,
    #[error("")]
    #[status(410, code = 40401)]
    WithAnotherStatus,
    #[error("")]
    #[status(409, code = 9)]
    Twins { status: u8, status_: u8 },
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum Plain {
    #[error("")]
    #[status(404)]
    Reserved { title: String },
}
