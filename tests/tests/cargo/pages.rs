//! The packages that the README and the manual setup page show.

use crate::{Package, root};

/// Writes each Rust block of a page to the file named in its first line. Returns the page.
fn write_files(package: &Package, page: &str) -> String {
    let page = std::fs::read_to_string(root().join(page)).unwrap();
    for block in page.split("```rust\n").skip(1) {
        let (comment, code) = block.split_once("```").unwrap().0.split_once('\n').unwrap();
        package.write(comment.strip_prefix("// ").unwrap(), code);
    }
    page
}

#[test]
fn the_service_of_the_readme_builds() {
    let package = Package::new("readme");
    write_files(&package, "README.md");
    package.check_ok();
}

/// Returns the package that the manual setup page describes.
fn manual_setup(folder: &str) -> Package {
    let package = Package::new(folder);
    let page = write_files(&package, "docs/guides/existing-crate.md");
    let block = page.split_once("```toml\n").unwrap().1.split_once("```").unwrap().0;
    let manifest = format!("[package]\nname = \"users\"\nedition = \"2024\"\n[workspace]\n{block}");
    package.write("Cargo.toml", &manifest);
    for name in ["doudou-rt", "doudou-build"] {
        let shown = format!("\"../doudou/{name}\"");
        package.edit("Cargo.toml", &shown, &format!("{:?}", root().join(name)));
    }
    package
}

#[test]
fn the_package_of_the_manual_setup_builds_without_warnings() {
    let check = manual_setup("users").run(&["check", "--all-targets"]);
    assert!(check.success && check.rendered().is_empty(), "{}{}", check.errors, check.rendered());
}

#[test]
fn a_debug_build_of_a_program_compiles_neither_hyper_nor_the_tasks_of_the_server() {
    let package = manual_setup("compiled-once");
    // With the features of a new project, this shares the build of the command's tests.
    package.edit("Cargo.toml", "doudou-rt = {", "doudou-rt = { features = ['db-sqlite'],");
    let emit = ["--emit=llvm-ir=program.ll", "-Ccodegen-units=1"];
    let check = package.run(&[&["rustc", "--bin", "users", "--"][..], &emit].concat());
    assert!(check.success, "{}{}", check.errors, check.rendered());
    let code = std::fs::read_to_string(package.dir.join("program.ll")).unwrap();
    // A comment with its name precedes each function.
    let functions = code.split("\n\n; ").filter(|function| function.contains("\ndefine "));
    let names: Vec<&str> = functions.filter_map(|function| function.lines().next()).collect();
    assert!(names.iter().any(|name| name.starts_with("users::usersvc::serve_0")), "{names:#?}");
    let shared = [
        "hyper::",
        "h2::",
        "tokio::runtime::task::",
        "server::connection",
        "server::request",
        "server::worker",
    ];
    let again: Vec<_> =
        names.iter().filter(|name| shared.iter().any(|it| name.contains(it))).collect();
    assert!(again.is_empty(), "{again:#?}");
}
