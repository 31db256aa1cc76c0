//! Helpers that several test programs and benchmarks share.
#![allow(clippy::unwrap_used, reason = "a failed setup step fails the test")]
#![allow(missing_docs, missing_debug_implementations, reason = "the crate isn't published")]

pub mod cargo;
#[cfg(feature = "cases")]
pub mod cases;
#[cfg(all(unix, feature = "orm"))]
pub mod counter;
pub mod cpu;
pub mod ddl_program;
#[cfg(feature = "cases")]
pub mod growth;
mod isolation;
#[cfg(all(unix, feature = "servers"))]
mod mysql_router;
#[cfg(all(unix, feature = "servers"))]
pub mod mysql_server;
pub mod numbers;
#[cfg(feature = "orm")]
pub mod orm;
#[cfg(all(unix, feature = "servers"))]
pub mod postgres_server;
#[cfg(all(unix, feature = "orm"))]
pub mod production;
pub mod program;
pub mod provider;
pub mod selection;
mod skip;
#[cfg(all(unix, feature = "orm"))]
pub mod sql_proxy;
pub mod table;
pub mod wire;

use std::path::{Path, PathBuf};

pub use isolation::{ran_in_own_process, ran_with_variables};
pub use skip::skip;

/// Returns the root folder of the repository.
pub fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}

/// Returns cargo's target folder. This program is below `PROFILE/build` or in `PROFILE/examples`.
pub fn target() -> PathBuf {
    let program = std::env::current_exe().expect("the program has a path");
    let is_outputs = |folder: &&Path| folder.ends_with("build") || folder.ends_with("examples");
    let profile = program.ancestors().find(is_outputs).and_then(Path::parent);
    profile.and_then(Path::parent).expect("the program is in a target folder").to_owned()
}
