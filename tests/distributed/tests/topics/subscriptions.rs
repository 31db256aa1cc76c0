//! Subscriptions, with a `TestWorker` and on a server.

use std::sync::{Arc, Mutex};

use doudou_distributed_tests::dao::entry;
use doudou_distributed_tests::press::api::{PressClient, PressServer};
use doudou_distributed_tests::press::{App, ArchiveJobs, NOTES, Note, SUBSCRIPTION, archive};
use doudou_rt::client::reqwest;
use doudou_rt::db::Db;
use doudou_rt::jobs::{Attempt, Job, Kind, Running, Store, TestWorker, Worker};
use doudou_rt::topics::{Topic, subscribe};
use doudou_rt::{Config, Server};
use doudou_test_support::needs;

use super::{client, note, publish, restore, settled};
use crate::proxy::serve;
use crate::until;

on_each!(
    each_event_becomes_one_job,
    a_backlog_needs_only_one_connection_at_a_time,
    a_job_continues_the_request_of_its_event,
    a_subscription_waits_at_an_event_that_it_cannot_read,
    the_page_shows_lost_events_and_skips_them,
);

async fn filed(db: &Db) -> Vec<String> {
    db.list(entry::all().sort(entry::ID.asc()).select(entry::NAME)).await.unwrap()
}

async fn each_event_becomes_one_job(db: Db) {
    publish(&db, 1, &["a", "b"]).await;
    let worker = TestWorker::new(archive(client(&db)), &db).await;
    assert_eq!(worker.run_due().await.len(), 2);
    publish(&db, 1, &["c"]).await;
    assert_eq!(worker.run_due().await.len(), 1);
    let restarted = TestWorker::new(archive(client(&db)), &db).await;
    assert_eq!(restarted.run_due().await, []);
    assert_eq!(filed(&db).await, ["a", "b", "c"]);

    let events = db.clone();
    let open = move |after| {
        let db = events.clone();
        async move { NOTES.stream_all(&db, after).await }
    };
    let only_b = |note: Note| (note.name == "b").then(|| ArchiveJobs::file(note));
    let local = archive(client(&db)).and(subscribe("local", open, only_b));
    TestWorker::new(local, &db).await.run_due().await;
    assert_eq!(filed(&db).await, ["a", "b", "c", "b"]);
}

async fn a_backlog_needs_only_one_connection_at_a_time(db: Db) {
    // That is more than the first page of a reader.
    publish(&db, 1, &["a"; 20]).await;
    assert_eq!(TestWorker::new(archive(client(&db)), &db).await.run_due().await.len(), 20);
}

async fn a_job_continues_the_request_of_its_event(db: Db) {
    const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
    let address = serve(PressServer::new(App(db.clone()))).await;
    let request =
        reqwest::Client::new().post(format!("http://{address}/notes?millis=0&regret=false"));
    let request = request.header("traceparent", format!("00-{TRACE}-00f067aa0ba902b7-01"));
    let sent = request.header("x-request-id", "first").json(&note(1, "a")).send().await;
    sent.unwrap().error_for_status().unwrap();

    let seen = Arc::new(Mutex::new(Vec::new()));
    let notes = Arc::clone(&seen);
    let kind = Kind::new("note", move |attempt: Attempt| {
        notes.lock().unwrap().push(format!(
            "{} {}",
            attempt.request_id(),
            attempt.trace().unwrap()
        ));
        async { Ok(()) }
    });
    let press = client(&db);
    let notes = subscribe("traced", move |after| press.watch_all(after), |_| Job::new("note", &()));
    TestWorker::new(Worker::from(notes).with(kind), &db).await.run_due().await;
    let seen = seen.lock().unwrap().concat();
    assert!(seen.starts_with(&format!("first 00-{TRACE}-")), "{seen}");
}

async fn problem(db: &Db, name: &str) -> String {
    let mut problem = None;
    until("a problem", async || {
        problem = Store::of(db).standing(name).await.unwrap().unwrap().problem;
        problem.is_some()
    })
    .await;
    problem.unwrap()
}

