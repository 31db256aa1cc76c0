//! Schedules across replicas, restarts and releases.

use std::time::SystemTime;

use doudou_db::Db;
use doudou_jobs::{Attempt, Kind, Missed, Running, TestWorker, Worker};

use crate::{HOUR, counts, effects, open, until, worker};

on_each!(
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
        futures_util::future::join_all(replicas.iter().map(|it| it.advance(24 * HOUR))).await;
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
    let (db, mut replicas) = (open(url).await, Vec::new());
    for _ in 0..2 {
        let worker = ticker("* * * * * *", Missed::All, 1);
        replicas.push(Running::start(worker, open(url).await).await.unwrap());
    }
    until(async || effects(&db).await.len() >= 2).await;
    for replica in replicas {
        replica.stop(HOUR).await;
    }
    let (ticks, waiting) = (effects(&db).await, counts(&db).await.pop().unwrap_or_default().due);
    assert!(ticks.is_sorted_by(|a, b| a < b), "{ticks:?}");
    assert!(ticks[ticks.len() - 1] - ticks[0] < (ticks.len() as u64 + waiting) as i64, "{ticks:?}");
}
