//! Attributes whose effect shows in the OpenAPI document.

use doudou_build::configure;
use serde_json::{Value, json};

const REQUEST: &str = "async fn m(&self, s: S) -> Result<()>;";
const RESPONSE: &str = "async fn m(&self) -> Result<S>;";

/// Returns the schema of a struct `S` with one field, or `None` if the service is rejected.
fn schema(method: &str, field: &str, client: bool) -> Option<Value> {
    let source = format!(
        "#[doudou_rt::service] pub trait T {{ {method} }} fn call(_: TClient) {{}}
        #[serde_as] #[derive(Serialize, Deserialize, Validate)] pub struct S {{ {field} }}"
    );
    let document = crate::language::generate(configure().client(client), &source).ok()?;
    Some(document["components"]["schemas"]["S"].clone())
}

#[test]
fn one_way_fields_are_accepted_only_where_no_value_is_lost() {
    // Accepted in a request and in a response, first with a client and then without.
    for (attribute, kind, expected) in [
        ("serde(skip_serializing)", None, [false, false, true, true]),
        ("serde(skip_serializing, default)", None, [false, true, true, true]),
        ("serde(skip_deserializing)", None, [true, false, true, true]),
        (r#"serde(serialize_with = "f")"#, Some("string"), [false, false, false, true]),
        (r#"serde(deserialize_with = "f")"#, Some("string"), [false, false, true, false]),
        (r#"serde_as(serialize_as = "F")"#, Some("string"), [false, false, false, true]),
        (r#"serde_as(deserialize_as = "F")"#, Some("string"), [false, false, true, false]),
        (r#"serde(deserialize_with = "f")"#, Some("integer"), [true; 4]),
        (r#"serde(serialize_with = "f", deserialize_with = "g")"#, Some("string"), [true; 4]),
        (r#"serde_as(as = "F")"#, Some("string"), [true; 4]),
        (r#"serde_as(as = "F")"#, None, [true; 4]),
        (r#"serde_as(as = "_")"#, None, [true; 4]),
    ] {
        let kind = kind.map_or_default(|kind| format!("#[schema(type = {kind:?})]"));
        let field = format!("#[{attribute}] {kind} pub a: u64");
        let uses = [(REQUEST, true), (RESPONSE, true), (REQUEST, false), (RESPONSE, false)];
        let accepted = uses.map(|(method, client)| schema(method, &field, client).is_some());
        assert_eq!(accepted, expected, "{field}");
    }
}

#[test]
fn an_option_with_a_custom_format_is_required_when_serde_requires_it() {
    for (attribute, required) in [
        (r#"serde(with = "m")"#, true),
        (r#"serde(serialize_with = "f")"#, false),
        (r#"serde_as(as = "Option<DisplayFromStr>")"#, false),
        (r#"serde_as(as = "Option<DisplayFromStr>", no_default)"#, true),
        (r#"serde_as(as = "NoneAsEmptyString")"#, true),
    ] {
        let field = format!("#[{attribute}] #[schema(type = \"string\")] pub a: Option<String>");
        let schema = schema(REQUEST, &field, true).unwrap();
        assert_eq!(schema["required"] == json!(["a"]), required, "{attribute}");
    }
}

#[test]
fn inner_removes_one_option_or_list_as_garde_does() {
    let field = "#[garde(inner(length(max = 3), inner(range(max = 5))))] pub a: Option<Vec<u8>>";
    let list = &schema(REQUEST, field, true).unwrap()["properties"]["a"];
    assert_eq!([&list["maxItems"], &list["items"]["maximum"]], [3, 5]);
}

#[test]
fn the_summary_is_the_attribute_or_a_short_first_paragraph() {
    let long = "a".repeat(121);
    for (attributes, expected) in [
        ("/// One.\n/// Two.\n///\n/// Three.\n", json!(["One. Two", "Three."])),
        ("/// One.\n///\n/// Two.\n#[summary(\"Own\")]", json!(["Own", "One.\n\nTwo."])),
        (&format!("/// {long}\n"), json!([null, long])),
    ] {
        let method = format!("{attributes} async fn m(&self) -> Result<()>;");
        let source = format!("#[doudou_rt::service] pub trait T {{ {method} }}");
        let operation =
            &crate::language::generate(configure(), &source).unwrap()["paths"]["/m"]["post"];
        assert_eq!(json!([operation["summary"], operation["description"]]), expected);
    }
}

#[test]
fn a_public_method_does_not_inherit_roles() {
    let source = r#"#[doudou_rt::service] #[security(bearer)] #[roles("A")]
        pub trait T { #[security(none)] async fn m(&self) -> Result<()>; }"#;
    let operation = &crate::language::generate(configure(), source).unwrap()["paths"]["/m"]["post"];
    assert!(operation["responses"]["204"].is_object() && operation["x-roles"].is_null());
}

#[test]
fn a_type_needs_the_derives_of_the_sides_that_are_generated() {
    for (method, derive, server, client, accepted) in [
        (REQUEST, "Deserialize", true, true, false),
        (REQUEST, "Deserialize", true, false, true),
        (REQUEST, "Serialize", true, false, false),
        (REQUEST, "Serialize", false, true, true),
        (RESPONSE, "Serialize", true, true, false),
        (RESPONSE, "Serialize", true, false, true),
        (RESPONSE, "Debug", true, false, false),
        (RESPONSE, "Serialize, SomeOtherMacro", true, true, true),
    ] {
        let item = format!("#[derive({derive})] pub struct S {{}}");
        let source = format!("#[doudou_rt::service] pub trait T {{ {method} }} {item}");
        let result = crate::language::generate(configure().server(server).client(client), &source);
        assert_eq!(result.is_ok(), accepted, "{source}, server: {server}, client: {client}");
    }
}

#[test]
fn the_document_has_the_defaults_of_a_struct_its_given_name_and_the_range_of_its_numbers() {
    let source = r#"#[doudou_rt::service] pub trait T {
            async fn post_a(&self, page: Page) -> Result<Other>;
            async fn get_b(&self, price: rust_decimal::Decimal) -> Result<()>;
        }
        #[derive(Serialize, Deserialize, Schema)] #[serde(default)] #[schema(rename = "Paging")]
        pub struct Page { size: u64, sort: String, seed: u8, id: String, tags: Vec<u8> }
        impl Page { fn default() -> Self { Self { size: 1 } } }
        impl Default for Page {
            fn default() -> Self {
                Self { size: 20, sort: "name".into(), #[cfg(test)] seed: 0, #[cfg(not(test))] seed: 3, id: Ulid::new().to_string(), tags: vec![] }
            }
        }
        #[derive(Serialize, Deserialize)] #[serde(default = "other")]
        pub struct Other { open: bool }
        fn other() -> Other { Other { open: true } }"#;
    let document = super::generate(configure(), source).unwrap();
    let schemas = &document["components"]["schemas"];
    let page = &schemas["Paging"]["properties"];
    let defaults =
        [&page["size"], &page["sort"], &page["seed"], &schemas["Other"]["properties"]["open"]];
    assert_eq!(
        serde_json::json!(defaults.map(|field| &field["default"])),
        serde_json::json!([20, "name", null, true])
    );
    assert!(page["id"]["default"].is_null() && page["tags"]["default"].is_null(), "{page}");
    assert_eq!(page["size"]["x-maximum"], u64::MAX);
    let price = &document["paths"]["/b"]["get"]["parameters"][0]["schema"];
    assert!(price["format"] == "decimal" && price["pattern"].is_string(), "{price}");
}
