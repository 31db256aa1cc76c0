//! The forms of the document that client generators need; see `docs/guides/other-languages.md`.

use doudou_build::OpenApiVersion::{self, V3_0, V3_1};
use serde_json::{Value, json};

const ECHO: &str = "async fn m(&self, s: S) -> Result<S>;";
const RESPONSE: &str = "async fn m(&self) -> Result<S>;";

/// Generates a document. `@` in `items` stands for the derives.
fn document(version: OpenApiVersion, methods: &str, items: &str) -> Value {
    let items = items.replace('@', "#[derive(Serialize, Deserialize, doudou_rt::Schema)]");
    let source = format!("#[doudou_rt::service] pub trait T {{ {methods} }} {items}");
    crate::language::generate(doudou_build::configure().openapi_version(version), &source).unwrap()
}

fn schemas(methods: &str, items: &str) -> Value {
    document(V3_1, methods, items)["components"]["schemas"].take()
}

fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

#[test]
fn fields_have_portable_keywords() {
    let items = r#"@ #[derive(Default)] pub struct P {} @ #[serde(tag = "t")] pub enum E { A, B }"#;
    let array = r#"#[serde(with = "m")] #[schema(type = "array")] pub a: P"#;
    for (version, field, expected) in [
        (V3_1, "pub a: u8", json!({"format": "int32", "maximum": 255})),
        (V3_1, "pub a: u32", json!({"format": "int64", "maximum": u32::MAX})),
        (V3_1, "pub a: i64", json!({"format": "int64", "minimum": null, "maximum": null})),
        (V3_1, "pub a: u64", json!({"format": "int64", "maximum": null, "x-go-type": "uint64"})),
        (V3_1, "pub a: Option<rust_decimal::Decimal>", json!({"type": ["string", "null"]})),
        (V3_0, "pub a: rust_decimal::Decimal", json!({"type": "string", "format": "decimal"})),
        (V3_1, "pub a: std::net::IpAddr", json!({"type": "string", "anyOf": null})),
        (V3_0, "#[serde(default)] pub a: P", reference("P")),
        (V3_1, "#[serde(default)] pub a: P", json!({"default": null})),
        (V3_1, "#[serde(default)] pub a: bool", json!({"default": false})),
        (V3_0, "/** Text. */ pub a: E", json!({"oneOf": [reference("E")], "allOf": null})),
        (V3_0, array, json!({"items": {}})),
    ] {
        let document = document(version, ECHO, &format!("@ pub struct S {{ {field} }} {items}"));
        let found = &document["components"]["schemas"]["S"]["properties"]["a"];
        for (keyword, value) in expected.as_object().unwrap() {
            assert_eq!(&found[keyword], value, "{field}: {found}");
        }
    }
}

