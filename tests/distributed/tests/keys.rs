//! The receiving end: methods with `#[idempotency_key]`.

use std::time::Duration;

use doudou_distributed_tests::Tokens;
use doudou_distributed_tests::desk::Step;
use doudou_distributed_tests::desk::api::{DeskClient, DeskMock, DeskServer, OPENAPI};
use doudou_rt::db::{Backend, Db};
use doudou_rt::http::{self, HeaderMap};
use doudou_rt::jobs::{TestWorker, Worker};
use doudou_rt::{Body, Service as _, testing};
use http_body_util::BodyExt as _;

use crate::{Desk, order, until};

on_each!(
    a_repeat_gets_the_first_answer,
    another_request_with_the_same_key_is_refused,
    each_caller_has_its_own_keys,
    beside_tenants_a_caller_must_state_its_own,
    a_refusal_is_recorded_and_a_passing_failure_is_not,
    concurrent_repeats_run_once,
    a_repeat_of_a_running_request_waits_or_gets_a_409,
    a_cancelled_request_leaves_nothing,
    the_transactions_of_a_method_are_part_of_its_own,
    a_lost_transaction_is_a_503,
    a_key_expires,
    expired_keys_are_deleted,
    an_oversized_answer_undoes_the_work,
);

#[derive(Debug, PartialEq)]
pub(crate) struct Seen {
    pub(crate) status: u16,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Seen {
    fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap()
    }
}

/// Sends a request with headers of the form `name: value`.
async fn send(desk: &Desk, line: &str, headers: &[&str], body: &str) -> Seen {
    let (method, uri) = line.split_once(' ').unwrap();
    let media_type = if body.starts_with('{') { "json" } else { "x-www-form-urlencoded" };
    let request = http::Request::builder().method(method).uri(uri);
    let mut request = request.header("content-type", format!("application/{media_type}"));
    for (name, value) in headers.iter().map(|header| header.split_once(": ").unwrap()) {
        request = request.header(name, value);
    }
    let request = request.body(Body::from(body.to_owned())).unwrap();
    let (head, body) = desk.server.clone().call(request).await.into_parts();
    let body = body.collect().await.unwrap().to_bytes().into();
    Seen { status: head.status.as_u16(), headers: head.headers, body }
}

const KEY: &str = "idempotency-key: k";