async fn a_subscription_waits_at_an_event_that_it_cannot_read(db: Db) {
    publish(&db, 1, &["before the first start"]).await;
    settled(&db).await;
    let time = Store::of(&db).time().await.unwrap();
    until("the next millisecond", async || Store::of(&db).time().await.unwrap() > time).await;

    let events = db.clone();
    let open = move |after| {
        let db = events.clone();
        async move { NOTES.stream_all(&db, after).await }
    };
    let press = client(&db);
    let one_key = subscribe("one key", move |after| press.watch(1, after), ArchiveJobs::file);
    let panics = subscribe("panics", open.clone(), |_| -> Job { panic!("on purpose") });
    let notes = subscribe("local", open, ArchiveJobs::file);
    let jobs =
        doudou_distributed_tests::press::ArchiveWorker::new(doudou_distributed_tests::press::Shelf);
    let mut running = Running::prepare(Worker::from(notes).and(one_key).and(panics).and(jobs), &db)
        .await
        .unwrap();
    // The subscription exists, although it hasn't reached its publisher yet.
    publish(&db, 1, &["a"]).await;
    Topic::<u32>::new("press.notes").publish(&db, 1, &7).await.unwrap();
    publish(&db, 1, &["c"]).await;
    running.begin();
    assert!(problem(&db, "local").await.contains("can't read the event 3-"));
    assert!(problem(&db, "one key").await.contains("Topic::stream_all"));
    assert!(problem(&db, "panics").await.contains("panicked"));
    assert!(!Store::of(&db).skip_gone("local").await.unwrap());

    let change = "UPDATE doudou_events SET payload = ? WHERE place = 3";
    db.execute(change, (r#"{"name":"b","key":1}"#,)).await.unwrap();
    until("the jobs", async || filed(&db).await.len() >= 3).await;
    assert_eq!(filed(&db).await, ["a", "b", "c"]);
    assert_eq!(Store::of(&db).standing("local").await.unwrap().unwrap().problem, None);
}

async fn the_page_shows_lost_events_and_skips_them(db: Db) {
    let host = "127.0.0.1".to_owned();
    let config = Config { host, port: 0, manage_enable: true, ..Config::default() };
    let server = Server::new(PressServer::new(App(db.clone()))).config(config);
    let bound = server.jobs(archive(client(&db)), db.clone()).bind().await.unwrap();
    let pages = format!("http://{}/go-doudou", bound.local_addr());
    tokio::spawn(bound.serve(std::future::pending()));
    let read = async |page: &str| {
        reqwest::get(format!("{pages}/{page}")).await.unwrap().text().await.unwrap()
    };
    let skip = async || {
        let url = format!("{pages}/jobs/subscription/skip?name={SUBSCRIPTION}");
        reqwest::Client::new().post(url).send().await.unwrap().status()
    };

    publish(&db, 1, &["saved"]).await;
    let backup = settled(&db).await;
    publish(&db, 1, &["lost"]).await;
    until("the jobs", async || filed(&db).await.len() == 2).await;
    assert_eq!(skip().await, 404);
    assert!(read("prometheus").await.contains(r#"subscription_lag_seconds{name="archive.notes"}"#));

    restore(&db, &backup).await;
    until("the loss", async || read("jobs.json").await.contains(r#""eventsAreGone":true"#)).await;
    publish(&db, 1, &["after the restore"]).await;
    assert!(read("jobs").await.contains("Skip the lost events"));
    until("the problem", async || read("").await.contains(r#""lag" data-note="false""#)).await;
    assert_eq!(filed(&db).await, ["saved", "lost"]);
    assert_eq!(skip().await, 200);
    until("the next job", async || filed(&db).await.len() >= 3).await;
    assert_eq!(filed(&db).await, ["saved", "lost", "after the restore"]);
}

#[tokio::test]
async fn a_remote_backlog_is_stored_in_batches() {
    needs!(Postgres);
    let url = &doudou_test_support::postgres_server::servers()[0].url;
    let db = Db::test_on(url, doudou_distributed_tests::dao::TABLES).await;
    publish(&db, 1, &["a"; 200]).await;
    let address = serve(PressServer::new(App(db.clone()))).await;
    let press = PressClient::new(&format!("http://{address}")).unwrap();
    // No worker runs these jobs, so each row shows the transaction that stored it.
    let remote = subscribe("remote", move |after| press.watch_all(after), ArchiveJobs::file);
    TestWorker::new(remote.from_oldest(), &db).await.run_due().await;
    let sql = "SELECT count(*), count(DISTINCT xmin::text) FROM doudou_jobs";
    let (jobs, commits) = db.query::<(u32, u32)>(sql, ()).await.unwrap()[0];
    assert!(jobs == 200 && commits <= 50, "{jobs} jobs in {commits} commits");
}
