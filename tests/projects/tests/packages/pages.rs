//! The packages that the README and the manual setup page show.

use std::process::Command;

use doudou_test_support::program;

use crate::packages::{Package, root};

/// Writes each Rust block of a page to the file named in its first line. Returns the page.
fn write_files(package: &Package, page: &str) -> String {
    let page = std::fs::read_to_string(root().join(page)).unwrap();
    for block in page.split("```rust\n").skip(1) {
        let (comment, code) = block.split_once("```").unwrap().0.split_once('\n').unwrap();
        package.write(comment.strip_prefix("// ").unwrap(), code);
    }
    page
}

/// Gives a package the features of a new project, so that it shares the build of the command's tests.
fn share_build(package: &Package) {
    package.edit(
        "Cargo.toml",
        "doudou-rt = {",
        "doudou-rt = { features = ['db-pipeline', 'db-sqlite'],",
    );
}

#[test]
fn the_service_of_the_readme_responds_as_shown() {
    let package = Package::new("readme");
    std::fs::remove_file(package.dir.join("src/lib.rs")).unwrap();
    package.write("Cargo.toml", "[package]\nname = \"readme\"\nedition = \"2024\"\n[workspace]\n");
    let readme = write_files(&package, "README.md");
    for line in readme.lines().filter(|line| line.starts_with("cargo add ")) {
        let mut words: Vec<_> = line.split(' ').skip(1).collect();
        // Through git, cargo would compile all crates again.
        let path = root().join(words[3]);
        if words[1] == "--git" {
            words.splice(1..3, ["--path", path.to_str().unwrap()]);
        }
        let added = crate::packages::cargo(&package.dir, &words);
        assert!(added.status.success(), "{added:?}");
    }
    std::fs::copy(root().join("Cargo.lock"), package.dir.join("Cargo.lock")).unwrap();
    if !doudou_test_support::cargo::has_exact_features() {
        package.check_ok();
        share_build(&package);
    }
    let call = readme.split('`').find(|code| code.starts_with("api::ShopClient")).unwrap();
    let caller =
        format!("pub async fn call() -> Result<svc::Book, doudou_rt::BoxError> {{ Ok({call}) }}");
    package.edit("src/main.rs", "struct App;", &format!("pub mod domain; struct App; {caller}"));
    let build = package.run(&["build"]);
    assert!(build.success && build.rendered().is_empty(), "{}{}", build.errors, build.rendered());

    let program = build.messages.iter().find_map(|message| message["executable"].as_str());
    let mut command = Command::new(program.unwrap());
    let home = program::home(env!("CARGO_TARGET_TMPDIR"), "readme");
    let mut service =
        program::start(&mut command, home, [("GDD_HOST", "127.0.0.1"), ("GDD_PORT", "0")]);
    let (path, shown) =
        readme.rsplit_once("$ curl 'localhost:6060").unwrap().1.split_once("'\n").unwrap();
    let url = format!("{}{path}", service.wait_for_address());
    let response = Command::new("curl").args(["--noproxy", "*", &url]).output().unwrap().stdout;
    assert_eq!(str::from_utf8(&response).ok(), shown.lines().next());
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
    share_build(&package);
    let emit = ["--emit=llvm-ir=program.ll", "-Ccodegen-units=1"];
    let check = package.run(&[&["rustc", "--bin", "users", "--"][..], &emit].concat());
    assert!(check.success, "{}{}", check.errors, check.rendered());
    let code = std::fs::read_to_string(package.dir.join("program.ll")).unwrap();
    // A comment with its name precedes each function.
    let functions = code.split("\n\n; ").filter(|function| function.contains("\ndefine "));
    let names: Vec<&str> = functions.filter_map(|function| function.lines().next()).collect();
    assert!(
        names.iter().any(|name| name.starts_with("users::usersvc::group_0::serve")),
        "{names:#?}"
    );
    let shared = [
        "hyper::",
        "h2::",
        "tokio::runtime::task::",
        "server::connection",
        "server::request",
        "server::worker",
    ];
    let again: Vec<_> =
        names.iter().filter(|name| shared.iter().any(|module| name.contains(module))).collect();
    assert!(again.is_empty(), "{again:#?}");
}
