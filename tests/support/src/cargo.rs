//! Runs cargo from a test.

use std::env;
use std::path::PathBuf;
use std::process::Command;

/// Returns a cargo command that builds into the workspace's target folder, where most dependencies
/// are compiled already.
pub fn command() -> Command {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.env("CARGO_TARGET_DIR", crate::target());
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
pub fn program(package: &str, file: &str) -> PathBuf {
    // Cargo sets this for the tests of the program's own package.
    if let Some(path) = env::var_os(format!("CARGO_BIN_EXE_{file}")) {
        return path.into();
    }
    if env::var_os("DOUDOU_WORKSPACE_BUILT").is_none() {
        let target = file
            .strip_prefix("examples/")
            .map_or(["--bin", file], |example| ["--example", example]);
        let mut build = command();
        build.args(["build", "--locked", "--offline", "--package", package]).args(target);
        let status = build.current_dir(env!("CARGO_MANIFEST_DIR")).status();
        assert!(status.is_ok_and(|status| status.success()), "{file} can't be built");
    }
    crate::target().join("debug").join(file)
}

/// Returns whether `DOUDOU_EXACT_FEATURES` asks to build each project with only its own features.
pub fn has_exact_features() -> bool {
    env::var("DOUDOU_EXACT_FEATURES").is_ok_and(|value| !value.is_empty())
}

/// Adds `tests/features/projects` to the dependencies in a manifest. Every project that needs more
/// features than `doudou new` gives it does this, so that they all share one build of the runtime.
///
/// With `DOUDOU_EXACT_FEATURES`, the manifest stays as it is, which shows a feature that it lacks.
pub fn with_shared_features(manifest: &str) -> String {
    const NAME: &str = "doudou-project-features";
    if manifest.contains(NAME) || has_exact_features() {
        return manifest.to_owned();
    }
    let path = crate::repository().join("tests/features/projects");
    let line = format!("{NAME} = {{ path = {path:?}, features = [\"client-tls\"] }}");
    manifest.replacen("[dependencies]", &format!("[dependencies]\n{line}"), 1)
}
