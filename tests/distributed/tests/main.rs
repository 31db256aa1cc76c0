//! Services that depend on each other and on database clusters: idempotency keys, outbox calls,
//! topics, overload, read replicas, failover and Citus.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

/// Defines tests that each run on an empty database of every kind.
macro_rules! on_each {
    ($($name:ident),* $(,)?) => {
        on_each!(@ sqlite, ["sqlite::memory:"], $($name)*);
        on_each!(@ mysql, doudou_test_support::mysql_server::servers().map(|server| &server.url), $($name)*);
        on_each!(@ postgres, doudou_test_support::production::servers().iter().map(|server| &server.url), $($name)*);
    };
    (@ $module:ident, $urls:expr, $($name:ident)*) => {
        mod $module {$(
            #[tokio::test]
            async fn $name() {
                for url in $urls {
                    let db = doudou_rt::db::Db::test_on(url, doudou_distributed_tests::dao::TABLES).await;
                    super::$name(db).await;
                }
            }
        )*}
    };
}

mod callers;
mod citus;
mod clusters;
mod keys;
mod overload;
mod proof;
mod proxy;
mod replicas;
mod retries;
mod stored;
mod topics;
mod trips;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use doudou_distributed_tests::Tokens;
use doudou_distributed_tests::dao::entry;
use doudou_distributed_tests::desk::api::{DeskClient, DeskServer};
use doudou_distributed_tests::desk::{App, Order, Step};
use doudou_rt::db::Db;
use doudou_rt::testing;

/// The service `Desk` on a database.
#[derive(Clone)]
struct Desk {
    app: Arc<App>,
    server: DeskServer<App, Tokens>,
    client: DeskClient,
}

impl Desk {
    fn new(db: &Db) -> Self {
        let app = Arc::new(App::new(db.clone()));
        let server = DeskServer::from((Arc::clone(&app), Arc::new(Tokens)));
        Self { app, client: testing::client(server.clone()).into(), server }
    }

    /// Sets the behaviour of the next calls.
    fn then(&self, steps: &[Step]) {
        self.app.steps.lock().unwrap().extend(steps);
    }

    fn calls(&self) -> u32 {
        self.app.calls.load(Ordering::Relaxed)
    }

    /// Returns the names of the committed rows.
    async fn rows(&self) -> Vec<String> {
        self.app.db.list(entry::all().sort(entry::ID.asc()).select(entry::NAME)).await.unwrap()
    }
}

/// Waits for a condition. The limit only keeps a broken run from hanging.
async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let start = Instant::now();
    while !holds().await {
        assert!(start.elapsed() < Duration::from_mins(10), "still waiting for {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

fn order(name: &str) -> Order {
    Order { name: name.to_owned(), ..Order::default() }
}
