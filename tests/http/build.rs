//! Generates the services of the golden cases and of the `language` tests.

#[path = "tests/contract/language/build/mod.rs"]
mod language;
#[path = "tests/limits/random_types.rs"]
mod random_types;

use std::path::Path;

fn main() -> std::io::Result<()> {
    let out = std::env::var("OUT_DIR").map_err(std::io::Error::other)?;
    language::generate(Path::new(env!("CARGO_MANIFEST_DIR")), &Path::new(&out).join("language"))?;
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("cases");
    println!("cargo::rerun-if-changed={}", cases.display());
    for entry in std::fs::read_dir(&cases)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().join("svc.rs").is_file() && !name.starts_with("bad_") {
            doudou_test_support::cases::builder(&cases, &name).compile(format!("{name}/svc.rs"));
        }
    }
    typescript();
    limits()
}

/// Generates the services that only the TypeScript client calls.
fn typescript() {
    for name in ["probe", "wrapped"] {
        doudou_build::configure()
            .root("tests/processes/browser/typescript/services")
            .module(format!("crate::browser::typescript::services::{name}"))
            .name(format!("typescript_{name}"))
            .client(false)
            .compile(format!("{name}.rs"));
    }
}

/// Generates the services of the test program `limits`.
fn limits() -> std::io::Result<()> {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    doudou_build::configure().root(tests).module("crate::svc").compile("limits/svc.rs");

    let out = std::path::PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    std::fs::create_dir_all(out.join("random"))?;
    std::fs::write(out.join("random/types.rs"), random_types::source())?;
    let builder =
        doudou_build::configure().root(out).module("crate::properties::svc").client(false);
    // `compile` would make cargo watch the file that was just written, and rebuild every time.
    builder
        .try_compile("random/types.rs")
        .map(drop)
        .map_err(|error| std::io::Error::other(error.to_string()))
}
