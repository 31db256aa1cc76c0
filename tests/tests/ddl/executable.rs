//! Finds the program `doudou-ddl`.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Builds the program and returns its path.
pub(crate) fn executable() -> &'static Path {
    static PATH: OnceLock<PathBuf> = OnceLock::new();
    let name = "doudou-ddl";
    PATH.get_or_init(|| doudou_tests::cargo::program(env!("CARGO_TARGET_TMPDIR"), name, name))
}
