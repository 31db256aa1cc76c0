//! Sends mails and calls webhooks.

use doudou_rt::{Error, Result, client::Client, db::now, http::Method};
use hmac::{Hmac, KeyInit, Mac};
use lettre::{AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor as Tokio};

use crate::{App, dao::delivery, dao::webhook, domain::Delivery};

#[doudou_rt::jobs]
pub trait Sending {
    async fn send_mail(&self, org: u64, id: u64) -> Result<()>;

    #[job(attempts = 8, timeout = "15s")]
    async fn call_webhook(&self, org: u64, id: u64, hook: u64) -> Result<()>;
}

impl Sending for App {
    async fn send_mail(&self, org: u64, id: u64) -> Result<()> {
        let db = self.db.tenant(org);
        let row: Delivery = db.get(id).await?;
        let mail = Message::builder().from(self.settings.mail_from.clone());
        let mail = mail.to(row.target.parse()?).subject(row.subject);
        let relay = AsyncSmtpTransport::<Tokio>::from_url(self.settings.smtp_url.expose())?;
        relay.build::<Tokio>().send(mail.body(row.body)?).await?;
        db.patch(id, delivery::SENT_AT.set(now())).await?;
        Ok(())
    }

    async fn call_webhook(&self, org: u64, id: u64, hook: u64) -> Result<()> {
        let db = self.db.tenant(org);
        let Some(hook) = db.find(webhook::ID.eq(hook)).await? else { return Ok(()) };
        let Delivery { body, .. } = db.get(id).await?;
        let request = Client::new(&hook.url)?.request(Method::POST);
        let request = request.header("x-desk-signature", &signature(&hook.secret, &body)?);
        let request = request.idempotency_key(&id.to_string()).bytes_body(body);
        request.media_type("application/json").send_download::<Error>().await?;
        db.patch(id, delivery::SENT_AT.set(now())).await?;
        Ok(())
    }
}

/// HMAC-SHA256, in hexadecimal.
pub fn signature(secret: &str, body: &str) -> Result<String> {
    let mac = Hmac::<sha2::Sha256>::new_from_slice(secret.as_bytes())?;
    Ok(hex::encode(mac.chain_update(body).finalize().into_bytes()))
}
