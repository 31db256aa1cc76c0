//! The golden services keep their documents and their refusals when they are rewritten.

use std::fs;

use doudou_build::ExternType;
use serde_json::Value;

use super::rewrites::{self, RENAMED};
use crate::packages::{Package, cargo, root};

const ALL: &[&str] = &["attributes", "comments", "crates", "sibling", "aliases"];

/// Creates a package with a golden case, after the named rewrites.
fn rewritten(name: &str, case: &str, rewrites: &[&str]) -> Package {
    let package = Package::new(name);
    let has = |rewrite| rewrites.contains(&rewrite);
    let rewrite = |text: &str| {
        let text = if has("crates") { rewrites::rename_crates(text) } else { text.to_owned() };
        let text = if has("attributes") { rewrites::wrap_attributes(&text) } else { text };
        if has("comments") { rewrites::block_comments(&text) } else { text }
    };
    let source = root().join("tests/http/cases").join(case);
    let mut folders = vec![source.clone()];
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|ending| ending == "rs")
                && !path.ends_with("generated.rs")
            {
                let file =
                    format!("src/cases/{case}/{}", path.strip_prefix(&source).unwrap().display());
                package.write(&file, &rewrite(&fs::read_to_string(path).unwrap()));
            }
        }
    }
    let modules = format!("mod cases {{ pub mod {case} {{ pub mod svc; }} }}\n");
    package.write("src/lib.rs", &format!("pub {modules}"));
    package.write("types/src/lib.rs", "");
    let mut aliases = String::new();
    if has("sibling") {
        let split = rewrites::split(&fs::read_to_string(source.join("svc.rs")).unwrap());
        package.write(&format!("src/cases/{case}/svc.rs"), &rewrite(&split.service));
        package.write(&format!("types/src/cases/{case}/svc.rs"), &rewrite(&split.types));
        package.write("types/src/lib.rs", &format!("{modules}pub use cases::{case}::svc::*;"));
        aliases = split.aliases;
    }
    package.write("facade/src/lib.rs", &format!("pub use origin::*;\n{aliases}"));

    let renamed = RENAMED.map(|name| {
        format!("my_{name} = {{ package = {name:?}, version = \"*\", optional = true }}\n")
    });
    let common = format!(
        "garde = {{ version = \"*\", default-features = false, features = [\"derive\", \"email\", \"regex\", \"url\"] }}\n{}",
        renamed
            .concat()
            .replace("_json\", version = \"*\", optional = true", "_json\", version = \"*\"")
    );
    let manifest = fs::read_to_string(package.dir.join("Cargo.toml")).unwrap();
    let (head, tail) = manifest.split_once("[build-dependencies]").unwrap();
    let head_of = |other: &str| head.replacen(name, other, 1);
    package.write("types/Cargo.toml", &format!("{}{common}[features]\non = []", head_of("types")));
    let origin =
        "origin = { package = \"types\", path = \"../types\" }\n[features]\non = [\"origin/on\"]";
    package.write("facade/Cargo.toml", &(head_of("facade") + origin));
    let shared = if has("aliases") { "facade" } else { "types" };
    package.write(
        "Cargo.toml",
        &format!(
            "{head}{common}shared.workspace = true\ntokio = {{ version = \"1\", features = [\"macros\"] }}\n\
             [features]\ndefault = [\"on\"]\non = [\"shared/on\"]\n[build-dependencies]{tail}\
             dependencies.shared = {{ package = {shared:?}, path = {shared:?} }}\n"
        ),
    );
    package
}

#[test]
fn every_rewrite_gives_the_golden_document() {
    let read = |path| fs::read_to_string(path).map(|text| text.parse::<Value>().unwrap());
    let mut compared = 0;
    let mut wrong = Vec::new();
    for entry in fs::read_dir(root().join("tests/http/cases")).unwrap().map(Result::unwrap) {
        let Ok(golden) = read(entry.path().join("openapi.json")) else { continue };
        let case = entry.file_name().into_string().unwrap();
        // `split` handles a service in one file.
        let source = syn::parse_file(&fs::read_to_string(entry.path().join("svc.rs")).unwrap());
        let has_modules = source
            .unwrap()
            .items
            .iter()
            .any(|item| matches!(item, syn::Item::Mod(module) if module.content.is_none()));
        let has_sibling = entry.path().join("ids.rs").exists();
        let all = if has_modules || has_sibling { &ALL[..3] } else { ALL };
        for rewrites in all.chunks(1).take(4).chain([all]) {
            let package = rewritten("rewritten", &case, rewrites);
            let mut builder = doudou_test_support::cases::builder(&package.dir, &case)
                .cfg("feature = \"on\"", true);
            if case == "external" {
                builder = builder.extern_type(
                    if rewrites == ALL { "types::Color" } else { "shared::Color" },
                    ExternType::string().with_pattern("^#[0-9a-f]{2}$"),
                );
            }
            let builder = builder.out_dir(&package.dir).name("api");
            match builder.try_compile(format!("cases/{case}/svc.rs")) {
                Ok(_) if read(package.dir.join("api.openapi.json")).unwrap() == golden => {
                    compared += 1;
                }
                Ok(_) => wrong.push(format!("{case} with {rewrites:?}: another document")),
                Err(error) => wrong.push(format!("{case} with {rewrites:?}: {error}")),
            }
        }
    }
    assert!(wrong.is_empty() && compared > 150, "{compared} are equal\n{}", wrong.join("\n"));
}

#[test]
#[ignore = "compiles the runtime with other features; `tests/run --soak layouts` runs it"]
fn a_rewritten_service_refuses_the_same_requests() {
    let [before, after] = [&[], ALL].map(|rewrites| {
        let package = rewritten("refusals", "constraints", rewrites);
        package.write(
            "build.rs",
            "fn main() { doudou_build::compile(\"cases/constraints/svc.rs\"); }",
        );
        package.edit("src/lib.rs", "\n", "\ndoudou_rt::include_service!(pub mod api, \"svc\");");
        package.write("src/main.rs", include_str!("refusals.rs.in"));
        let output = cargo(&package.dir, &["run"]);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    });
    assert!(
        before.matches("accepted").count() > 20 && before.matches("400").count() > 50,
        "{before}"
    );
    assert_eq!(before, after);
}
