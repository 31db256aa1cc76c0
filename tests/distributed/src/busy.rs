//! A service that takes the steps which a request names, for the tests and the benchmark of overload.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use doudou_rt::client::Client;
use doudou_rt::db::Db;
use doudou_rt::registry::StaticList;
use doudou_rt::{Error, Result, overload};
use futures_util::{StreamExt as _, stream};
use tokio::time::sleep;

use crate::dao::{account, entry};

doudou_rt::include_service!(pub mod api, "busy");

/// The time for which the step `hold` keeps its transaction open.
pub const HOLD_TIME: Duration = Duration::from_millis(20);

#[doudou_rt::service]
pub trait Busy {
    /// `steps` are separated by dots. Each new row has the `name`.
    #[post("/run/{steps}/{name}")]
    async fn run(&self, steps: String, name: String) -> Result<()>;

    /// The same as an idempotent method.
    #[put("/run/{steps}/{name}")]
    async fn put(&self, steps: String, name: String) -> Result<()>;

    #[get("/count")]
    async fn count(&self) -> Result<u64>;
}

#[derive(Clone)]
pub struct App {
    pub db: Db,
    pub next: Option<api::BusyClient>,
    /// The number of calls of `run` that have begun.
    pub calls: Arc<AtomicU32>,
    /// The connections that the step `block` has taken.
    pub blocked: Arc<Mutex<Vec<Db>>>,
}

impl App {
    pub fn new(db: Db, next: Option<api::BusyClient>) -> Self {
        Self { db, next, calls: Arc::default(), blocked: Arc::default() }
    }
}

/// Returns a client of the nodes whose URLs are separated by commas.
pub fn client(urls: &str) -> api::BusyClient {
    let nodes = StaticList::new(urls.split(',')).expect("the URLs are valid");
    Client::builder("Busy").discover(nodes).build().expect("it has a provider").into()
}

/// Keeps the thread busy for 40 ms.
pub fn spin() {
    let start = Instant::now();
    while start.elapsed() < Duration::from_millis(40) {}
}

impl Busy for App {
    async fn run(&self, steps: String, name: String) -> Result<()> {
        self.calls.fetch_add(1, Ordering::Relaxed);
        let mut db = self.db.clone();
        let row = || entry::New { name: name.clone(), amount: 0 };
        for step in steps.split('.') {
            match step {
                "read" => _ = db.count(account::all()).await?,
                "ignore" => _ = db.count(account::all()).await,
                "write" => _ = db.insert(row()).await?,
                "raw" => {
                    db.execute("INSERT INTO entry (name, amount) VALUES (?, 0)", (&*name,)).await?;
                }
                "both" => _ = tokio::try_join!(db.insert(row()), db.insert(row()))?,
                "hold" => {
                    let work = async |db: Db| {
                        sleep(HOLD_TIME).await;
                        db.insert(row()).await
                    };
                    db.transaction(work).await?;
                }
                "block" => {
                    let connection = db.connection().await?;
                    self.blocked.lock().expect("no step panics").push(connection);
                }
                "tenant" => db = Db::clone(&db.tenant(1)),
                "mail" => tokio::task::yield_now().await,
                "abandon" => {
                    let _only = db.connection().await?;
                    tokio::select! {
                        biased;
                        _ = db.ping() => {}
                        () = async {} => {}
                    }
                }
                "sqlx" => drop(db.sqlx::<doudou_rt::db::sqlx::SqliteConnection>().await?),
                "spawn" => drop(doudou_rt::spawn(async {})),
                "complete" => overload::run_to_completion(),
                // Only its own waker reaches this write.
                "nested" => _ = stream::iter([db.insert(row())]).buffered(1).next().await,
                "hang" => std::future::pending().await,
                "spin" => spin(),
                "compute" => overload::compute(spin).await,
                "forward" => match &self.next {
                    Some(next) => next.put("forward".to_owned(), name.clone()).await?,
                    None => _ = db.insert(row()).await?,
                },
                "relay" => match &self.next {
                    Some(next) => next.run("relay".to_owned(), name.clone()).await?,
                    None => _ = db.insert(row()).await?,
                },
                _ => return Err(Error::bad_request("no such step")),
            }
        }
        Ok(())
    }

    async fn put(&self, steps: String, name: String) -> Result<()> {
        self.run(steps, name).await
    }

    async fn count(&self) -> Result<u64> {
        Ok(self.db.count(account::all()).await?)
    }
}