#[test]
fn written_fields_are_required_unless_a_request_or_example_may_omit_them() {
    let item = r#"pub struct S { pub a: Option<u8>, #[serde(default)] pub b: u8,
        #[serde(skip_serializing_if = "Option::is_none")] pub c: Option<u8> }"#;
    for (method, example, required) in [
        (RESPONSE, "", json!(["a", "b"])),
        (RESPONSE, r#"#[example({"a": 1, "b": 2})]"#, json!(["a", "b"])),
        (RESPONSE, r#"#[example({"a": 1})]"#, Value::Null),
        (ECHO, "", Value::Null),
    ] {
        assert_eq!(schemas(method, &format!("@ {example} {item}"))["S"]["required"], required);
    }
}

#[test]
fn untagged_variants_are_merged_only_if_clients_cannot_tell_them_apart() {
    let of = |variants| schemas(ECHO, &format!("@ #[serde(untagged)] pub enum S {{ {variants} }}"));
    let named = json!([reference("SA"), reference("SB")]);
    assert_eq!(of("A { a: u8 }, B { b: u8 }")["S"], json!({"oneOf": named}));
    let merged = &of("A { a: u8, b: u8 }, B { b: u8 }")["S"];
    assert_eq!([&merged["required"], &merged["not"]["not"]["anyOf"]], [&json!(["b"]), &named]);
    assert_eq!(of("A(uuid::Uuid), B(String)")["S"]["type"], "string");
    let nested = "A(String), B(U) } @ #[serde(untagged)] pub enum U { A(char), B(bool)";
    assert_eq!(of(nested)["S"]["anyOf"], json!([reference("SString"), {"type": "boolean"}]));
    let with_map = of("A { a: String }, B(std::collections::BTreeMap<String, bool>)");
    assert_eq!(with_map["S"]["properties"], json!({"a": {}}));
    let recursive = &of("A(String), B(Vec<S>)")["S"];
    assert_eq!(recursive["anyOf"][1]["items"], json!({"not": {"not": reference("S")}}));
}

#[test]
fn the_errors_of_a_status_have_one_schema() {
    let error = r"#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
        pub enum E { #[status(429)] A { a: bool },
        #[status(429)] B { b: bool }, #[status(409)] C, #[status(409)] D }";
    let schemas = schemas("async fn m(&self) -> Result<(), E>;", error);
    let flag = json!({"type": "boolean"});
    let properties = json!({"code": {"type": "string", "enum": ["A", "B"]}, "a": flag, "b": flag});
    let own = json!({"type": "object", "properties": properties});
    assert_eq!(schemas["E429"]["allOf"], json!([reference("Problem"), own]));
    assert_eq!(schemas["E409"]["oneOf"], json!([reference("EC"), reference("ED")]));
    assert!(schemas["Problem"]["properties"]["code"].is_null());
}

#[test]
fn derived_names_avoid_the_declared_ones() {
    let items = "@ pub struct S { pub a: E, pub b: EA, pub c: MResponse, pub d: SMap,
            pub map: std::collections::HashMap<String, u8> }
        @ pub enum E { A { a: u8 } } @ pub struct EA { pub own: u8 }
        @ pub struct MResponse {} @ pub struct SMap {}";
    let schemas = schemas(ECHO, items);
    assert_eq!(schemas["E"]["properties"]["A"], reference("EA2"));
    assert_eq!(schemas["EA"]["required"], json!(["own"]));
    assert_eq!(schemas["S"]["properties"]["map"], reference("SMapField"));
    assert_eq!(schemas["MResponse"]["x-go-name"], "MResponseModel");
}

#[test]
fn a_recursive_type_is_renamed_for_ogen_only_if_its_holder_sorts_first() {
    for (name, expected) in [("Tree", json!("A0Tree")), ("Node", Value::Null)] {
        let items = "@ pub struct S { pub a: X } @ pub struct X { pub a: Option<Box<X>> }";
        assert_eq!(schemas(ECHO, &items.replace('X', name))[name]["x-ogen-name"], expected);
    }
}

#[test]
fn lists_and_times_outside_json_have_portable_forms() {
    let method = "async fn m(&self, #[header] ids: Vec<u8>, #[header] day: chrono::NaiveDate,
        #[form] tags: Vec<String>) -> Result<()>;";
    let operation = &document(V3_1, method, "")["paths"]["/m"]["post"];
    for header in operation["parameters"].as_array().unwrap() {
        assert!(header["schema"]["type"] == "string" && header["schema"]["format"].is_null());
    }
    let form = &operation["requestBody"]["content"]["application/x-www-form-urlencoded"];
    assert_eq!(form["encoding"], json!({"tags": {"style": "form", "explode": true}}));
}

#[test]
fn the_bodies_of_one_status_are_a_named_union() {
    let items = "@ pub struct A { pub a: u8 } @ pub struct B { pub b: u8 }
        #[derive(Debug, thiserror::Error, doudou_rt::Problem)]
        pub enum E { #[status(409)] One(#[body] A), #[status(409)] Two(#[body] B) }";
    let schemas = schemas("async fn m(&self) -> Result<(), E>;", items);
    assert_eq!(schemas["M409Body"], json!({"oneOf": [reference("A"), reference("B")]}));
}

#[test]
fn go_constants_avoid_the_names_of_types() {
    let items = "@ pub struct S { pub a: Dept, pub b: Order }
        @ pub enum Dept { Sales } @ pub enum Order { Name, Dept, Client }";
    let schemas = schemas(ECHO, items);
    assert_eq!(schemas["Order"]["x-enumNames"], json!(["Name", "DeptValue", "ClientValue"]));
    assert!(schemas["Dept"]["x-enumNames"].is_null());
}
