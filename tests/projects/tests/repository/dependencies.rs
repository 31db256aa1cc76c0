//! The crates that a service links.

use std::process::Command;

use crate::repository::root;

/// Returns the crates that doudou-rt links with these features, each with its own features. Macros
/// run at build time.
fn linked(features: &str) -> Vec<(String, String)> {
    let tree = Command::new(option_env!("CARGO").unwrap_or("cargo"))
        .args(["tree", "--locked", "--offline", "--package=doudou-rt", "--features", features])
        .args(["--edges=normal,no-proc-macro", "--prefix=none", "--format={f} {p}"])
        .current_dir(root())
        .output()
        .unwrap();
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let tree = String::from_utf8(tree.stdout).unwrap();
    let read = |line: &str| {
        let (features, package) = line.split_once(' ')?;
        Some((package.split(' ').next()?.to_owned(), features.to_owned()))
    };
    tree.lines().filter_map(read).collect()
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
        let found =
            optional.into_iter().filter(|name| linked.iter().any(|package| package.0 == *name));
        assert_eq!(found.collect::<Vec<_>>(), expected, "{features}");
        let has_planner = linked
            .iter()
            .any(|(name, features)| name == "doudou-schema" && features.contains("mysql"));
        assert_eq!(has_planner, expected.contains(&"sqlx-mysql"), "{features}");
    }
}

#[test]
fn quotas_need_no_password_hashing() {
    let hashes = |features| linked(features).iter().any(|(name, _)| name == "argon2");
    assert_eq!(["db-sqlite,quotas", "db-sqlite,logins"].map(hashes), [false, true]);
}

#[test]
fn no_published_crate_pins_a_third_party_crate() {
    let output = Command::new(option_env!("CARGO").unwrap_or("cargo"))
        .args(["metadata", "--no-deps", "--offline", "--format-version=1"])
        .current_dir(root())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    for package in packages.iter().filter(|package| package["publish"].is_null()) {
        let dependencies = package["dependencies"].as_array().unwrap();
        for dependency in dependencies.iter().filter(|dependency| dependency["path"].is_null()) {
            assert!(
                dependency["req"].as_str().unwrap().starts_with('^'),
                "{} needs a caret requirement for {}, so that users can take its security patches",
                package["name"],
                dependency["name"],
            );
        }
    }
}
