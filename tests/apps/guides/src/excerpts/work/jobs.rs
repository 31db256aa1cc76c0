//! Excerpts from the pages on jobs and cron schedules.

use std::time::Duration;

use doudou_rt::jobs::{Attempt, GiveUp, Snooze};
use doudou_rt::{Result, db::Db};

#[doudou_rt::jobs(name = "excerpts")]
trait Chores {
    async fn send_welcome(&self, user: u64) -> Result<()>;
    async fn reindex(&self, book: u64) -> Result<()>;
    async fn report(&self, customer: u64) -> Result<()>;

    #[schedule("0 3 * * *", zone = "Europe/Berlin", missed = "last")]
    async fn remove_guests(&self, db: Db) -> Result<()>;

    #[job(on_failure = "alert")]
    async fn export(&self, report: u64) -> Result<()>;

    async fn alert(&self, report: u64, attempt: Attempt) -> Result<()>;
}

#[doudou_rt::jobs(name = "excerpts")]
trait Billing {
    async fn send_invoice(&self, invoice: u64) -> Result<()>;
    async fn refund(&self, cents: u32, attempt: Attempt) -> Result<()>;
}

async fn enqueue(db: Db, id: u64) -> Result<()> {
    // Run in one minute.
    ChoresJobs::send_welcome(id).later(&db).delay(Duration::from_secs(60)).await?;

    // Skip this job if a job with the same unique key is waiting or running.
    ChoresJobs::send_welcome(id).later(&db).unique(id).await?;

    // Run the jobs of customer 7 one at a time, in order.
    BillingJobs::send_invoice(1).later(&db).key("customer 7").await?;
    BillingJobs::send_invoice(2).later(&db).key("customer 7").await?;

    // Run only once for many quick changes of a book.
    ChoresJobs::reindex(id).later(&db).debounce(id).delay(Duration::from_secs(5)).await?;
    Ok(())
}

async fn schedule(db: Db) -> Result<()> {
    ChoresJobs::remove_guests().later(&db).await?;
    ChoresJobs::report(7).schedule(&db, "customer 7", "0 9 * * MON").zone("Europe/Berlin").await?;
    ChoresJobs::report(7).unschedule(&db, "customer 7").await?;
    Ok(())
}

struct App {
    is_invalid: bool,
    is_limited: bool,
}

impl Billing for App {
    async fn send_invoice(&self, invoice: u64) -> Result<()> {
        if self.is_invalid {
            return Err(GiveUp::new("the address is invalid").into());
        }
        if self.is_limited {
            return Err(Snooze::Delay(Duration::from_secs(30)).into());
        }
        Ok(())
    }

    async fn refund(&self, cents: u32, attempt: Attempt) -> Result<()> {
        pay(cents, attempt.id()).await
    }
}

fn pay(cents: u32, key: &str) -> std::future::Ready<Result<()>> {
    std::future::ready(Ok(()))
}
