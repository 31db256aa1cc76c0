//! Changes to `#[envelope(…)]` that break callers, and those that don't.

use doudou_build::{Impact, compat};
use serde_json::json;

const SERVICE: &str = include_str!("../../../cases/envelope/svc.rs");

fn document(source: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let out = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("svc.rs"), source).unwrap();
    let builder = doudou_build::configure().root(folder.path()).out_dir(out.path());
    builder.try_compile("svc.rs").unwrap();
    std::fs::read_to_string(out.path().join("svc.openapi.json")).unwrap()
}

/// Returns the messages of the breaking changes after an edit of the service.
fn breaks(old: &str, new: &str) -> Vec<String> {
    assert!(SERVICE.contains(old), "{old}");
    let changes = compat(&document(SERVICE), &document(&SERVICE.replace(old, new))).unwrap();
    let breaking = changes.into_iter().filter(|change| change.impact == Impact::Breaking);
    breaking.map(|change| change.message).collect()
}

#[test]
fn other_keys_codes_statuses_and_data_break_callers() {
    for (old, new, named) in [
        ("message = \"msg\"", "message = \"message\"", "msg"),
        ("data = \"data\"", "data = \"result\"", "data"),
        ("success(code = 0", "success(code = 200", "succeeds with the code 200 instead of 0"),
        ("code = 1001", "code = 1003", "has the code 1003 instead of 1001"),
        ("code = 4010", "code = 401", "has the code 401 instead of 4010"),
        (
            ",\n    error_status = 200,\n    keep_status(403, 413)",
            "",
            "now have their own statuses",
        ),
        ("keep_status(403, 413)", "keep_status(413)", "now have status 200"),
        ("    #[envelope(false)]\n", "", "callback"),
        ("pub title: String", "pub name: String", "title"),
        ("pub id: u64", "pub id: String", "id"),
    ] {
        let breaks = breaks(old, new);
        assert!(breaks.iter().any(|message| message.contains(named)), "{new}: {breaks:#?}");
    }
}

#[test]
fn other_messages_and_a_new_error_break_no_caller() {
    for (old, new) in [
        ("message = \"ok\"", "message = \"success\""),
        ("no such book", "not here"),
        ("    Warehouse,", "    #[status(410, code = 1004)]\n    Gone,"),
    ] {
        assert_eq!(breaks(old, new), [""; 0], "{new}");
    }
}

#[test]
fn another_status_of_a_variant_is_a_warning_at_its_line() {
    let folder = tempfile::tempdir().unwrap();
    // Outside of the envelope, another status is a breaking change.
    let service = SERVICE.replace("    #[envelope(false)]\n", "");
    std::fs::write(folder.path().join("old.json"), document(&service)).unwrap();
    let changed = service.replace("status(409, code = 1002)", "status(422, code = 1002)");
    std::fs::write(folder.path().join("svc.rs"), changed).unwrap();

    let out = tempfile::tempdir().unwrap();
    let builder = doudou_build::configure().root(folder.path()).out_dir(out.path());
    let output = builder.compatible_with("old.json").try_compile("svc.rs").unwrap();
    let shown = output.diagnostics.to_string();
    let warning = "`TooFew` with the code 1002 has the status 422 instead of 409";
    assert_eq!(shown.matches(warning).count(), 1, "{shown}");
    assert!(shown.contains("TooFew { left: u32 },"), "{shown}");
}

/// A document in which one object describes the result and all errors, as Spring's do.
fn foreign_document() -> String {
    let text = json!({"type": "string"});
    let profile =
        json!({"type": "object", "nullable": true, "properties": {"city": text, "motto": text}});
    let properties = json!({"code": {"type": "integer"}, "msg": text, "data": profile});
    let content =
        json!({"application/json": {"schema": {"type": "object", "properties": properties}}});
    let operation = json!({"responses": {"200": {"description": "", "content": content}}});
    let info = json!({"title": "A", "version": "1"});
    json!({"openapi": "3.0.3", "info": info, "paths": {"/profile": {"get": operation}}}).to_string()
}

#[test]
fn a_changed_field_is_named_against_a_foreign_document() {
    const PORT: &str = r#"
        #[doudou_rt::service]
        #[envelope(keys(code = "code", message = "msg", data = "data"),
            success(code = 200, message = "ok"), error_status = 200, no_data = "null")]
        pub trait Port {
            async fn get_profile(&self) -> doudou_rt::Result<Profile>;
        }
        #[derive(serde::Serialize, serde::Deserialize)]
        pub struct Profile { pub city: String, pub motto: String }
        #[derive(Debug, thiserror::Error, doudou_rt::Problem)]
        pub enum Failure { #[error("")] #[status(409, code = 7)] Late { days: u8 } }"#;

    for no_data in [r#""null""#, r#""absent""#] {
        let port = PORT.replace(r#""null""#, no_data);
        let breaks = |old, new| {
            let changes = compat(&foreign_document(), &document(&port.replace(old, new))).unwrap();
            changes.into_iter().map(|change| change.message).collect::<Vec<_>>()
        };
        assert_eq!(breaks("", ""), [""; 0]);
        for new in ["", "pub slogan: String", "pub motto: u8"] {
            let breaks = breaks("pub motto: String", new);
            assert!(!breaks.is_empty(), "{new}");
            assert!(breaks.iter().all(|message| message.contains("motto")), "{new}: {breaks:#?}");
        }
        let breaks = breaks("Result<Profile>", "Result<Profile, Failure>");
        assert!(breaks[0].contains("`7` of `code` is a variant now"), "{breaks:#?}");
    }
}
