//! Builds the workspace `tests/projects/layouts` with warnings denied.

mod rewrites;
mod rewritten;
mod shared;
mod unread;

use std::process::Command;

use super::{Package, root};

#[test]
fn every_layout_builds_without_warnings() {
    let workspace = Package::new("layouts");
    let mut copy = Command::new("cp");
    copy.arg("-R").arg(root().join("tests/projects/layouts/.")).arg(&workspace.dir);
    assert!(copy.status().unwrap().success());
    workspace.edit("Cargo.toml", "../../..", root().to_str().unwrap());

    let run = |command: &[&str]| {
        let check = workspace.run(command);
        let lines = check.errors.lines();
        let problems: Vec<_> =
            lines.filter(|line| line.starts_with("warning") || line.starts_with("error")).collect();
        assert!(check.success && problems.is_empty(), "{problems:#?}\n{}", check.rendered());
        check
    };
    let check = run(&["clippy", "--keep-going"]);
    let generated = |member: &str, file: &str| {
        let mut dirs = check.messages.iter().filter_map(|message| message["out_dir"].as_str());
        let dir = dirs.find(|dir| dir.contains(&format!("/build/{member}/"))).unwrap();
        std::fs::read_to_string(format!("{dir}/{file}")).unwrap()
    };
    assert!(generated("crate-root", "code_svc.openapi.json").contains("\"price\""));
    let document = generated("options", "svc.openapi.json");
    assert!(document.contains("\"/item\"") && !document.contains("crate::"), "{document}");
    let code = generated("options", "svc.rs");
    assert!(code.contains("[`Item`](crate::svc::Item)") && code.contains("(crate::svc::Item::id)"));

    assert!(!run(&["clippy"]).ran_the_script(), "a second build must run no build script");
    run(&["doc", "--no-deps", "--package", "options", "--package", "file-names"]);
}
