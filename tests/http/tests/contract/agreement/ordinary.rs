//! Types that were written for serde alone cross the wire as serde writes them.

use doudou_http_tests::cases::one_way::svc::OneWay;
use doudou_http_tests::cases::ordinary::api::{OrdinaryClient, OrdinaryMock, OrdinaryServer};
use doudou_http_tests::cases::ordinary::ids::PatientId;
use doudou_http_tests::cases::ordinary::svc::{Filter, Ordinary, Specialty, Visit};
use doudou_http_tests::cases::{one_way, ordinary};
use serde_json::{Value, json};

use super::Running;
use crate::documents::{Direction, Document};

const ID: &str = "67e55044-10b1-426f-9247-bb680e5fe0c8";

struct Echo;

impl Ordinary for Echo {}
impl OneWay for Echo {}

fn visit() -> Value {
    json!({
        "doctor": ID,
        "room": 7,
        "specialties": ["surgery", "cardiology", "dentistry"],
        "notes": [{"kind": "Pulse", "data": {"perMinute": 60}}, {"kind": "Fasting"}, "pale"],
        "readings": [{"Pressure": [120, 80]}, {"Weight": 70}],
        "email": "a@example.com",
        "doses": [["aspirin", 2]],
        "nested": [[true], "surgery"],
        "device": "[::1]:80",
        "scan": "scans/a.png",
        "month": "May",
        "weekday": "Tue",
        "length": [-2, 500],
        "made": {"secs_since_epoch": 1_767_603_600, "nanos_since_epoch": 5}
    })
}

fn differences(document: &str, schema: &str, value: &Value) -> Vec<String> {
    let pointer = format!("/components/schemas/{schema}");
    Document::new(document).differences(&pointer, value, Direction::Answer)
}

async fn send(running: &Running, method: &str, path: &str, body: &Value) -> (u16, Value) {
    let request = running.raw(method, path).header("content-type", "application/json");
    let response = request.body(body.to_string()).send().await.unwrap();
    (response.status().as_u16(), serde_json::from_str(&response.text().await.unwrap()).unwrap())
}

#[tokio::test]
async fn the_server_the_client_and_the_document_agree() {
    let running = Running::start(OrdinaryServer::new(Echo)).await;
    let path = format!("/patients/{ID}/visit");
    assert_eq!(send(&running, "PUT", &path, &visit()).await, (200, json!([ID, visit()])));
    assert_eq!(differences(ordinary::api::OPENAPI, "Visit", &visit()), [""; 0]);

    let client = OrdinaryClient::new(&running.url()).unwrap();
    let sent = (PatientId(ID.parse().unwrap()), serde_json::from_value::<Visit>(visit()).unwrap());
    assert_eq!(client.put_visit(sent.0.clone(), sent.1.clone()).await.unwrap(), sent);
    for specialty in [Specialty::Cardiology, Specialty::Other("dentistry".into())] {
        assert_eq!(client.get_specialty(specialty.clone()).await.unwrap(), specialty);
        let others = vec![Specialty::Other("7".into()), Specialty::Surgery];
        let filter = Filter { first: Some(specialty), others };
        let answer = client.get_filter(filter.clone()).await.unwrap();
        assert_eq!((&answer.x_first, &answer.filter), (&filter.first, &filter));
    }
}

#[tokio::test]
async fn the_server_and_the_document_refuse_the_same_values() {
    let running = Running::start(OrdinaryServer::new(Echo)).await;
    let too_fast = json!([{"kind": "Pulse", "data": {"perMinute": 251}}]);
    for (field, value, pointer) in [
        ("notes", too_fast, "/notes/0/data/perMinute"),
        ("notes", json!([{"kind": "Other"}]), "/notes/0"),
        ("readings", json!([{"Pressure": [1]}]), "/readings/0/Pressure"),
        ("specialties", json!([1]), "/specialties/0"),
        ("doses", json!([["aspirin"]]), "/doses/0"),
        ("weekday", json!("Someday"), "/weekday"),
    ] {
        let mut visit = visit();
        visit[field] = value;
        let (status, problem) =
            send(&running, "PUT", &format!("/patients/{ID}/visit"), &visit).await;
        let found = problem["errors"][0]["pointer"].as_str().unwrap_or_default();
        assert!(status == 400 && found.trim_start_matches('#').starts_with(pointer), "{problem}");
        assert_ne!(differences(ordinary::api::OPENAPI, "Visit", &visit), [""; 0], "{visit}");
    }
}

/// OpenAPI 3.0 can't say which item has a rule, so only the server refuses this.
#[tokio::test]
async fn a_rule_in_a_tuple_variant_names_its_item() {
    let running = Running::start(OrdinaryServer::new(Echo)).await;
    let mut visit = visit();
    visit["readings"] = json!([{"Pressure": [1, 201]}]);
    let (_, problem) = send(&running, "PUT", &format!("/patients/{ID}/visit"), &visit).await;
    assert_eq!(problem["errors"][0]["pointer"], "/readings/0/Pressure/1", "{problem}");
}

#[tokio::test]
async fn the_mock_makes_values_of_them() {
    for seed in 0..20 {
        let id = PatientId(ID.parse().unwrap());
        let visit = serde_json::from_value(visit()).unwrap();
        let (_, made) = OrdinaryMock::with_seed(seed).unwrap().put_visit(id, visit).await.unwrap();
        let made = serde_json::to_value(made).unwrap();
        assert_eq!(differences(ordinary::api::OPENAPI, "Visit", &made), [""; 0]);
    }
}

#[tokio::test]
async fn a_server_needs_only_one_direction() {
    let running = Running::start(one_way::api::OneWayServer::new(Echo)).await;
    let range = json!([3, 5]);
    let report = json!({"status": "ok", "length": "2 m"});
    assert_eq!(send(&running, "POST", "/range", &range).await, (200, report.clone()));
    assert_eq!(differences(one_way::api::OPENAPI, "Range", &range), [""; 0]);
    assert_eq!(differences(one_way::api::OPENAPI, "Report", &report), [""; 0]);
    let name = running.raw("GET", "/name").send().await.unwrap();
    assert_eq!(name.text().await.unwrap(), "\"clinic\"");
}
