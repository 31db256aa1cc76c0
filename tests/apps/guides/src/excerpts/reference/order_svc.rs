//! A service of `guides/errors.md`.

use doudou_rt::Result;

use super::App;

#[doudou_rt::service]
pub trait Orders {
    async fn post_order(&self) -> Result<u64, OrderError>;
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum OrderError {
    #[error("too many orders")]
    #[status(429)]
    TooMany {
        #[header]
        retry_after: u32,
        #[body(text)]
        advice: String,
    },
}

impl Orders for App {
    async fn post_order(&self) -> Result<u64, OrderError> {
        Err(OrderError::TooMany { retry_after: 30, advice: "Try again later.".into() })
    }
}
