//! Changes to the queue while a job runs, and schedules that a later version lacks.

use std::time::SystemTime;

use doudou_jobs::{Attempt, Failure, Kind, Missed, TestWorker, Worker, cancel};

use crate::jobs::workers::Gate;
use crate::jobs::{HOUR, counts, effects, errors, job, open, record, recorder, until, worker};

on_each_url!(
    a_debounced_job_runs_again_after_a_change_during_its_run,
    a_job_passes_its_unique_key_to_its_next_run,
    a_cancellation_reports_whether_it_undid_a_running_job,
    a_removed_method_misses_no_ticks,
);

async fn a_debounced_job_runs_again_after_a_change_during_its_run(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    let jobs = TestWorker::new(worker(gate.before(record)), &db).await;
    let race = async |number: i64| {
        let racing = (0..3).map(|_| job(number).later(&db).debounce(7).into_future());
        let stored = futures_util::future::try_join_all(racing).await.unwrap();
        assert_eq!(stored.iter().flatten().count(), 1);
    };
    race(1).await;
    let change = async {
        until(async || gate.arrived() == 1).await;
        assert_eq!(job(9).later(&db).unique(7).await.unwrap(), None);
        race(2).await;
        // The next run waits for this one.
        assert_eq!(TestWorker::new(recorder(), &db).await.run_due().await, []);
        gate.open();
    };
    tokio::join!(jobs.run_due(), change);
    assert_eq!(effects(&db).await, [1, 2]);
}

async fn a_job_passes_its_unique_key_to_its_next_run(url: &str) {
    let db = open(url).await;
    let poll = async |attempt: Attempt| {
        let number: i64 = attempt.decode()?;
        let db = attempt.db();
        // Without a delay, this would be an endless loop.
        assert_eq!(job(9).later(&db).unique("feed").await?, None);
        if number < 3 {
            job(number + 1).later(&db).unique("feed").delay(HOUR).await?;
            assert_eq!(job(9).later(&db).unique("feed").await?, None);
        }
        // A retry must not fork the chain.
        if (number, attempt.number()) == (2, 1) { Err(Failure::retry("again")) } else { Ok(()) }
    };
    let kind = Kind::new("work", poll);
    for kind in [kind.clone(), kind.in_transaction()] {
        let jobs = TestWorker::new(worker(kind), &db).await;
        job(1).later(&db).unique("feed").await.unwrap();
        assert_eq!(errors(&jobs.run_due().await), [""]);
        assert_eq!(job(1).later(&db).unique("feed").await.unwrap(), None);
        assert_eq!(errors(&jobs.advance(9 * HOUR).await), ["again", "", ""]);
        assert_eq!(counts(&db).await, []);
    }
}

async fn a_cancellation_reports_whether_it_undid_a_running_job(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    let jobs = TestWorker::new(worker(gate.before(record).in_transaction()), &db).await;
    let id = job(1).later(&db).await.unwrap().unwrap();
    let cancellation = async {
        until(async || gate.arrived() == 1).await;
        tokio::join!(cancel(&db, &id), async { gate.open() }).0.unwrap()
    };
    let (_, is_cancelled) = tokio::join!(jobs.run_due(), cancellation);
    assert_eq!(is_cancelled, effects(&db).await.is_empty());
}

async fn a_removed_method_misses_no_ticks(url: &str) {
    let db = open(url).await;
    let kind = |name: &'static str| Kind::new(name, async |_| Ok(()));
    let full = worker(kind("sibling"))
        .with(kind("tick").schedule("@hourly", "UTC", Missed::All))
        .and(worker(kind("other trait")));
    let runs_at = async |hour: u32, worker: Worker| {
        let time = SystemTime::UNIX_EPOCH + hour * HOUR;
        TestWorker::starting_at(worker, &db, time).await.run_due().await.len()
    };
    runs_at(0, full.clone()).await;
    // A process with other traits says nothing about this one, whose workers may only be down.
    runs_at(1, worker(kind("other trait"))).await;
    assert_eq!(runs_at(3, full.clone()).await, 3);
    runs_at(3, worker(kind("sibling"))).await;
    assert_eq!(runs_at(9, full.clone()).await, 0);
    assert_eq!(runs_at(11, full).await, 2);

    // The method moves to a trait of its own, in another process.
    let moved = worker(kind("tick").schedule("@hourly", "UTC", Missed::All));
    runs_at(11, moved.clone()).await;
    runs_at(12, worker(kind("sibling"))).await;
    assert_eq!(runs_at(13, moved).await, 2);
}
