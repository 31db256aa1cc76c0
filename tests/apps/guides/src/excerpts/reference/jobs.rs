//! The examples of `reference/jobs.md`.

use doudou_rt::{Result, db::Db};

#[doudou_rt::jobs]
pub trait Billing {
    /// Runs in the transaction `db`, which also marks the job as done.
    async fn close_account(&self, db: Db, user: u64) -> Result<()>;

    /// Tries five times, with about 10, 20, 40 and 80 seconds between the attempts.
    #[job(attempts = 5, backoff = "10s", timeout = "30s")]
    async fn send_invoice(&self, invoice: u64) -> Result<()>;
}

async fn in_order(db: Db) -> Result<()> {
    // Invoice 2 isn't sent until the job for invoice 1 has ended.
    BillingJobs::send_invoice(1).later(&db).key("customer 7").await?;
    BillingJobs::send_invoice(2).later(&db).key("customer 7").await?;
    Ok(())
}
