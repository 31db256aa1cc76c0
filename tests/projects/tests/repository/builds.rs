//! The builds of the suite share their crates, by means of the packages in `tests/features`.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde_json::Value;

use super::root;

/// A run of the compiler or of a build script.
struct Unit {
    package: String,
    name: String,
    features: BTreeSet<String>,
    dependencies: Vec<usize>,
    /// Equal for two units if cargo can reuse one for the other.
    key: u64,
}

/// Returns the units of a cargo command, without running it.
fn units(arguments: &str) -> Vec<Unit> {
    let mut cargo = doudou_test_support::cargo::command();
    cargo.args(arguments.split(' ')).args(["--frozen", "--unit-graph", "-Zunstable-options"]);
    let output = cargo.env("RUSTC_BOOTSTRAP", "1").current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let graph: Value = serde_json::from_slice(&output.stdout).unwrap();
    let graph = graph["units"].as_array().unwrap();
    let mut keys = vec![None; graph.len()];
    let read = |(index, unit): (usize, &Value)| Unit {
        package: unit["pkg_id"].as_str().unwrap().to_owned(),
        name: unit["target"]["name"].as_str().unwrap().to_owned(),
        features: serde_json::from_value(unit["features"].clone()).unwrap(),
        dependencies: dependencies(unit).collect(),
        key: key(graph, index, &mut keys),
    };
    graph.iter().enumerate().map(read).collect()
}

fn dependencies(unit: &Value) -> impl Iterator<Item = usize> {
    let edges = unit["dependencies"].as_array().unwrap();
    edges.iter().map(|edge| edge["index"].as_u64().unwrap() as usize)
}

fn key(graph: &[Value], index: usize, known: &mut [Option<u64>]) -> u64 {
    if let Some(key) = known[index] {
        return key;
    }
    let unit = &graph[index];
    let below: BTreeSet<u64> = dependencies(unit).map(|next| key(graph, next, known)).collect();
    let mut hasher = DefaultHasher::new();
    (["pkg_id", "target", "mode", "features"].map(|field| &unit[field]), below).hash(&mut hasher);
    *known[index].insert(hasher.finish())
}

/// Asserts that a command compiles these crates exactly as the build of the workspace does.
fn assert_shared(arguments: &str, crates: &str, manifest: &str) {
    let workspace = units("test --workspace");
    let own = units(arguments);
    let mut pending = Vec::new();
    for name in crates.split(' ') {
        assert!(own.iter().any(|unit| unit.name == name), "`cargo {arguments}` has no {name}");
        pending.extend(own.iter().filter(|unit| unit.name == name));
    }
    let mut seen: BTreeSet<u64> = workspace.iter().map(|unit| unit.key).collect();
    let mut rebuilt = BTreeSet::new();
    let mut missing = BTreeSet::new();
    while let Some(unit) = pending.pop() {
        if !seen.insert(unit.key) {
            continue;
        }
        rebuilt.insert(&unit.name);
        pending.extend(unit.dependencies.iter().map(|index| &own[*index]));
        let copies = workspace.iter().filter(|other| other.package == unit.package);
        if copies.clone().all(|copy| copy.features != unit.features) {
            let features = copies.flat_map(|copy| copy.features.difference(&unit.features));
            missing.extend(features.map(|feature| format!("{}/{feature}", unit.name)));
        }
    }
    assert!(rebuilt.is_empty(), "{rebuilt:?} are compiled twice; add {missing:?} to {manifest}");
}

#[test]
fn the_suite_reuses_the_generators_and_the_orm_of_cargo_test() {
    let crates = "doudou_build doudou_connect doudou_db doudou_ddl doudou_jobs doudou_macros doudou_schema quick";
    assert_shared("test", crates, "tests/features/workspace/Cargo.toml");
}

#[test]
fn generated_projects_reuse_the_large_dependencies_of_the_workspace() {
    let crates = "aws_lc_sys garde hyper_util jiff libsqlite3_sys protox tracing_subscriber";
    assert_shared(
        "build --package doudou-project-features --features client-tls",
        crates,
        "tests/features/projects/Cargo.toml",
    );
}
