//! Changes to `#[envelope(…)]` that break callers, and those that don't.

use doudou_build::{Impact, compat};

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
