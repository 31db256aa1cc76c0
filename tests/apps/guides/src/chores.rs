use doudou_rt::db::Db;
use doudou_rt::{Result, Service};

use crate::dao::account;

doudou_rt::include_service!(pub mod api, "chores");

#[doudou_rt::service]
pub trait Guests {
    /// Creates an account that can't log in, and lasts until the night.
    async fn post_guest(&self, name: String) -> Result<u64>;
}

#[doudou_rt::jobs]
pub trait Chores {
    async fn send_welcome(&self, account_id: u64) -> Result<()>;

    #[schedule("0 3 * * *", zone = "Europe/Berlin")]
    async fn remove_guests(&self, db: Db) -> Result<()>;
}

pub struct App {
    pub db: Db,
}

impl Guests for App {
    async fn post_guest(&self, name: String) -> Result<u64> {
        let sign_up = async |db: Db| {
            let account = db.insert(account::New { name, password_hash: String::new() }).await?;
            ChoresJobs::send_welcome(account.id).later(&db).await?;
            Ok(account.id)
        };
        self.db.transaction(sign_up).await
    }
}

impl Chores for App {
    async fn send_welcome(&self, account_id: u64) -> Result<()> {
        // The account may have been deleted meanwhile.
        let Some(account) = self.db.find(account::ID.eq(account_id)).await? else { return Ok(()) };
        println!("Welcome, {}!", account.name); // Send a mail here.
        Ok(())
    }

    async fn remove_guests(&self, db: Db) -> Result<()> {
        db.delete_where(account::PASSWORD_HASH.eq("")).await?;
        Ok(())
    }
}

pub fn server(db: Db) -> impl Service {
    api::GuestsServer::new(App { db })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use chrono::{DateTime, Utc};
    use doudou_rt::jobs::TestWorker;

    use super::*;

    #[tokio::test]
    async fn a_guest_is_welcomed_and_the_night_cleans_up() -> Result<()> {
        let db = Db::test(crate::dao::TABLES).await;
        let noon: DateTime<Utc> = "2027-05-01T12:00:00Z".parse()?;
        let worker = ChoresWorker::new(App { db: db.clone() });
        let jobs = TestWorker::starting_at(worker, &db, noon).await;

        App { db: db.clone() }.post_guest("ada".into()).await?;
        let runs = jobs.run_due().await;
        assert!(runs[0].kind.ends_with(".send_welcome") && runs[0].error.is_none());

        let runs = jobs.advance(Duration::from_hours(48)).await;
        assert_eq!((runs.len(), db.count(account::all()).await?), (2, 0));
        Ok(())
    }
}
