//! The interface to cargo: the variables that it sets and the instructions that it reads.
#![allow(clippy::print_stdout)] // Cargo reads a build script's standard output.

use std::panic::Location;
use std::path::{Path, PathBuf};

use crate::diagnostics::Diagnostics;
use crate::error::Error;
use crate::handover;
use crate::model::Package;

/// The directories of a running build script.
pub(crate) struct BuildScript {
    pub(crate) package: PathBuf,
    pub(crate) out_dir: PathBuf,
}

impl BuildScript {
    /// Returns `None` if this process is not a build script.
    pub(crate) fn current() -> Option<Self> {
        // `cargo run` and `cargo test` set the two directories too, but not this variable.
        std::env::var_os("CARGO_CFG_TARGET_ARCH")?;
        let package = directory("CARGO_MANIFEST_DIR").ok()?;
        Some(Self { package, out_dir: directory("OUT_DIR").ok()? })
    }
}

/// Reads a directory path from a cargo environment variable, such as `OUT_DIR`.
pub(crate) fn directory(name: &'static str) -> Result<PathBuf, Error> {
    std::env::var_os(name).map(PathBuf::from).ok_or(Error::Variable { name })
}

/// Returns the metadata of the package that is being built.
pub(crate) fn package(name: Option<&str>) -> Package {
    let field =
        |name| std::env::var(format!("CARGO_PKG_{name}")).ok().filter(|value| !value.is_empty());
    Package {
        name: name.unwrap_or_default().to_owned(),
        version: field("VERSION").unwrap_or_else(|| "0.0.0".to_owned()),
        description: field("DESCRIPTION").unwrap_or_default(),
        license: field("LICENSE").unwrap_or_default(),
        homepage: field("HOMEPAGE").or_else(|| field("REPOSITORY")).unwrap_or_default(),
    }
}

/// Prints the files to watch, the warnings, and the errors that rustc can't report. `call` is the
/// line of the build script that started the generator.
pub(crate) fn report(result: Result<Diagnostics, Error>, call: &Location<'_>) {
    let diagnostics = match result {
        Ok(diagnostics) => diagnostics,
        // These errors are in the generated code, so rustc reports them.
        Err(Error::Service(diagnostics)) => *diagnostics,
        Err(error) => {
            watch_cause(&error);
            print!("{}", script_error(&error.to_string(), call));
            return;
        }
    };
    println!("cargo::rustc-env={}=1", handover::MARKER);
    diagnostics.watched().for_each(watch);
    for warning in diagnostics.warnings_by_cause() {
        let location = diagnostics.locate(warning.primary.0);
        let help = warning.help.as_ref().map_or_default(|help| format!(": {help}"));
        println!("cargo::warning={location}: {}{help}", warning.message);
    }
}

/// Returns the instructions that fail the build with a message about a `call` in the build script.
#[must_use]
pub fn script_error(message: &str, call: &Location<'_>) -> String {
    let lines = message.lines().map(|line| format!("cargo::error={line}\n"));
    lines.collect::<String>() + &format!("cargo::error=  --> {call}\n")
}

fn watch(path: &Path) {
    println!("cargo::rerun-if-changed={}", path.display());
}

/// Dates a watched file that this script wrote to the start of its run. Cargo then takes the file
/// as unchanged for this build, and as changed for earlier builds with other features. A failure
/// costs only one more build.
pub(crate) fn backdate(path: &Path) {
    let Some(script) = BuildScript::current() else { return };
    let Ok(file) = std::fs::File::options().write(true).open(path) else { return };
    let timestamp = script.out_dir.with_file_name("run").join("invoked.timestamp");
    if let Ok(start) = timestamp.metadata().and_then(|metadata| metadata.modified()) {
        let _ = file.set_modified(start);
    }
}

/// Watches the files that caused an error. Cargo reruns the script while one of them is missing.
fn watch_cause(error: &Error) {
    match error {
        Error::NotFound { candidates, .. } | Error::Ambiguous { candidates } => {
            candidates.iter().for_each(|path| watch(path));
        }
        Error::Read { path, .. }
        | Error::Misnamed { path, .. }
        | Error::NothingToCompareWith { path, .. }
        | Error::Compare { path, .. } => watch(path),
        _ => {}
    }
}
