//! Code that can't work is an error. Code that may work builds, at most with a warning.

use doudou_build::Severity::{self, Error, Warning};
use doudou_build::{Builder, Diagnostics, configure};

const ECHO: &str = "(&self, s: S) -> Result<S>";
const CALLER: &str = "mod caller { fn call() { crate::TClient::from_env(); } }";

/// Returns the diagnostics for a service with one method.
pub(crate) fn diagnostics(builder: Builder, signature: &str, items: &str) -> Diagnostics {
    let source = format!("#[doudou_rt::service] pub trait T {{ async fn m{signature}; }} {items}");
    diagnostics_of(builder, &source)
}

/// Returns the diagnostics for a whole `svc.rs`.
pub(crate) fn diagnostics_of(builder: Builder, source: &str) -> Diagnostics {
    let dir = tempfile::tempdir().unwrap();
    let out = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("svc.rs"), source).unwrap();
    match builder.root(dir.path()).out_dir(out.path()).try_compile("svc.rs") {
        Err(doudou_build::Error::Service(diagnostics)) => *diagnostics,
        result => result.unwrap().diagnostics,
    }
}

fn severities(builder: Builder, signature: &str, items: &str) -> Vec<Severity> {
    diagnostics(builder, signature, items).iter().map(|diagnostic| diagnostic.severity).collect()
}

#[test]
fn a_problem_of_the_client_is_an_error_only_if_the_client_is_used() {
    let hex = r#"#[serde(serialize_with = "hex")] #[schema(type = "string")]"#;
    for (signature, attribute) in [
        (ECHO, "#[serde(skip_serializing)]"),
        (ECHO, "#[serde(skip_deserializing)]"),
        ("(&self) -> Result<S>", hex),
        ("(&self, #[header] content_length: u64, s: S) -> Result<()>", ""),
    ] {
        let item = format!("/** Not for TClient. */ pub struct S {{ {attribute} pub a: u64 }}");
        assert_eq!(severities(configure(), signature, &item), [Warning], "{item}");
        assert_eq!(severities(configure().client(false), signature, &item), [], "{item}");
        assert_eq!(severities(configure().server(false), signature, &item), [Error], "{item}");
        assert_eq!(severities(configure(), signature, &(item + CALLER)), [Error], "{attribute}");
    }
}

#[test]
fn a_one_sided_format_is_reported_if_the_two_formats_may_differ() {
    for (ty, kind, expected) in [
        ("Option<uuid::Uuid>", "string", None),
        ("std::collections::HashMap<String, u8>", "object", None),
        ("Option<chrono::NaiveDate>", "string", Some(Warning)),
        ("Email", "string", Some(Warning)),
        ("chrono::NaiveDate", "integer", Some(Error)),
        ("std::time::Duration", "integer", Some(Error)),
    ] {
        let attributes = format!(r#"#[serde(deserialize_with = "f")] #[schema(type = {kind:?})]"#);
        let items = format!("pub struct S {{ {attributes} pub a: {ty} }} {CALLER}");
        assert_eq!(severities(configure(), ECHO, &items), expected.as_slice(), "{ty}");
    }
}

#[test]
fn a_result_needs_only_the_traits_that_the_generated_sides_use() {
    let set = "(&self) -> Result<std::collections::BTreeSet<S>>";
    let items = "#[derive(Serialize, Deserialize)] pub struct S {}";
    assert_eq!(severities(configure().client(false), set, items), []);

    let number = "(&self) -> Result<R>";
    let items = "pub struct R { #[header] pub a: serde_json::Number }";
    assert_eq!(severities(configure(), number, items), [Error]);
    assert_eq!(severities(configure().client(false), number, items), []);
}

#[test]
fn missing_impls_and_private_validators_are_reported() {
    // The items are invalid until the last column replaces their `@`.
    for (signature, items, fix) in [
        (
            "(&self) -> Result<R>",
            "pub struct R { #[header] pub a: u8, #[body] pub s: S }
            #[derive(Serialize, @)] pub struct S {}",
            "Deserialize",
        ),
        (
            "(&self) -> Result<(), E>",
            "#[derive(Debug, Problem)] pub enum E { #[status(404)] A } @",
            "impl std::fmt::Display for E {}",
        ),
        ("(&self, #[garde(custom(crate::svc::f))] a: u8) -> Result<()>", "@ fn f() {}", "pub"),
        (
            "(&self) -> Result<std::collections::BTreeSet<S>>",
            "#[derive(Serialize, Deserialize)] pub struct S {} @",
            "const _: () = { impl Ord for S {} };",
        ),
    ] {
        assert_eq!(severities(configure(), signature, &items.replace('@', "")), [Error], "{items}");
        assert_eq!(severities(configure(), signature, &items.replace('@', fix)), [], "{items}");
    }
}