pub(crate) async fn post(desk: &Desk, headers: &[&str]) -> Seen {
    send(desk, "POST /orders", headers, r#"{"name": "a"}"#).await
}

#[track_caller]
fn assert_replay(mut repeat: Seen, first: &Seen) {
    assert_eq!(repeat.headers.remove("idempotent-replayed").expect("a replay"), "true");
    assert_eq!(repeat, *first);
}

async fn a_repeat_gets_the_first_answer(db: Db) {
    let desk = Desk::new(&db);
    let first = send(&desk, "POST /orders", &[KEY], r#"{"name":"a","items":{"x":1,"y":2}}"#).await;
    assert_eq!((first.status, first.text()), (201, "1"));
    // Another replica gets the key in quotes, and the members in another order.
    let replica = Desk::new(&db);
    let body = r#"{ "items": {"y": 2, "x": 1}, "name": "a" }"#;
    assert_replay(send(&replica, "POST /orders", &["idempotency-key: \"k\""], body).await, &first);

    let file = async || send(&desk, "PUT /files/b?size=4", &["idempotency-key: K"], "note=n").await;
    let first = file().await;
    assert_eq!(first.body, [0, 85, 170, 255]);
    assert!(first.headers.contains_key("location"));
    assert_replay(file().await, &first);

    assert_ne!(post(&desk, &[]).await, post(&desk, &[]).await);
    assert_eq!(desk.rows().await, ["a", "b", "a", "a"]);
}

async fn another_request_with_the_same_key_is_refused(db: Db) {
    let desk = Desk::new(&db);
    let line = "PUT /files/a?size=1";
    let tenant = "tenant: t";
    let theme = "cookie: theme=dark";
    let first = send(&desk, line, &[KEY, tenant, theme], "note=n").await;
    let unrelated = [KEY, tenant, "cookie: other=1; theme=dark", "x-request-id: 7"];
    assert_replay(send(&desk, line, &unrelated, "note=n").await, &first);
    for (line, headers, body) in [
        ("PUT /files/b?size=1", [KEY, tenant, theme], "note=n"),
        ("PUT /files/a?size=2", [KEY, tenant, theme], "note=n"),
        (line, [KEY, "tenant: u", theme], "note=n"),
        (line, [KEY, tenant, "cookie: theme=light"], "note=n"),
        (line, [KEY, tenant, theme], "note=m"),
        ("POST /orders", [KEY, tenant, theme], r#"{"name":"a"}"#),
    ] {
        let seen = send(&desk, line, &headers, body).await;
        assert!(
            seen.status == 422 && seen.text().contains("idempotency_key_reused"),
            "{line} {headers:?}"
        );
    }
    // These numbers are equal as floats.
    for (count, status) in [("100000000000000000000", 201), ("100000000000000000001", 422)] {
        let body = format!(r#"{{"name":"b","items":{{"x":{count}}}}}"#);
        assert_eq!(
            send(&desk, "POST /orders", &["idempotency-key: n"], &body).await.status,
            status
        );
    }
    assert_eq!(desk.calls(), 2);
}

async fn beside_tenants_a_caller_must_state_its_own(db: Db) {
    db.sync(doudou_distributed_tests::owned_dao::TABLES).await.unwrap();
    let desk = Desk::new(&db);
    assert_eq!(post(&desk, &[KEY, "authorization: Bearer ann:1"]).await.status, 500);
    assert_eq!(desk.calls(), 0);
    assert_eq!(post(&desk, &["authorization: Bearer ann:1"]).await.status, 201);
}

async fn each_caller_has_its_own_keys(db: Db) {
    let desk = Desk::new(&db);
    let ann = post(&desk, &[KEY, "authorization: Bearer ann:1"]).await;
    for other in
        [&[KEY, "authorization: Bearer bob:1"][..], &[KEY, "authorization: Bearer :1"], &[KEY]]
    {
        assert_ne!(post(&desk, other).await.body, ann.body);
    }
    assert_replay(post(&desk, &[KEY, "authorization: Bearer ann:2"]).await, &ann);
    assert_replay(send(&desk, "POST /orders?key=ann:3", &[KEY], r#"{"name": "a"}"#).await, &ann);
    assert_eq!(post(&desk, &[KEY, "authorization: Bearer ann"]).await.status, 401);
    assert_eq!(desk.calls(), 4);
}

async fn a_refusal_is_recorded_and_a_passing_failure_is_not(db: Db) {
    let desk = Desk::new(&db);
    assert_eq!(send(&desk, "POST /orders", &[KEY], r#"{"name": 1}"#).await.status, 400);
    for status in [500, 503, 429, 403] {
        desk.then(&[Step::Fail(status)]);
        assert_eq!(post(&desk, &[KEY]).await.status, status);
    }
    desk.then(&[Step::Fail(402), Step::Fail(402)]);
    let refusal = post(&desk, &[KEY]).await;
    assert_eq!(refusal.status, 402);
    assert_replay(post(&desk, &[KEY]).await, &refusal);
    assert_eq!(post(&desk, &[]).await.status, 402);
    assert_eq!((desk.calls(), desk.rows().await.len()), (6, 0));
}

async fn concurrent_repeats_run_once(db: Db) {
    let desk = Desk::new(&db);
    // The first to run rolls back, which wakes all others at once.
    desk.then(&[Step::Fail(500)]);
    let mut requests = tokio::task::JoinSet::new();
    for desk in vec![desk.clone(); 8] {
        requests.spawn(async move {
            loop {
                let seen = post(&desk, &[KEY]).await;
                if ![409, 500, 503].contains(&seen.status) {
                    return (seen.status, seen.body);
                }
            }
        });
    }
    let answers = requests.join_all().await;
    assert!(answers.iter().all(|answer| answer.0 == 201 && *answer == answers[0]), "{answers:?}");
    assert_eq!((desk.calls(), desk.rows().await.len()), (2, 1));
}

/// Starts a request that stays in its method.
async fn hold(desk: &Desk) -> tokio::task::JoinHandle<Seen> {
    desk.then(&[Step::Wait]);
    let own = desk.clone();
    let request = tokio::spawn(async move { post(&own, &[KEY]).await });
    desk.app.entered.notified().await;
    request
}

async fn a_repeat_of_a_running_request_waits_or_gets_a_409(db: Db) {
    let desk = Desk::new(&db);
    let first = hold(&desk).await;
    // On SQLite, a repeat waits for the only writer like any other transaction.
    if db.backend() != Backend::Sqlite {
        let busy = post(&desk, &[KEY]).await;
        assert!(busy.status == 409 && busy.text().contains("idempotency_key_in_use"), "{busy:?}");
        assert_eq!(busy.headers["retry-after"], "1");
        assert_eq!(post(&desk, &["idempotency-key: other"]).await.status, 201);
    }
    let (repeat, ()) = tokio::join!(desk.client.order(order("a")).idempotency_key("k"), async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        desk.app.proceed.notify_one();
    });
    assert_eq!(repeat.unwrap().to_string(), first.await.unwrap().text());
    assert_eq!(desk.rows().await.len(), if db.backend() == Backend::Sqlite { 1 } else { 2 });
}

async fn a_cancelled_request_leaves_nothing(db: Db) {
    let desk = Desk::new(&db);
    let request = hold(&desk).await;
    request.abort();
    assert!(request.await.unwrap_err().is_cancelled());
    desk.client.order(order("b")).idempotency_key("k").await.unwrap();
    assert_eq!(desk.rows().await, ["b"]);
}

async fn the_transactions_of_a_method_are_part_of_its_own(db: Db) {
    let desk = Desk::new(&db);
    desk.then(&[Step::Nest, Step::Nest]);
    assert_eq!(post(&desk, &[KEY]).await.status, 201);
    // This one fails after the method has returned.
    let line = "PUT /files/b?size=2000000";
    assert_eq!(send(&desk, line, &["idempotency-key: b"], "note=").await.status, 500);
    assert_eq!(desk.rows().await, ["a", "kept", "pinned"]);
}

async fn a_lost_transaction_is_a_503(db: Db) {
    let desk = Desk::new(&db);
    desk.then(&[Step::Break]);
    let seen = post(&desk, &[KEY]).await;
    assert_eq!((seen.status, seen.headers.contains_key("retry-after")), (503, true));
    desk.client.order(order("b")).idempotency_key("k").await.unwrap();
    assert_eq!(desk.rows().await, ["b"]);
}

async fn a_key_expires(db: Db) {
    let desk = Desk::new(&db);
    let clock = TestWorker::new(Worker::default(), &db).await;
    let file = async |key| send(&desk, "PUT /files/a?size=1", &[key], "note=n").await;
    let first = file(KEY).await;
    let order = post(&desk, &["idempotency-key: week"]).await;
    clock.advance(Duration::from_mins(59)).await;
    assert_replay(file(KEY).await, &first);
    clock.advance(Duration::from_mins(2)).await;
    let second = file(KEY).await;
    assert_ne!(second.headers["location"], first.headers["location"]);
    assert_replay(file(KEY).await, &second);
    assert_replay(post(&desk, &["idempotency-key: week"]).await, &order);
}

async fn expired_keys_are_deleted(db: Db) {
    let sql =
        "INSERT INTO doudou_keys (id, fingerprint, answer, expires_at) VALUES ('old', '', '', 1)";
    db.execute(sql, ()).await.unwrap();
    let desk = Desk::new(&db);
    let first = post(&desk, &[KEY]).await;
    let old = async || db.query::<String>("SELECT id FROM doudou_keys WHERE id = 'old'", ()).await;
    until("the deletion", async || old().await.unwrap().is_empty()).await;
    assert_replay(post(&desk, &[KEY]).await, &first);
}

async fn an_oversized_answer_undoes_the_work(db: Db) {
    let desk = Desk::new(&db);
    let file =
        async |size: u32| send(&desk, &format!("PUT /files/a?size={size}"), &[KEY], "note=").await;
    assert_eq!(file((1 << 20) + 1).await.status, 500);
    assert!(desk.rows().await.is_empty());
    let largest = file(1 << 20).await;
    assert!(largest.status == 200 && file(1 << 20).await.body == largest.body);
    assert_eq!(desk.rows().await.len(), 1);
}

#[tokio::test]
async fn an_invalid_or_missing_key_is_a_400() {
    let desk =
        Desk::new(&Db::test_on("sqlite::memory:", doudou_distributed_tests::dao::TABLES).await);
    let long = format!("idempotency-key: {}", "k".repeat(256));
    for headers in
        [&[][..], &[KEY, KEY], &["idempotency-key: "], &["idempotency-key: \"k"], &[&long]]
    {
        let seen = send(&desk, "PUT /files/a?size=1", headers, "note=").await;
        assert!(seen.status == 400 && seen.text().contains("Idempotency-Key"), "{headers:?}");
    }
    let error = desk.client.order(order("a")).idempotency_key("ä").await.unwrap_err();
    assert!(error.to_string().contains("printable ASCII"), "{error}");
    assert_eq!(desk.calls(), 0);
}

/// A change of either digest would make a new release run the requests of the previous one again.
#[tokio::test]
async fn the_stored_digests_stay_the_same() {
    let db = Db::test_on("sqlite::memory:", doudou_distributed_tests::dao::TABLES).await;
    let desk = Desk::new(&db);
    post(&desk, &[KEY, "authorization: Bearer ann:1"]).await;
    send(&desk, "PUT /files/a?size=1", &[KEY, "tenant: t", "cookie: theme=dark"], "note=n").await;
    let sql = "SELECT id || ' ' || fingerprint FROM doudou_keys ORDER BY id";
    let digests = [
        "71e93081e31192d3b291bfb5d4adef646b54e1efff3fd22f14fc3a40d59e0668 S7vFXHUhM6GAG+18SPwdx1GwtL89yQZuikRfmoGA17A",
        "c0ce4b85c2be2a77a8f41cbc01f0dd084f56fb58b52b6e36408ddb310a83586d hNaMjHVcr7ccxL/iwbMGUNJ0Mq6m719rE/VBKCbtegM",
    ];
    assert_eq!(db.query::<String>(sql, ()).await.unwrap(), digests);
}

#[tokio::test]
async fn a_mock_needs_no_database() {
    let client =
        DeskClient::from(testing::client(DeskServer::new(DeskMock::new().unwrap(), Tokens)));
    client.order(order("a")).await.unwrap();
}

#[test]
fn the_document_describes_the_key() {
    let document: serde_json::Value = serde_json::from_str(OPENAPI).unwrap();
    let paths = &document["paths"];
    for (operation, required, kept) in [
        (&paths["/orders"]["post"], None, "For 7 days"),
        (&paths["/files/{keyed}"]["put"], Some(true), "For 1 hour"),
    ] {
        let key = operation["parameters"].as_array().unwrap().last().unwrap();
        assert_eq!([&key["name"], &key["in"]], ["Idempotency-Key", "header"]);
        assert_eq!(key["required"].as_bool(), required);
        assert!(key["description"].as_str().unwrap().contains(kept));
        for status in ["409", "422"] {
            assert!(operation["responses"][status].to_string().contains("Idempotency-Key"));
        }
    }
    assert!(!paths["/plain"].to_string().contains("Idempotency-Key"));
}
