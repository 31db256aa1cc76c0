//! `#[callers]`. The tests of the command and of deployments use real keys.

use doudou_distributed_tests::Tokens;
use doudou_distributed_tests::press::{ArchiveJobs, ArchiveWorker, NOTES, Note, Shelf};
use doudou_distributed_tests::vault::App;
use doudou_distributed_tests::vault::api::{OPENAPI, VaultClient, VaultServer};
use doudou_rt::client::{Client, outbox};
use doudou_rt::jobs::{TestWorker, Worker};
use doudou_rt::{Error, Jwt, KeyPlace, db::Db, http::Method, testing, topics::subscribe};
use serde_json::{Value, json};

use crate::Desk;

on_each!(
    only_listed_services_call_and_each_has_its_keys,
    stored_calls_and_subscriptions_name_their_service
);

fn stranger(db: &Db) -> Client {
    testing::client(VaultServer::new(App(db.clone()), Tokens))
}

fn service(name: &str, db: &Db) -> VaultClient {
    testing::as_service(name, stranger(db)).into()
}

async fn only_listed_services_call_and_each_has_its_keys(db: Db) {
    for name in ["orders", "billing", "orders"] {
        assert_eq!(service(name, &db).post_visit().idempotency_key("one").await.unwrap(), name);
    }
    for (client, status) in [(stranger(&db).into(), 401), (service("Orders", &db), 403)] {
        let refusal = client.post_visit().idempotency_key("one").await.unwrap_err();
        assert_eq!(refusal.status().unwrap(), status);
    }
    assert_eq!(Desk::new(&db).rows().await, ["orders", "billing"]);
}

async fn stored_calls_and_subscriptions_name_their_service(db: Db) {
    let (billing, calls) = outbox("billing.vault", service("billing", &db));
    let orders = service("orders", &db);
    let notes = subscribe("orders.notes", move |after| orders.get_notes(after), ArchiveJobs::file);
    let jobs =
        TestWorker::new(Worker::from(notes).and(ArchiveWorker::new(Shelf)).and(calls), &db).await;

    billing.post_visit().later(&db).await.unwrap();
    let stored: Vec<String> = db.query("SELECT payload FROM doudou_jobs", ()).await.unwrap();
    assert!(stored[0].contains("/visit") && !stored[0].contains("eyJ"), "{stored:?}");
    jobs.run_due().await;
    for name in ["others", "orders"] {
        NOTES.publish(&db, 1, &Note { name: name.into(), key: 1 }).await.unwrap();
    }
    jobs.run_due().await;
    assert_eq!(Desk::new(&db).rows().await, ["billing", "orders"]);
}

#[tokio::test]
async fn a_method_with_security_needs_the_service_and_the_user() {
    let db = Db::test(doudou_distributed_tests::dao::TABLES).await;
    let both = service("orders", &db).with_bearer("ada:1");
    assert_eq!(both.get_both().await.unwrap(), "orders ada ada:1");
    for (client, status) in [
        (service("orders", &db), 401),
        (stranger(&db).with_bearer("ada:1").into(), 401),
        (service("billing", &db).with_bearer("ada:1"), 403),
    ] {
        assert_eq!(client.get_both().await.unwrap_err().status().unwrap(), status);
    }
}

#[tokio::test]
async fn no_other_token_passes_for_a_service() {
    let db = Db::test(doudou_distributed_tests::dao::TABLES).await;
    let call =
        |client: Client| client.request(Method::GET).literal("/proof").send::<String, Error>();
    let with =
        |token: &str| call(stranger(&db).with_api_key(KeyPlace::Header, "x-service-token", token));
    let [orders, billing] = ["orders", "billing"].map(|name| service(name, &db).get_proof());
    let orders = orders.await.unwrap();
    with(&orders).await.unwrap();

    let billing = billing.await.unwrap();
    let mixed =
        format!("{}.{}", billing.rsplit_once('.').unwrap().0, orders.rsplit_once('.').unwrap().1);
    let logins = Jwt::<Value>::test();
    let login = logins.issue(&json!({"iss": "orders"})).unwrap();
    for (call, reason) in [
        (with(&mixed), "key isn't in JWT_SERVICE_PUBLIC_KEYS"),
        (with("orders"), "malformed"),
        (with(&login), "for another service"),
        (
            call(testing::as_service("orders", stranger(&db)).calling("other/Vault")),
            "for another service",
        ),
    ] {
        let refusal = call.await.unwrap_err();
        assert!(
            refusal.status().unwrap() == 401 && refusal.to_string().contains(reason),
            "{refusal}"
        );
    }
    assert!(logins.verify(&orders).await.is_err());
}

#[test]
fn the_document_has_the_callers_and_losing_one_is_a_break() {
    let document: Value = OPENAPI.parse().unwrap();
    let operation = &document["paths"]["/both"]["get"];
    assert_eq!(operation["security"], json!([{"bearer": [], "service": []}]));
    assert_eq!(operation["x-audience"], "call:doudou-distributed-tests/Vault");
    let breaks = |member: &str, value| {
        let mut changed = document.clone();
        changed["paths"]["/both"]["get"][member] = value;
        !doudou_build::compat(OPENAPI, &changed.to_string()).unwrap().is_empty()
    };
    assert!(!breaks("x-callers", json!(["orders", "billing"])));
    assert!(breaks("x-callers", json!(["billing"])));
    assert!(breaks("x-audience", json!("call:Safe")));
}
