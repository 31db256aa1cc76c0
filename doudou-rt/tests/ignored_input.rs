//! Warnings about input that the decoders of generated servers accept.

use doudou_rt::codec::{self, Fields, Part, PartKind, Shape, Slot};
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
fn a_misspelled_parameter_is_reported_once() {
    static FIELDS: Fields =
        Fields::new(&[(&["author"], &Shape::Text), (&["maxPrice"], &Shape::Text)], &[], &["auhor"]);
    let log = Log::collect(Level::WARN);
    let read = |query: &str, form: &str| {
        FIELDS.read(Some(query), form.as_bytes(), &mut Slot::all::<2>()).unwrap();
    };
    for query in ["Author=a&utm_source=b", "author=a&authors=b", "auhor=key", "action=a&_=1"] {
        read(query, "");
    }
    assert_lines(&log, &[]);
    for _ in 0..2 {
        read("autor=private", "");
        read("", "maxPirce=private");
    }
    assert_lines(&log, &["`autor` was ignored", "`maxPirce` was ignored"]);
}

#[test]
fn a_path_parameter_with_a_parent_segment_is_reported_once() {
    let log = Log::collect(Level::WARN);
    for segment in ["a%2Fb", "1..2", "a.txt"] {
        codec::path::<String>("leaflet", segment).unwrap();
    }
    assert!(codec::path::<u64>("leaflet", "..%2Fprivate").is_err());
    assert_lines(&log, &[]);
    for _ in 0..2 {
        assert_eq!(codec::path::<String>("leaflet", "..%2Fprivate").unwrap(), "../private");
    }
    codec::path::<String>("poster", "%2Fprivate").unwrap();
    assert_lines(&log, &["{*leaflet}", "{*poster}"]);
}

#[tokio::test]
async fn a_part_that_is_meant_for_an_absent_one_is_reported() {
    const PARTS: &[Part] = &[
        Part { name: "photo", kind: PartKind::File, limit: None },
        Part { name: "caption", kind: PartKind::Text, limit: None },
    ];
    let log = Log::collect(Level::WARN);
    let mut headers = http::HeaderMap::new();
    headers.insert("content-type", "multipart/form-data; boundary=b".parse().unwrap());
    for name in ["submit", "captoin", "file; filename=a"] {
        let head = format!("--b\r\nContent-Disposition: form-data; name={name}");
        let body = format!("{head}\r\n\r\nprivate\r\n--b--");
        codec::multipart(&headers, body.into(), PARTS).await.unwrap();
    }
    assert_lines(&log, &["`captoin` was ignored", "`file` was ignored"]);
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
        FIELDS.read(Some(query), &[], &mut Slot::all::<1>()).unwrap();
        codec::from_json::<Vec<Line>>(json.as_bytes()).unwrap();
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
    call("idempotency-key", "Cents=1&tip=", r#"[{"tax":null}]"#);
    assert_lines(&log, &[]);
    for _ in 0..2 {
        call("idempotency-key", "cents=1&tip=private", r#"[{}, {"tax" : "private"}]"#);
    }
    assert_lines(&log, &["`charge` ignored the unknown field `tip`", "field `tax`"]);
    for number in 0..100 {
        call("idempotency-key", &format!("field{number}=1"), "[]");
    }
    assert_eq!(log.text().lines().count(), 16);
}
