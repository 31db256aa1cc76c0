//! Reads the settings in Cargo.toml that cargo doesn't pass to a build script.

mod dependencies;
mod tables;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::toml::{self, Entry};

/// The manifest of a package, with the `[workspace]` table that it inherits from.
#[derive(Debug, Default)]
pub(crate) struct Manifest {
    pub(crate) dir: PathBuf,
    /// The manifest files that were read.
    pub(crate) files: Vec<PathBuf>,
    entries: Vec<Entry>,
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
    settings(dir, "package.metadata.doudou.")
}

/// Returns the entries of the manifest in `dir` whose keys have a prefix, without that.
pub(super) fn settings(dir: &Path, prefix: &str) -> Vec<(String, String)> {
    let entries = Manifest::read(dir).entries.into_iter();
    let own = |(key, value): Entry| Some((key.join(".").strip_prefix(prefix)?.to_owned(), value));
    entries.filter_map(own).collect()
}

impl Manifest {
    /// Reads the manifest in `dir`. A missing manifest counts as empty.
    pub(crate) fn read(dir: &Path) -> Self {
        let read = |dir: &Path| {
            let file = dir.join("Cargo.toml");
            std::fs::read_to_string(&file).ok().map(|text| (file, toml::entries(&text)))
        };
        let Some((file, entries)) = read(dir) else {
            return Self { dir: dir.to_owned(), ..Self::default() };
        };
        let mut manifest = Self { dir: dir.to_owned(), files: vec![file], entries };
        let is_shared =
            |(key, _): &Entry| key.first().is_some_and(|segment| segment == "workspace");
        let inherits = |(key, _): &Entry| key.last().is_some_and(|segment| segment == "workspace");
        if manifest.entries.iter().any(inherits) && !manifest.entries.iter().any(is_shared) {
            let explicit =
                manifest.values(&["package", "workspace"]).next().map(|path| dir.join(path));
            let mut outer = explicit.as_deref().unwrap_or(dir).ancestors().filter_map(read);
            if let Some((file, entries)) = outer.find(|(_, all)| all.iter().any(is_shared)) {
                manifest.files.push(file);
                manifest.entries.extend(entries.into_iter().filter(is_shared));
            }
        }
        manifest
    }

    /// See [`dependency_features`].
    pub(crate) fn features_of(&self, package: &str) -> Vec<String> {
        let Some(name) = self.dependency(package) else { return Vec::new() };
        let features = self.entries.iter().filter_map(|(key, value)| match &key[..] {
            [.., dependency, field] if dependency == name && field == "features" => Some(&**value),
            [table, _] if table == "features" => {
                value.strip_prefix(name)?.trim_start_matches('?').strip_prefix('/')
            }
            _ => None,
        });
        features.map(str::to_owned).collect()
    }

    fn values<'a>(&'a self, key: &[&str]) -> impl Iterator<Item = &'a str> {
        self.entries
            .iter()
            .filter(move |(candidate, _)| candidate == key)
            .map(|(_, value)| &**value)
    }

    /// Lists the keys of the dependencies, each with its package if it is renamed.
    pub(crate) fn dependencies(&self) -> Vec<(&str, Option<&str>)> {
        let mut keys: Vec<(&str, Option<&str>)> = Vec::new();
        for (key, value) in &self.entries {
            let skip = if key.first().is_some_and(|segment| segment == "target") { 2 } else { 0 };
            if let Some([table, name, field @ ..]) = key.get(skip..)
                && (table == "dependencies" || table == "dev-dependencies")
            {
                let original = match field {
                    [field] if field == "package" => Some(&**value),
                    [field] if field == "workspace" => {
                        self.values(&["workspace", "dependencies", name, "package"]).next()
                    }
                    _ => None,
                };
                keys.push((name, original));
            }
        }
        keys
    }

    /// Returns the key under which this package depends on `package`.
    fn dependency(&self, package: &str) -> Option<&str> {
        let keys = self.dependencies();
        let plain = keys.iter().find(|(name, _)| *name == package);
        let found = plain.or_else(|| keys.iter().find(|(_, original)| *original == Some(package)));
        found.map(|(name, _)| *name)
    }

    /// Returns the name of the runtime in Rust code if the dependency is renamed.
    pub(crate) fn runtime_alias(&self) -> Option<String> {
        Some(self.dependency("doudou-rt")?.replace('-', "_")).filter(|name| name != "doudou_rt")
    }

    /// Returns the name of another package's library in Rust code, if this package depends on it.
    pub(crate) fn name_of(&self, other: &Self) -> Option<String> {
        let package = other.values(&["package", "name"]).next()?;
        let key = self.dependency(package)?;
        let library = other.values(&["lib", "name"]).next().filter(|_| key == package);
        Some(library.unwrap_or(key).replace('-', "_"))
    }

    /// Returns the name of this package's library in Rust code, if `root` is its root file.
    pub(crate) fn library_at(&self, root: &Path) -> Option<String> {
        let name = self.values(&["lib", "name"]).chain(self.values(&["package", "name"])).next()?;
        (root == self.library()).then(|| name.replace('-', "_"))
    }

    /// Lists the `cfg` options that the package's build script always sets.
    pub(crate) fn constant_cfgs(&self) -> Vec<String> {
        super::script::constant_cfgs(&std::fs::read_to_string(self.script()).unwrap_or_default())
    }

    /// Returns the package's build script, which may not exist.
    pub(crate) fn script(&self) -> PathBuf {
        self.dir.join(self.values(&["package", "build"]).next().unwrap_or("build.rs"))
    }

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
        let mut own = self.values(&["package", "name"]).chain(self.values(&["lib", "name"]));
        own.any(|own_name| own_name.replace('-', "_") == name)
            || [name, &name.replace('_', "-")]
                .iter()
                .any(|spelling| self.dependency(spelling).is_some())
    }

    /// Lists the lints that `[lints]` forbids.
    pub(crate) fn forbidden_lints(&self) -> impl Iterator<Item = String> {
        self.entries.iter().filter(|(_, level)| level == "forbid").filter_map(|(key, _)| {
            let mut key = key.iter().skip_while(|segment| *segment != "lints").skip(1);
            let tool = key.next()?;
            let lint = key.next()?.replace('-', "_");
            Some(if tool == "rust" { lint } else { format!("{tool}::{lint}") })
        })
    }

    /// Lists the root files of the package's crates, library first. Examples, tests and benchmarks
    /// are listed only with `auxiliary`, or if `file` is in their directory.
    pub(crate) fn crate_roots(&self, file: &Path, auxiliary: bool) -> Vec<PathBuf> {
        let mut roots = vec![self.library(), self.dir.join("src/main.rs")];
        let kinds =
            [("bin", "src/bin"), ("example", "examples"), ("test", "tests"), ("bench", "benches")];
        for (kind, dir) in kinds {
            let dir = self.dir.join(dir);
            if kind == "bin" || auxiliary || file.starts_with(&dir) {
                roots.extend(self.values(&[kind, "path"]).map(|path| self.dir.join(path)));
                let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
                let mut found: Vec<PathBuf> = entries
                    .map(|entry| entry.path())
                    .map(|path| if path.is_dir() { path.join("main.rs") } else { path })
                    .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
                    .collect();
                // tests/svc.rs is more likely a module of its neighbour than a crate of its own.
                found.sort_by_key(|path| (path == file, path.clone()));
                roots.extend(found);
            }
        }
        roots.retain(|root| root.is_file());
        roots
    }
}
