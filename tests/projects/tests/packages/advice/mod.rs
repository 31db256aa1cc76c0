//! Follows the advice of the generator's messages: applies each edit, builds the result, and sends
//! values through it.

mod case;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::{Package, root};
use case::{Case, Stage};

const TOPICS: [&str; 6] = ["types", "serde", "parameters", "results", "rules", "methods"];

/// Parts of the advice that proposes no edit of the service's source or options.
const NO_EDITS: [&str; 5] = [
    "save the file as UTF-8",
    "svc/vo/mod.rs`",
    "declare one: `#[doudou_rt::service]",
    "put `#[doudou_rt::service]` above",
    "make the type that implements the service generic",
];

/// The dependencies of every package, besides the runtime and serde.
const COMMON: &str = r#"
serde_json = "1"
tokio = { version = "1", features = ["macros", "rt-multi-thread"] }
"#;

const FOR_ADVICE: &str = r#"
bytes = "1"
chrono = { version = "0.4", default-features = false, features = ["serde"] }
garde = { version = "*", default-features = false, features = ["derive"] }
serde_repr = "0.1"
serde_with = "=3.25.0"
thiserror = "2"
uuid = { version = "1", features = ["serde"] }
"#;

const FOR_CRATES: &str = r#"
indexmap = { version = "2", features = ["serde"] }
jiff = { version = "1", features = ["serde"] }
semver = { version = "1", features = ["serde"] }
ulid = { version = "=3.0.0", features = ["serde"] }
"#;

#[test]
fn following_a_message_ends_it_and_keeps_the_values() {
    let package = Package::new("advice");
    let manifest = fs::read_to_string(package.dir.join("Cargo.toml")).unwrap();
    package.write("Cargo.toml", &doudou_test_support::cargo::with_shared_features(&manifest));
    let cases: Vec<Case> = TOPICS.into_iter().flat_map(case::read).collect();
    check(&package, FOR_ADVICE, &cases);
}

#[test]
fn the_types_of_other_crates_are_described_as_those_write_them() {
    check(&Package::new("other-crates"), FOR_CRATES, &case::read("crates"));
}

#[test]
fn each_advice_of_the_golden_cases_is_followed() {
    let cases = TOPICS.into_iter().flat_map(case::read);
    let followed: Vec<String> = cases.flat_map(|case| case.helps).collect();
    let mut missing = BTreeSet::new();
    for folder in fs::read_dir(root().join("tests/http/cases")).unwrap().map(Result::unwrap) {
        let Ok(messages) = fs::read_to_string(folder.path().join("diagnostics.txt")) else {
            continue;
        };
        // Its advice is to replace the baseline, which `mistakes` follows.
        if folder.file_name() == "bad_changes" {
            continue;
        }
        for (_, help) in messages.lines().filter_map(|line| line.split_once("= help: ")) {
            let mut known = followed.iter().map(String::as_str).chain(NO_EDITS);
            if !known.any(|part| help.contains(part)) {
                missing.insert(help.to_owned());
            }
        }
    }
    assert!(missing.is_empty(), "add cases to advice/*.txt for {missing:#?}");
}

/// Builds all cases as one program, and runs it.
fn check(package: &Package, dependencies: &str, cases: &[Case]) {
    let dependencies = format!("{COMMON}{dependencies}[build-dependencies]");
    package.edit("Cargo.toml", "[build-dependencies]", &dependencies);
    package.edit("Cargo.toml", "[\"derive\"] }\n\n", "[\"derive\", \"rc\"] }\n");
    write_sources(package, cases);
    // The workspace doesn't use some of these crates.
    let mut fetch = doudou_test_support::cargo::command();
    assert!(fetch.args(["fetch", "--quiet"]).current_dir(&package.dir).status().unwrap().success());

    let build = package.run(&["build"]);
    let out = build.out_dir();
    let wrong: Vec<String> = cases.iter().flat_map(|case| wrong_messages(case, &out)).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(build.success, "{}", build.rendered());

    let program = build.messages.iter().find_map(|message| message["executable"].as_str());
    let run = Command::new(program.unwrap()).output().unwrap();
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    let printed = String::from_utf8(run.stdout).unwrap();
    for case in cases.iter().filter(|case| !case.sends.is_empty()) {
        let mocked = printed.lines().find_map(|line| line.strip_prefix(&format!("{} ", case.name)));
        assert_eq!(mocked.is_some(), case.has_client(), "{}", case.name);
        for json in case.sends.iter().map(String::as_str).chain(mocked) {
            assert_documented(case, &out, json);
        }
    }
}

fn write_sources(package: &Package, cases: &[Case]) {
    let mut generations = String::new();
    let mut modules = String::new();
    let mut calls = String::new();
    for case in cases {
        let name = &case.name;
        for (stage, folder) in [(Stage::Mistaken, "mistaken"), (Stage::Mended, "mended")] {
            package.write(&format!("{folder}/{name}/svc.rs"), &case.source(stage));
            let has_mock = case.has_client() && !case.sends.is_empty();
            let builder = format!("configure().mock({has_mock}){}", case.options(stage));
            writeln!(generations, "generate({folder:?}, {name:?}, {builder});").unwrap();
        }
        writeln!(modules, "#[path = \"../mended/{name}/svc.rs\"] pub mod {name};").unwrap();
        writeln!(modules, "doudou_rt::include_service!(mod {name}_api, \"mended_{name}\");")
            .unwrap();
        if !case.sends.is_empty() {
            let test = if case.has_client() { "with_client" } else { "with_server" };
            writeln!(calls, "{test}!({name}, {name}_api, {:?});", case.sends).unwrap();
        }
    }
    package.write("build.rs", &include_str!("build.rs.in").replace("GENERATIONS", &generations));
    let main = include_str!("main.rs.in").replace("MODULES", &modules).replace("CALLS", &calls);
    package.write("src/main.rs", &main);
    fs::remove_file(package.dir.join("src/lib.rs")).unwrap();
}

/// Describes each advice that a case doesn't get, and the messages that remain after its edits.
fn wrong_messages(case: &Case, out: &Path) -> Vec<String> {
    let name = &case.name;
    let read = |stage| fs::read_to_string(out.join(format!("{stage}_{name}.txt"))).unwrap();
    let before = read("mistaken");
    let after = read("mended");
    let is_given =
        |help: &str| before.lines().any(|line| line.contains("= help: ") && line.contains(help));
    let absent = case.helps.iter().filter(|help| !is_given(help));
    let mut wrong: Vec<_> =
        absent.map(|help| format!("{name} lacks `{help}`:\n{before}")).collect();
    if !after.is_empty() {
        wrong.push(format!("{name} isn't mended:\n{after}"));
    }
    wrong
}

/// Asserts that the document allows a value as the request and as the response.
fn assert_documented(case: &Case, out: &Path, json: &str) {
    let path = out.join(format!("mended_{}.openapi.json", case.name));
    let document: Value = fs::read_to_string(path).unwrap().parse().unwrap();
    let operation = &document["paths"]["/echo"]["post"];
    for message in [&operation["requestBody"], &operation["responses"]["200"]] {
        let schema = &message["content"]["application/json"]["schema"];
        let schema = json!({"allOf": [schema], "components": document["components"]});
        let validator = jsonschema::options().should_validate_formats(true).build(&schema).unwrap();
        assert!(validator.is_valid(&json.parse().unwrap()), "{}: {json} in {schema}", case.name);
    }
}
