//! Helpers for the tests of jobs.

use std::time::Duration;

use doudou_db::{Db, Options, SyncMode, Tables};
use doudou_jobs::{Attempt, Count, Failure, Job, Kind, Run, Store, Worker};

pub(crate) const JOBS: Tables = Tables::new(&[]).with_jobs();
pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const HOUR: Duration = Duration::from_hours(1);

/// Opens a pool, as one more process would.
pub(crate) async fn open_with(url: &str, change: impl FnOnce(&mut Options)) -> Db {
    let mut options = Options::new(url).unwrap();
    options.sync = SyncMode::Apply;
    options.pool_size = 4;
    change(&mut options);
    Db::connect_with(options).await.unwrap()
}

/// Opens a pool, and creates the tables of jobs and the table `effects`.
pub(crate) async fn open(url: &str) -> Db {
    let db = open_with(url, |_| {}).await;
    db.sync(JOBS).await.unwrap();
    // PostgreSQL asks for the right to create tables even if this one exists.
    if !url.contains("//service:") {
        db.execute("CREATE TABLE IF NOT EXISTS effects (n bigint)", ()).await.unwrap();
    }
    db
}

/// Writes the job's number to `effects`.
pub(crate) async fn record(attempt: Attempt) -> Result<(), Failure> {
    let number: i64 = attempt.decode()?;
    Ok(attempt.db().execute("INSERT INTO effects VALUES (?)", (number,)).await.map(drop)?)
}

pub(crate) async fn effects(db: &Db) -> Vec<i64> {
    db.query("SELECT n FROM effects ORDER BY n", ()).await.unwrap()
}

pub(crate) fn job(number: i64) -> Job {
    Job::new("work", &number)
}

pub(crate) fn worker(kind: Kind) -> Worker {
    Worker::default().with(kind)
}

pub(crate) fn recorder() -> Worker {
    worker(Kind::new("work", record))
}

pub(crate) fn errors(runs: &[Run]) -> Vec<&str> {
    runs.iter().map(|run| run.error.as_deref().unwrap_or_default()).collect()
}

pub(crate) async fn counts(db: &Db) -> Vec<Count> {
    Store::of(db).counts().await.unwrap()
}

/// Waits for a condition. The limit only keeps a failing test from hanging.
pub(crate) async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(5), wait).await.expect("the condition never held");
}
