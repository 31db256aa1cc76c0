//! Compares our encoding with prost's and with the JSON route. `DOUDOU_SOAK` multiplies the rounds.

use prost::Message as _;
use prost_reflect::DynamicMessage;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use serde_json::Value;
use tonic::Code;

use crate::samples::everything;
use crate::scramble::{damage, scramble};
use crate::sink::{Call as _, Sink, encode, method};

pub fn seeds(rounds: u64) -> impl Iterator<Item = (u64, StdRng)> {
    let factor = std::env::var("DOUDOU_SOAK").map_or(1, |factor| factor.parse().unwrap());
    (0..rounds * factor).map(|seed| (seed, StdRng::seed_from_u64(seed)))
}

fn inner(message: &DynamicMessage, name: &str) -> DynamicMessage {
    message.get_field_by_name(name).unwrap().as_message().unwrap().clone()
}

fn json(message: &DynamicMessage) -> Value {
    serde_json::to_value(message).unwrap()
}

#[tokio::test]
async fn values_agree_with_prost_and_the_json_route() {
    let sink = Sink::start(&[]);
    let input = method("Echo").input();
    let read =
        |bytes: &[u8]| inner(&DynamicMessage::decode(input.clone(), bytes).unwrap(), "value");
    for (seed, mut rng) in seeds(150) {
        let sample = everything(&mut rng);
        let route = sink.http("POST", "/echo").header("content-type", "application/json");
        let route: Value = route.body(sample.route).send().await.unwrap().json().await.unwrap();
        assert!(route["seen"].is_string(), "seed {seed}: {route}");

        let plain = encode("Echo", &sample.proto);
        let scrambled = scramble(&mut rng, &input, &plain).concat();
        let expected = read(&plain);
        assert_eq!(json(&read(&scrambled)), json(&expected), "seed {seed}: prost disagrees");
        let keyed = |message: &[u8], key: &str| {
            let request = sink.raw("EchoOnce", message).bearer_auth("ada.1");
            request.header("idempotency-key", format!("{key}-{seed}"))
        };
        for (way, request) in [
            ("plain", sink.raw("Echo", &plain)),
            ("scrambled", sink.raw("Echo", &scrambled)),
            ("keyed", keyed(&plain, "plain")),
            ("keyed and scrambled", keyed(&scrambled, "scrambled")),
            // prost orders the maps anew.
            ("repeated", keyed(&encode("Echo", &sample.proto), "plain")),
        ] {
            let answer = request.call().await;
            assert_eq!(answer.status.code(), Code::Ok, "seed {seed}, {way}: {}", answer.status);
            let result = inner(&answer.message(), "result");
            let value = inner(&result, "value");
            assert_eq!(json(&result)["seen"], route["seen"], "seed {seed}, {way}");
            assert_eq!(json(&value), json(&expected), "seed {seed}, {way}");
            assert_eq!(value.encoded_len(), expected.encoded_len(), "seed {seed}, {way}");
        }
    }
}

#[tokio::test]
async fn a_damaged_message_is_read_or_refused() {
    let sink = Sink::start(&[]);
    let others = [
        (
            "Places",
            r#"{"name":"ab","rest":"c/d","words":["e"],"colour":1,"since":"2020-01-01T00:00:00.5Z"}"#,
        ),
        ("Form", r#"{"title":"a","ratio":0.5,"ids":[1,-2]}"#),
        ("Free", r#"{"value":{"any":"[1e30,\"\\ud83e\\udd80\"]","object":"{\"a\":null}"}}"#),
        ("Optional", r#"{"points":{"items":[{"x":1}]}}"#),
        ("Text", r#"{"text":"é"}"#),
    ];
    let mut refusals = 0;
    for (seed, mut rng) in seeds(500) {
        let sample = everything(&mut rng).proto;
        let (other, request) = others[seed as usize % others.len()];
        for (names, request) in [(&["Echo", "EchoOnce"][..], &*sample), (&[other], request)] {
            let message = damage(&mut rng, &method(names[0]).input(), &encode(names[0], request));
            let mut results = Vec::new();
            for name in names {
                let answer = sink.raw(name, &message).bearer_auth("ada.1").call().await;
                results.push(match answer.status.code() {
                    Code::Ok => Some(answer.message().encoded_len()),
                    Code::InvalidArgument => None,
                    _ => panic!("seed {seed}, {name}: {} for {message:x?}", answer.status),
                });
            }
            assert_eq!(results.first(), results.last(), "seed {seed}: {message:x?}");
            refusals += usize::from(results[0].is_none());
        }
    }
    assert!(refusals > 100, "the damage has no effect");
}

#[tokio::test]
async fn a_value_that_rust_cannot_hold_is_refused_by_name() {
    let sink = Sink::start(&[]);
    for (value, name) in [
        (r#"{"scalars":{"tiny":128}}"#, "tiny"),
        (r#"{"scalars":{"double":"NaN"}}"#, "double"),
        (r#"{"collections":{"ratios":[0,"Infinity"]}}"#, "ratios[1]"),
        (r#"{"collections":{"colours":[0]}}"#, "colours[0]"),
        (r#"{"collections":{"colours":[99]}}"#, "colours[0]"),
        (r#"{"collections":{"corner":{"items":[1,2,3]}}}"#, "corner"),
        (r#"{"choices":{}}"#, "level"),
        (r#"{"choices":{"level":1,"internal":[{}]}}"#, "internal[0]"),
        (r#"{"formats":{"letter":"ab"}}"#, "letter"),
        ("null", "value"),
    ] {
        let request = sink.rpc("Echo", &format!(r#"{{"value":{value}}}"#));
        let status = request.call().await.is(Code::InvalidArgument).status;
        assert!(status.message().contains(name), "{value}: {status}");
    }
}

#[tokio::test]
async fn a_decimal_is_not_rounded() {
    let sink = Sink::start(&[]);
    let mut samples = seeds(20).map(|(_, mut rng)| everything(&mut rng).proto);
    let sample = samples.find(|sample| sample.contains("price")).unwrap();
    let long = sample.replace(".50\"", &format!(".{}\"", "1".repeat(30)));
    let answer = sink.rpc("Echo", &long).call().await.is(Code::InvalidArgument);
    assert!(answer.status.message().contains("at most 28 digits"), "{}", answer.status);
}
