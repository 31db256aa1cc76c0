//! Renamed dependencies, forbidden lints, switched features and CRLF.

use std::fs;

use crate::packages::{Check, Package, SERVICE, root, written};

const FILES: [(&str, &str); 4] = [
    ("build.rs", include_str!("renamed/build.rs")),
    ("src/lib.rs", include_str!("renamed/lib.rs")),
    ("src/svc.rs", include_str!("renamed/svc.rs")),
    ("src/domain.rs", include_str!("renamed/domain.rs")),
];

/// Returns a package that uses every macro, and renames all its dependencies.
fn renamed(name: &str) -> Package {
    let package = Package::new(name);
    let manifest = include_str!("renamed/Cargo.toml.in").replace("@name@", name);
    package.write("Cargo.toml", &manifest.replace("@root@", root().to_str().unwrap()));
    for (file, text) in FILES {
        package.write(file, text);
    }
    package
}

#[track_caller]
fn clean(package: &Package, command: &[&str]) -> Check {
    let check = package.run(command);
    let warned = check.errors.contains("\nwarning");
    assert!(check.success && !warned, "{}{}", check.errors, check.rendered());
    assert_eq!(check.rendered(), "");
    check
}

#[test]
#[ignore = "compiles the runtime with other features; `tests/run --soak layouts` runs it"]
fn renamed_dependencies_and_crlf_change_nothing() {
    let package = renamed("renamed");
    let generated = || {
        let check = clean(&package, &["clippy"]);
        assert!(check.ran_the_script());
        let files = written(&check.out_dir()).into_iter();
        files.map(|(path, _)| fs::read_to_string(path).unwrap()).collect::<String>()
    };
    let expected = generated();
    assert!(expected.contains("findings.body(") && expected.contains("uniqueItems"));
    for (file, _) in FILES {
        package.edit(file, "\n", "\r\n");
    }
    package.edit("Cargo.toml", "\n", "\r\n");
    assert_eq!(generated(), expected);
}

#[test]
#[ignore = "compiles the runtime with other features; `tests/run --soak layouts` runs it"]
fn a_forbidden_lint_leaves_the_others_of_its_group_allowed() {
    let package = renamed("forbidden");
    let lints = "
        [lints.rust]
        unsafe_code = 'forbid'
        unused_must_use = 'forbid'
        deprecated = 'forbid'
        [lints.clippy]
        unwrap_used = 'forbid'
        indexing_slicing = 'forbid'
        float_cmp = 'forbid'
        correctness = { level = 'forbid', priority = -1 }
        nursery = { level = 'deny', priority = -1 }
        pedantic = { level = 'deny', priority = -1 }
        missing_inline_in_public_items = 'deny'
        [lints.rustdoc]
        bare_urls = 'forbid'
        private_intra_doc_links = 'forbid'
        [workspace]";
    package.edit("Cargo.toml", "[workspace]", lints);
    let attributes = "#![forbid(missing_docs, unused_imports, unused_variables)]\n\
        #![cfg_attr(not(test), forbid(clippy::expect_used))]\n\
        extern crate";
    package.edit("src/lib.rs", "extern crate", attributes);
    package.edit("src/domain.rs", "pub labels", "pub(crate) labels");
    clean(&package, &["clippy", "--", "-F", "clippy::panic"]);
    clean(&package, &["doc", "--no-deps"]);
}

#[test]
#[ignore = "compiles the runtime with other features; `tests/run --soak layouts` runs it"]
fn a_forbidden_group_accepts_unused_generated_code() {
    let package = renamed("forbidden-groups");
    package.edit(
        "src/lib.rs",
        "extern crate",
        "#![forbid(nonstandard_style, unused, clippy::pedantic)]\nextern crate",
    );
    package.edit("src/lib.rs", "] pub mod", "] mod");
    let check = package.run(&["clippy"]);
    assert!(check.success, "{}{}", check.errors, check.rendered());
}

#[test]
fn the_module_may_be_relative_to_the_generated_code() {
    let package = Package::with("relative-module", SERVICE);
    package.edit("build.rs", ".client(false)", ".client(false).module(\"super::svc\")");
    // The generator can't follow this declaration, so it takes the path as it is written.
    let declaration = "macro_rules! declare { () => { pub mod svc; } }\ndeclare!();";
    package.edit("src/lib.rs", "pub mod svc;", declaration);
    let check = package.check_ok();
    let generated = fs::read_to_string(check.out_dir().join("svc.rs")).unwrap();
    assert!(generated.contains("S: super::svc::Usersvc"), "{generated}");
}

#[test]
fn a_vendored_service_does_not_watch_the_manifest_around_it() {
    let package = Package::new("vendoring");
    package.edit("Cargo.toml", "[dependencies]", "[dependencies]\nusers = \"1\"");
    package.write("vendor/users/Cargo.toml", "[package]\nname = \"users\"\n[workspace]\n");
    package.write("vendor/users/src/lib.rs", "pub mod svc;\n");
    package.write("vendor/users/src/svc.rs", SERVICE);
    let watches_outer_manifest = || {
        let builder = package.builder().root(package.dir.join("vendor/users"));
        builder.try_compile("svc.rs").unwrap().inputs.contains(&package.dir.join("Cargo.toml"))
    };
    assert!(!watches_outer_manifest());

    // This package can become the service of its path dependency, by the key `declarations`.
    package.edit("Cargo.toml", "users = \"1\"", "users = { path = \"vendor/users\" }");
    assert!(watches_outer_manifest());
}

#[test]
fn files_outside_the_target_folder_follow_the_features() {
    let service = SERVICE.replace("async fn delete", "#[cfg(feature = \"staff\")] async fn delete");
    for (name, option, file, method) in [
        ("switched-script", ".typescript(\"api.ts\")", "api.ts", "deleteUser"),
        ("switched-folder", ".out_dir(\"made\")", "made/svc.rs", "delete_user"),
    ] {
        let package = Package::with(name, &service);
        package.edit("Cargo.toml", "[workspace]", "[features]\nstaff = []\n[workspace]");
        package.edit("build.rs", ".client(false)", option);
        package.write("made/.keep", "");
        for (round, features) in ["", "staff", "", "staff", ""].into_iter().enumerate() {
            if round == 2 {
                package.write("src/svc.rs", &service);
            }
            let command = ["check", "--features", features];
            clean(&package, &command);
            let text = fs::read_to_string(package.dir.join(file)).unwrap();
            assert_eq!(text.contains(method), features == "staff", "{file} in round {round}");
            assert!(!clean(&package, &command).ran_the_script(), "{file} in round {round}");
        }
    }
}
