//! Reads the settings in Cargo.toml that cargo doesn't pass to a build script.

mod dependencies;
mod tables;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::toml::{self, Entry};
use crate::model::Package;

/// The manifest of a package, with the `[workspace]` table that it inherits from.
#[derive(Debug, Default)]
pub(crate) struct Manifest {
    pub(crate) dir: PathBuf,
    /// The manifest files that were read: the package's, then that of its workspace.
    pub(crate) files: Vec<PathBuf>,
    entries: Vec<Entry>,
}

/// The crates of a package that [`Manifest::crate_roots`] lists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Targets {
    LibraryAndBinaries,
    /// Also the examples, tests and benchmarks.
    All,
}

/// One setting of a dependency, such as its version or one of its features.
struct DependencyEntry<'a> {
    /// The key of the dependency in its table.
    key: &'a str,
    /// The name of the package, if this setting renames it.
    package: Option<&'a str>,
}

/// Returns the names in Rust code of those `packages` that the package in `dir` depends on.
#[must_use]
pub fn dependency_names(dir: &Path, packages: &[&str]) -> Vec<String> {
    let manifest = Manifest::read(dir);
    packages
        .iter()
        .filter_map(|package| Some(manifest.dependency(package)?.replace('-', "_")))
        .collect()
}

/// Returns the features of a dependency that the package in `dir` enables, or can enable through
/// a feature of its own.
#[must_use]
pub fn dependency_features(dir: &Path, package: &str) -> Vec<String> {
    Manifest::read(dir).features_of(package)
}

/// Returns the keys and values of `[package.metadata.doudou]` of the package in `dir`.
#[must_use]
pub fn package_settings(dir: &Path) -> Vec<(String, String)> {
    Manifest::read(dir).own_settings()
}

/// Returns the path and the entries of the Cargo.toml in `dir`, or `None` if it can't be read.
fn read_file(dir: &Path) -> Option<(PathBuf, Vec<Entry>)> {
    let file = dir.join("Cargo.toml");
    let text = std::fs::read_to_string(&file).ok()?;
    Some((file, toml::entries(&text)))
}

/// Whether an entry belongs to the table `[workspace]`.
fn is_in_workspace_table((key, _): &Entry) -> bool {
    key.first().is_some_and(|segment| segment == "workspace")
}

/// Whether an entry refers to the workspace, as `version.workspace = true` does.
fn refers_to_workspace((key, _): &Entry) -> bool {
    key.last().is_some_and(|segment| segment == "workspace")
}

/// Returns the feature that an entry such as `url?/serde` enables in the dependency `key`.
fn passed_to<'a>(key: &str, entry: &'a str) -> Option<&'a str> {
    entry.strip_prefix(key)?.trim_start_matches('?').strip_prefix('/')
}

/// Lists the files that cargo may take for crate roots in a directory such as `src/bin`: each `.rs`
/// file, and the `main.rs` of each subdirectory, which may not exist. `source` comes last.
fn discover_roots(dir: &Path, source: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(dir) else { return Vec::new() };
    let mut roots = Vec::new();
    for entry in entries.flatten() {
        let path = entry.path();
        if path.is_dir() {
            roots.push(path.join("main.rs"));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            roots.push(path);
        }
    }

    // tests/svc.rs is more likely a module of its neighbour than a crate of its own.
    roots.sort_by_key(|path| (path == source, path.clone()));
    roots
}

impl Manifest {
    /// Reads the manifest in `dir`. A missing manifest counts as empty.
    pub(crate) fn read(dir: &Path) -> Self {
        let Some((file, entries)) = read_file(dir) else {
            return Self { dir: dir.to_owned(), ..Self::default() };
        };
        let inherits = entries.iter().any(refers_to_workspace);
        let is_workspace_root = entries.iter().any(is_in_workspace_table);

        let mut manifest = Self { dir: dir.to_owned(), files: vec![file], entries };
        if inherits && !is_workspace_root {
            manifest.add_workspace_table();
        }
        manifest
    }

    /// Adds the entries of the nearest `[workspace]` table. The search goes upwards from the
    /// directory that `package.workspace` names, or else from that of the package.
    fn add_workspace_table(&mut self) {
        let start = match self.values(&["package", "workspace"]).next() {
            Some(path) => self.dir.join(path),
            None => self.dir.clone(),
        };
        for (file, entries) in start.ancestors().filter_map(read_file) {
            if entries.iter().any(is_in_workspace_table) {
                self.files.push(file);
                self.entries.extend(entries.into_iter().filter(is_in_workspace_table));
                return;
            }
        }
    }

