//! The crates that a service links.

use std::process::Command;

use crate::root;

/// Returns the crates that doudou-rt links with these features. Macros run at build time.
fn linked(features: &str) -> Vec<String> {
    let tree = Command::new(option_env!("CARGO").unwrap_or("cargo"))
        .args(["tree", "--locked", "--offline", "--package=doudou-rt", "--features", features])
        .args(["--edges=normal,no-proc-macro", "--prefix=none"])
        .current_dir(root())
        .output()
        .unwrap();
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let tree = String::from_utf8(tree.stdout).unwrap();
    tree.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn a_service_links_its_drivers_and_no_generator() {
    for (features, expected) in [
        ("db-mysql", &["sqlx-mysql"][..]),
        ("db-postgres,time,bigdecimal", &["sqlx-postgres"]),
        ("db-sqlite", &["sqlx-sqlite"]),
        ("db", &["sqlx-mysql", "sqlx-sqlite"]),
        ("db-time", &["sqlx-mysql", "sqlx-sqlite"]),
        ("db-bigdecimal", &["sqlx-mysql", "sqlx-sqlite"]),
    ] {
        let linked = linked(features);
        let optional =
            ["doudou-build", "doudou-ddl", "sqlx-mysql", "sqlx-postgres", "sqlx-sqlite", "syn"];
        let found = optional.into_iter().filter(|name| linked.iter().any(|it| it == name));
        assert_eq!(found.collect::<Vec<_>>(), expected, "{features}");
    }
}

#[test]
fn dependencies_whose_internals_are_used_have_exact_versions() {
    let manifest = crate::read("Cargo.toml");
    for name in ["garde", "sqlx"] {
        assert!(manifest.contains(&format!("\n{name} = {{ version = \"=")), "{name}");
    }
}
