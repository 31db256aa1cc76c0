//! A service whose rows are registers, for the test of linearizability.

use std::fs::File;
use std::io::Write as _;
use std::time::Duration;

use doudou_rt::Result;
use doudou_rt::db::Db;

use crate::dao::account;
use crate::domain::Account;

doudou_rt::include_service!(pub mod api, "board");

#[doudou_rt::service]
pub trait Board {
    #[get("/rows/{row}")]
    async fn read(&self, row: i32) -> Result<i64>;

    #[put("/rows/{row}/{value}")]
    async fn set(&self, row: i32, value: i64) -> Result<()>;

    /// Mails the value, and then sets it.
    #[post("/rows/{row}/{value}")]
    async fn announce(&self, row: i32, value: i64) -> Result<()>;
}

pub struct App {
    pub db: Db,
    /// Gets a line for each mail. The server can't notice this effect.
    pub mails: File,
}

impl Board for App {
    async fn read(&self, row: i32) -> Result<i64> {
        Ok(self.db.get::<Account>(row).await?.balance)
    }

    async fn set(&self, row: i32, value: i64) -> Result<()> {
        let work = async |db: Db| {
            // This limits the capacity, whatever the machine.
            tokio::time::sleep(Duration::from_millis(100)).await;
            db.update_where(account::ID.eq(row), account::BALANCE.set(value)).await
        };
        self.db.transaction(work).await?;
        Ok(())
    }

    async fn announce(&self, row: i32, value: i64) -> Result<()> {
        (&self.mails).write_all(format!("{value}\n").as_bytes())?;
        self.set(row, value).await
    }
}
