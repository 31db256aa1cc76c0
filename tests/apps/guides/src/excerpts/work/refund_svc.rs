//! Excerpts from the page on idempotency keys.

use doudou_rt::Result;

#[doudou_rt::service]
pub trait Refunds {
    #[post("/refunds")]
    #[idempotency_key(required, keep = "30d")]
    async fn refund(&self, #[query] invoice: u64) -> Result<()>;
}

async fn choose_the_key(billing: crate::billing::api::BillingClient) -> Result<()> {
    let invoice = billing.charge(7, 500).idempotency_key("order-7").await?;
    Ok(())
}
