//! Keeps the webhooks, and turns notices into deliveries.

use doudou_rt::{
    Context, Error, Result, Settings,
    client::{Client, reqwest::Url},
    config::Secret,
    db::Db,
};
use tickets_client::auth::Me;

use crate::dao::{delivery, webhook};
use crate::domain::Webhook;
use crate::sending::SendingJobs;
use crate::svc::{Notice, Notify, Sent};

#[derive(Clone, Settings)]
pub struct Options {
    /// The mail relay, such as `smtps://user:password@mail.example.com`.
    pub smtp_url: Secret,
    /// The sender of mails.
    #[default("desk@example.com")]
    pub mail_from: lettre::message::Mailbox,
    /// The origins that webhooks may have, such as `https://hooks.example.com`.
    pub webhook_origins: Vec<String>,
}

#[derive(Clone)]
pub struct App {
    pub db: Db,
    pub settings: Options,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl Notify for App {
    // With `#[idempotency_key]`, the whole method is a transaction.
    async fn post_notice(&self, notice: Notice) -> Result<()> {
        let Notice { org, ticket, what, subject, text, mail_to } = notice;
        let db = self.db.tenant(org);
        let store = |target, body| {
            db.insert(delivery::New {
                ticket,
                target,
                subject: format!("[#{ticket}] {subject}"),
                body,
            })
        };
        for address in mail_to {
            SendingJobs::send_mail(org, store(address, text.clone()).await?.id).later(&db).await?;
        }
        let event = serde_json::json!({ "ticket": ticket, "what": what, "subject": subject });
        for hook in db.list(webhook::all()).await? {
            let id = store(hook.url, event.to_string()).await?.id;
            SendingJobs::call_webhook(org, id, hook.id).later(&db).key(hook.id).await?;
        }
        Ok(())
    }

    async fn add_webhook(&self, me: Context<Me>, url: String, secret: String) -> Result<u64> {
        let origin = Url::parse(&url).map(|url| url.origin().ascii_serialization());
        if !origin.is_ok_and(|origin| self.settings.webhook_origins.contains(&origin)) {
            return Err(Error::unprocessable("webhooks to this origin are not allowed"));
        }
        Client::new(&url).map_err(Error::unprocessable)?;
        Ok(self.db.tenant(me.principal().org).insert(webhook::New { url, secret }).await?.id)
    }

    async fn remove_webhook(&self, me: Context<Me>, id: u64) -> Result<()> {
        Ok(self.db.tenant(me.principal().org).delete::<Webhook>(id).await?)
    }

    async fn list_deliveries(&self, me: Context<Me>) -> Result<Vec<Sent>> {
        let newest = delivery::all().sort(delivery::ID.desc()).limit(50);
        let rows = self.db.tenant(me.principal().org).list(newest).await?.into_iter();
        Ok(rows
            .map(|row| Sent { ticket: row.ticket, target: row.target, sent_at: row.sent_at })
            .collect())
    }
}
