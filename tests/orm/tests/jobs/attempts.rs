//! Retries, failures and the context of attempts.

use std::future::pending;
use std::time::Duration;

use doudou_context::{Current, TraceContext};
use doudou_jobs::{Attempt, Failure, Job, Kind, State, Store, TestWorker};

use crate::jobs::{HOUR, SECOND, counts, effects, errors, job, open, record, recorder, worker};

on_each_url!(
    retries_back_off_and_the_job_is_kept_with_its_errors,
    work_in_the_transaction_of_a_failed_attempt_is_undone,
    a_payload_that_cannot_be_decoded_fails_alone,
    a_job_that_kills_its_workers_ends_as_failed,
    lost_attempts_do_not_lengthen_the_backoff,
    the_request_id_and_the_trace_continue,
);

async fn retries_back_off_and_the_job_is_kept_with_its_errors(url: &str) {
    let db = open(url).await;
    let fail = async |attempt: Attempt| Err(Failure::retry(attempt.number()));
    let jobs = TestWorker::new(worker(Kind::new("work", fail).attempts(12)), &db).await;
    let id = job(1).later(&db).unique("key").await.unwrap().unwrap();
    // The pauses are up to a fifth shorter than 1, 2 and 4 seconds.
    assert_eq!(errors(&jobs.advance(Duration::from_millis(790)).await), ["1"]);
    assert_eq!(errors(&jobs.advance(Duration::from_millis(1600)).await), ["2"]);
    assert_eq!(errors(&jobs.advance(3 * SECOND).await), ["3"]);
    assert_eq!(jobs.advance(1000 * HOUR).await.len(), 9);

    let store = Store::of(&db);
    let failed = store.list(State::Failed, Some("work"), 10).await.unwrap();
    let kept: Vec<_> = failed[0].notes.iter().map(|note| &*note.error).collect();
    assert_eq!(kept, ["1", "4", "5", "6", "7", "8", "9", "10", "11", "12"]);
    assert!(store.retry(&id).await.unwrap());
    assert_eq!(errors(&jobs.run_due().await), ["1"]);
    assert!(job(2).later(&db).unique("key").await.unwrap().is_none());
}

async fn work_in_the_transaction_of_a_failed_attempt_is_undone(url: &str) {
    let db = open(url).await;
    let work = async |attempt: Attempt| {
        record(attempt.clone()).await?;
        match attempt.number() {
            1 => Err(Failure::retry("no").after(HOUR)),
            2 => panic!("oh"),
            _ => Ok(()),
        }
    };
    let hang = async |attempt| record(attempt).await.and(pending().await);
    let hang = Kind::new("hang", hang).in_transaction().attempts(1).timeout(SECOND / 10);
    let all = worker(Kind::new("work", work).in_transaction()).with(hang);
    let jobs = TestWorker::new(all, &db).await;
    job(1).later(&db).await.unwrap();
    Job::new("hang", &2).later(&db).await.unwrap();
    assert_eq!(errors(&jobs.advance(HOUR / 2).await), ["no", "the attempt took longer than 100ms"]);
    assert_eq!(errors(&jobs.advance(HOUR).await), ["the job panicked: oh", ""]);
    assert_eq!((effects(&db).await, counts(&db).await.len()), (vec![1], 1));
}

async fn a_payload_that_cannot_be_decoded_fails_alone(url: &str) {
    let db = open(url).await;
    job(1).later(&db).await.unwrap();
    db.execute("UPDATE doudou_jobs SET payload = '{', context = '', errors = '['", ())
        .await
        .unwrap();
    Job::new("work", &"text").later(&db).await.unwrap();
    job(3).later(&db).await.unwrap();
    let runs = TestWorker::new(recorder(), &db).await.run_due().await;
    assert_eq!(errors(&runs).iter().filter(|error| error.starts_with("cannot decode")).count(), 2);
    // A later version may be able to read the text.
    let count = &counts(&db).await[0];
    assert_eq!((effects(&db).await, count.failed + count.delayed), (vec![3], 2));
    assert!(count.delayed >= 1);
}

async fn a_job_that_kills_its_workers_ends_as_failed(url: &str) {
    let db = open(url).await;
    for (number, attempts) in [(1, 3), (2, 4)] {
        let id = job(number).later(&db).await.unwrap();
        let sql = "UPDATE doudou_jobs SET lease = 1, attempts = ? WHERE id = ?";
        db.execute(sql, (attempts, id)).await.unwrap();
    }
    TestWorker::new(worker(Kind::new("work", record).attempts(1)), &db).await.run_due().await;
    assert_eq!(effects(&db).await, [1]);
    let failed = Store::of(&db).list(State::Failed, None, 10).await.unwrap();
    assert!(failed[0].notes[0].error.contains("lease expired"), "{failed:?}");

    for (number, attempts) in [(3, 25), (4, 100)] {
        let id = job(number).later(&db).await.unwrap();
        let sql = "UPDATE doudou_jobs SET lease = 1, attempts = 5, context = ? WHERE id = ?";
        db.execute(sql, (r#"{"tally":{"lost_in_a_row":4}}"#, id)).await.unwrap();
        TestWorker::new(worker(Kind::new("work", record).attempts(attempts)), &db)
            .await
            .run_due()
            .await;
    }
    assert_eq!(effects(&db).await, [1, 4]);
}

async fn lost_attempts_do_not_lengthen_the_backoff(url: &str) {
    let db = open(url).await;
    job(1).later(&db).await.unwrap();
    let sql = "UPDATE doudou_jobs SET attempts = 12, context = ?";
    db.execute(sql, (r#"{"tally":{"lost":12}}"#,)).await.unwrap();
    let kind = Kind::new("work", async |_| Err(Failure::retry("down"))).attempts(2);
    let jobs = TestWorker::new(worker(kind), &db).await;
    assert_eq!(errors(&jobs.advance(SECOND * 60).await), ["down"; 2]);
}

async fn the_request_id_and_the_trace_continue(url: &str) {
    let db = open(url).await;
    let report = async |_| {
        let current = Current::get();
        assert!(current.deadline.is_some());
        let trace =
            current.trace.as_ref().map(|trace| format!(" {trace} {}", trace.state().unwrap()));
        Err(Failure::permanent(
            current.request_id().unwrap().to_owned() + &trace.unwrap_or_default(),
        ))
    };
    let jobs = TestWorker::new(worker(Kind::new("work", report)), &db).await;
    let trace = TraceContext::of_recorded_span([1; 16], [2; 8], 1, "a=b".parse().ok()).unwrap();
    let expected = format!("request-7 {trace} a=b");
    let mut current =
        Current { id: "request-7".parse().ok(), trace: Some(trace.into()), ..Current::NOTHING };
    let mut store = job(1).later(&db).into_future();
    std::future::poll_fn(|context| current.during(|| store.as_mut().poll(context))).await.unwrap();
    assert_eq!(errors(&jobs.run_due().await), [expected]);
    let id = job(2).later(&db).await.unwrap().unwrap();
    assert_eq!(errors(&jobs.advance(HOUR).await), [id]);
}
