//! Excerpts from the references on jobs and cron schedules.

use std::time::Duration;

use doudou_rt::{Result, db::Db};

use crate::{dao::book, domain::Account};

#[doudou_rt::jobs(name = "excerpts")]
trait Chores {
    async fn send_welcome(&self, user: u64) -> Result<()>;
    async fn reindex(&self, book: u64) -> Result<()>;
    async fn report(&self, customer: u64) -> Result<()>;
}

async fn enqueue(db: Db, user: Account) -> Result<()> {
    let id = ChoresJobs::send_welcome(user.id).later(&db).delay(Duration::from_secs(60)).await?;
    ChoresJobs::report(7).schedule(&db, "customer 7", "0 9 * * MON").zone("Europe/Berlin").await?;
    Ok(())
}

async fn debounce(db: Db, id: u64, title: String) -> Result<()> {
    db.transaction(async |db| {
        db.patch(id, book::TITLE.set(title)).await?;
        ChoresJobs::reindex(id).later(&db).debounce(id).delay(Duration::from_secs(5)).await
    })
    .await?;
    Ok(())
}
