//! The API for `tickets`, and for the owners of organisations.

use chrono::{DateTime, Utc};
use doudou_rt::{Context, Result};
use serde::{Deserialize, Serialize};
use tickets_client::auth::Me;

/// Sends mails and calls webhooks.
#[doudou_rt::service]
#[security(bearer)]
#[roles("owner")]
pub trait Notify {
    /// Stores the mails and the webhook calls for something that has happened.
    #[post("/notices")]
    #[callers("tickets")]
    #[security(none)]
    #[idempotency_key(required)]
    async fn post_notice(&self, notice: Notice) -> Result<()>;

    /// Adds a webhook. Each call has the HMAC-SHA256 of its body in `X-Desk-Signature`.
    #[post("/webhooks")]
    #[expose]
    #[status(201)]
    async fn add_webhook(
        &self,
        me: Context<Me>,
        #[garde(length(chars, max = 2000))] url: String,
        #[garde(length(chars, min = 16, max = 200))] secret: String,
    ) -> Result<u64>;

    /// Removes a webhook.
    #[delete("/webhooks/{id}")]
    #[expose]
    async fn remove_webhook(&self, me: Context<Me>, id: u64) -> Result<()>;

    /// Lists the last fifty mails and webhook calls.
    #[get("/deliveries")]
    #[expose]
    async fn list_deliveries(&self, me: Context<Me>) -> Result<Vec<Sent>>;
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sent {
    pub ticket: u32,
    pub target: String,
    /// `null` until it has been accepted.
    pub sent_at: Option<DateTime<Utc>>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Notice {
    pub org: u64,
    pub ticket: u32,
    pub what: String,
    pub subject: String,
    pub text: String,
    pub mail_to: Vec<String>,
}
