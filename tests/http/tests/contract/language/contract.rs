//! The server accepts the requests that its document allows, and no others.

use doudou_build::configure;
use doudou_rt::{Body, Service};
use futures_util::FutureExt;
use http_body_util::BodyExt;
use serde_json::{Value, json};

use crate::language::generated::contract::api::{ContractServer, OPENAPI};
use crate::language::generated::contract::svc::Contract;
use crate::language::wire_types::assert_reports;

struct Echo;

impl Contract for Echo {}

/// Returns the body of a 200 or of a 400.
fn send(path: &str, content_type: &str, body: &[u8]) -> Result<Value, Value> {
    let request = http::Request::post(path).header("content-type", content_type);
    let request = request.body(Body::from(body.to_vec())).unwrap();
    let (head, body) = ContractServer::new(Echo).call(request).now_or_never().unwrap().into_parts();
    let body = body.collect().now_or_never().unwrap().unwrap().to_bytes();
    let body = serde_json::from_slice(&body).unwrap();
    match head.status.as_u16() {
        200 => Ok(body),
        400 => Err(body),
        status => panic!("{status}: {body}"),
    }
}

/// Sends JSON that is written with single quotes.
fn post(path: &str, json: &str) -> Result<Value, Value> {
    send(path, "application/json", json.replace('\'', "\"").as_bytes())
}

/// The places of a `Point`, written as `@`, with their pointers.
const POINTS: [(&str, &str); 6] = [
    ("{'Outer':{'type':'A','inner':{'type':'Point',@}}}", "/Outer/inner/x"),
    ("{'Adjacent':{'c':{@},'t':'Point'}}", "/Adjacent/c/x"),
    ("{'Adjacent':{'t':'Point','c':{@}}}", "/Adjacent/c/x"),
    ("{'Untagged':{@}}", "/Untagged"),
    ("{'Flat':{'type':'Point',@}}", "/Flat/x"),
    ("{'Optional':{@}}", ""),
];

#[test]
fn an_integer_is_the_same_in_every_place() {
    for (template, pointer) in POINTS {
        let with = |x: &str| template.replace('@', &format!(r"'\u0078' : {x}"));
        for (sent, read) in [("1.0", "1"), ("-1e3", "-1000"), ("-0", "0")] {
            let expected = serde_json::from_str(&with(read).replace('\'', "\"")).unwrap();
            assert_eq!(post("/any", &with(sent)), Ok(expected));
        }
        // A flattened `Option` that doesn't match is `None`.
        for sent in ["1.5", "-9223372036854775809", "9007199254740993.0", "'1'"] {
            match post("/any", &with(sent)) {
                Ok(body) => assert_eq!(body, json!({"Optional": {}})),
                Err(problem) => assert_eq!(problem["errors"][0]["pointer"], pointer),
            }
        }
    }
    assert_eq!(post("/any", "{'Untagged':1.0}"), Ok(json!({"Untagged": 1.0})));
}

#[test]
#[rustfmt::skip]
fn a_value_outside_the_schema_is_refused_with_its_pointer() {
    for (json, pointer, detail) in [
        ("{'Outer':['A',{'type':'Unit'}]}", "/Outer", "expected an object, found an array"),
        ("{'Outer':{'type':'A','inner':['Point',5]}}", "/Outer/inner", "expected an object"),
        ("{'Outer':{'type':'A','inner':{'type':0}}}", "/Outer/inner/type", "`Side`, found `0`"),
        ("{'Outer':{'type':'A','inner':{}}}", "/Outer/inner/type", "missing field `type`"),
        ("{'Outer':{'type':'A','inner':{'type':'Point'}}}", "/Outer/inner/x", "missing field `x`"),
        ("{'Adjacent':{'c':[1],'t':'Point'}}", "/Adjacent/c", "expected an object"),
        ("{'Adjacent':{'t':'Point'}}", "/Adjacent/c", "missing field `c`"),
        ("{'Untagged':[1]}", "/Untagged", "one of the variants"),
        ("{'Flat':{'type':0}}", "/Flat/type", "expected one of `Unit`"),
        ("{'Flat':{'type':'Float','f':3.5e38}}", "/Flat/f", "fits 32 bits"),
        ("{'Flat':{'type':'Side','side':{'Left':null}}}", "/Flat/side", "as a string"),
        ("{'Took':{'secs':0,'nanos':1000000000}}", "/Took/nanos", "from 0 to 999999999"),
        ("{'Fields':{}}", "/Fields/a", "missing field `a`"),
        ("{'Fields':{'a':null,'b':null}}", "/Fields/b", "found `null`"),
        ("{'Fields':{'a':1.}}", "/Fields/a", "invalid number at line 1"),
    ] {
        let error = &post("/any", json).expect_err(json)["errors"][0];
        assert_eq!(error["pointer"], pointer, "{json}");
        assert!(error["detail"].as_str().unwrap().contains(detail), "{json}: {error}");
    }
    assert_eq!(post("/point", "{}").unwrap_err()["errors"][0]["pointer"], "/x");
}

