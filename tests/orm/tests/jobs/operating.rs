//! Pauses, changes to many jobs, kept jobs, snoozes and hooks.

use std::future::pending;

use doudou_jobs::{
    Action, Attempt, Failure, Filter, Kind, State, Store, TestWorker, cancel, store_all,
};

use crate::jobs::{HOUR, SECOND, counts, effects, errors, job, open, record, recorder, worker};

on_each_url!(
    a_paused_kind_waits,
    all_jobs_that_match_are_retried_or_cancelled,
    jobs_are_grouped_by_their_errors,
    a_retried_job_gets_its_unique_key_back_if_that_is_free,
    a_done_job_is_kept_for_its_time,
    a_snooze_uses_no_attempt,
    retries_are_dated_from_the_first_error,
    a_hook_follows_each_last_failure,
);

async fn a_paused_kind_waits(url: &str) {
    let db = open(url).await;
    let jobs = TestWorker::new(recorder(), &db).await;
    let other = Store::of(&open(url).await);
    other.pause("work").await.and(other.pause("work").await).unwrap();
    store_all([job(1).later(&db), job(2).later(&db).key(7)]).await.unwrap();
    assert_eq!(jobs.advance(HOUR).await, []);
    let count = counts(&db).await.remove(0);
    assert_eq!((count.is_paused, count.due, count.delayed), (true, 2, 0));
    other.resume("work").await.unwrap();
    assert_eq!(jobs.run_due().await.len(), 2);
}

async fn retries_are_dated_from_the_first_error(url: &str) {
    let db = open(url).await;
    let fail = async |_: Attempt| Err(Failure::retry("no"));
    let jobs = TestWorker::new(worker(Kind::new("work", fail).backoff(HOUR)), &db).await;
    job(1).later(&db).delay(HOUR).await.unwrap();
    jobs.advance(HOUR).await;
    jobs.advance(SECOND).await;
    assert_eq!(counts(&db).await[0].oldest_retried, 1000);
    assert!(Store::of(&db).exists().await.unwrap());
}

async fn all_jobs_that_match_are_retried_or_cancelled(url: &str) {
    let db = open(url).await;
    let fail =
        async |attempt: Attempt| Err(Failure::retry(format!("é{}", attempt.decode::<i64>()?)));
    let jobs = TestWorker::new(worker(Kind::new("work", fail).backoff(HOUR)), &db).await;
    store_all([1, 2].map(|number| job(number).later(&db))).await.unwrap();
    store_all((0..600).map(|number| job(9).later(&db).key(number % 2).delay(HOUR))).await.unwrap();
    jobs.advance(SECOND).await;
    assert_eq!(counts(&db).await[0].oldest_retried, 1000);
    let store = Store::of(&db);
    let all = Filter { kind: "work", state: State::Waiting, key: None, error: None };
    assert_eq!(
        store.change_all(Filter { error: Some("é2"), ..all }, Action::Retry).await.unwrap(),
        1
    );
    assert_eq!(errors(&jobs.run_due().await), ["é2"]);
    for (filter, expected) in [
        (Filter { state: State::Failed, ..all }, 0),
        (Filter { kind: "other", ..all }, 0),
        (Filter { key: Some("1"), ..all }, 300),
        (all, 302),
    ] {
        assert_eq!(store.change_all(filter, Action::Cancel).await.unwrap(), expected);
    }
}

async fn jobs_are_grouped_by_their_errors(url: &str) {
    let db = open(url).await;
    let fail = async |attempt: Attempt| match attempt.decode::<i64>()? {
        0 => Err(Failure::retry("é".repeat(3000))),
        1 => Err(Failure::permanent("no address")),
        number => Err(Failure::permanent(format!("no user {number}"))),
    };
    let jobs = TestWorker::new(worker(Kind::new("work", fail).backoff(HOUR)), &db).await;
    store_all((0..105).map(|number| job(number).later(&db))).await.unwrap();
    jobs.run_due().await;
    let store = Store::of(&db);
    let failed = store.causes("work", State::Failed, 1000).await.unwrap();
    assert_eq!(failed.iter().map(|cause| cause.jobs).collect::<Vec<_>>(), [103, 1]);
    let listed = store.list_from(State::Failed, Some("work"), Some(&failed[1].id), 1).await;
    assert_eq!(listed.unwrap()[0].payload, "1");
    let retried = store.causes("work", State::Waiting, 1000).await.unwrap();
    assert!(retried.len() == 1 && retried[0].note.error.ends_with("é…"));
}

