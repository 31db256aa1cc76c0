//! The implementation of the service and its jobs, and its callers.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use chrono::{DateTime, Utc};
use doudou_rt::jobs::{Attempt, GiveUp, Worker};
use doudou_rt::{Jwt, Result, client::outbox, db::Db, idempotency::CallerId};

use crate::api::ShopClient;
use crate::dao::{self, book};
use crate::domain::Book;
use crate::svc::{Chores, Parcel, Shop};

const SECRET: &str = "only-for-this-fixture-0123456789-abcdefgh";
pub const CENTURY: Duration = Duration::from_secs(36_500 * 86_400);

#[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct Claims {
    user: u64,
    name: String,
    iat: u64,
}

impl CallerId for Claims {
    fn caller_id(&self) -> String {
        self.user.to_string()
    }
}

pub fn claims() -> Claims {
    Claims { user: 7, name: "李雷".into(), iat: 1_582_934_400 }
}

/// The issuer and the audience are the defaults.
pub fn tokens() -> Result<Jwt<Claims>> {
    Ok(Jwt::from_values([("JWT_SECRET", SECRET), ("JWT_LIFETIME", "876000h")])?)
}

#[derive(Clone)]
pub struct App {
    db: Db,
    /// Whether it writes the set. Its ticks fail then, and its answers say so.
    pub(crate) is_writer: bool,
    /// A line for each step, call and job that has run.
    runs: Arc<Mutex<Vec<String>>>,
}

impl App {
    /// Starts a version that has the tables of 2.0.0.
    pub async fn start(db: &Db, version: &str) -> Result<Self> {
        let app = Self { db: db.clone(), is_writer: false, runs: Arc::default() };
        db.release(dao::TABLES, "shop", version)
            .once("a cent more", async |db| {
                db.update_where(book::ID.eq(1), [book::CENTS.increase(1)]).await?;
                Ok(())
            })
            .once_per_batch("ten cents more", book::ID.eq(1), async |db, books| {
                db.patch(books[0].id, [book::CENTS.increase(10)]).await?;
                Ok(())
            })
            .await?;
        Ok(app)
    }

    /// Returns the runs since the last call, sorted.
    pub fn take_runs(&self) -> Vec<String> {
        let mut runs = std::mem::take(&mut *self.runs.lock().unwrap());
        runs.sort();
        runs
    }

    fn log(&self, run: String) -> Result<()> {
        self.runs.lock().unwrap().push(run);
        Ok(())
    }
}

impl AsRef<Db> for App {
    fn as_ref(&self) -> &Db {
        &self.db
    }
}

impl Shop for App {
    async fn pay(&self, order: u32, cents: u32, _: String, _: Parcel) -> Result<String> {
        self.log(format!("pay {order}"))?;
        let phase = if self.is_writer { "write" } else { "check" };
        Ok(format!("{cents} ¢ for order {order}, paid during `{phase}`"))
    }

    async fn ship(
        &self,
        depot: String,
        via: Vec<String>,
        till: String,
        parcel: Parcel,
    ) -> Result<()> {
        self.log(format!("ship {depot} {via:?} {till} {parcel:?}"))
    }
}

impl Chores for App {
    async fn pack(&self, order_id: u64, parcel: Parcel) -> Result<()> {
        self.log(format!("pack {order_id} {parcel:?}"))
    }

    async fn restock(&self, db: Db, book_id: u64) -> Result<()> {
        self.log(format!("restock {}", db.get::<Book>(book_id).await?.title))
    }

    async fn remind(&self, text: String) -> Result<()> {
        self.log(format!("remind {text}"))
    }

    async fn mail(&self, to: String) -> Result<()> {
        self.log(format!("mail {to}"))?;
        Err(GiveUp::new("the address is invalid").into())
    }

    async fn leap_day(&self, attempt: Attempt) -> Result<()> {
        if self.is_writer {
            Err(std::io::Error::other("not today"))?;
        }
        let tick = DateTime::<Utc>::from(attempt.tick().unwrap());
        self.log(format!("tick {} attempt {}", tick.format("%F"), attempt.number()))
    }
}

pub fn at(time: &str) -> SystemTime {
    time.parse::<DateTime<Utc>>().unwrap().into()
}

/// Returns a client that can store its calls, and the worker that delivers them to `url`.
pub fn calls(url: &str, token: &str) -> Result<(ShopClient, Worker)> {
    Ok(outbox("shop.depot", ShopClient::new(url)?.with_bearer(token)))
}

/// Pays for order 1 under an idempotency key. It uses no generated client, whose bytes may change.
pub async fn pay(url: &str, token: &str, cents: u32) -> Result<reqwest::Response> {
    let client = reqwest::Client::builder().no_proxy().build()?;
    let request = client
        .post(format!("{url}/orders/1/payments?cents={cents}"))
        .bearer_auth(token)
        .header("idempotency-key", "\"a3f9\"")
        .header("x-till", "4")
        .header("content-type", "application/json")
        .body(r#"{"to": "Ada", "items": [2, 1]}"#);
    Ok(request.send().await?)
}
