//! Calls that are stored with `.later(&db)`.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_distributed_tests::dao::TABLES;
use doudou_distributed_tests::desk::api::DeskClient;
use doudou_distributed_tests::desk::{Order, Step};
use doudou_rt::client::{Call, Client, outbox};
use doudou_rt::db::{self, Db};
use doudou_rt::http::{self, HeaderMap, Method};
use doudou_rt::jobs::{Store, TestWorker};
use doudou_rt::{Body, Description, Error, KeyPlace, Response, Service, Upload, testing};
use http_body_util::BodyExt as _;

use crate::{Desk, order};

on_each!(
    a_retry_runs_a_method_that_has_refused,
    a_unique_key_counts_per_method,
    a_call_is_delivered_exactly_if_its_transaction_commits,
    the_delivered_request_is_the_one_that_was_stored,
    credentials_are_added_at_delivery,
);

const DAY: Duration = Duration::from_hours(24);

#[derive(Debug, PartialEq)]
struct Received {
    line: String,
    headers: HeaderMap,
    body: Vec<u8>,
}

/// A service that records requests. It answers with the given statuses and `Retry-After`, and then
/// as `Desk` would.
#[derive(Clone, Default)]
struct Recorder {
    requests: Arc<Mutex<Vec<Received>>>,
    answers: Arc<Mutex<VecDeque<Answer>>>,
    body: Arc<Mutex<Option<&'static str>>>,
}

impl Recorder {
    fn take(&self) -> Vec<Received> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

impl Service for Recorder {
    fn descriptions() -> impl Iterator<Item = Description> {
        std::iter::empty()
    }

    fn route(_: &Method, _: &str) -> Option<usize> {
        None
    }

