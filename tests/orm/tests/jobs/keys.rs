//! The limit, the order and the turns of keys, and priorities.

use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use doudou_jobs::{
    Attempt, Failure, Kind, Priority, Running, Store, TestWorker, cancel, store_all,
};

use crate::jobs::workers::Gate;
use crate::jobs::{
    HOUR, SECOND, counts, effects, errors, job, open, record, recorder, until, worker,
};

on_each_url!(
    replicas_keep_the_limit_and_the_order,
    a_flood_delays_other_keys_by_one_job,
    a_delayed_job_passes_the_delayed_floods_of_other_keys,
    a_line_waits_for_retries_but_not_for_failed_or_delayed_jobs,
    a_line_outlasts_cancelled_and_deleted_jobs,
    a_cancelled_job_keeps_its_slot_while_it_runs,
    a_higher_priority_starts_first,
);

/// Returns a kind whose jobs fail with their number, which shows the order of their attempts.
fn telling() -> Kind {
    Kind::new("work", async |attempt: Attempt| Err(Failure::retry(attempt.decode::<i64>()?)))
        .attempts(1)
}

async fn replicas_keep_the_limit_and_the_order(url: &str) {
    const KEYS: usize = 2;
    let db = open(url).await;
    for limit in [1, 3] {
        // Has the number of each job twice: at its start and at its end.
        let log = Arc::new(Mutex::new(Vec::new()));
        let own = Arc::clone(&log);
        let kind = Kind::new("work", move |attempt: Attempt| {
            let log = Arc::clone(&own);
            async move {
                let number: usize = attempt.decode()?;
                log.lock().unwrap().push((number, 1));
                tokio::time::sleep(Duration::from_millis(number as u64 * 7 % 23)).await;
                log.lock().unwrap().push((number, -1));
                let fails = number.is_multiple_of(7) && attempt.number() == 1;
                if fails { Err(Failure::retry("once")) } else { Ok(()) }
            }
        });
        let kind = kind.per_key(limit).backoff(SECOND / 50);
        let mut replicas = Vec::new();
        for _ in 0..3 {
            let db = open(url).await;
            replicas.push((Running::start(worker(kind.clone()), db.clone()).await.unwrap(), db));
        }
        for number in 0..16 {
            job(number as i64).later(&replicas[number % 3].1).key(number % KEYS).await.unwrap();
        }
        until(async || counts(&db).await.is_empty()).await;
        for (replica, _) in replicas {
            replica.stop(HOUR).await;
        }
        let mut running = [0; KEYS];
        let mut latest = [0; KEYS];
        assert_eq!(log.lock().unwrap().len(), 2 * (16 + 3));
        for &(number, step) in &*log.lock().unwrap() {
            let key = number % KEYS;
            running[key] += step;
            assert!(running[key] <= i64::from(limit) && (limit > 1 || latest[key] <= number));
            latest[key] = number;
        }
    }
}

async fn a_flood_delays_other_keys_by_one_job(url: &str) {
    let db = open(url).await;
    store_all((0..300).map(|number| job(number).later(&db).key("flood"))).await.unwrap();
    store_all([job(-1).later(&db).key("Flood"), job(-2).later(&db).key("😀")]).await.unwrap();
    let gate = Gate::new();
    let running = Running::start(worker(gate.before(record).per_key(2)), db.clone()).await.unwrap();
    until(async || gate.arrived() == 4).await;
    tokio::join!(biased; running.stop(HOUR), async { gate.open() });
    assert_eq!(effects(&db).await, [-2, -1, 0, 1]);
}

