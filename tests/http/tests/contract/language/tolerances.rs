//! Checks that whole floats and `#[lenient]` accept more spellings without changing a meaning.

use doudou_rt::client::{Client, ClientError};
use doudou_rt::http::Method;
use serde_json::{Value, json};

use super::generated::{lenient_unions, strict_unions};
use super::unions::{COUNT, FIRST_WITH_FLOATS};
use crate::random::Dice;

/// Returns clients of a strict service, and of a lenient one.
fn clients() -> [Client; 2] {
    [
        doudou_rt::testing::client(strict_unions::api::UnionsServer::new(())),
        doudou_rt::testing::client(lenient_unions::api::UnionsServer::new(())),
    ]
}

/// Returns the received value in Rust's notation and as JSON, or `None` after a 400.
async fn post(client: &Client, route: &str, body: &Value) -> Option<(String, Value)> {
    let request = client.request(Method::POST).literal("/").literal(route).json(body);
    match request.send::<_, doudou_rt::Error>().await {
        Err(ClientError::Problem(problem)) if problem.status == 400 => None,
        other => Some(other.unwrap()),
    }
}

fn body(dice: &mut Dice, depth: u32) -> Value {
    if depth == 2 || dice.one_in(8) != (depth == 1) {
        let values = json!([1, 7, 7, 300, -1, 1.5, true, "1", "true", "x", null, [], [2]]);
        return dice.pick(values.as_array().unwrap());
    }
    let mut members = serde_json::Map::new();
    for (key, rarity) in [("a", 2), ("b", 2), ("c", 2), ("A", 6), ("B", 6)] {
        if dice.one_in(rarity) {
            members.insert(key.to_owned(), body(dice, depth + 1));
        }
    }
    members.into()
}

/// Writes some of the integers as floats.
fn with_floats(value: &Value, dice: &mut Dice) -> Value {
    match value {
        Value::Number(number) if !dice.one_in(4) => json!(number.as_f64()),
        Value::Array(items) => items.iter().map(|item| with_floats(item, dice)).collect(),
        Value::Object(members) => {
            members.iter().map(|(key, member)| (key.clone(), with_floats(member, dice))).collect()
        }
        _ => value.clone(),
    }
}

/// Whether every member of `sent` has arrived. A `null` may be lost, unless its key is in capitals,
/// which gives it a meaning in a lenient service.
fn is_used(sent: &Value, received: &Value) -> bool {
    sent.as_object().into_iter().flatten().all(|(key, member)| match received.get(key) {
        Some(own) => is_used(member, own),
        None => member.is_null() && *key == key.to_lowercase(),
    })
}

#[tokio::test]
async fn a_body_has_one_meaning_in_every_spelling_and_service() {
    let [strict, lenient] = clients();
    let mut dice = Dice::new(1);
    let mut compared = 0;
    let mut respelled = 0;
    for round in 0..4_000 {
        let route = (round % COUNT).to_string();
        let sent = body(&mut dice, 0);
        let expected = post(&strict, &route, &sent).await;
        let floats = with_floats(&sent, &mut dice);
        let has_same_meaning = round % COUNT < FIRST_WITH_FLOATS && floats != sent;
        if has_same_meaning {
            assert_eq!(post(&strict, &route, &floats).await, expected, "/{route} {floats}");
            respelled += usize::from(expected.is_some());
        }
        if expected.as_ref().is_some_and(|(_, received)| is_used(&sent, received)) {
            assert_eq!(post(&lenient, &route, &sent).await, expected, "/{route} {sent}");
            if has_same_meaning {
                assert_eq!(post(&lenient, &route, &floats).await, expected, "/{route} {floats}");
            }
            compared += 1;
        }
    }
    assert!(compared > 300 && respelled > 300, "{compared} and {respelled}");
}

#[tokio::test]
async fn a_value_is_never_read_as_another_one() {
    let [strict, lenient] = clients();
    for (route, sent, expected, only_lenient) in [
        (
            "refund",
            json!({"order": 1, "cents": 500.0}),
            Some("Part { order: 1, cents: 500 }"),
            false,
        ),
        ("refund", json!({"cents": 500.0}), Some("Rate { cents: 500.0 }"), false),
        ("number", json!(1.0), Some("Float(1.0)"), false),
        ("value", json!(1.0), Some("Count(1)"), false),
        ("part", json!({"order": 1, "cents": 500.0}), Some("Part { order: 1, cents: 500 }"), false),
        ("key", json!(-1), None, false),
        ("key", json!({"id": 5_000_000_000_u64}), None, false),
        ("key", json!({"id": 7, "bank": null}), Some("ById { id: 7 }"), false),
        (
            "paint",
            json!({"Color": "a"}),
            Some(r#"Paint { color: None, more: {"Color": "a"} }"#),
            false,
        ),
        ("tags", json!({"tags": null}), Some("Tags { tags: [] }"), true),
    ] {
        for (client, expected) in
            [(&strict, expected.filter(|_| !only_lenient)), (&lenient, expected)]
        {
            let received = post(client, route, &sent).await.map(|(text, _)| text);
            assert_eq!(received.as_deref(), expected, "{sent}");
        }
    }
}
