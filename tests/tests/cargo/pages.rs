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

#[test]
fn the_package_of_the_manual_setup_builds_without_warnings() {
    let package = Package::new("users");
    let page = write_files(&package, "docs/manual-setup.md");
    let block = page.split_once("```toml\n").unwrap().1.split_once("```").unwrap().0;
    let manifest = format!("[package]\nname = \"users\"\nedition = \"2024\"\n[workspace]\n{block}");
    package.write("Cargo.toml", &manifest);
    for name in ["doudou-rt", "doudou-build"] {
        let git = format!("{name} = {{ git = \"https://github.com/doudou-rs/doudou\" }}");
        package.edit("Cargo.toml", &git, &format!("{name} = {{ path = {:?} }}", root().join(name)));
    }
    let check = package.run(&["check", "--all-targets"]);
    assert!(check.success && check.rendered().is_empty(), "{}{}", check.errors, check.rendered());
}
