//! Requests as browsers and other libraries spell them.

use std::path::Path;
use std::process::Command;

use doudou_rt::{Body, Config, Server, Service};
use http_body_util::BodyExt;
use serde_json::{Value, json};
use tower_http::services::ServeDir;

use crate::language::generated::senders::api::{SendersClient, SendersMock, SendersServer};
use crate::language::generated::senders::svc::Senders;

const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");
const JSON: (&str, &str) = ("content-type", "application/json");
const PARTS: (&str, &str) = ("content-type", "multipart/form-data; boundary=b");

struct Echo;

impl Senders for Echo {}

/// Returns the values that arrived, or the problem of a 400.
async fn send(line: &str, header: (&str, &str), body: &str) -> Result<Value, Value> {
    let (method, target) = line.split_once(' ').unwrap();
    let request = http::Request::builder().method(method).uri(target).header(header.0, header.1);
    let response =
        SendersServer::new(Echo).call(request.body(Body::from(body.to_owned())).unwrap()).await;
    let status = response.status();
    let mut json: Value =
        serde_json::from_slice(&response.collect().await.unwrap().to_bytes()).unwrap();
    assert!(status == 200 || status == 400, "{line} {body}: {json}");
    if let Some(members) = json.as_object_mut() {
        members.retain(|_, value| !value.is_null() && *value != json!([]));
    }
    if status == 200 { Ok(json) } else { Err(json) }
}

fn parts(pairs: &str) -> String {
    let parts = url::form_urlencoded::parse(pairs.as_bytes()).map(|(name, value)| {
        format!("--b\r\ncontent-disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n")
    });
    parts.collect::<Vec<_>>().concat() + "--b--\r\n"
}

/// Sends the same fields in each way that a method can take them.
async fn everywhere(pairs: &str) -> Vec<(&'static str, Result<Value, Value>)> {
    let mut results = Vec::new();
    for line in ["GET /query", "GET /struct", "GET /flattened", "POST /form"] {
        results.push((line, send(&format!("{line}?{pairs}"), FORM, "").await));
    }
    for line in ["POST /form", "POST /whole"] {
        results.push((line, send(line, FORM, pairs).await));
    }
    for line in ["POST /parts", "POST /whole"] {
        results.push((line, send(line, PARTS, &parts(pairs)).await));
    }
    results
        .push(("beside parts", send(&format!("POST /parts?{pairs}"), PARTS, &parts("x=1")).await));
    results
}

#[tokio::test]
async fn every_location_accepts_the_same_spellings() {
    for (pairs, expected) in [
        ("maxGrams=&note=&fragile=&day=&at=&sent=&size=&price=&ids=", json!({"note": ""})),
        ("fragile=on&note=on", json!({"fragile": true, "note": "on"})),
        ("fragile=False", json!({"fragile": false})),
        ("fragile=false&fragile=True", json!({"fragile": true})),
        ("at=2026-01-31T10:00", json!({"at": "2026-01-31T10:00:00"})),
        ("at=2026-01-31+10:00:01.5", json!({"at": "2026-01-31T10:00:01.500"})),
        ("ids%5B%5D=2&ids[]=1", json!({"ids": [2, 1]})),
        ("IDS[10]=1&IDS[9]=2", json!({"ids": [2, 1]})),
        ("ids=1&ids[]=1", json!({"ids": [1]})),
        ("ids=1&ids=2&ids=", json!({"ids": [1, 2]})),
        ("maxGrams=&maxGrams=1&fragile=&fragile=on", json!({"maxGrams": 1, "fragile": true})),
        ("max_grams=007", json!({"maxGrams": 7})),
        ("max[grams]=7&MAX-GRAMS=7&maxGrams=7", json!({"maxGrams": 7})),
        ("price=12345678901234567.89", json!({"price": "12345678901234567.89"})),
        ("_=1&_fragile=on&utm_source=a&id=1&notes[a]=1&filter=all", json!({})),
    ] {
        for (way, result) in everywhere(pairs).await {
            assert_eq!(result.as_ref(), Ok(&expected), "{way} {pairs}");
        }
    }
    let quoted = parts("file=a").replace("\"file\"", "file; filename=\"a%22.txt\"");
    assert_eq!(send("POST /name", PARTS, &quoted).await, Ok(json!("a\".txt")));
    let nested = send("GET /struct?filter[ids][]=1&filter.max_grams=2", FORM, "").await;
    assert_eq!(nested, Ok(json!({"ids": [1], "maxGrams": 2})));
}