async fn a_delayed_job_passes_the_delayed_floods_of_other_keys(url: &str) {
    let db = open(url).await;
    let due = |key| job(0).later(&db).key(key).at(UNIX_EPOCH);
    store_all((0..7000).map(|number| due(["flood", "\"ä%"][number % 2]))).await.unwrap();
    job(1).later(&db).key("Flood").at(UNIX_EPOCH + SECOND).await.unwrap();
    let _running = Running::start(recorder(), db.clone()).await.unwrap();
    until(async || {
        let sql = "SELECT DISTINCT payload FROM doudou_jobs WHERE format = 13";
        let outside_lines: Vec<String> = db.query(sql, ()).await.unwrap();
        assert!(!outside_lines.is_empty());
        outside_lines == ["0"]
    })
    .await;
}

async fn a_line_waits_for_retries_but_not_for_failed_or_delayed_jobs(url: &str) {
    let db = open(url).await;
    let jobs = TestWorker::new(worker(telling().attempts(2)), &db).await;
    job(0).later(&db).key(7).delay(HOUR).await.unwrap();
    let id = job(1).later(&db).key(7).await.unwrap().unwrap();
    job(2).later(&db).key(7).priority(Priority::High).await.unwrap();
    assert_eq!(errors(&jobs.advance(SECOND).await), ["1", "1", "2"]);
    assert!(Store::of(&db).retry(&id).await.unwrap());
    assert_eq!(errors(&jobs.advance(2 * HOUR).await), ["2", "1", "1", "0", "0"]);
    assert_eq!(db.query::<i64>("SELECT count(*) FROM doudou_turns", ()).await.unwrap(), [0]);
}

async fn a_line_outlasts_cancelled_and_deleted_jobs(url: &str) {
    let db = open(url).await;
    let jobs = TestWorker::new(worker(telling().attempts(9)), &db).await;
    let ids = store_all((0..1100).map(|number| job(number).later(&db).key(7))).await.unwrap();
    assert_eq!(errors(&jobs.run_due().await), ["0"]);
    assert!(cancel(&db, ids[0].as_ref().unwrap()).await.unwrap());
    assert_eq!(errors(&jobs.run_due().await), ["1"]);
    db.execute("DELETE FROM doudou_jobs WHERE payload <> '1099'", ()).await.unwrap();
    assert_eq!(errors(&jobs.run_due().await), ["1099"]);
}

async fn a_cancelled_job_keeps_its_slot_while_it_runs(url: &str) {
    let db = open(url).await;
    let ids = store_all([1, 2].map(|number| job(number).later(&db).key(7))).await.unwrap();
    let gate = Gate::new();
    let _running =
        Running::start(worker(gate.before(record)).lease(HOUR), db.clone()).await.unwrap();
    until(async || gate.arrived() == 1).await;
    let id = ids[0].as_ref().unwrap();
    assert!(cancel(&db, id).await.unwrap() && !cancel(&db, id).await.unwrap());
    assert_eq!(TestWorker::new(recorder(), &open(url).await).await.run_due().await, []);
    gate.open();
    until(async || counts(&db).await.is_empty()).await;
}

async fn a_higher_priority_starts_first(url: &str) {
    let db = open(url).await;
    let jobs = TestWorker::new(worker(telling()), &db).await;
    job(3).later(&db).priority(Priority::Low).await.unwrap();
    job(2).later(&db).await.unwrap();
    job(1).later(&db).priority(Priority::High).key(7).await.unwrap();
    job(4).later(&db).priority(Priority::High).delay(SECOND).await.unwrap();
    assert_eq!(errors(&jobs.advance(HOUR).await), ["1", "2", "3", "4"]);
}

#[tokio::test]
async fn a_paused_worker_stops_an_attempt_whose_lease_has_lapsed() {
    let db = open("sqlite::memory:").await;
    job(1).later(&db).key(7).await.unwrap();
    let gate = Gate::new();
    let _running =
        Running::start(worker(gate.before(record)).lease(SECOND), db.clone()).await.unwrap();
    until(async || gate.arrived() > 0).await;
    // The worker runs on this thread.
    std::thread::sleep(SECOND);
    gate.open();
    until(async || counts(&db).await.is_empty()).await;
    assert!(gate.arrived() > 1);
}
