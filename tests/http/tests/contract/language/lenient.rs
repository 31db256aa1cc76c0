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
            let items: Vec<_> = items.iter().map(|item| respelled(item, dice)).collect();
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

/// Returns the value that the method received for one field of `Times`.
async fn time(field: &str, sent: &str) -> Result<Value, String> {
    Ok(post("/times", &format!("{{\"{field}\": {sent}, \"other\": [1]}}")).await?[field].take())
}

#[tokio::test]
async fn the_times_and_empty_strings_of_jackson_are_read() {
    for (field, sent, expected) in [
        ("at", r#""2024-01-01T10:00:00""#, json!("2024-01-01T10:00:00Z")),
        ("at", r#""2024-01-01 10:00""#, json!("2024-01-01T10:00:00Z")),
        ("at", r#""2024-01-01""#, json!("2024-01-01T00:00:00Z")),
        ("at", r#""2024-01-01T10:00:00.120+0800""#, json!("2024-01-01T10:00:00.120+08:00")),
        ("at", r#""2024-01-01T10:00-03""#, json!("2024-01-01T10:00:00-03:00")),
        ("at", r#""2024-01-01T10:00:00+01:00[Europe/Paris]""#, json!("2024-01-01T10:00:00+01:00")),
        ("at", r#""Mon, 01 Jan 2024 10:00:00 GMT""#, json!("2024-01-01T10:00:00Z")),
        ("at", "1704103200120", json!("2024-01-01T10:00:00.120Z")),
        ("at", r#""1704103200000""#, json!("2024-01-01T10:00:00Z")),
        ("at", "1704103200.500000000", json!("2024-01-01T10:00:00.500Z")),
        ("at", "-1", json!("1969-12-31T23:59:59.999Z")),
        ("local", "[2024, 2, 29, 10, 0, 5, 7000]", json!("2024-02-29T10:00:05.000007")),
        ("local", r#""2024-01-01T10:00:00+08:00""#, json!("2024-01-01T02:00:00")),
        ("day", "[2024, 1, 31]", json!("2024-01-31")),
        ("day", r#""2024-01-31 10:00:00""#, json!("2024-01-31")),
        ("clock", "[10, 5]", json!("10:05:00")),
        ("either", r#""2024-01-01T10:00:00+0800""#, json!("2024-01-01T10:00:00+08:00")),
        ("either", "[2024, 1, 31]", json!([2024, 1, 31])),
        ("at", r#""""#, Value::Null),
        ("flag", r#"" ""#, Value::Null),
        ("key", r#""""#, Value::Null),
        ("note", r#""""#, json!("")),
        ("count", r#""""#, json!(0)),
    ] {
        assert_eq!(time(field, sent).await, Ok(expected), "{field}: {sent}");
    }
    for sent in ["1704103200", r#""20240101""#] {
        assert!(time("at", sent).await.unwrap_err().contains("`/at`: this number may count"));
    }
    for sent in [
        r#""2023-02-29 10:00:00""#,
        r#""2024-01-01 24:00:00""#,
        r#""2024-01-01T10:00:00+8""#,
        r#""2024-01-01T10:00:00[Europe/Paris]""#,
        "[2024, 13, 1]",
        "[2024, 1, [1]]",
        "[]",
        "9223372036854775807",
        "true",
    ] {
        assert!(time("at", sent).await.unwrap_err().contains("`/at"), "{sent}");
    }
}

#[tokio::test]
async fn a_time_without_an_offset_is_in_the_zone_of_the_database() {
    if doudou_test_support::ran_in_own_process() {
        return;
    }
    let variables = [("DATABASE_URL", "sqlite::memory:"), ("DB_TIME_ZONE", "Europe/Berlin")];
    let lookup =
        |name: &str| Some(variables.iter().find(|variable| variable.0 == name)?.1.to_owned());
    let options = doudou_rt::db::Options::from_variables(lookup).unwrap();
    doudou_rt::db::Db::connect_with(options).await.unwrap();
    assert_eq!(time("at", r#""2024-07-01 10:00:00""#).await.unwrap(), "2024-07-01T10:00:00+02:00");
    assert_eq!(time("local", r#""2024-01-01T10:00:00Z""#).await.unwrap(), "2024-01-01T11:00:00");
    // chrono is the model for the calendar.
    let mut dice = Dice::new(1);
    for _ in 0..200 {
        let millis = dice.below(4_000_000).cast_signed() as i64 * 61_234_567 - 50_000_000_000_000;
        let received = time("at", &millis.to_string()).await.unwrap();
        let received = chrono::DateTime::parse_from_rfc3339(received.as_str().unwrap()).unwrap();
        assert_eq!(received.timestamp_millis(), millis);
        let day = received.date_naive().to_string();
        assert_eq!(time("day", &format!("\"{day} 12:00\"")).await.unwrap(), day);
    }
}

#[tokio::test]
async fn a_lossy_ambiguous_or_malformed_value_is_named() {
    for (pointer, value, expected) in [
        ("/id", json!("18446744073709551616"), "`: expected an integer"),
        ("/id", json!("1.0000000000000000001"), "`: expected an integer"),
        ("/id", json!(null), "`: expected an integer"),
        ("/id", json!(""), "`: expected an integer"),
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