#[test]
fn malformed_json_is_never_accepted() {
    let valid = br#"{"Flat":{"x":1.0,"y":["\"]",{}],"type":"Point"}}"#;
    for at in 0..valid.len() {
        for byte in br#"[]{}",:\ .+"# {
            let json = [&valid[..at], &[*byte], &valid[at + 1..]].concat();
            let is_accepted = send("/any", "application/json", &json).is_ok();
            assert!(!is_accepted || serde_json::from_slice::<Value>(&json).is_ok());
        }
    }
}

#[test]
fn a_deep_unknown_field_does_not_disable_the_check() {
    let deep = "[".repeat(1000) + &"]".repeat(1000);
    post("/any", &format!("{{'Fields':{{'z':{deep},'a':1}}}}")).unwrap();
    post("/any", &format!("{{'Fields':{{'z':{deep}}}}}")).unwrap_err();
}

#[test]
fn a_byte_order_mark_is_ignored_and_utf16_is_named() {
    post("/point", "\u{feff}{'x':1}").unwrap();
    post("/any", "\u{feff}{'Untagged':{'x':1.0}}").unwrap();
    post("/any", "\u{feff}{'Untagged':{'x':1}}").unwrap();
    post("/any", "\u{feff}\u{feff}{'Untagged':{'x':1}}").unwrap_err();
    let problem = send("/point", "application/json", b"\xff\xfe{\0}\0").unwrap_err();
    assert_eq!(problem["detail"], "the body is UTF-16, send JSON as UTF-8");
}

