//! Runs cargo from a test.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns a cargo command that builds into the workspace's target folder, where most dependencies
/// are compiled already. `tmp` is the test's `CARGO_TARGET_TMPDIR`.
pub fn command(tmp: &str) -> Command {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.env("CARGO_TARGET_DIR", Path::new(tmp).parent().expect("it is in the target folder"));
    cargo.env("CARGO_PROFILE_DEV_DEBUG", "0");
    // `cargo test` sets these for the test's own package. Build scripts such as ring's watch them,
    // and would make cargo compile all their users again.
    for (name, _) in env::vars_os() {
        let own = ["CARGO_MANIFEST_", "CARGO_PKG_", "DOUDOU_BUILD_INDEX", "OUT_DIR"];
        if own.iter().any(|start| name.to_string_lossy().starts_with(start)) {
            cargo.env_remove(name);
        }
    }
    cargo
}

/// Returns the path of a program of the workspace, and builds it unless `tests/run` has done so.
/// `file` is the name of a binary, or `examples/NAME`.
///
/// # Panics
/// If the build fails.
pub fn program(tmp: &str, package: &str, file: &str) -> PathBuf {
    if env::var_os("DOUDOU_WORKSPACE_BUILT").is_none() {
        let target = file.strip_prefix("examples/").map_or(["--bin", file], |it| ["--example", it]);
        let mut build = command(tmp);
        build.args(["build", "--locked", "--offline", "--package", package]).args(target);
        let status = build.current_dir(env!("CARGO_MANIFEST_DIR")).status();
        assert!(status.is_ok_and(|it| it.success()), "{file} can't be built");
    }
    Path::new(tmp).with_file_name("debug").join(file)
}
