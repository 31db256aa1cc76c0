//! An error that only the `Authenticate` returns, and methods whose access is undecided.

use doudou_rt::Result;

#[doudou_rt::service]
#[security(bearer)]
#[undecided_access]
pub trait Guards {
    #[security(none)]
    async fn get_public(&self) -> Result<(), StockError> {
        Ok(())
    }

    #[roles("ADMIN")]
    async fn get_restricted(&self) -> Result<()> {
        Ok(())
    }

    async fn get_undecided(&self) -> Result<()> {
        Ok(())
    }
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum StockError {
    #[error("the shop is closed")]
    #[status(423)]
    Closed,
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum LoginError {
    #[error("the token has expired")]
    #[status(401)]
    Expired,
    #[error("the database is down")]
    Down,
}
