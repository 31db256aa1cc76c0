use doudou_rt::Result;
use doudou_rt::db::{Condition, Db, children};
use lettre::{AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};

use crate::{App, dao::article_tag, domain::User};

#[doudou_rt::jobs]
pub trait Chores {
    async fn send_welcome(&self, user_id: u64) -> Result<()>;

    #[schedule("0 3 * * *", zone = "Asia/Shanghai")]
    async fn remove_unused_tags(&self, db: Db) -> Result<()>;
}

impl Chores for App {
    async fn send_welcome(&self, user_id: u64) -> Result<()> {
        let user: User = self.db.get(user_id).await?;
        let mail =
            Message::builder().from(self.settings.mail_from.clone()).to(user.email.parse()?);
        let mail = mail.subject("Welcome to Conduit").body(format!("Hello, {}!", user.username))?;
        match &self.settings.smtp_url {
            Some(url) => {
                let relay = AsyncSmtpTransport::<Tokio1Executor>::from_url(url.expose())?;
                relay.build::<Tokio1Executor>().send(mail).await?;
            }
            None => tracing::info!("SMTP_URL is not set, so {} gets no mail", user.username),
        }
        Ok(())
    }

    async fn remove_unused_tags(&self, db: Db) -> Result<()> {
        db.delete_where(children(article_tag::TAG_ID).any(Condition::every_row()).not()).await?;
        Ok(())
    }
}
