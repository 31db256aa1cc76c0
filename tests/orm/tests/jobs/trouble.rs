//! The trouble of one job delays no other.

use std::sync::{Arc, Mutex};

use doudou_db::Backend;
use doudou_jobs::{Failure, Job, Kind, Running, State, Store, TestWorker, Worker, store_all};

use crate::jobs::workers::{Gate, store};
use crate::jobs::{
    HOUR, SECOND, counts, effects, job, open, open_with, record, recorder, until, worker,
};

on_each_url!(
    an_unwritable_row_delays_only_its_job,
    a_takeover_goes_before_the_backlog,
    jobs_that_lost_two_workers_run_one_at_a_time,
    methods_take_turns_for_connections,
);

async fn an_unwritable_row_delays_only_its_job(url: &str) {
    let db = open(url).await;
    // Job 0 can't be claimed, job 1 can't be completed, and job 2 can't get its turn.
    let refused = "payload = '0' AND attempts > 0 OR payload = '1' AND format = 15 \
                   OR payload = '2' AND format = 1";
    let sql = match db.backend() {
        Backend::Sqlite => format!(
            "CREATE TRIGGER refuse AFTER UPDATE ON doudou_jobs \
             BEGIN SELECT RAISE(ABORT, 'no') FROM doudou_jobs WHERE {refused}; END"
        ),
        Backend::Postgres => {
            format!("ALTER TABLE doudou_jobs ADD CHECK (1 / (NOT ({refused}))::int = 1)")
        }
        _ => format!("ALTER TABLE doudou_jobs ADD CHECK (NOT ({refused}))"),
    };
    db.execute(&sql, ()).await.unwrap();
    store_all((0..9).map(|number| job(number).later(&db).key(number))).await.unwrap();
    let all = worker(Kind::new("work", record).keep(HOUR).concurrency(2));
    let _running = Running::start(all, db.clone()).await.unwrap();
    until(async || counts(&db).await[0].done == 6 && effects(&db).await.len() == 7).await;
    assert_eq!(effects(&db).await, [1, 3, 4, 5, 6, 7, 8]);
}

async fn a_takeover_goes_before_the_backlog(url: &str) {
    let db = open(url).await;
    store(&db, 3).await;
    let id = job(9).later(&db).await.unwrap().unwrap();
    db.execute("UPDATE doudou_jobs SET lease = 1, attempts = 1 WHERE id = ?", (&id,))
        .await
        .unwrap();
    let fail = Kind::new("work", async |_| Err(Failure::retry("😀"))).attempts(2);
    assert_eq!(TestWorker::new(worker(fail), &db).await.run_due().await[0].id, id);
    // The lost attempt doesn't count, and any encoding can store the error.
    assert_eq!(Store::of(&db).list(State::Waiting, None, 9).await.unwrap().len(), 4);
    assert!(
        db.query::<String>("SELECT errors FROM doudou_jobs", ()).await.unwrap().concat().is_ascii()
    );
}

async fn jobs_that_lost_two_workers_run_one_at_a_time(url: &str) {
    let db = open(url).await;
    store(&db, 3).await;
    for together in [3, 3, 1] {
        let gate = Gate::new();
        let running =
            Running::start(worker(gate.before(record)).lease(HOUR), db.clone()).await.unwrap();
        until(async || gate.arrived() >= together).await;
        assert_eq!(counts(&db).await[0].running, together as u64);
        drop(running);
        db.execute("UPDATE doudou_jobs SET due_at = 1", ()).await.unwrap();
    }
    let _running = Running::start(recorder(), db.clone()).await.unwrap();
    until(async || effects(&db).await == [0, 1, 2]).await;
}

async fn methods_take_turns_for_connections(url: &str) {
    let db = open_with(url, |options| options.pool_size = 2).await;
    let order = Arc::new(Mutex::new(Vec::new()));
    let kind = |name: &'static str| {
        let order = Arc::clone(&order);
        let note = move |_| {
            order.lock().unwrap().push(name);
            async {
                tokio::time::sleep(SECOND / 20).await;
                Ok(())
            }
        };
        Kind::new(name, note).in_transaction()
    };
    let trickle = Kind::new("work", async |_| Err(Failure::snooze(SECOND / 100)));
    let all = Worker::default().with(trickle).with(kind("flood")).with(kind("urgent"));
    let mut running = Running::prepare(all, &db).await.unwrap();
    let names = ["flood"; 20].into_iter().chain(["work", "urgent"]);
    store_all(names.map(|name| Job::new(name, &0).later(&db))).await.unwrap();
    running.begin();
    until(async || order.lock().unwrap().len() >= 2).await;
    assert!(order.lock().unwrap()[..2].contains(&"urgent"));
}
