use base64::prelude::*;
use doudou_rt::{Error, Result, client::Client, db::Db, http::Method, jobs::Attempt};
use hmac::{Hmac, KeyInit, Mac};

#[doudou_rt::jobs]
pub trait Webhooks {
    #[job(timeout = "15s", concurrency = 100)]
    async fn deliver(&self, customer: u64, event: String, attempt: Attempt) -> Result<()>;
}

/// Stores an event. Pass the transaction of the change that it reports.
pub async fn publish(db: &Db, customer: u64, event: &impl serde::Serialize) -> Result<()> {
    WebhooksJobs::deliver(customer, serde_json::to_string(event)?).later(db).key(customer).await?;
    Ok(())
}

/// The endpoint and the secret of each customer.
pub struct Customers(pub std::collections::HashMap<u64, (Client, Vec<u8>)>);

impl Webhooks for Customers {
    async fn deliver(&self, customer: u64, event: String, attempt: Attempt) -> Result<()> {
        let (endpoint, secret) = self.0.get(&customer).ok_or("the customer has no endpoint")?;
        let time = std::time::UNIX_EPOCH.elapsed()?.as_secs();
        let mut mac = Hmac::<sha2::Sha256>::new_from_slice(secret)?;
        mac.update(format!("{}.{time}.{event}", attempt.id()).as_bytes());
        let signature = BASE64_STANDARD.encode(mac.finalize().into_bytes());
        let request = endpoint
            .request(Method::POST)
            .header("webhook-id", attempt.id())
            .header("webhook-timestamp", &time)
            .header("webhook-signature", &format!("v1,{signature}"))
            .bytes_body(event)
            .media_type("application/json");
        // Only the status counts, so the customer's body is never read.
        Ok(request.send_download::<Error>().await.map(drop)?)
    }
}
