//! Excerpts of `envelope.md`.

use doudou_rt::Result;

#[doudou_rt::service]
#[envelope(
    keys(code = "code", message = "message", data = "result"),
    success(code = "00000", message = "ok"),
    error_status = 200,
    keep_status(401),
    error(status = 401, code = "A0401", message = "please log in")
)]
pub trait Wallet {
    async fn get_balance(&self) -> Result<u64>;
}
