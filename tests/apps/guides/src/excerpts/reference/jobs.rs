//! The example on options of `guides/jobs.md`.

use doudou_rt::Result;

#[doudou_rt::jobs]
pub trait Billing {
    /// Tries five times, with about 10, 20, 40 and 80 seconds between the attempts.
    #[job(attempts = 5, backoff = "10s", timeout = "30s")]
    async fn send_invoice(&self, invoice: u64) -> Result<()>;
}
