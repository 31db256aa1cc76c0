//! Reads cargo's files: the root manifest, the lock file and the configuration.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use toml_edit::{Document, Item};

use crate::files::{self, TextFile};
use crate::outcome::{Context, Result};
use crate::project::Workspace;

/// The Debian packages that the build script of a crate needs, and that the `rust` image lacks.
const PACKAGES: [(&str, &str); 2] = [
    ("etcd-client", "protobuf-compiler libprotobuf-dev"),
    ("openssl-sys", "pkg-config libssl-dev"),
];
/// Linkers that a configuration may name. Each is also the name of its Debian package.
const LINKERS: [&str; 3] = ["clang", "lld", "mold"];

pub(super) type Toml = Document<String>;

/// The files at the root of a workspace. A missing file is empty.
pub(super) struct CargoFiles {
    pub(super) manifest: Toml,
    pub(super) config: Toml,
    lock: Toml,
}

/// A package of the lock file.
pub(super) struct Locked<'a> {
    pub(super) name: &'a str,
    pub(super) version: &'a str,
    /// The source id; empty for a path.
    pub(super) source: &'a str,
}

impl CargoFiles {
    pub(super) fn read(workspace: &Workspace) -> Result<Self> {
        Ok(Self {
            manifest: read(&workspace.root.join("Cargo.toml"))?,
            config: read(&config_path(&workspace.root.join(".cargo")))?,
            lock: read(&workspace.root.join("Cargo.lock"))?,
        })
    }

    pub(super) fn locked(&self) -> impl Iterator<Item = Locked<'_>> {
        let packages = self.lock.get("package").and_then(Item::as_array_of_tables);
        packages.into_iter().flatten().map(|package| {
            let text = |key: &str| package.get(key).and_then(Item::as_str).unwrap_or_default();
            Locked { name: text("name"), version: text("version"), source: text("source") }
        })
    }

    /// Lists the Debian packages that the build needs, separated by spaces.
    pub(super) fn system_packages(&self) -> String {
        let mut needed = Vec::new();
        for (crate_name, debian_packages) in PACKAGES {
            if self.locked().any(|package| package.name == crate_name) {
                needed.push(debian_packages);
            }
        }

        let code = self.config.raw().lines().filter_map(|line| line.split('#').next());
        let words: BTreeSet<&str> =
            code.flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric())).collect();
        needed.extend(LINKERS.into_iter().filter(|linker| words.contains(linker)));
        needed.join(" ")
    }
}

/// Returns the `.cargo` folders outside the workspace that apply to it, the nearest first.
pub(super) fn outer_folders(workspace: &Workspace) -> Vec<PathBuf> {
    let mut folders: Vec<_> =
        workspace.root.ancestors().skip(1).map(|folder| folder.join(".cargo")).collect();
    let cargo_home = match env::var_os("CARGO_HOME") {
        Some(home) => Some(PathBuf::from(home)),
        None => env::home_dir().map(|home| home.join(".cargo")),
    };
    if let Some(cargo_home) = cargo_home
        && !folders.contains(&cargo_home)
    {
        folders.push(cargo_home);
    }
    folders
}

/// Returns the configuration file in a `.cargo` folder. Cargo prefers the older name.
pub(super) fn config_path(folder: &Path) -> PathBuf {
    let older = folder.join("config");
    if older.is_file() { older } else { folder.join("config.toml") }
}

/// Parses a file that need not exist.
pub(super) fn read(path: &Path) -> Result<Toml> {
    let text = if path.is_file() { TextFile::read(path)?.text } else { String::new() };
    // The full error would quote a line, which may hold a token.
    Document::parse(text).map_err(|error| error.message().to_owned()).context(files::shown(path))
}

/// Returns the entries of a table. Anything else has none.
pub(super) fn entries(item: Option<&Item>) -> impl Iterator<Item = (&str, &Item)> {
    item.and_then(Item::as_table_like).into_iter().flat_map(|table| table.iter())
}
