//! `#[lenient]`, and the location of an error in a value that serde buffers.

use doudou_rt::client::ClientError;
use doudou_rt::http::Method;
use serde_json::{Value, json};

use crate::language::generated::lenient::api::LenientServer;
use crate::language::generated::lenient::svc::Lenient;
use crate::random::Dice;

struct Defaults;

impl Lenient for Defaults {}

const PATHS: [&str; 3] = ["/body", "/beside", "/part"];

/// Returns the value that the method received, or the detail of the 400.
async fn post(path: &str, json: &str) -> Result<Value, String> {
    let client = doudou_rt::testing::client(LenientServer::new(Defaults));
    let request = client.request(Method::POST).literal(path);
    let request = match path {
        "/part" => request.part_text("body", json),
        _ => request.text_body(json).media_type("application/json"),
    };
    request.send::<Value, doudou_rt::Error>().await.map_err(|error| match error {
        ClientError::Problem(problem) if problem.status == 400 => problem.detail.unwrap(),
        other => panic!("{json}: {other:?}"),
    })
}

fn pet() -> Value {
    let visit = |vet: Value| {
        let cost = json!({"t": "Due", "c": {"cents": -5}});
        let doses = json!({"Aa": 0.1, "aA": 1e300});
        json!({"kind": "Visit", "day": "2026-01-31", "paid": true, "doses": doses, "cost": cost, "vet": vet})
    };
    let events = [json!({"number": 7}), json!({"town": "Bern"}), json!("true")].map(visit);
    let days = ["2026-01-01", "2026-01-02", "2026-01-03"];
    json!({"id": u64::MAX, "owner": i64::MIN + 1, "événements": events, "days": days})
}

/// Writes a value with random quotes, letter case and order. Only the keys of maps have capitals.
fn respelled(value: &Value, dice: &mut Dice) -> String {
    match value {
        Value::Number(_) | Value::Bool(_) if dice.one_in(2) => format!("\"{value}\""),
        Value::Array(items) => {
            let items = Vec::from_iter(items.iter().map(|item| respelled(item, dice)));
            format!("[{}]", items.join(","))
        }
        Value::Object(members) => {
            let mut all = Vec::new();
            for (key, value) in members {
                let is_changed = *key == key.to_lowercase() && dice.one_in(2);
                let key = if is_changed { key.to_uppercase() } else { key.clone() };
                let member =
                    format!("{key:?}{}{}", dice.pick(&[":", " : "]), respelled(value, dice));
                all.insert(dice.below(all.len() + 1), member);
            }
            format!("{{{}}}", all.join(dice.pick(&[",", " ,\n"])))
        }
        _ => value.to_string(),
    }
}

#[tokio::test]
async fn every_spelling_gives_the_same_value() {
    let mut dice = Dice::new(1);
    for _ in 0..200 {
        let [mut sent, mut expected] = [pet(), pet()];
        for key in ["name", "days", "événements"] {
            if dice.one_in(3) {
                sent[key] = Value::Null;
                expected.as_object_mut().unwrap().remove(key);
            }
        }
        let sent = respelled(&sent, &mut dice);
        assert_eq!(post(dice.pick(&PATHS), &sent).await, Ok(expected), "{sent}");
    }
}

#[tokio::test]
async fn nothing_is_lost() {
    let sent = r#"{"\u0049d": " +07", "Name": 1.50, "OWNER": null, "Extra": {"X": null, "Y": {"ID": "1"}}}"#;
    let expected =
        json!({"id": 7, "name": "1.50", "owner": null, "extra": {"X": null, "Y": {"ID": "1"}}});
    assert_eq!(post("/body", sent).await, Ok(expected));
    let wide = post("/wide", &format!("[\"{}\"]", u128::MAX)).await;
    assert_eq!(wide.unwrap(), format!("[{}]", u128::MAX));
    let twins = r#"{"id": 1, "événements": [{"kind": "Twins", "URL": "2", "url": "1"}]}"#;
    let twins = post("/body", twins).await.unwrap()["événements"][0].take();
    assert_eq!(twins, json!({"kind": "Twins", "url": 1, "URL": 2, "ids": null}));
}

#[tokio::test]
async fn a_lossy_ambiguous_or_malformed_value_is_named() {
    for (pointer, value, expected) in [
        ("/id", json!("18446744073709551616"), "`: expected an integer"),
        ("/id", json!("1.0000000000000000001"), "`: expected an integer"),
        ("/id", json!(null), "`: expected an integer"),
        ("/owner", json!(""), "`: expected an integer"),
        ("/days/1", json!(null), "`: expected a string"),
        (
            "/days/1",
            json!("31.01.2026"),
            "`: input contains invalid characters, expected a formatted date",
        ),
        ("/événements/1/day", json!("2026-02-30"), "`: input is out of range"),
        ("/événements/1/paid", json!(2), "`: expected `true`"),
        ("/événements/1/doses/Aa", json!("NaN"), "`: expected a number"),
        ("/événements/1/doses/Aa", json!("1,\"b\":2"), "`: expected a number"),
        ("/événements/1/kind", json!("VISIT"), "`: expected one of"),
        ("/événements/1/vet", json!(1), "`: several variants"),
        ("/événements/1/vet", json!({"TOWN": "a", "town": "b"}), "/town`: another key"),
        ("/événements/1", json!({"kind": "Twins", "Url": 1}), "/Url`: several fields"),
        ("/événements/1", json!({"kind": "Twins", "ids": {"x": 1}}), "/ids/x`: UUID"),
        ("", json!({"NAME": null, "id": 1, "name": "a"}), "/name`: another key"),
    ] {
        let mut sent = pet();
        *sent.pointer_mut(pointer).unwrap() = value;
        for path in PATHS {
            let detail = post(path, &sent.to_string()).await.unwrap_err();
            assert!(
                detail.contains(&format!("`{pointer}{expected}")),
                "{path} {pointer}: {detail}"
            );
        }
    }
    for malformed in [r#"{"id": 1, "name": null,}"#, r#"{"id": 1, "name": 1x}"#, r#"{"ID"}"#, ""] {
        assert!(post("/body", malformed).await.is_err(), "{malformed}");
    }
}

#[tokio::test]
async fn the_work_limit_covers_other_spellings() {
    let tree = |depth| "{\"NEXT\":".repeat(depth) + "\"1\"" + &"}".repeat(depth);
    assert_eq!(post("/tree", &tree(2)).await, Ok(json!({"next": {"next": 1}})));
    assert!(post("/tree", &tree(30)).await.unwrap_err().contains("work limit"));
}

#[tokio::test]
async fn null_for_a_required_collection_is_an_empty_one() {
    let [mut sent, mut expected] = [pet(), pet()];
    sent["événements"][0]["doses"] = Value::Null;
    expected["événements"][0]["doses"] = json!({});
    assert_eq!(post("/body", &sent.to_string()).await, Ok(expected));
    assert!(post("/wide", "null").await.is_err(), "a whole body is never invented");
}
