//! A message has the limits of a JSON body.

use std::io::Write as _;

use flate2::{Compression, write::GzEncoder};
use serde_json::json;
use tonic::Code;

use crate::sink::{Call as _, Sink, encode, field, frame};

#[tokio::test]
async fn sizes_are_limited() {
    let sink = Sink::start(&[("GDD_BODY_LIMIT", "8KiB")]);
    for (size, code) in [(8000, Code::Ok), (8200, Code::ResourceExhausted)] {
        let message = field(1, &vec![0; size]);
        sink.raw("Binary", &message).call().await.is(code);
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(&message).unwrap();
        let request = sink.raw("Binary", &[]).header("grpc-encoding", "gzip");
        request.body(frame(1, &gzip.finish().unwrap())).call().await.is(code);
    }
    // Two bytes stand for a whole point.
    for (count, code) in [(500, Code::Ok), (1000, Code::ResourceExhausted)] {
        let value = json!({"value": {"collections": {"page": {"rows": vec![json!({}); count]}}}});
        for name in ["Echo", "EchoOnce"] {
            sink.rpc(name, &value.to_string()).bearer_auth("ada.1").call().await.is(code);
        }
    }
}

#[tokio::test]
async fn the_limit_of_a_parameter_applies() {
    let sink = Sink::start(&[]);
    sink.raw("Text", &field(1, &[b'x'; 1024])).call().await.is(Code::Ok);
    sink.raw("Text", &field(1, &[b'x'; 1025])).call().await.is(Code::ResourceExhausted);
    let account = json!({"account": {"password": "x".repeat(1025)}});
    sink.rpc("Register", &account.to_string()).call().await.is(Code::ResourceExhausted);
    let query = json!({"name": "a", "rest": "b", "words": ["x".repeat(70_000)]});
    sink.rpc("Places", &query.to_string()).call().await.is(Code::ResourceExhausted);
}

#[tokio::test]
async fn nesting_is_limited_as_on_the_route() {
    let sink = Sink::start(&[]);
    let tree = |depth| field(1, &field(6, &(0..depth).fold(Vec::new(), |next, _| field(1, &next))));
    assert_eq!(tree(1), encode("Echo", r#"{"value":{"tree":{"next":{}}}}"#));
    // At 124 the request is valid, but its echo is one level too deep.
    for (depth, status, code) in [
        (123, 200, Code::Ok),
        (125, 400, Code::InvalidArgument),
        (10_000, 400, Code::InvalidArgument),
    ] {
        let levels = r#"{"children":[],"next":"#.repeat(depth + 1);
        let json = format!(r#"{{"tree":{levels}null{}"#, "}".repeat(depth + 2));
        let route = sink.http("POST", "/echo").header("content-type", "application/json");
        assert_eq!(route.body(json).send().await.unwrap().status(), status, "{depth}");
        for name in ["Echo", "EchoOnce"] {
            sink.raw(name, &tree(depth)).bearer_auth("ada.1").call().await.is(code);
        }
    }
    let unknown_groups = [[0x7b; 10_000], [0x7c; 10_000]].concat();
    sink.raw("Form", &unknown_groups).call().await.is(Code::InvalidArgument);
    let free = json!({"value": {"any": "[".repeat(10_000) + &"]".repeat(10_000), "object": "{}"}});
    sink.rpc("Free", &free.to_string()).call().await.is(Code::InvalidArgument);
}

#[tokio::test]
async fn many_violations_fit_the_metadata_that_clients_accept() {
    let sink = Sink::start(&[]);
    let account = json!({"account": {"nick_names": vec![""; 300]}});
    let answer = sink.rpc("Register", &account.to_string()).call().await.is(Code::InvalidArgument);
    let sizes = answer.metadata.iter().map(|(name, value)| name.as_str().len() + value.len() + 32);
    assert!((1024..8192).contains(&sizes.sum::<usize>()), "{answer:?}");
}

#[tokio::test]
async fn a_shed_call_is_unavailable() {
    let sink = Sink::start(&[("BUSY", "1"), ("GDD_LOAD_SHEDDING", "on"), ("DB_WAIT_MS", "3000")]);
    let call = sink.rpc("ShowTicket", r#"{"id": 1}"#).bearer_auth("ada.1");
    let status = call.call().await.is(Code::Unavailable).status;
    assert!(status.message().contains("overloaded"), "{status}");
}

#[tokio::test]
async fn a_wrapped_map_in_the_shape_of_the_route_is_refused() {
    let sink = Sink::start(&[]);
    let body = json!({"value": {"collections": {"maps": {"a": {"true": 1.5}}}}});
    let response = sink.http("POST", "/sink.v1.SinkService/Echo").json(&body).send().await.unwrap();
    assert_eq!(response.status(), 400);
    let text = response.text().await.unwrap();
    assert!(text.contains("put the value into its field `entries`"), "{text}");
}
