//! Finds the lock file from which `doudou new` takes the tested versions of dependencies.

use std::path::PathBuf;

fn main() {
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
    // A packed crate has a lock file of its own. In a checkout, it is the workspace's.
    let is_packed = package.join("Cargo.lock").exists();
    let lock = if is_packed { "Cargo.lock" } else { "../../Cargo.lock" };
    println!("cargo::rustc-env=DOUDOU_LOCK_FILE={lock}");
    println!("cargo::rerun-if-changed=build.rs");
}