#[tokio::test]
async fn an_error_names_the_field_as_it_was_sent() {
    for (pairs, name) in [
        ("max_grams=x", "max_grams"),
        ("max_grams=101", "max_grams"),
        ("maxGrams=1&max_grams=2", "max_grams"),
        ("ids=1&ids[]=2", "ids[]"),
        ("ids[]=1&ids[]=x", "ids[]"),
        ("note[]=a&note[]=b", "note[]"),
        ("ids=1&ids=&ids=2", "ids"),
        ("ids[]=&ids[]=2", "ids[]"),
        ("Size=Huge", "Size"),
        ("fragile=maybe", "fragile"),
        ("sent=2026-01-31T10:00", "sent"),
        ("price=0.12345678901234567890123456789", "price"),
        ("price=1.5e-28", "price"),
    ] {
        for (way, result) in everywhere(pairs).await {
            let problem = result.expect_err(&format!("{way} {pairs}"));
            assert_eq!(problem["errors"][0]["parameter"], name, "{way}: {problem}");
            let detail = problem["detail"].as_str().unwrap();
            assert!(
                detail.contains(&format!("`{name}`")) && !detail.contains("column"),
                "{way}: {detail}"
            );
        }
    }
}

#[tokio::test]
async fn input_that_can_not_be_used_is_refused() {
    assert!(everywhere("maxGrams[gte]=1").await.iter().all(|(_, result)| result.is_err()));
    for (line, header, body, reason) in [
        ("DELETE /struct", JSON, r#"{"ids": [1]}"#, "send it in the query"),
        ("DELETE /struct", FORM, r#"{"ids": []}"#, "send it in the query"),
        ("DELETE /struct?ids=1", JSON, r#"{"ids": [2]}"#, "send it in the query"),
        ("DELETE /struct", JSON, r#"{"filter": {"ids": [1]}}"#, "send it in the query"),
        ("DELETE /struct", JSON, "[1]", "in the query"),
        ("DELETE /struct", PARTS, &parts("ids[]=1"), "send it in the query"),
        ("GET /query", FORM, "max_grams=1", "send it in the query"),
        ("POST /whole", JSON, r#"{"dry": true}"#, "send it in the query"),
        ("POST /whole", FORM, "dry=true", "send it in the query"),
        ("POST /parts", PARTS, &parts("dry=true"), "send it in the query"),
        ("POST /parts", PARTS, &parts("label=a&label=b"), "takes one value"),
        ("POST /form", FORM, r#"{"note": "a"}"#, "this is JSON"),
        ("POST /whole", FORM, r#"{"note": "a"}"#, "this is JSON"),
        ("GET /struct?filter=%5Bobject+Object%5D", FORM, "", "each of its fields"),
        ("GET /query?fragile", FORM, "", "the value is empty"),
        ("GET /twins?user_id=1", FORM, "", "ambiguous"),
        ("GET /head/a", ("cookie", "MaxGrams=1; max_grams=2"), "", "another value"),
        ("GET /head/a", ("cookie", "max_grams=x"), "", "`max_grams`"),
        ("POST /columns", FORM, &format!("sum={}", "1".repeat(1001)), "at most 1000"),
        ("POST /whole", FORM, "scan=a.txt", "multipart/form-data"),
        ("POST /whole", FORM, "parcel[note]=a", "its own name"),
        ("POST /parts", PARTS, &parts("price[]=1"), "in one part"),
        ("POST /amount", JSON, "12345678901234567.89", "expected a string"),
        ("GET /columns?sum=1e999999", FORM, "", "exponent"),
    ] {
        let problem = send(line, header, body).await.expect_err(&format!("{line} {body}"));
        assert!(problem["detail"].as_str().unwrap().contains(reason), "{line} {body}: {problem}");
    }
}

#[tokio::test]
async fn unrelated_and_repeated_input_is_ignored() {
    for body in ["{}", "null", "why=old", r#"{"why": 1, "note": null}"#, r#"{"ids": [1]}"#] {
        assert_eq!(send("DELETE /struct?ids=1", JSON, body).await, Ok(json!({"ids": [1]})));
    }
    assert_eq!(send("GET /twins?userid=2&userId=1", FORM, "").await, Ok(json!([1, 2])));
    let cookies = ("cookie", "host-id=1; _Host-id=1; max_grams=2; max_grams=3");
    assert_eq!(send("GET /head/a", cookies, "").await, Ok(json!({"note": "a", "maxGrams": 2})));
    let cookies = ("cookie", "maxgrams=1; maxGrams=2");
    assert_eq!(send("GET /head/a", cookies, "").await.unwrap()["maxGrams"], 2);
    assert_eq!(send("GET /head/a", ("if-modified-since", "0"), "").await, Ok(json!({"note": "a"})));
    assert_eq!(send("POST /parts?maxGrams=1", PARTS, &parts("maxGrams=")).await, Ok(json!({})));
    let files = send("POST /parts", PARTS, &parts("label=&files[1]=a&files[0]=bb")).await;
    assert_eq!(files, Ok(json!({"files": [2, 1]})));
}

#[tokio::test]
async fn a_json_number_is_an_exact_decimal_or_refused() {
    for line in ["POST /whole", "POST /flattened"] {
        for (number, expected) in [
            ("12345678901234567.89", Some("12345678901234567.89")),
            ("0.10000000000000000001", Some("0.10000000000000000001")),
            ("79228162514264337593543950335", Some("79228162514264337593543950335")),
            ("1.50", Some("1.5")),
            ("-1.25e+3", Some("-1250")),
            ("1e-7", Some("0.0000001")),
            ("1e-30", None),
            ("9.9999999999999999999999999999", None),
            ("\"0.00000000000000000000000000001\"", None),
            ("true", None),
        ] {
            let result = send(line, JSON, &format!(r#"{{"price": {number}}}"#)).await;
            assert_eq!(
                result.ok(),
                expected.map(|price| json!({"price": price})),
                "{line} {number}"
            );
        }
    }
    for number in ["0.30000000000000004", "1e-07", "1.5E7"] {
        assert_eq!(send("POST /amount", JSON, number).await, Ok(json!(true)));
    }
    assert_eq!(send("POST /parts", PARTS, &parts("price=.5")).await, Ok(json!({"price": "0.5"})));
    assert_eq!(send("POST /columns", JSON, r#"{"sum": 0.1}"#).await, Ok(json!({"sum": "0.1"})));
}

#[tokio::test]
async fn the_types_of_columns_are_parameters_and_results() {
    let pairs = "sum=1.50&day=2026-01-31&time=10:00&at=2026-01-31T10:00&sent=2026-01-31T10:00:00Z";
    let row = json!({
        "sum": "1.50", "day": "2026-01-31", "time": "10:00:00.0", "at": "2026-01-31 10:00:00.0",
        "sent": "2026-01-31T10:00:00Z",
    });
    for (pairs, row) in [(pairs, &row), ("sum=&day=&time=&at=&sent=", &json!({}))] {
        assert_eq!(send("POST /columns", FORM, pairs).await.as_ref(), Ok(row));
        assert_eq!(send(&format!("GET /columns?{pairs}"), FORM, "").await.as_ref(), Ok(row));
    }
    let mock = SendersMock::new().unwrap();
    mock.get_columns(serde_json::from_value(row).unwrap()).await.unwrap();
    mock.head(String::new(), None, None, None).await.unwrap();
}

#[tokio::test]
async fn date_headers_are_read_in_both_formats() {
    const DATE: &str = "Mon, 05 Jan 2026 09:00:00 GMT";
    const TIME: &str = "2026-01-05T09:00:00Z";
    for text in [DATE, "Monday, 05-Jan-26 09:00:00 GMT", "Mon Jan  5 09:00:00 2026", TIME] {
        let request = http::Request::get("/head/a").header("if-modified-since", text);
        let response = SendersServer::new(Echo).call(request.body(Body::empty()).unwrap()).await;
        assert_eq!(response.headers()["last-modified"], DATE);
    }
    let client = SendersClient::from(doudou_rt::testing::client(SendersServer::new(Echo)));
    let dated = client.head("a".into(), TIME.parse().ok(), None, None).await.unwrap();
    assert_eq!(dated.last_modified.unwrap().to_string(), DATE);
}

#[test]
#[ignore = "needs `tests/run typescript`"]
fn real_clients_deliver_their_values_or_get_a_refusal() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let tools = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("tools/validate");
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tools/validate/senders");
    let files = ServeDir::new(&scripts).fallback(ServeDir::new(tools.join("node_modules")));
    let server = Server::new(SendersServer::new(Echo)).config(Config::default()).fallback(files);
    let bound = runtime.block_on(server.listen("127.0.0.1:0").bind()).unwrap();
    let url = format!("http://{}", bound.local_addr());
    runtime.spawn(bound.serve(std::future::pending()));
    let status =
        Command::new(tools.join("venv/bin/python")).arg(scripts.join("check.py")).arg(url).status();
    assert!(status.expect("`tests/run typescript` installs the clients").success());
}

#[tokio::test]
async fn a_decimal_part_is_plain_text_and_keeps_its_scale() {
    let code = include_str!(concat!(env!("OUT_DIR"), "/language/senders_svc.rs"));
    assert!(code.contains(r#".part_decimal("price", &price)"#));
    for (sent, price) in [("price=01.50", "1.50"), ("price=-00.10", "-0.10")] {
        assert_eq!(send("POST /parts", PARTS, &parts(sent)).await.unwrap()["price"], price);
    }
    for price in ["1.50", "-0.10", "0", "100", "0.1234567890123456789012345678"] {
        let body = format!(
            "--b\r\ncontent-disposition: form-data; name=price\r\n\r\n{price}\r\n--b--\r\n"
        );
        assert_eq!(send("POST /parts", PARTS, &body).await.unwrap()["price"], price);
    }
}
