//! A service that reads from replicas, and one without a database that only calls it.

use doudou_rt::Result;
use doudou_rt::db::{Backend, Db};
use doudou_rt::jobs::{Job, Kind};
use serde::{Deserialize, Serialize};

use crate::dao::{account, entry};
use crate::domain::Account;

doudou_rt::include_service!(pub mod api, "ledger");

/// A way to write.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Way {
    Patch,
    RawSql,
    /// A transaction, before whose commit another task of the request reads from a replica.
    Transaction,
    /// A task that doesn't know its request.
    Task,
    /// A transaction that also stores the job `audit`.
    Audited,
}

#[doudou_rt::service]
pub trait Ledger {
    /// Sets a balance, and returns what the request then reads.
    #[put("/balances/{id}/{balance}/{way}")]
    async fn set(&self, id: i32, balance: i64, way: Way) -> Result<i64>;

    #[post("/balances/{id}/{balance}")]
    #[idempotency_key]
    async fn set_once(&self, id: i32, balance: i64) -> Result<i64>;

    #[get("/balances/{id}")]
    async fn balance(&self, id: i32) -> Result<i64>;

    /// Returns the port of the server that serves a read.
    async fn get_port(&self) -> Result<i64>;
}

pub fn port_query(db: &Db) -> &'static str {
    if db.backend() == Backend::MySql { "SELECT @@port" } else { "SELECT inet_server_port()" }
}

/// Returns the job that stores the balance that it reads as an entry.
pub fn audit() -> Kind {
    Kind::new("audit", async |attempt: doudou_rt::jobs::Attempt| {
        let db = attempt.db();
        let Account { id, balance } = db.replica().get(attempt.decode()?).await?;
        db.insert(entry::New { name: id.to_string(), amount: balance }).await?;
        Ok(())
    })
}

pub struct App {
    pub db: Db,
    /// The service that gets the calls instead of `db`.
    pub upstream: Option<api::LedgerClient>,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl Ledger for App {
    async fn set(&self, id: i32, balance: i64, way: Way) -> Result<i64> {
        let patch = async move |db: Db| db.patch(id, [account::BALANCE.set(balance)]).await;
        match (&self.upstream, way) {
            (Some(upstream), _) => _ = upstream.set(id, balance, way).await?,
            (_, Way::Patch) => _ = patch(self.db.clone()).await?,
            (_, Way::RawSql) => {
                self.db
                    .execute("UPDATE account SET balance = ? WHERE id = ?", (balance, id))
                    .await?;
            }
            (_, Way::Task) => {
                let db = self.db.clone();
                tokio::spawn(async move { patch(db).await }).await??;
            }
            (_, Way::Transaction) => {
                let replica = self.db.replica();
                let work = async move |db| {
                    patch(db).await?;
                    doudou_rt::spawn(async move { replica.get::<Account>(id).await }).await??;
                    Result::<()>::Ok(())
                };
                self.db.transaction(work).await?;
            }
            (_, Way::Audited) => {
                let work = async move |db: Db| {
                    Job::new("audit", &id).later(&db).await?;
                    patch(db).await
                };
                self.db.transaction(work).await?;
            }
        }
        self.balance(id).await
    }

    async fn set_once(&self, id: i32, balance: i64) -> Result<i64> {
        self.set(id, balance, Way::Patch).await
    }

    async fn balance(&self, id: i32) -> Result<i64> {
        Ok(match &self.upstream {
            Some(upstream) => upstream.balance(id).await?,
            None => self.db.replica().get::<Account>(id).await?.balance,
        })
    }

    async fn get_port(&self) -> Result<i64> {
        Ok(self.db.replica().query(port_query(&self.db), ()).await?[0])
    }
}
