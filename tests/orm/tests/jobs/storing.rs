//! Storing jobs, and their tables.

use std::time::SystemTime;

use doudou_db::{Error, SyncMode};
use doudou_jobs::{Job, Running, Store, TestWorker, cancel, store_all};

use crate::jobs::{HOUR, JOBS, SECOND, counts, effects, job, open, open_with, recorder};

on_each_url!(
    many_jobs_are_stored_all_or_none,
    a_job_exists_exactly_if_its_transaction_commits,
    a_job_waits_for_its_time_and_can_be_cancelled,
    a_key_is_unique_until_its_job_ends,
    an_oversized_job_is_refused_and_the_transaction_goes_on,
    other_kinds_formats_and_prefixes_are_left_alone,
    missing_tables_are_named_with_their_cure,
);

async fn a_job_exists_exactly_if_its_transaction_commits(url: &str) {
    let db = open(url).await;
    let undone =
        async |db: doudou_db::Db| job(1).later(&db).await.and(Err::<(), _>(Error::Aborted));
    db.transaction(undone).await.unwrap_err();
    let kept = async |db: doudou_db::Db| {
        db.transaction(undone).await.unwrap_err();
        job(2).later(&db).await
    };
    let id = db.transaction(kept).await.unwrap().unwrap();
    let runs = TestWorker::new(recorder(), &db).await.run_due().await;
    assert_eq!((runs.len(), &runs[0].id), (1, &id));
    assert_eq!(id.parse::<uuid::Uuid>().unwrap().get_version_num(), 7);
    assert_eq!((effects(&db).await, counts(&db).await), (vec![2], vec![]));
}

async fn a_job_waits_for_its_time_and_can_be_cancelled(url: &str) {
    let db = open(url).await;
    let jobs = TestWorker::starting_at(recorder(), &db, SystemTime::UNIX_EPOCH).await;
    job(1).later(&db).delay(HOUR).await.unwrap();
    job(2).later(&db).at(SystemTime::UNIX_EPOCH + 1000 * HOUR).await.unwrap();
    job(3).later(&db).delay(std::time::Duration::MAX).await.unwrap();
    let id = job(4).later(&db).await.unwrap().unwrap();
    assert!(cancel(&db, &id).await.unwrap() && !cancel(&db, &id).await.unwrap());
    assert_eq!(jobs.advance(HOUR - SECOND).await, []);
    assert_eq!(jobs.advance(SECOND).await.len(), 1);
    jobs.advance(999 * HOUR).await;
    assert_eq!(effects(&db).await, [1, 2]);
}

async fn a_key_is_unique_until_its_job_ends(url: &str) {
    let db = open(url).await;
    let store = async |db: doudou_db::Db| {
        let mut stored = Vec::new();
        for (number, key) in (1..).zip(["a", "a", "A", "a ", &"😀".repeat(190)]) {
            stored.push(job(number).later(&db).unique(key).await?.is_some());
        }
        stored.push(Job::new("other", &0).later(&db).unique("a").await?.is_some());
        Ok::<_, Error>(stored)
    };
    assert_eq!(db.transaction(store).await.unwrap(), [true, false, true, true, true, true]);
    TestWorker::new(recorder(), &db).await.run_due().await;
    assert_eq!(effects(&db).await, [1, 3, 4, 5]);
    let racing = (0..4).map(|number| job(number).later(&db).unique("a").into_future());
    let stored = futures_util::future::try_join_all(racing).await.unwrap();
    assert_eq!(stored.iter().flatten().count(), 1);
}

async fn an_oversized_job_is_refused_and_the_transaction_goes_on(url: &str) {
    let db = open(url).await;
    let text = |bytes: usize| Job::new("text", &"x".repeat(bytes - 2));
    let store = async |db: doudou_db::Db| {
        let error = text((1 << 20) + 1).later(&db).await.unwrap_err();
        assert!(matches!(error, Error::Invalid { .. }) && error.to_string().contains("1 MiB"));
        let error = job(1).later(&db).unique("k".repeat(191)).await.unwrap_err();
        assert!(error.to_string().contains("190 characters"));
        text(1 << 20).later(&db).await
    };
    db.transaction(store).await.unwrap();
    assert_eq!(counts(&db).await.iter().map(|count| count.due).collect::<Vec<_>>(), [1]);
}

async fn other_kinds_formats_and_prefixes_are_left_alone(url: &str) {
    let db = open(url).await;
    let other = open_with(url, |options| options.prefix = "other_".into()).await;
    other.sync(JOBS).await.unwrap();
    job(1).later(&other).await.unwrap();
    job(2).later(&db).await.unwrap();
    db.execute("UPDATE doudou_jobs SET format = 2", ()).await.unwrap();
    Job::new("Work", &3).later(&db).await.unwrap();
    assert_eq!(TestWorker::new(recorder(), &db).await.advance(HOUR).await, []);
    assert_eq!(counts(&db).await.iter().map(|count| count.due).sum::<u64>(), 2);
    TestWorker::new(recorder(), &other).await.run_due().await;
    assert_eq!(effects(&db).await, [1]);
}

async fn missing_tables_are_named_with_their_cure(url: &str) {
    let db = open_with(url, |options| options.sync = SyncMode::Check).await;
    // The program may have no jobs.
    db.sync(JOBS).await.unwrap();
    assert!(!Store::of(&db).exists().await.unwrap());
    for error in [
        Running::start(recorder(), db.clone()).await.unwrap_err(),
        job(1).later(&db).await.unwrap_err(),
    ] {
        assert!(error.to_string().contains("`doudou ddl sync`"), "{error}");
    }
    // Replicas start at the same time.
    let start = async |_| open_with(url, |_| {}).await.sync(JOBS).await;
    futures_util::future::try_join_all((0..3).map(start)).await.unwrap();

    // Only keys need this table, which older versions didn't create.
    open(url).await.execute("DROP TABLE doudou_turns", ()).await.unwrap();
    let jobs = TestWorker::new(recorder(), &db).await;
    job(1).later(&db).await.unwrap();
    for keyed in [job(2).later(&db).key(1), job(3).later(&db).key(1).delay(SECOND)] {
        assert!(keyed.await.unwrap_err().to_string().contains("`doudou ddl sync`"));
    }
    assert_eq!((jobs.advance(HOUR).await.len(), counts(&db).await), (1, vec![]));
}

async fn many_jobs_are_stored_all_or_none(url: &str) {
    let db = open(url).await;
    let unique = [1, 2].map(|number| job(number).later(&db).unique("a"));
    let plain = (0..300).map(|number| job(number).later(&db));
    let ids = store_all(unique.into_iter().chain(plain)).await.unwrap();
    assert!(ids[1].is_none() && ids.iter().flatten().count() == 301);
    store_all([job(1).later(&db), job(2).later(&db).key("k".repeat(191))]).await.unwrap_err();
    store_all([job(1).later(&db), job(2).later(&open(url).await)]).await.unwrap_err();
    assert_eq!(counts(&db).await[0].due, 301);
}
