//! Fields with three states, numeric enums and declared wire types.

use doudou_build::{Builder, ExternType, configure};
use doudou_rt::Maybe;
use serde_json::{Value, json};

use crate::language::generated::wire_types::api::{OPENAPI, WireClient, WireMock, WireServer};
use crate::language::generated::wire_types::svc::{Change, Declared, Flag, Owner, Wire};

struct Echo;

impl Wire for Echo {}

fn client() -> WireClient {
    WireClient::from(doudou_rt::testing::client(WireServer::new(Echo)))
}

#[tokio::test]
async fn absent_null_and_a_value_stay_distinct() {
    for (topic, flags, wire, applied) in [
        (Maybe::Absent, None, json!({}), Some(9)),
        (Maybe::Null, Some(None), json!({"topic": null, "flags": null}), None),
        (
            Maybe::Value("a".to_owned()),
            Some(Some(vec![Flag::Next])),
            json!({"topic": "a", "flags": [17]}),
            Some(1),
        ),
    ] {
        let change = Change { topic, flags, ..Change::default() };
        assert_eq!(json!(change), wire);
        assert_eq!(client().post_change(change.clone()).await.unwrap(), change);
        let mut length = Some(9);
        change.topic.map(|topic| topic.len()).apply_to(&mut length);
        assert_eq!(length, applied);
    }
    assert!(serde_json::to_string(&Maybe::<u8>::Absent).is_err());
}

#[tokio::test]
async fn rules_apply_to_the_value_of_a_maybe() {
    let owner = Maybe::Value(Owner { age: Maybe::Value(0), mail: Maybe::Value("a".into()) });
    let change = Change { topic: Maybe::Value("étés".into()), flags: None, owner };
    let found = crate::language::violations(&client().post_change(change).await.unwrap_err());
    for (pointer, rule) in [
        ("/topic", "length"),
        ("/topic", "ascii"),
        ("/topic", "pattern"),
        ("/owner/age", "range"),
        ("/owner/mail", "email"),
    ] {
        assert!(found.contains(&json!({"pointer": pointer, "rule": rule})), "{rule}: {found:?}");
    }
}

#[tokio::test]
async fn the_document_and_the_mock_follow_the_wire_types() {
    let document: Value = serde_json::from_str(OPENAPI).unwrap();
    for (pointer, expected) in [
        ("/Change/required", Value::Null),
        ("/Change/properties/topic/nullable", json!(true)),
        ("/Change/properties/topic/maxLength", json!(3)),
        ("/Change/properties/flags/nullable", json!(true)),
        ("/Flag/enum", json!([Flag::First, Flag::Shifted, Flag::Next, Flag::Negative, Flag::Sum])),
        ("/Flag/x-enum-varnames/1", json!("Shifted")),
        ("/Declared/required", json!(["pair"])),
        ("/Declared/properties/paths", json!({"type": "array", "items": {"type": "string"}})),
        ("/Declared/properties/flag/default", json!(16)),
        ("/PairUint8/maxItems", json!(2)),
    ] {
        let found = document["components"]["schemas"].pointer(pointer);
        assert_eq!(found.unwrap_or(&Value::Null), &expected, "{pointer}");
    }
    let mock = WireMock::new().unwrap();
    let change = mock.post_change(Change::default()).await.unwrap();
    assert!(matches!(change, Change { topic: Maybe::Null, flags: Some(Some(_)), .. }));
    let sent = Declared { paths: None, pair: None, flag: Flag::Sum };
    let made = mock.post_declared(sent).await.unwrap();
    assert_eq!(client().post_declared(made.clone()).await.unwrap(), made);
}

/// Asserts that a service with the type `S` has a diagnostic with this text, or none if it is empty.
#[track_caller]
pub(crate) fn assert_reports(builder: Builder, items: &str, expected: &str) {
    let found = crate::language::severity::diagnostics(
        builder,
        "(&self, #[body] s: S) -> Result<S>",
        items,
    );
    let text: String = found.iter().map(|diagnostic| found.render(diagnostic)).collect();
    assert!(text.contains(expected) && text.is_empty() == expected.is_empty(), "{items}\n{text}");
}