async fn a_retried_job_gets_its_unique_key_back_if_that_is_free(url: &str) {
    let db = open(url).await;
    let failing = Kind::new("work", async |_| Err(Failure::permanent("no")));
    let jobs = TestWorker::new(worker(failing), &db).await;
    let add = async || job(1).later(&db).unique("ä").await.unwrap();
    let store = Store::of(&db);
    let id = add().await.unwrap();
    jobs.run_due().await;
    assert!(store.retry(&id).await.unwrap());
    assert_eq!(add().await, None);
    jobs.run_due().await;

    assert!(add().await.is_some());
    assert!(store.retry(&id).await.unwrap());
    assert_eq!(jobs.run_due().await.len(), 2);
    let failed = Filter { kind: "work", state: State::Failed, key: None, error: None };
    assert_eq!(store.change_all(failed, Action::Retry).await.unwrap(), 2);
    assert_eq!(add().await, None);
    assert_eq!(jobs.run_due().await.len(), 2);
}

async fn a_done_job_is_kept_for_its_time(url: &str) {
    let db = open(url).await;
    let kind = Kind::new("work", record).keep(HOUR);
    for kind in [kind.clone(), kind.in_transaction()] {
        let jobs = TestWorker::new(worker(kind), &db).await;
        for _ in 0..2 {
            let id = job(1).later(&db).unique(7).key(7).await.unwrap().unwrap();
            assert_eq!(jobs.advance(SECOND).await.len(), 1);
            assert!(!Store::of(&db).retry(&id).await.unwrap() && !cancel(&db, &id).await.unwrap());
        }
        assert_eq!(Store::of(&db).list(State::Done, None, 9).await.unwrap().len(), 2);
        let backlog = Store::of(&db).backlog().await.unwrap();
        assert!(matches!(&backlog[..], [count] if count.done == 0), "{backlog:?}");
        assert!(jobs.advance(HOUR).await.is_empty() && counts(&db).await.is_empty());
    }
}

async fn a_snooze_uses_no_attempt(url: &str) {
    let db = open(url).await;
    let snooze = async |attempt: Attempt| {
        assert_eq!(attempt.number(), 1);
        record(attempt).await.and(Err(Failure::snooze(2 * HOUR)))
    };
    let jobs =
        TestWorker::new(worker(Kind::new("work", snooze).attempts(1).in_transaction()), &db).await;
    job(1).later(&db).await.unwrap();
    assert_eq!(errors(&jobs.advance(5 * HOUR).await), [""; 3]);
    assert!(effects(&db).await.is_empty());
}

async fn a_hook_follows_each_last_failure(url: &str) {
    let db = open(url).await;
    let work = async |attempt: Attempt| match attempt.decode()? {
        0 => Err(Failure::retry("refused")),
        1 => panic!("oh"),
        _ => pending().await,
    };
    let hook = async |attempt: Attempt| {
        let cause = ["refused", "panicked", "longer", "may kill"][attempt.decode::<usize>()?];
        assert!(attempt.failure().unwrap().contains(cause));
        record(attempt).await
    };
    let kind = Kind::new("work", work).attempts(2).timeout(SECOND / 50).on_failure("hook");
    let jobs = TestWorker::new(worker(kind).with(Kind::new("hook", hook)), &db).await;
    store_all((0..4).map(|number| job(number).later(&db))).await.unwrap();
    db.execute("UPDATE doudou_jobs SET lease = 1, attempts = 9 WHERE payload = '3'", ())
        .await
        .unwrap();
    jobs.advance(HOUR).await;
    assert_eq!(effects(&db).await, [0, 1, 2, 3]);
}