    /// Returns the keys and values of `[package.metadata.doudou]`, without `edition`. Many manifests
    /// have that line, which has no effect and is no mistake.
    pub(super) fn own_settings(&self) -> Vec<(String, String)> {
        let mut found = Vec::new();
        for (key, value) in &self.entries {
            if let Some(name) = key.join(".").strip_prefix("package.metadata.doudou.")
                && name.split('.').next() != Some("edition")
            {
                found.push((name.to_owned(), value.clone()));
            }
        }
        found
    }

    /// Returns the metadata that cargo passes to this package's own build script.
    pub(super) fn package(&self) -> Package {
        let field = |name: &str| {
            let is_inherited = self.values(&["package", name, "workspace"]).next().is_some();
            let table: &[&str] =
                if is_inherited { &["workspace", "package"] } else { &["package"] };
            self.values(&[table, &[name]].concat()).next().map(str::to_owned)
        };
        Package {
            name: self.name().unwrap_or_default().to_owned(),
            version: field("version").unwrap_or_else(|| "0.0.0".to_owned()),
            // TOML omits a line break directly after `"""`.
            description: field("description").unwrap_or_default().trim_start().to_owned(),
            license: field("license").unwrap_or_default(),
            homepage: field("homepage").or_else(|| field("repository")).unwrap_or_default(),
        }
    }

    /// Returns the features of a dependency that this package enables, or can enable through a
    /// feature of its own.
    pub(crate) fn features_of(&self, package: &str) -> Vec<String> {
        let Some(name) = self.dependency(package) else { return Vec::new() };
        let features = self.entries.iter().filter_map(|(key, value)| match &key[..] {
            // `url = { features = ["serde"] }`, here or in the workspace
            [.., dependency, field] if dependency == name && field == "features" => Some(&**value),
            // `own = ["url/serde"]` in `[features]`
            [table, _] if table == "features" => passed_to(name, value),
            _ => None,
        });
        features.map(str::to_owned).collect()
    }

