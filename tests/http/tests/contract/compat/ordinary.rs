//! Changes of types that were written for serde alone count as their JSON says.

use doudou_build::{Impact, compat, configure};

const OPEN: &str = "pub enum T { A, #[serde(untagged)] Other(String) }";
const PAIR: &str = "pub type T = (String, u8);";
const VARIANT: &str = "pub enum T { A(String, u8) }";

/// The type before and after, and whether the change breaks a request and a response.
const CHANGES: &[(&str, &str, bool, bool)] = &[
    (OPEN, "pub enum T { A, B, #[serde(untagged)] Other(String) }", false, false),
    (OPEN, "pub enum T { A }", true, false),
    ("pub enum T { A }", OPEN, false, true),
    (PAIR, "pub struct T(String, u8);", false, false),
    (PAIR, "pub type T = (String, u8, u8);", true, true),
    (PAIR, "pub type T = (u8, String);", true, true),
    (PAIR, "pub type T = (String, u16);", false, true),
    (VARIANT, "pub enum T { A((String, u8)) }", false, false),
    (VARIANT, "pub enum T { A(String, bool) }", true, true),
    ("pub type T = String;", "#[serde(try_from = \"String\")] pub struct T(String);", false, false),
    ("pub type T = chrono::DateTime<chrono::Utc>;", "pub type T = jiff::Timestamp;", false, false),
    ("pub type T = jiff::Timestamp;", "pub type T = jiff::civil::Date;", true, true),
    ("pub type T = uuid::Uuid;", "pub type T = ulid::Ulid;", true, true),
    ("pub type T = semver::Version;", "pub type T = String;", false, true),
    (
        "pub type T = std::collections::BTreeMap<String, u8>;",
        "pub type T = indexmap::IndexMap<String, u8>;",
        false,
        false,
    ),
];

fn document(method: &str, item: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let source = format!("#[doudou_rt::service] pub trait Shop {{ {method} }} {item}");
    std::fs::write(folder.path().join("svc.rs"), source).unwrap();
    let builder = configure().root(folder.path()).out_dir(folder.path()).name("api");
    builder.try_compile("svc.rs").map_err(|error| error.to_string()).unwrap();
    std::fs::read_to_string(folder.path().join("api.openapi.json")).unwrap()
}

#[test]
fn a_change_breaks_callers_only_if_its_json_does() {
    let mut wrong = Vec::new();
    for (before, after, in_request, in_response) in CHANGES {
        for (method, expected) in [
            ("async fn post_value(&self, #[body] value: T) -> Result<()>;", in_request),
            ("async fn get_value(&self) -> Result<T>;", in_response),
        ] {
            let changes = compat(&document(method, before), &document(method, after)).unwrap();
            if changes.iter().any(|change| change.impact == Impact::Breaking) != *expected {
                wrong.push(format!("{before} to {after} in {method} {changes:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
