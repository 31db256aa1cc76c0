//! `#[lenient]` converts the scalars of queries and forms as it does those of JSON.

use doudou_rt::client::{Client, ClientError};
use doudou_rt::http::Method;
use doudou_rt::testing;
use serde_json::{Value, json};

use crate::language::generated::{lenient_texts, strict_texts};
use crate::random::Dice;

struct Defaults;

impl lenient_texts::svc::Texts for Defaults {}

impl strict_texts::svc::Texts for Defaults {}

const FORM: &str = "application/x-www-form-urlencoded";

#[derive(Debug, Clone, Copy)]
enum Place {
    Query,
    QueryStruct,
    Form,
    FormStruct,
    Part,
}

const PLACES: [Place; 5] =
    [Place::Query, Place::QueryStruct, Place::Form, Place::FormStruct, Place::Part];

fn lenient() -> Client {
    testing::client(lenient_texts::api::TextsServer::new(Defaults))
}

/// Sends one value. Returns what the method received for it, or `None` after a 400.
async fn send(client: &Client, place: Place, name: &'static str, text: &str) -> Option<Value> {
    let post = |path| client.request(Method::POST).literal(path);
    let escaped: String =
        text.bytes().flat_map(|byte| format!("%{byte:02X}").into_bytes()).map(char::from).collect();
    let form = |path| post(path).text_body(format!("{name}={escaped}")).media_type(FORM);
    let request = match place {
        Place::Query => post("/parameters").query(name, &text),
        Place::QueryStruct => post("/struct").query(name, &text),
        Place::Form => form("/parameters"),
        Place::FormStruct => form("/body"),
        Place::Part => post("/parts").part_text(name, text),
    };
    match request.send::<Value, doudou_rt::Error>().await {
        Ok(mut values) => Some(values[name].take()),
        Err(ClientError::Problem(problem)) if problem.status == 400 => None,
        Err(other) => panic!("{place:?} {name}={text}: {other:?}"),
    }
}

#[tokio::test]
async fn the_spellings_of_spring_are_read_in_every_place() {
    for (name, text, expected) in [
        ("flag", "1", Some(json!(true))),
        ("flag", "0", Some(json!(false))),
        ("flag", "2", None),
        ("at", "2026-03-01 00:00:00", Some(json!("2026-03-01T00:00:00Z"))),
        ("at", "1772323200000", Some(json!("2026-03-01T00:00:00Z"))),
        ("at", "1772323200", None),
        ("local", "2026-03-01", Some(json!("2026-03-01T00:00:00"))),
        ("day", "2026-03-01 10:00:00", Some(json!("2026-03-01"))),
        ("ids", "1,2", Some(json!([1, 2]))),
        ("ids", "1, 9007199254740993", Some(json!([1, 9_007_199_254_740_993_u64]))),
        ("ids", "1,,2", None),
        ("ids", "1,x", None),
        ("ratio", "1,5", None),
        ("tags", "a,b", Some(json!(["a,b"]))),
    ] {
        for place in PLACES {
            assert_eq!(send(&lenient(), place, name, text).await, expected, "{place:?}: {text}");
        }
    }
}

#[tokio::test]
async fn a_custom_deserializer_gets_the_text_as_it_was_sent() {
    let request = lenient().request(Method::POST).literal("/custom").query("flag", &"1");
    assert!(request.send::<bool, doudou_rt::Error>().await.unwrap());
}

#[tokio::test]
async fn a_value_that_a_strict_service_accepts_stays_the_same() {
    let samples: [(_, &[&str]); 7] = [
        ("flag", &["true", "False", "on"]),
        ("at", &["2026-03-01T10:20:30Z", "2026-03-01 10:20:30.5+08:00", "2026-3-1T1:2:3-0330"]),
        ("local", &["2026-03-01T10:20:30", "2026-03-01 10:20", "2016-12-31T23:59:60.25"]),
        ("day", &["2026-03-01", "2026-3-1", "+12026-03-01"]),
        ("ids", &["10", "-0", "+007"]),
        ("ratio", &["0.1", ".5", "+1e-3", "+1.0000000596046447753"]),
        ("tags", &["1,2", " 1"]),
    ];
    let strict = testing::client(strict_texts::api::TextsServer::new(Defaults));
    let mut accepted = 0;
    for seed in 0..1500 {
        let dice = &mut Dice::new(seed);
        let (name, texts) = samples[dice.below(samples.len())];
        let mut text = texts[dice.below(texts.len())].as_bytes().to_vec();
        for _ in 0..dice.below(3) {
            let signs = b"0123456789 ,.:+-TZ";
            let at = dice.below(text.len());
            let removed = at..at + dice.below(2);
            text.splice(removed, [signs[dice.below(signs.len())]]);
        }
        let text = String::from_utf8(text).unwrap();
        let place = PLACES[dice.below(PLACES.len())];
        if let Some(value) = send(&strict, place, name, &text).await {
            accepted += 1;
            let found = send(&lenient(), place, name, &text).await;
            assert_eq!(found, Some(value), "{place:?}: {name}={text}");
        }
    }
    assert!(accepted > 500, "{accepted}");
}