#[test]
fn a_json_part_is_checked_and_a_file_needs_no_name() {
    let form = |json: &str| {
        let head = "--b\r\ncontent-disposition: form-data; name=";
        let body = format!("{head}file\r\n\r\na.png\r\n{head}inner\r\n\r\n{json}\r\n--b--\r\n");
        send("/part", "multipart/form-data; boundary=b", body.as_bytes())
    };
    assert_eq!(form(r#"{"type":"Point","x":1.0}"#).unwrap(), "None Point(Point { x: 1 })");
    assert_eq!(form(r#"["Unit"]"#).unwrap_err()["errors"][0]["parameter"], "inner");
}

#[test]
fn a_single_decimal_is_the_body_and_a_float_parameter_is_finite() {
    assert_eq!(post("/price?scale=2", "'1.50'").unwrap(), "1.50 Some(2.0)");
    for scale in ["NaN", "inf", "-infinity", "1e39"] {
        post(&format!("/price?scale={scale}"), "1").unwrap_err();
    }
}

#[test]
fn the_patterns_of_formats_agree_with_the_server() {
    let mut schema: Value = serde_json::from_str(OPENAPI).unwrap();
    schema["$ref"] = json!("#/components/schemas/Any");
    let validator = jsonschema::validator_for(&schema).unwrap();
    let agree = |variant: &str, text: &str| {
        let body = json!({variant: text});
        assert_eq!(validator.is_valid(&body), post("/any", &body.to_string()).is_ok(), "{body}");
    };
    for time in ["", "12:00", "23:59:60", "00:00:00.0123456789", "24:00:00", "12:00:00Z"] {
        agree("Time", time);
        agree("Local", &format!("2024-01-01T{time}"));
    }
    for year in [1900, 2000, 2023, 2024] {
        for (month, day) in (0..14).flat_map(|month| [0, 28, 29, 30, 31].map(|day| (month, day))) {
            agree("Local", &format!("{year}-{month:02}-{day:02}T00:00:00"));
        }
    }
    let max = rust_decimal::Decimal::MAX.to_string();
    let too_large = "8".repeat(29);
    for price in ["", ".", "-1.50", "+.5", "1.", "1,5", &max, &too_large] {
        agree("Price", price);
    }
}

#[test]
fn only_the_types_that_need_it_are_checked() {
    for (item, is_checked) in [
        ("pub enum S { A { a: Option<Vec<S>> } }", false),
        ("pub struct S { a: Vec<E> } #[serde(untagged)] pub enum E { A(u8) }", true),
        ("pub struct S { #[serde(flatten)] a: E } pub struct E {}", true),
        ("pub struct S { a: Option<std::time::Duration> }", true),
        ("pub struct S { #[schema(required)] a: Option<u8> }", true),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let out = tempfile::tempdir().unwrap();
        let service = "#[doudou_rt::service] pub trait T { async fn m(&self, s: S) -> Result<S>; }";
        std::fs::write(dir.path().join("svc.rs"), format!("{service} {item}")).unwrap();
        configure().root(dir.path()).out_dir(out.path()).try_compile("svc.rs").unwrap();
        let code = std::fs::read_to_string(out.path().join("svc.rs")).unwrap();
        assert_eq!(
            code.contains("from_json_checked") || code.contains("from_json_limited"),
            is_checked,
            "{item}"
        );
    }
}

#[test]
fn a_key_that_would_be_written_twice_is_reported() {
    let others = r#"#[serde(tag = "kind")] pub enum E { A { id: u8 }, B { id: u8 }, C(C) }
        pub struct C { c: u8 } #[serde(tag = "t", content = "v")] pub enum V { A { id: u8 } }
        #[serde(tag = "u")] pub struct U {} type Rest = std::collections::HashMap<String, u8>;"#;
    for (item, expected) in [
        ("pub struct S { id: u8, @ e: E }", "error: two fields are called `id`"),
        ("pub struct S { @ e: E, kind: u8 }", "error: two fields are called `kind`"),
        ("pub struct S { @ a: C, @ e: E }", "error: two fields are called `c`"),
        ("pub struct S { v: u8, @ e: V }", "error: two fields are called `v`"),
        ("pub struct S { u: u8, @ e: U }", "error: two fields are called `u`"),
        (r#"#[serde(tag = "id")] pub enum S { A(E) }"#, "error: two fields are called `id`"),
        (r#"#[serde(tag = "kind")] pub enum S { A { @ e: E } }"#, "the tag has this name too"),
        ("pub struct S { @ a: E, @ b: E }", "warning: `a` and `b` read the same keys"),
        ("pub struct S { @ a: E, @ b: Rest }", "warning: `a` and `b` read the same keys"),
        ("pub struct S { @ a: V, @ b: Rest }", ""),
        ("pub struct S { own: u8, @ a: E, @ b: V }", ""),
    ] {
        assert_reports(configure(), &(item.replace('@', "#[serde(flatten)]") + others), expected);
    }
}

#[test]
fn a_pattern_that_repeats_a_format_or_description_is_no_breaking_change() {
    let source = "#[doudou_rt::service] pub trait T { async fn get_a(&self, \
                  a: chrono::NaiveTime, #[garde(alphanumeric)] b: String) -> Result<()>; }";
    let new = crate::language::generate(configure(), source).unwrap().to_string();
    assert_eq!(new.matches("\"pattern\"").count(), 2);
    let changes = doudou_build::compat(&new.replace("\"pattern\"", "\"x-none\""), &new).unwrap();
    assert!(changes.is_empty(), "{changes:?}");
}