#[test]
#[rustfmt::skip]
fn fields_that_would_contradict_their_schema_are_reported() {
    const SKIP: &str = r#"skip_serializing_if = "f""#;
    for (serde, more, ty, expected) in [
        ("", "", "Option<Option<u8>>", "warning: `null` and an absent field"),
        ("SKIP", "", "Maybe<u8>", "error: `null` and an absent field"),
        ("default", "", "Maybe<u8>", "error: this field is written even"),
        ("default", r#"#[schema(as = "u8")]"#, "Maybe<x::Y>", "error: this field is written even"),
        (r#"with = "patch""#, "", "Option<Option<u8>>", "error: this field is rejected"),
        (r#"default, with = "patch""#, "", "Option<Option<u8>>", "error: this field is written even"),
        (r#"default, SKIP, with = "patch""#, "", "Option<u8>", "needs two `Option`s"),
        (r#"default, SKIP, with = "::serde_with::rust::double_option""#, "", "Option<Option<u8>>", ""),
        (r#"default, deserialize_with = "f""#, r#"#[schema(as = "u8")]"#, "Option<Option<u8>>", "warning: this field is written even"),
        ("", "", "Vec<Maybe<u8>>", "must be the type of a named field"),
        ("default, SKIP", "#[garde(url)]", "Maybe<String>", "write `inner(url)`"),
        ("", "#[schema(nullable = false)]", "Option<u8>", "`None` is written as `null`"),
        ("SKIP", "#[schema(required)]", "Option<u8>", "can't be omitted"),
        ("SKIP", "#[schema(required, nullable = false)]", "Option<u8>", "neither absent nor"),
        ("", "#[schema(required)]", "u8", "only to a single `Option`"),
        ("", "#[schema(nullable)]", "u8", "has no effect"),
        ("", r#"#[schema(as = "Vec<Strng>")]"#, "x::Y", "did you mean `String`?"),
        ("", r#"#[schema(as = "crate::no::Type")]"#, "x::Y", "unknown type `Type`"),
        ("", r#"#[schema(as = "Vec<")]"#, "x::Y", "has an invalid value"),
        ("", r#"#[schema(as = "u8", format = "a")]"#, "x::Y", "declared twice"),
    ] {
        let field = format!("#[serde({})] {more} pub a: {ty}", serde.replace("SKIP", SKIP));
        assert_reports(configure(), &format!("use doudou_rt::*; pub struct S {{ {field} }}"), expected);
    }
}

#[test]
fn invalid_numeric_enums_are_reported() {
    for (item, expected) in [
        ("pub enum S { A }", "needs an integer type"),
        ("#[repr(u8)] pub enum S { A(u8) }", "can't have fields"),
        ("#[repr(u8)] pub enum S { A = f() }", "can't evaluate"),
        ("#[repr(u8)] #[example(1)] pub enum S { A }", "the example doesn't match"),
        ("#[repr(u8)] #[example(1)] pub enum S { #[serde(other)] A }", ""),
    ] {
        let item = format!("#[derive(Serialize_repr, Deserialize_repr)] {item}");
        assert_reports(configure(), &item, expected);
    }
}

#[test]
fn an_extern_type_that_names_nothing_gets_a_warning() {
    let items = "pub struct S { a: std::net::IpAddr } pub struct Unused {}";
    let meant = "did you mean `crate::svc::S`?";
    for (path, expected) in [
        ("S", meant),
        ("svc::S", meant),
        ("self::S", meant),
        ("crate::S", meant),
        ("crate::svc::Ss", meant),
        ("std::IpAddr", "did you mean `std::net::IpAddr`?"),
        ("no_dependency::Type", "warning: `.extern_type(\"no_dependency::Type\", …)` has no"),
        ("crate::svc::S", ""),
        ("crate::svc::Unused", ""),
        ("std::path::PathBuf", ""),
    ] {
        assert_reports(configure().extern_type(path, ExternType::string()), items, expected);
    }
}
