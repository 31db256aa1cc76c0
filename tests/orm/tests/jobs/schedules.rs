//! Schedules across replicas, restarts and releases.

use std::time::SystemTime;

use doudou_db::{Db, Error};
use doudou_jobs::{Attempt, Kind, Missed, Running, Store, TestWorker, Worker};

use crate::jobs::{HOUR, counts, effects, job, open, record, recorder, until, worker};

on_each_url!(
    a_retired_schedule_stays_retired,
    waiting_ticks_do_not_pile_up,
    a_schedule_is_created_and_removed_at_run_time,
    replicas_run_each_tick_once,
    a_restart_makes_up_for_missed_ticks,
    a_changed_schedule_applies_from_its_start,
    running_workers_follow_a_schedule,
);

/// Records each tick as a number of `unit` seconds since 1970.
fn ticker(cron: &str, missed: Missed, unit: u64) -> Worker {
    let record = move |attempt: Attempt| async move {
        let time = attempt.tick().unwrap().duration_since(SystemTime::UNIX_EPOCH).unwrap();
        attempt.db().execute("INSERT INTO effects VALUES (?)", (time.as_secs() / unit,)).await?;
        Ok(())
    };
    worker(Kind::new("tick", record).in_transaction().schedule(cron, "Asia/Shanghai", missed))
}

async fn start(db: &Db, cron: &str, missed: Missed, hour: u32) -> TestWorker {
    TestWorker::starting_at(ticker(cron, missed, 3600), db, SystemTime::UNIX_EPOCH + hour * HOUR)
        .await
}

async fn replicas_run_each_tick_once(url: &str) {
    let mut replicas = Vec::new();
    for _ in 0..3 {
        replicas.push(start(&open(url).await, "0 3 * * *", Missed::All, 0).await);
    }
    for _ in 0..3 {
        futures_util::future::join_all(replicas.iter().map(|replica| replica.advance(24 * HOUR)))
            .await;
    }
    assert_eq!(effects(&open(url).await).await, [19, 43, 67]);
}

async fn a_restart_makes_up_for_missed_ticks(url: &str) {
    let db = open(url).await;
    for (missed, hour, expected) in [
        (Missed::All, 20, &[][..]),
        (Missed::All, 70, &[43, 67]),
        // The clock was set back.
        (Missed::All, 30, &[43, 67]),
        (Missed::All, 70, &[43, 67]),
        (Missed::Last, 140, &[43, 67, 139]),
    ] {
        start(&db, "0 3 * * *", missed, hour).await.run_due().await;
        assert_eq!(effects(&db).await, expected, "at hour {hour}");
    }
}

async fn a_changed_schedule_applies_from_its_start(url: &str) {
    let db = open(url).await;
    start(&db, "0 3 * * *", Missed::All, 0).await;
    start(&db, "0 * * * *", Missed::All, 30).await.advance(2 * HOUR).await;
    assert_eq!(effects(&db).await, [19, 31, 32]);
}

async fn running_workers_follow_a_schedule(url: &str) {
    let db = open(url).await;
    let mut replicas = Vec::new();
    for _ in 0..2 {
        let worker = ticker("* * * * * *", Missed::All, 1);
        replicas.push(Running::start(worker, open(url).await).await.unwrap());
    }
    until(async || effects(&db).await.len() >= 2).await;
    for replica in replicas {
        replica.stop(HOUR).await;
    }
    let ticks = effects(&db).await;
    let waiting = counts(&db).await.pop().unwrap_or_default().due;
    assert!(ticks.is_sorted_by(|a, b| a < b), "{ticks:?}");
    assert!(ticks[ticks.len() - 1] - ticks[0] < (ticks.len() as u64 + waiting) as i64, "{ticks:?}");
}

async fn a_retired_schedule_stays_retired(url: &str) {
    let db = open(url).await;
    let other = open(url).await;
    let old = start(&other, "0 * * * *", Missed::All, 0).await;
    start(&db, "@yearly", Missed::All, 0).await;
    old.advance(HOUR).await;
    let new = start(&db, "@yearly", Missed::All, 10).await;
    // An old replica starts once more, and is gone an hour later.
    start(&other, "0 * * * *", Missed::All, 10).await.advance(HOUR).await;
    new.advance(10 * HOUR).await;
    start(&db, "@yearly", Missed::All, 30).await.run_due().await;
    // A version has the method without its schedule.
    TestWorker::new(worker(Kind::new("tick", record)), &db).await;
    start(&db, "@yearly", Missed::All, 30_000).await.run_due().await;
    assert_eq!(effects(&db).await, [1, 11]);

    // A replica that outlives such a version restores its rule.
    let survivor = start(&db, "0 * * * *", Missed::All, 30_000).await;
    TestWorker::new(worker(Kind::new("tick", record)), &db).await;
    survivor.advance(HOUR).await;
    start(&db, "0 * * * *", Missed::All, 30_002).await.run_due().await;
    assert_eq!(effects(&db).await, [1, 11, 30_001, 30_002]);
}

async fn waiting_ticks_do_not_pile_up(url: &str) {
    let db = open(url).await;
    let all = ticker("0 * * * *", Missed::Last, 3600).and(recorder());
    let jobs = TestWorker::starting_at(all, &db, SystemTime::UNIX_EPOCH).await;
    job(-1).schedule(&db, "last", "0 * * * *").skip_missed().key(7).await.unwrap();
    job(-2).schedule(&db, "all", "0 * * * *").await.unwrap();
    let store = Store::of(&db);
    store.pause("tick").await.and(store.pause("work").await).unwrap();
    jobs.advance(3 * HOUR).await;
    assert_eq!(counts(&db).await.iter().map(|count| count.due).collect::<Vec<_>>(), [1, 2]);
    store.resume("tick").await.and(store.resume("work").await).unwrap();
    jobs.advance(HOUR / 2).await;
    assert_eq!(effects(&db).await, [-2, -2, -2, -1, 3]);
}

async fn a_schedule_is_created_and_removed_at_run_time(url: &str) {
    let db = open(url).await;
    let at = async |db: &Db, hour: u32| {
        // The replica whose clock is ahead may take a job over.
        let once = worker(Kind::new("work", record).in_transaction());
        TestWorker::starting_at(once, db, SystemTime::UNIX_EPOCH + hour * HOUR).await
    };
    let replicas = [at(&db, 0).await, at(&open(url).await, 0).await];
    let undone =
        async |db: Db| job(0).schedule(&db, 6, "@hourly").await.and(Err::<(), _>(Error::Aborted));
    db.transaction(undone).await.unwrap_err();
    assert!(matches!(job(0).schedule(&db, 7, "0 25 * * *").await, Err(Error::Invalid { .. })));
    job(1).schedule(&db, 7, "0 3 * * *").zone("Asia/Shanghai").await.unwrap();
    assert_eq!(replicas[0].advance(18 * HOUR).await, []);
    tokio::join!(replicas[0].advance(2 * HOUR), replicas[1].advance(20 * HOUR));
    assert_eq!(effects(&db).await, [1]);
    // Two ticks are missed, and belong to the former schedule.
    let jobs = at(&db, 70).await;
    job(2).schedule(&db, 7, "@hourly").await.unwrap();
    jobs.advance(HOUR).await;
    assert!(job(0).unschedule(&db, 7).await.unwrap() && !job(0).unschedule(&db, 7).await.unwrap());
    jobs.advance(48 * HOUR).await;
    assert_eq!((effects(&db).await, counts(&db).await), (vec![1, 1, 1, 2], vec![]));
}
