//! A service with an envelope and an idempotency key.

use doudou_rt::Result;

#[doudou_rt::service]
#[envelope(keys(code = "code", data = "data"), success(code = 0), error_status = 200)]
pub trait Till {
    /// Writes an invoice, and returns its amount.
    #[idempotency_key]
    async fn charge(&self, #[query] cents: u32) -> Result<u64>;
}
