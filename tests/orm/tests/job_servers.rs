//! Workers on database servers: concurrent writers, poolers and notifications.

use doudou_db::{Db, Error};
use doudou_jobs::{Job, Kind, Running, cancel};
use doudou_test_support::needs;

use crate::jobs::workers::{Gate, store};
use crate::jobs::{HOUR, counts, effects, job, open, open_with, record, recorder, until, worker};

#[tokio::test]
async fn an_open_transaction_holds_up_no_other_job_on_a_server() {
    on_servers(run_jobs_beside_an_open_transaction).await;
}

#[tokio::test]
async fn jobs_run_behind_a_pooler() {
    needs!(Postgres);
    let server = &doudou_test_support::postgres_server::servers()[0];
    let database = server.database("jobs").await;
    let pooler = server.pooler("");
    let [direct, pooled] =
        [server.process.as_ref().unwrap(), &pooler].map(|process| format!(":{}/", process.port));
    let url = database.url.replace(&direct, &pooled);
    // It would never return on a direct connection.
    open(&url).await.listen("doudou_jobs", &|_| {}).await.unwrap();
    run_jobs_beside_an_open_transaction(&url).await;
}

async fn run_jobs_beside_an_open_transaction(url: &str) {
    let db = open(url).await;
    let other = open(url).await;
    let _running = Running::start(recorder(), other.clone()).await.unwrap();
    let slow = async |db: Db| {
        job(9).later(&db).unique("key").await?;
        store(&other, 5).await;
        until(async || counts(&other).await.is_empty()).await;
        Ok::<_, Error>(effects(&other).await)
    };
    assert_eq!(db.transaction(slow).await.unwrap(), [0, 1, 2, 3, 4]);
}

#[tokio::test]
async fn a_commit_wakes_the_workers_of_other_processes_on_postgres() {
    needs!(Postgres);
    let database = doudou_test_support::postgres_server::servers()[0].database("jobs").await;
    let db = open(&database.url).await;
    store(&db, 1).await;
    let _running = Running::start(recorder().poll(HOUR), db.clone()).await.unwrap();
    // The first poll has found this job, and no other follows.
    until(async || counts(&db).await.is_empty()).await;
    let other = open(&database.url).await;
    // The listener may still be connecting.
    until(async || job(2).later(&other).await.is_ok() && effects(&db).await.contains(&2)).await;
}

async fn on_servers(test: impl AsyncFn(&str)) {
    for server in doudou_test_support::mysql_server::servers() {
        test(&server.database("jobs").await.url).await;
    }
    for server in doudou_test_support::postgres_server::servers() {
        test(&server.database("jobs").await.url).await;
    }
}

#[tokio::test]
async fn a_locked_row_delays_only_its_job() {
    on_servers(async |url| {
        let db = open(url).await;
        let other = open(url).await;
        let gate = Gate::new();
        let id = job(8).later(&db).await.unwrap().unwrap();
        job(9).later(&db).unique("key").await.unwrap();
        let all = worker(gate.before(record).concurrency(2)).lease(HOUR);
        let _running = Running::start(all, db.clone()).await.unwrap();
        until(async || gate.arrived() == 2).await;
        let lock = async |other: Db| {
            assert!(
                cancel(&other, &id).await? && job(9).later(&other).unique("key").await?.is_none()
            );
            gate.open();
            store(&db, 5).await;
            until(async || effects(&db).await.len() == 7).await;
            Err::<(), _>(Error::Aborted)
        };
        assert!(matches!(other.transaction(lock).await, Err(Error::Aborted)));
        until(async || counts(&db).await.is_empty()).await;
        assert_eq!(effects(&db).await, [0, 1, 2, 3, 4, 8, 9]);
    })
    .await;
}

#[tokio::test]
async fn a_unique_key_blocks_no_other_and_does_not_deadlock() {
    on_servers(async |url| {
        let db = open(url).await;
        let other = open_with(url, |options| options.pool_size = 8).await;
        job(0).later(&db).unique("b").await.unwrap();
        // The open snapshot keeps the index entry of the cancelled job.
        let hold = async |held: Db| {
            counts(&held).await;
            cancel(&db, &job(0).later(&db).unique("d").await?.unwrap()).await?;
            assert!(job(0).later(&held).unique("b").await?.is_none());
            assert!(job(0).later(&held).unique("d").await?.is_some());
            job(0).later(&db).await?;
            assert!(job(0).later(&db).unique("b").await?.is_none());
            for (kind, key) in
                [("work", "a"), ("work", "c"), ("work", "e"), ("a", "b"), ("works", "d")]
            {
                cancel(&db, &Job::new(kind, &0).later(&db).unique(key).await?.unwrap()).await?;
            }
            Ok::<_, Error>(())
        };
        other.transaction(hold).await.unwrap();

        let _running = Running::start(recorder(), db.clone()).await.unwrap();
        let client = async |first: usize| {
            let mut stored = 0;
            for turn in first..first + 20 {
                let store = async |db: Db| job(1).later(&db).unique(turn % 3).await;
                stored += i64::from(other.transaction(store).await.unwrap().is_some());
            }
            stored
        };
        let stored: i64 = futures_util::future::join_all((0..8).map(client)).await.iter().sum();
        until(async || counts(&db).await.is_empty()).await;
        assert_eq!(effects(&db).await.iter().sum::<i64>(), stored);
    })
    .await;
}

#[tokio::test]
async fn a_full_pool_does_not_stop_the_worker() {
    on_servers(async |url| {
        let other = open(url).await;
        let db = open_with(url, |options| options.pool_size = 1).await;
        let _running =
            Running::start(worker(Kind::new("work", async |_| Ok(()))), db.clone()).await.unwrap();
        let _request = db.connection().await.unwrap();
        store(&other, 3).await;
        until(async || counts(&other).await.is_empty()).await;
    })
    .await;
}

#[tokio::test]
async fn a_debounced_job_waits_for_the_transaction_that_relies_on_it() {
    on_servers(async |url| {
        let db = open(url).await;
        let other = open(url).await;
        let jobs = doudou_jobs::TestWorker::new(recorder(), &db).await;
        let change = async |held: Db| {
            // The snapshot is older than the job.
            counts(&held).await;
            job(1).later(&db).debounce(7).await?;
            assert_eq!(job(2).later(&held).debounce(7).await?, None);
            job(3).later(&db).debounce(8).await?;
            jobs.run_due().await;
            Ok::<_, Error>(effects(&db).await)
        };
        assert_eq!(other.transaction(change).await.unwrap(), [3]);
        jobs.advance(HOUR).await;
        assert_eq!(effects(&db).await, [1, 3]);
    })
    .await;
}