    async fn call(self, request: http::Request<Body>) -> Response {
        let (head, body) = request.into_parts();
        let line = format!("{} {}", head.method, head.uri);
        let body = body.collect().await.unwrap();
        self.requests.lock().unwrap().push(Received {
            line,
            headers: head.headers,
            body: body.to_bytes().into(),
        });
        let success = if head.uri.path() == "/plain" { 303 } else { 200 };
        let body = self.body.lock().unwrap().unwrap_or("1");
        let (status, wait) = self.answers.lock().unwrap().pop_front().unwrap_or((success, None));
        let mut response = http::Response::builder().status(status).body(Body::from(body)).unwrap();
        response.headers_mut().extend(wait.map(|wait| (http::header::RETRY_AFTER, wait.into())));
        response
    }
}

async fn stored(db: &Db) -> Vec<String> {
    db.query("SELECT payload FROM doudou_jobs", ()).await.unwrap()
}

async fn a_call_is_delivered_exactly_if_its_transaction_commits(db: Db) {
    let desk = Desk::new(&Db::test_on("sqlite::memory:", TABLES).await);
    let (client, delivery) = outbox("test.desk", desk.client.clone());
    let jobs = TestWorker::new(delivery, &db).await;
    for (name, result) in [("committed", Ok(())), ("undone", Err(db::Error::Aborted))] {
        let transaction = db.transaction(async |db| {
            client.order(order(name)).later(&db).await?;
            result
        });
        assert_eq!(transaction.await.is_ok(), name == "committed");
    }
    client.plain(vec![1]).later(&db).delay(DAY).await.unwrap();
    assert_eq!(desk.calls(), 0);
    jobs.run_due().await;
    assert_eq!(desk.rows().await, ["committed"]);
    // The declared redirect is a success.
    assert_eq!(jobs.advance(DAY).await[0].error, None);
    assert_eq!(desk.rows().await, ["committed", "plain"]);
    assert!(stored(&db).await.is_empty());
}

async fn the_delivered_request_is_the_one_that_was_stored(db: Db) {
    let recorder = Recorder::default();
    let client = testing::client(recorder.clone()).with_api_key(KeyPlace::Query, "key", "k");
    let (client, delivery) = outbox("test.recorder", client);
    let jobs = TestWorker::new(delivery, &db).await;
    let post = || client.request(Method::POST).literal("/a/").path("id", "ü/?%😀");
    let requests = || {
        [
            post().json(&serde_json::json!({"z": u64::MAX, "a": ["\0'\\😀", 1.0, null]})),
            post().json(&()).query("q", &["a&b", ""]).query_separated("ids", ',', &[1, 2]),
            post().form("a", "x y=").form("a", "").header("tenant", &["ü", "b"]),
            post().bytes_body(vec![0, 255, 10]).media_type("image/png"),
            post().bytes_body(" {} ").media_type("application/json"),
            post().text_body("text"),
            client.request(Method::DELETE).literal("/"),
        ]
    };
    for (now, later) in requests().into_iter().zip(requests()) {
        now.idempotency_key("k").send_empty::<Error>().await.unwrap();
        later.idempotency_key("k").send_empty::<Error>().later(&db).await.unwrap();
        jobs.run_due().await;
        let [sent, mut delivered] = recorder.take().try_into().unwrap();
        for of_job in ["x-request-timeout", "x-request-id", "traceparent", "x-doudou-bookmark"] {
            delivered.headers.remove(of_job);
        }
        assert_eq!(delivered, sent);
    }
}

async fn credentials_are_added_at_delivery(db: Db) {
    let recorder = Recorder::default();
    let client = |secret| {
        let client = testing::client(recorder.clone()).with_bearer(secret);
        let client = client.with_api_key(KeyPlace::Query, "q", secret).with_api_key(
            KeyPlace::Cookie,
            "c",
            secret,
        );
        outbox("test.desk", DeskClient::from(client))
    };
    let jobs = TestWorker::new(client("new-secret").1, &db).await;
    client("old-secret").0.order(order("a")).later(&db).await.unwrap();
    let payload = stored(&db).await.concat();
    assert!(
        payload.contains("/orders")
            && !payload.contains("secret")
            && !payload.contains("localhost")
    );
    jobs.run_due().await;
    let [Received { line, headers, .. }] = recorder.take().try_into().unwrap();
    assert_eq!(line, "POST /orders?q=new-secret");
    assert_eq!(
        [&headers["authorization"], &headers["cookie"]],
        ["Bearer new-secret", "c=new-secret"]
    );
}

#[tokio::test]
async fn a_failure_that_may_pass_is_retried_with_the_same_key() {
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    let recorder = Recorder::default();
    let (client, delivery) =
        outbox("test.desk", DeskClient::from(testing::client(recorder.clone())));
    let jobs = TestWorker::new(delivery, &db).await;
    let mut keys = Vec::new();
    let mut attempts = async |answers: &[(u16, Option<u32>)], has_key: bool| {
        *recorder.answers.lock().unwrap() = answers.iter().copied().collect();
        let later = if has_key {
            client.order(order("a")).later(&db)
        } else {
            client.plain(vec![]).later(&db)
        };
        later.await.unwrap();
        jobs.advance(DAY).await;
        let mut sent: Vec<_> = recorder
            .take()
            .iter()
            .map(|request| request.headers["idempotency-key"].clone())
            .collect();
        let count = sent.len();
        sent.dedup();
        assert!(sent.len() == 1 && !keys.contains(&sent[0]), "{sent:?}");
        keys.extend(sent);
        count
    };
    let passing = [(500, None), (401, None), (503, None), (429, None), (409, Some(0)), (404, None)];
    assert_eq!(attempts(&passing, false).await, 7);
    assert_eq!(attempts(&passing, true).await, 7);
    let late = [&[(500, None); 12][..], &[(404, None); 9]].concat();
    assert_eq!(attempts(&late, false).await, 22, "only the 404s count toward their limit");
    assert_eq!(attempts(&[(429, Some(u32::MAX))], false).await, 2);
    assert!(stored(&db).await.is_empty());
    for status in [400, 402, 409, 422] {
        assert_eq!(attempts(&[(status, None)], true).await, 1, "{status}");
    }
    assert_eq!(attempts(&[(404, None); 11], false).await, 10);
    assert_eq!(stored(&db).await.len(), 5, "failed calls are kept");

    // The last attempt comes well before a key expires.
    *recorder.answers.lock().unwrap() = [(500, None); 100].into();
    client.plain(vec![]).later(&db).await.unwrap();
    assert_eq!((jobs.advance(4 * DAY).await.len(), jobs.advance(DAY).await.len()), (100, 0));

    *recorder.answers.lock().unwrap() = [(429, Some(600))].into();
    client.plain(vec![]).later(&db).await.unwrap();
    assert_eq!(jobs.run_due().await.len(), 1);
    assert!(jobs.advance(Duration::from_secs(599)).await.is_empty());
    assert_eq!(jobs.advance(Duration::from_secs(2)).await.len(), 1);
}

#[tokio::test]
async fn a_call_that_cannot_be_stored_is_refused() {
    async fn refused<T, E>(db: &Db, call: Call<T, E>, reason: &str) {
        let error = call.later(db).await.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    let desk = Desk::new(&db);
    let (client, _) = outbox("test.desk", desk.client.clone());
    let untyped = || Client::from(client.clone()).request(Method::POST).literal("/a");
    refused(&db, desk.client.order(order("a")), "has no outbox").await;
    refused(
        &db,
        client.clone().with_bearer("ann:1").order(order("a")),
        "after you have set the credentials",
    )
    .await;
    refused(&db, client.upload(Upload::new("a.txt", "text/plain", "a")), "multipart form").await;
    refused(&db, client.report(), "download").await;
    refused(
        &db,
        client.file("a".into(), 1, None, Some("dark".into()), String::new()),
        "in a cookie",
    )
    .await;
    refused(&db, client.file("..".into(), 1, None, None, String::new()), "dots alone").await;
    refused(&db, client.plain(vec![0; 1 << 20]), "1 MiB").await;
    for name in ["authorization", "X-Auth-Token", "x-api-key"] {
        refused(&db, untyped().header(name, "a").send_empty::<Error>(), "credential in the header")
            .await;
    }
    refused(&db, untyped().sensitive_path().send_empty::<Error>(), "in its path").await;
    let mut sent = client.order(order("a"));
    (&mut sent).await.unwrap();
    refused(&db, sent, "already been sent").await;
    assert!(stored(&db).await.is_empty());
}

#[tokio::test]
async fn a_mock_gets_a_stored_call_at_once() {
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    let (sender, calls) = std::sync::mpsc::channel();
    let call = Call::<(), Error>::mocked(move || {
        sender.send(7).unwrap();
        Ok(())
    });
    call.later(&db).await.unwrap();
    assert_eq!(calls.try_recv(), Ok(7));
}

/// Later releases must deliver the calls that this one has stored.
#[tokio::test]
async fn the_stored_form_stays_readable() {
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    let recorder = Recorder::default();
    let (client, delivery) = outbox("test.recorder", testing::client(recorder.clone()));
    let jobs = TestWorker::new(delivery, &db).await;
    let first = r#"{"method":"PUT","path":"/a","query":[{"q":"1"}],"headers":[{"h":"2"}],"body":{"json":[3]},"new":0}"#;
    for payload in [first, r#"{"method":"PUT","path":".example/a"}"#] {
        client.request(Method::GET).literal("/").send_empty::<Error>().later(&db).await.unwrap();
        db.execute("UPDATE doudou_jobs SET payload = ?", (payload,)).await.unwrap();
        assert_eq!(jobs.run_due().await[0].error.is_none(), payload == first);
    }
    let [Received { line, headers, body }] = recorder.take().try_into().unwrap();
    assert_eq!((&*line, headers["h"].as_bytes(), &*body), ("PUT /a?q=1", &b"2"[..], &b"[3]"[..]));
}

async fn a_retry_runs_a_method_that_has_refused(db: Db) {
    let desk = Desk::new(&db);
    let (client, delivery) = outbox("test.desk", desk.client.clone());
    let jobs = TestWorker::new(delivery, &db).await;
    desk.then(&[Step::Fail(404), Step::Fail(402)]);
    let call = || client.order(order("a")).idempotency_key("k").later(&db);
    let id = call().await.unwrap().unwrap();
    assert_eq!(jobs.advance(DAY).await.len(), 2);
    let twin = call().await.unwrap().unwrap();
    assert!(jobs.run_due().await[0].error.as_ref().unwrap().contains("replayed"));
    // The second retry meets a success, which never runs again.
    for id in [id, twin] {
        Store::of(&db).retry(&id).await.unwrap();
        assert_eq!(jobs.run_due().await[0].error, None);
    }
    assert_eq!((desk.calls(), desk.rows().await.len()), (3, 1));
}

async fn a_unique_key_counts_per_method(db: Db) {
    let (client, _) = outbox("test.recorder", testing::client(Recorder::default()));
    let is_stored = async |id: u8, end: &str| {
        let request = client.request(Method::POST).literal("/a/").path("id", &id).literal(end);
        request.query("q", &id).send_empty::<Error>().later(&db).unique(7).await.unwrap().is_some()
    };
    assert!(is_stored(1, "/pay").await && !is_stored(2, "/pay").await);
    // Older versions stored the key without its method.
    db.execute("UPDATE doudou_jobs SET unique_key = '7'", ()).await.unwrap();
    assert!(!is_stored(2, "/pay").await && is_stored(1, "/ship").await && is_stored(1, "").await);
}

#[tokio::test]
async fn an_answer_that_is_not_the_result_keeps_the_call() {
    let db = Db::test_on("sqlite::memory:", TABLES).await;
    let recorder = Recorder::default();
    let (client, delivery) = outbox("test.desk", testing::client(recorder.clone()));
    let jobs = TestWorker::new(delivery, &db).await;
    let post = || client.request(Method::POST).literal("/a");
    let page = "<html>Back soon</html>";
    let status = r#"{"status":"maintenance"}"#;
    for (call, body, is_done) in [
        (post().send::<u32, Error>().later(&db), "7", true),
        (post().send::<u32, Error>().later(&db), page, false),
        (post().send::<u32, Error>().later(&db), "", false),
        (post().send::<u32, Error>().later(&db), status, false),
        (post().send::<Order, Error>().later(&db), status, false),
        (post().send::<Order, Error>().later(&db), r#" {"name":"a"}"#, true),
        (post().send::<Vec<Order>, Error>().later(&db), "null", true),
        (post().send::<std::net::IpAddr, Error>().later(&db), r#""::1""#, true),
        (post().send_empty::<Error>().later(&db), "", true),
        (post().send_empty::<Error>().later(&db), page, false),
        (post().with_new_idempotency_key().send_empty::<Error>().later(&db), status, false),
        // Its only result is a redirect.
        (DeskClient::from(client.clone()).plain(vec![]).later(&db), "", false),
    ] {
        *recorder.answers.lock().unwrap() = [(200, None)].into();
        *recorder.body.lock().unwrap() = Some(body);
        call.await.unwrap();
        let runs = jobs.run_due().await;
        assert_eq!(runs[0].error.is_none(), is_done, "{body}: {runs:?}");
    }
    assert_eq!(stored(&db).await.len(), 7);
}

/// A status, and the seconds of `Retry-After`.
type Answer = (u16, Option<u32>);
