//! A bank that sends money to another one.

use doudou_rt::db::Db;
use doudou_rt::{Error, Result};
use serde::{Deserialize, Serialize};

use crate::dao::{account, entry};
use crate::spread_dao;

doudou_rt::include_service!(pub mod api, "bank");

/// The accounts below this number get their credits in order.
pub const ORDERED: i32 = 8;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Transfer {
    pub name: String,
    pub account: i32,
    pub amount: i64,
}

#[doudou_rt::service]
#[security(bearer)]
pub trait Bank {
    /// Sends money to the same account at the other bank. With `regret`, it fails at its very end.
    #[post("/transfers")]
    #[idempotency_key]
    async fn send(&self, #[query] regret: bool, body: Transfer) -> Result<()>;

    #[post("/credits")]
    #[idempotency_key]
    async fn credit(&self, body: Transfer) -> Result<()>;
}

pub struct App {
    pub db: Db,
    pub other: api::BankClient,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl App {
    async fn book(&self, transfer: &Transfer, amount: i64) -> Result<()> {
        if self.db.is_distributed() {
            let db = self.db.tenant(transfer.account);
            db.patch(transfer.account, [spread_dao::account::BALANCE.increase(amount)]).await?;
            db.insert(spread_dao::entry::New { name: transfer.name.clone(), amount }).await?;
            return Ok(());
        }
        self.db.patch(transfer.account, [account::BALANCE.increase(amount)]).await?;
        self.db.insert(entry::New { name: transfer.name.clone(), amount }).await?;
        Ok(())
    }
}

impl Bank for App {
    async fn send(&self, regret: bool, body: Transfer) -> Result<()> {
        self.book(&body, -body.amount).await?;
        let credit = self.other.credit(body.clone()).later(&self.db);
        if body.account < ORDERED { credit.key(body.account) } else { credit }.await?;
        if regret { Err(Error::new(402, "regretted")) } else { Ok(()) }
    }

    async fn credit(&self, body: Transfer) -> Result<()> {
        self.book(&body, body.amount).await
    }
}
