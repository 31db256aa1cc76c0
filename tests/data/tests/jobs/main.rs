//! The engine of jobs, with one test body for all databases.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

/// Defines tests that take the URL of an empty database, and run on each kind.
macro_rules! on_each {
    ($($name:ident),* $(,)?) => {
        mod sqlite {$(
            #[tokio::test]
            async fn $name() {
                let folder = tempfile::tempdir().unwrap();
                super::$name(&format!("sqlite://{}/a.db?mode=rwc", folder.path().display())).await;
            }
        )*}
        mod mysql {$(
            #[tokio::test]
            async fn $name() {
                for server in crate::server::servers() {
                    super::$name(&server.database("jobs").await.url).await;
                }
            }
        )*}
        mod postgres {$(
            #[tokio::test]
            async fn $name() {
                for server in crate::production::servers() {
                    let database = server.database("jobs").await;
                    let url = crate::production::url_for(&database.url, stringify!($name));
                    if url != database.url {
                        // The test's role can't create the tables.
                        crate::open(&database.url).await;
                    }
                    super::$name(&url).await;
                }
            }
        )*}
    };
}

mod attempts;
mod keys;
mod operating;
#[path = "../../../tests/ddl/postgres_server.rs"]
mod postgres_server;
#[allow(dead_code, reason = "the data tests use the rest")]
#[path = "../data/production.rs"]
mod production;
mod schedules;
#[path = "../../../tests/ddl/server.rs"]
mod server;
#[allow(dead_code, reason = "other test programs use the rest")]
#[path = "../../../src/skip.rs"]
mod skip;
mod storing;
mod trouble;
mod workers;

use std::time::Duration;

use doudou_db::{Db, Options, SyncMode, Tables};
use doudou_jobs::{Attempt, Count, Failure, Job, Kind, Run, Store, Worker};

const JOBS: Tables = Tables::new(&[]).with_jobs();
const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_hours(1);

/// Opens a pool, as one more process would.
async fn open_with(url: &str, change: impl FnOnce(&mut Options)) -> Db {
    let mut options = Options::new(url).unwrap();
    (options.sync, options.pool_size) = (SyncMode::Apply, 4);
    change(&mut options);
    Db::connect_with(options).await.unwrap()
}

/// Opens a pool, and creates the tables of jobs and the table `effects`.
async fn open(url: &str) -> Db {
    let db = open_with(url, |_| {}).await;
    db.sync(JOBS).await.unwrap();
    // PostgreSQL asks for the right to create tables even if this one exists.
    if !url.contains("//service:") {
        db.execute("CREATE TABLE IF NOT EXISTS effects (n bigint)", ()).await.unwrap();
    }
    db
}

/// Writes the job's number to `effects`.
async fn record(attempt: Attempt) -> Result<(), Failure> {
    let number: i64 = attempt.decode()?;
    Ok(attempt.db().execute("INSERT INTO effects VALUES (?)", (number,)).await.map(drop)?)
}

async fn effects(db: &Db) -> Vec<i64> {
    db.query("SELECT n FROM effects ORDER BY n", ()).await.unwrap()
}

fn job(number: i64) -> Job {
    Job::new("work", &number)
}

fn worker(kind: Kind) -> Worker {
    Worker::default().with(kind)
}

fn recorder() -> Worker {
    worker(Kind::new("work", record))
}

fn errors(runs: &[Run]) -> Vec<&str> {
    runs.iter().map(|run| run.error.as_deref().unwrap_or_default()).collect()
}

async fn counts(db: &Db) -> Vec<Count> {
    Store::of(db).counts().await.unwrap()
}

/// Waits for a condition. The limit only keeps a failing test from hanging.
async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(2), wait).await.expect("the condition never held");
}
