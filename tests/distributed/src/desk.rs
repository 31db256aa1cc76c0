//! A service whose methods write a row, and then do what a test has asked for.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};

use doudou_rt::db::Db;
use doudou_rt::{Context, Download, Error, Result, Schema, Upload};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use crate::dao::entry;

doudou_rt::include_service!(pub mod api, "desk");

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Order {
    pub name: String,
    #[serde(default, skip_serializing_if = "HashMap::is_empty")]
    pub items: HashMap<String, u128>,
}

#[derive(Debug, PartialEq, Schema)]
pub struct Filed {
    #[header]
    pub location: String,
    #[body(bytes)]
    pub receipt: Vec<u8>,
}

#[derive(Debug, Schema)]
pub enum Moved {
    #[status(303)]
    SeeOther {
        #[header]
        location: String,
    },
}

#[doudou_rt::service]
#[security(none)]
pub trait Desk {
    /// Returns the id of the new row.
    #[post("/orders")]
    #[status(201)]
    #[security(none | bearer | api_key(query = "key"))]
    #[idempotency_key]
    async fn order(&self, context: Context<Option<String>>, body: Order) -> Result<i64>;

    /// Returns `size` bytes.
    #[put("/files/{keyed}")]
    #[idempotency_key(required, keep = "1h")]
    async fn file(
        &self,
        keyed: String,
        #[query] size: u32,
        #[header] tenant: Option<String>,
        #[cookie] theme: Option<String>,
        #[form] note: String,
    ) -> Result<Filed>;

    #[post("/plain")]
    async fn plain(&self, #[body(bytes)] data: Vec<u8>) -> Result<Moved>;

    #[post("/uploads")]
    async fn upload(&self, file: Upload) -> Result<()>;

    #[get("/report")]
    async fn report(&self) -> Result<Download>;
}

/// The behaviour of one call after its write.
#[derive(Debug, Clone, Copy)]
pub enum Step {
    Fail(u16),
    /// Notifies `App::entered`, and waits for `App::proceed`.
    Wait,
    /// Writes further rows, in transactions of its own of which one fails.
    Nest,
    /// Loses the transaction, by cancelling a statement.
    Break,
}

pub struct App {
    pub db: Db,
    pub steps: Mutex<VecDeque<Step>>,
    pub calls: AtomicU32,
    pub entered: Notify,
    pub proceed: Notify,
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl App {
    pub fn new(db: Db) -> Self {
        let (steps, calls, entered, proceed) = Default::default();
        Self { db, steps, calls, entered, proceed }
    }

    async fn write(&self, name: &str) -> Result<i64> {
        let new = |name: &str| entry::New { name: name.to_owned(), amount: 0 };
        self.calls.fetch_add(1, Ordering::Relaxed);
        let id = self.db.insert(new(name)).await?.id;
        let step = self.steps.lock().unwrap_or_else(PoisonError::into_inner).pop_front();
        match step {
            None => {}
            Some(Step::Fail(status)) => return Err(Error::new(status, format!("row {id}"))),
            Some(Step::Wait) => {
                self.entered.notify_one();
                self.proceed.notified().await;
            }
            Some(Step::Nest) => {
                self.db.transaction(async |db| db.insert(new("kept")).await).await?;
                let undone = self.db.transaction(async |db| {
                    db.insert(new("undone")).await?;
                    self.db.ping().await
                });
                assert!(matches!(undone.await, Err(doudou_rt::db::Error::Outside)));
                self.db.connection().await?.insert(new("pinned")).await?;
            }
            Some(Step::Break) => {
                let endless = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) \
                               SELECT count(*) FROM n a, n b, n c";
                let query = self.db.query::<i64>(endless, ());
                let _ = tokio::time::timeout(std::time::Duration::from_millis(20), query).await;
                self.db.insert(new("after")).await?;
            }
        }
        Ok(id)
    }
}

impl Desk for App {
    async fn order(&self, _: Context<Option<String>>, body: Order) -> Result<i64> {
        self.write(&body.name).await
    }

    async fn file(
        &self,
        name: String,
        size: u32,
        _: Option<String>,
        _: Option<String>,
        _: String,
    ) -> Result<Filed> {
        let location = format!("/rows/{}", self.write(&name).await?);
        Ok(Filed { location, receipt: (0..size).map(|at| (at * 85) as u8).collect() })
    }

    async fn plain(&self, _: Vec<u8>) -> Result<Moved> {
        Ok(Moved::SeeOther { location: format!("/rows/{}", self.write("plain").await?) })
    }

    async fn upload(&self, _: Upload) -> Result<()> {
        self.write("upload").await.map(drop)
    }

    async fn report(&self) -> Result<Download> {
        Err(Error::not_found("no report"))
    }
}