    /// Lists the values of a key, such as `["package", "name"]`. An array has one for each element.
    fn values<'a>(&'a self, key: &[&str]) -> impl Iterator<Item = &'a str> {
        self.entries
            .iter()
            .filter(move |(candidate, _)| candidate == key)
            .map(|(_, value)| &**value)
    }

    /// Lists the keys of the dependencies and dev-dependencies as Rust identifiers. A key is repeated
    /// for each of its settings.
    pub(crate) fn dependency_identifiers(&self) -> Vec<String> {
        self.dependency_entries().iter().map(|entry| entry.key.replace('-', "_")).collect()
    }

    /// Lists the settings of the dependencies and dev-dependencies, for all targets.
    fn dependency_entries(&self) -> Vec<DependencyEntry<'_>> {
        let mut found = Vec::new();
        for (full_key, value) in &self.entries {
            let without_target = match &full_key[..] {
                [first, _platform, rest @ ..] if first == "target" => rest,
                all => all,
            };
            let [table, key, setting @ ..] = without_target else { continue };
            if table != "dependencies" && table != "dev-dependencies" {
                continue;
            }

            let package = match setting {
                [field] if field == "package" => Some(&**value),
                [field] if field == "workspace" => {
                    self.values(&["workspace", "dependencies", key, "package"]).next()
                }
                _ => None,
            };
            found.push(DependencyEntry { key, package });
        }
        found
    }

    /// Returns the key under which this package depends on `package`.
    fn dependency(&self, package: &str) -> Option<&str> {
        let entries = self.dependency_entries();
        if let Some(entry) = entries.iter().find(|entry| entry.key == package) {
            return Some(entry.key);
        }
        let renamed = entries.iter().find(|entry| entry.package == Some(package))?;
        Some(renamed.key)
    }

    /// Returns the name of the runtime in Rust code if the dependency is renamed.
    pub(crate) fn runtime_alias(&self) -> Option<String> {
        let name = self.dependency("doudou-rt")?.replace('-', "_");
        if name == "doudou_rt" { None } else { Some(name) }
    }

    /// Returns the name of another package's library in Rust code, if this package depends on it.
    pub(crate) fn name_of(&self, other: &Self) -> Option<String> {
        let package = other.name()?;
        let key = self.dependency(package)?;
        // The key of a renamed dependency also replaces the name in its `[lib]`.
        let is_renamed = key != package;
        let name =
            if is_renamed { key } else { other.values(&["lib", "name"]).next().unwrap_or(key) };
        Some(name.replace('-', "_"))
    }

    /// Returns the name of this package's library in Rust code, if `root` is its root file.
    pub(crate) fn library_at(&self, root: &Path) -> Option<String> {
        if root != self.library() {
            return None;
        }
        let name = self.values(&["lib", "name"]).next().or_else(|| self.name())?;
        Some(name.replace('-', "_"))
    }

    /// Lists the `cfg` options that the package's build script always sets.
    pub(crate) fn constant_cfgs(&self) -> Vec<String> {
        super::script::constant_cfgs(&std::fs::read_to_string(self.script()).unwrap_or_default())
    }

    /// Returns the package's build script, which may not exist.
    pub(crate) fn script(&self) -> PathBuf {
        self.dir.join(self.values(&["package", "build"]).next().unwrap_or("build.rs"))
    }

    /// Whether the package has a build script that contains a text.
    pub(crate) fn script_mentions(&self, text: &str) -> bool {
        std::fs::read(self.script())
            .is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text))
    }

    /// Returns the name of the package. A missing manifest has none, nor has one with only a workspace.
    pub(crate) fn name(&self) -> Option<&str> {
        self.values(&["package", "name"]).next()
    }

    /// Returns the name of doudou-build in the build script.
    pub(crate) fn generator(&self) -> String {
        let renamed = self.entries.iter().find_map(|(key, value)| match &key[..] {
            [.., name, field] if field == "package" && value == "doudou-build" => Some(&**name),
            _ => None,
        });
        renamed.unwrap_or("doudou-build").replace('-', "_")
    }

    /// Lists the features that a plain `cargo build` enables.
    pub(crate) fn default_features(&self) -> BTreeSet<&str> {
        let mut enabled = BTreeSet::new();
        let mut pending = vec!["default"];
        while let Some(name) = pending.pop() {
            if enabled.insert(name) {
                let key = ["features", name];
                // For an entry such as `url/serde`, the part before the slash is taken.
                pending.extend(self.values(&key).filter_map(|feature| feature.split('/').next()));
            }
        }
        enabled
    }

    /// Returns the root file of the library, which may not exist.
    pub(crate) fn library(&self) -> PathBuf {
        self.dir.join(self.values(&["lib", "path"]).next().unwrap_or("src/lib.rs"))
    }

    /// Whether Rust code can use `name` for this package's library or for a dependency.
    pub(crate) fn has_crate(&self, name: &str) -> bool {
        let mut own_names = self.values(&["package", "name"]).chain(self.values(&["lib", "name"]));
        if own_names.any(|own_name| own_name.replace('-', "_") == name) {
            return true;
        }
        self.dependency(name).is_some() || self.dependency(&name.replace('_', "-")).is_some()
    }

    /// Lists the lints that `[lints]` forbids, as Rust code names them: `unsafe_code`, `clippy::all`.
    pub(crate) fn forbidden_lints(&self) -> impl Iterator<Item = String> {
        let forbidden = self.entries.iter().filter(|(_, level)| level == "forbid");
        forbidden.filter_map(|(key, _)| {
            // The key is `lints.<tool>.<lint>`, possibly after `workspace` and before `level`.
            let mut segments = key.iter().skip_while(|segment| *segment != "lints").skip(1);
            let tool = segments.next()?;
            let lint = segments.next()?.replace('-', "_");
            Some(if tool == "rust" { lint } else { format!("{tool}::{lint}") })
        })
    }

    /// Lists the root files of the package's crates, library first. Whatever `targets` is, examples,
    /// tests or benchmarks are also listed if `file` is in their directory.
    pub(crate) fn crate_roots(&self, file: &Path, targets: Targets) -> Vec<PathBuf> {
        let mut roots = vec![self.library(), self.dir.join("src/main.rs")];
        let kinds =
            [("bin", "src/bin"), ("example", "examples"), ("test", "tests"), ("bench", "benches")];
        for (table, default_dir) in kinds {
            let dir = self.dir.join(default_dir);
            if table == "bin" || targets == Targets::All || file.starts_with(&dir) {
                roots.extend(self.values(&[table, "path"]).map(|path| self.dir.join(path)));
                roots.extend(discover_roots(&dir, file));
            }
        }

        roots.retain(|root| root.is_file());
        roots
    }
}
