//! Tests that generated structs equal their tables and that existing code is preserved.

mod declared;
mod golden;
mod random;
#[allow(dead_code, reason = "the other fixtures are for doudou-model")]
#[path = "../../../model/src/mysql/normalise/servers.rs"]
mod servers;
#[cfg(feature = "cli")]
mod sqlite;

use crate::model::{Charsets, Flavor};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

use super::{update, write};
use crate::model::{Schema, Server};
use crate::parse::parse;
use crate::{Options, diff};

/// Returns the number of seeds of a property test. `DOUDOU_ROUNDS` multiplies it.
fn rounds(sample: u64) -> u64 {
    sample * std::env::var("DOUDOU_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap())
}

/// A temporary folder, removed on drop.
pub(super) struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Self {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("doudou-emit-{name}-{}-{number}", std::process::id());
        let path = std::env::temp_dir().join(name);
        std::fs::create_dir_all(path.join("src")).unwrap();
        std::fs::write(path.join("Cargo.toml"), "").unwrap();
        Self(path)
    }

    /// Creates a package with `wide-columns = false`.
    fn narrow(name: &str) -> Self {
        let scratch = Self::new(name);
        let manifest = "[package.metadata.doudou]\nwide-columns = false\n";
        std::fs::write(scratch.0.join("Cargo.toml"), manifest).unwrap();
        scratch
    }

    fn domain(&self) -> PathBuf {
        self.0.join("src/domain")
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // A leftover temporary folder is harmless.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Returns the differences that remain between the structs and the tables.
fn left(domain: &Path, prefix: &str, actual: &Schema, server: &Server) -> Vec<String> {
    let parsed = parse(domain, prefix).unwrap();
    let told: Vec<_> =
        parsed.diagnostics.iter().map(|one| parsed.diagnostics.render(one)).collect();
    assert!(!parsed.diagnostics.has_errors(), "{}", told.join("\n"));
    let mut options = Options::default();
    options.ignore_order = true;
    options.prefix = prefix.to_owned();

    match diff(&parsed.schema, actual, server, &options) {
        Ok(plan) => plan.statements.into_iter().map(|statement| statement.sql).collect(),
        Err(conflicts) => conflicts.iter().map(ToString::to_string).collect(),
    }
}

/// Returns the changes that rustfmt would make in a folder.
///
/// Rust's minimal profile has no rustfmt, and the tests then check everything but the formatting.
/// `tests/run` fails without rustfmt.
fn unformatted(folder: &Path) -> String {
    static HAS_RUSTFMT: std::sync::LazyLock<bool> = std::sync::LazyLock::new(|| {
        let version = std::process::Command::new("rustfmt").arg("--version").output();
        version.is_ok_and(|output| output.status.success())
    });
    if !*HAS_RUSTFMT {
        return String::new();
    }
    let files = files(folder);
    let output = std::process::Command::new("rustfmt")
        .args(["--edition", "2024", "--check"])
        .args(files.iter().map(|(name, _)| folder.join(name)))
        .output()
        .unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

/// The files of a folder, by their names.
fn files(folder: &Path) -> Vec<(String, String)> {
    let mut files: Vec<_> = std::fs::read_dir(folder)
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path())
        .map(|path| {
            let name = path.file_name().unwrap().to_str().unwrap().to_owned();
            (name, std::fs::read_to_string(path).unwrap())
        })
        .collect();
    files.sort();
    files
}

/// Updates a domain and returns the list of changes.
fn run(domain: &Path, prefix: &str, actual: &Schema, server: &Server) -> Vec<String> {
    let edits = update(domain, prefix, actual, server, false).unwrap();
    write(&edits).unwrap();
    let mut told = Vec::new();
    for edit in edits {
        let name = edit.path.file_name().unwrap().to_str().unwrap().to_owned();
        told.extend(edit.changes.iter().map(|change| format!("{name}: {change}")));
    }
    told
}

#[test]
fn a_latin1_table_charset_is_always_emitted() {
    use servers::{in_database, mariadb1011};

    let create = "CREATE TABLE `t` (`a` varchar(60000)) ENGINE=InnoDB DEFAULT CHARSET=latin1 \
                  COLLATE=latin1_swedish_ci";
    let tables = vec![doudou_schema::mysql::sql::read_table(create).unwrap()];
    let schema = Schema { tables, views: Vec::new() };
    let declared = |charset: &str, collation: &str| {
        let server = in_database(mariadb1011(), charset, collation);
        let files = super::emit("", &schema, &server);
        files.iter().any(|file| file.text.contains("charset = \"latin1\""))
    };
    assert!(declared("utf8mb4", "utf8mb4_general_ci"));
    assert!(declared("latin1", "latin1_swedish_ci"));
}
