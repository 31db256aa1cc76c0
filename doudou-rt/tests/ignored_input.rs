//! The checks of input that depend on a method's comments or on an idempotency key.

use doudou_rt::codec::{Decoder, Fields, Shape, Slot};
use tracing::Level;

use crate::log::Log;

/// Asserts that the log has one line for each text, and no value of a request.
#[track_caller]
fn assert_lines(log: &Log, expected: &[&str]) {
    let text = log.text();
    assert_eq!(text.lines().count(), expected.len(), "{text}");
    assert!(text.lines().zip(expected).all(|(line, part)| line.contains(part)), "{text}");
    assert!(!text.contains("private"), "{text}");
}

#[test]
fn different_values_for_one_parameter_are_refused() {
    static DECODER: Decoder = Decoder::new("remove").keeping(&["page"]);
    static FIELDS: Fields = Fields::new(
        &[
            (&["id"], &Shape::Text),
            (&["page"], &Shape::Text),
            (&["all"], &Shape::Required(&Shape::Bool)),
        ],
        &[],
        &[],
    );
    let log = Log::collect(Level::WARN);
    let _decoding = DECODER.enter();
    let read = |query| FIELDS.read(Some(query), &[], &mut Slot::all::<3>());
    read("id=1&id=%31&page=1&page=2&all=false&all=on").unwrap();
    for query in ["id=1&id=2", "id=a+b&id=c+d", "ID=1&ID=2"] {
        assert_eq!(read(query).unwrap_err().into_response().status(), 400, "{query}");
    }
    assert_lines(&log, &[]);
}

#[cfg(feature = "jobs")]
#[test]
fn unknown_fields_of_a_request_with_an_idempotency_key_are_reported_once() {
    use doudou_rt::idempotency::{HasDatabase, Policy};
    use doudou_rt::{Route, http::Request};

    #[derive(serde::Deserialize)]
    struct Line {}
    impl HasDatabase for Line {}

    static ROUTE: Route = Route::new("charge", "POST", "/charges");
    static DECODER: Decoder = Decoder::new("charge")
        .with_body(&Shape::List(&Shape::Struct(&[], &[])))
        .with_unread(&["serial"])
        .keeping(&["trace"]);
    static FIELDS: Fields = Fields::new(&[(&["cents"], &Shape::Text)], &[], &[]);
    let policy = Policy {
        service: "Billing",
        route: &ROUTE,
        required: false,
        keep: std::time::Duration::ZERO,
        headers: &[],
        cookies: &[],
        envelope: None,
    };
    let decode = |query: &str, json: &str| {
        let _decoding = DECODER.enter();
        FIELDS.read(Some(query), &[], &mut Slot::all::<1>()).unwrap();
        doudou_rt::codec::from_json::<Vec<Line>>(json.as_bytes()).unwrap();
    };
    let call = |header: &str, query: &str, json: &str| {
        let (parts, ()) = Request::post("/").header(header, "1").body(()).unwrap().into_parts();
        let keyed = policy.read(None, &parts, json.as_bytes()).unwrap();
        decode(query, json);
        let _running = keyed.run(&Line {}, Box::pin(std::future::pending()));
        // Another request on the same thread.
        decode("other=1", r#"[{"other":1}]"#);
    };
    let log = Log::collect(Level::WARN);
    call("x-plain", "cents=1&tip=2", r#"[{"tax":1}]"#);
    call("idempotency-key", "Cents=1&tip=&trace=1", r#"[{"tax":null,"serial":0}]"#);
    assert_lines(&log, &[]);
    for _ in 0..2 {
        call("idempotency-key", "cents=1&tip=private", r#"[{}, {"tax" : "private", "serial": 0}]"#);
    }
    assert_lines(&log, &["`charge` ignored the unknown field `tip`", "field `tax`"]);
    for number in 0..100 {
        call("idempotency-key", &format!("field{number}=1"), "[]");
    }
    assert_eq!(log.text().lines().count(), 16);
}
