//! Variable lookup: the process environment first, then the `.env` files of the profile.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Once, OnceLock};

use doudou_text::dotenv::{self, Error, Files, PROFILE};
use doudou_text::keep::{KEEP, comments};

use super::{ConfigError, WrongValue, notice};

/// Looks a variable up: in the process environment, then in the `.env` files that
/// [`Config::from_env`](super::Config::from_env) reads.
///
/// The files are read once per process. A malformed line or an unreadable file is skipped, and the
/// first call reports it in the log, or on standard error if logging is not set up. Use
/// [`try_var`] where a default would do harm, as for the address of a database.
#[must_use]
pub fn var(name: &str) -> Option<String> {
    static REPORTED: Once = Once::new();
    if let Some(error) = &files().error {
        REPORTED.call_once(|| notice(format_args!("{error}; continuing without it")));
    }
    files().var(name)
}

/// Looks a variable up in the process environment, then in the `.env` files. Unlike [`var`], it
/// reads the files at each call.
///
/// # Errors
///
/// Fails if a file cannot be read or parsed.
pub fn try_var(name: &str) -> Result<Option<String>, ConfigError> {
    Ok(load()?.var(name))
}

/// Returns the content of the `.env` files, which is cached at the first call.
pub(super) fn files() -> &'static Files {
    static FILES: OnceLock<Files> = OnceLock::new();
    FILES.get_or_init(Files::find)
}

/// Reads the `.env` files. Fails on an unreadable file, a malformed line or an invalid profile.
pub(super) fn load() -> Result<Files, ConfigError> {
    Files::find().checked().map_err(|error| match error {
        Error::Unreadable(file, source) => ConfigError::Unreadable { file, source },
        Error::Line(file, line) => ConfigError::Line { file, line },
        Error::Profile(name) => ConfigError::Values(vec![WrongValue::of(PROFILE, &name)]),
    })
}

/// Variables that the standard library and other crates read from the environment only.
const PROCESS_ONLY: [&str; 12] = [
    "ALL_PROXY",
    "HTTPS_PROXY",
    "HTTP_PROXY",
    "NO_PROXY",
    "RUST_BACKTRACE",
    "RUST_LIB_BACKTRACE",
    "RUST_MIN_STACK",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
    "TMPDIR",
    "TOKIO_WORKER_THREADS",
    "TZ",
];

/// Logs the names of the `.env` files, and warnings about their content.
pub(crate) fn log_files() {
    let files = files();
    let paths: Vec<_> = files.paths.iter().map(|path| path.to_string_lossy()).collect();
    if !paths.is_empty() {
        tracing::info!("settings read from {}", paths.join(", "));
    }
    for warning in files.warnings(&dotenv::process, |_| true) {
        tracing::warn!("{warning}");
    }
    if !paths.is_empty()
        && let Some(package) = dotenv::process("CARGO_MANIFEST_DIR")
    {
        warn_of_env_var(&Path::new(&package).join("src"));
    }
    for (name, entry) in &files.entries {
        let is_process_only =
            PROCESS_ONLY.contains(&name.to_ascii_uppercase().as_str()) || name.starts_with("OTEL_");
        if is_process_only && dotenv::process(name).is_none() {
            let location = entry.location();
            tracing::warn!("{location}: {name} has no effect in a file; set it in the environment");
        }
    }
}

/// Warns of each call of `std::env::var` in this program for a variable that only a file sets. The
/// variable can't be exported instead, because that is unsound once the process has threads.
fn warn_of_env_var(source: &Path) {
    // The other programs of the package have their own settings, so their code is skipped.
    let mut skipped = vec![source.join("bin")];
    let mut pending = Vec::new();
    if let Some(program) = program_in_bin(source) {
        skipped.push(source.join("main.rs"));
        pending.push(program);
    }
    pending.push(source.to_owned());

    while let Some(path) = pending.pop() {
        pending.extend(children(&path).into_iter().filter(|child| !skipped.contains(child)));
        if path.extension().is_some_and(|extension| extension == "rs") {
            warn_of_calls(&path, &fs::read_to_string(&path).unwrap_or_default());
        }
    }
}

/// Returns the file or directory of the running program, if that is in `source/bin`.
fn program_in_bin(source: &Path) -> Option<PathBuf> {
    let executable = std::env::current_exe().unwrap_or_default();
    let directory = source.join("bin").join(executable.file_stem().unwrap_or_default());
    let file = directory.with_extension("rs");
    [file, directory].into_iter().find(|path| path.exists())
}

/// Returns the entries of a directory, except symbolic links. Any other path has none.
fn children(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(path) else { return Vec::new() };
    entries
        .flatten()
        .filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()))
        .map(|entry| entry.path())
        .collect()
}

/// Logs the warnings of [`warn_of_env_var`] for one source file.
fn warn_of_calls(path: &Path, code: &str) {
    // Such code loads the files itself.
    if ["dotenv::", "dotenvy::"].iter().any(|call| code.contains(call)) {
        return;
    }
    let mut end = 0;
    for (index, line) in code.split_inclusive('\n').enumerate() {
        let start = end;
        end += line.len();
        for name in looked_up(line).filter(|name| dotenv::process(name).is_none()) {
            let Some(entry) = files().entries.get(name) else { continue };
            // A comment without names is unambiguous only if the line has a single call.
            let is_single_call = looked_up(line).count() == 1;
            let is_kept = comments(code, start)
                .into_iter()
                .any(|comment| comment.has(name) || (comment.is_bare() && is_single_call));
            if !is_kept {
                tracing::warn!(
                    "{}:{}: `std::env::var` doesn't see {name}, which {} sets; use \
                     `doudou_rt::config::var` or `derive(Settings)`. If it is right as it is, \
                     write `{KEEP} {name}` above this line",
                    path.display(),
                    index + 1,
                    entry.location()
                );
            }
        }
    }
}

/// Returns the literal arguments of `env::var` and `env::var_os` in a line of Rust.
fn looked_up(line: &str) -> impl Iterator<Item = &str> {
    let code = line.split("//").next().unwrap_or_default();
    let calls = code.split("env::var").skip(1);
    calls.filter_map(|call| {
        let argument = call.trim_start_matches("_os").strip_prefix("(\"")?;
        argument.split('"').next()
    })
}
