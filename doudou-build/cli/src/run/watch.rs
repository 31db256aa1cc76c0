//! Detects changed files by comparing their size and modification time.
//!
//! Unlike file events, polling works on network and container mounts, and it sees a save by
//! renaming as one change. Only inputs of the build are scanned, so a service that writes a log or
//! a database doesn't restart itself.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{env, fs, thread};

use super::inputs::Inputs;
use crate::files;
use crate::project::{Package, Workspace};

/// Time for an editor to finish saving.
const SETTLE_TIME: Duration = Duration::from_millis(20);
/// The limits of the pause between two scans.
const SHORTEST_PAUSE: Duration = Duration::from_millis(40);
const LONGEST_PAUSE: Duration = Duration::from_millis(200);

pub(super) type Stamp = (SystemTime, u64);
type Snapshot = BTreeMap<PathBuf, Stamp>;

pub(super) struct Watcher {
    /// Folders that are searched for Rust files.
    sources: BTreeSet<PathBuf>,
    /// Folders that are searched for `.env` files.
    settings: BTreeSet<PathBuf>,
    /// Files and folders that a build reads.
    inputs: BTreeSet<PathBuf>,
    /// Folders in which any file may be an input, but in which a service may write too.
    packages: BTreeSet<PathBuf>,
    /// The folders of the services.
    homes: Vec<PathBuf>,
    lock: PathBuf,
    target: PathBuf,
    snapshot: Snapshot,
}

pub(super) fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
    Some((metadata.modified().ok()?, metadata.len()))
}

/// Returns the pause after a scan that took this long. Within its limits, scanning takes 2 % of a
/// core, so a small project's edit is noticed sooner.
pub(super) fn pause_after(scan: Duration) -> Duration {
    scan.saturating_mul(50).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)
}

/// Whether a file is a `.env` file. Backup and swap files of editors are not.
fn is_settings(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name == ".env" || name.starts_with(".env.") && !is_backup(path)
}

fn is_backup(path: &Path) -> bool {
    path.to_string_lossy().ends_with('~')
        || files::has_extension(path, &["swp", "swo", "swx", "tmp", "bak"])
}

/// Whether a file or folder of a package is hidden, or the data of a running program.
fn is_no_source(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let extension = name.rsplit_once('.').map_or("", |parts| parts.1);
    // SQLite adds `-wal`, `-shm` and `-journal`.
    let kind = extension.split('-').next().unwrap_or_default();
    name.starts_with('.') || ["db", "sqlite", "sqlite3", "log", "out"].contains(&kind)
}

/// Lists the files below a folder, also through links. Build output, `.git`, `node_modules` and
/// the paths that `skip` names are left out.
fn files_below(folder: &Path, skip: &dyn Fn(&Path) -> bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut pending = vec![folder.to_owned()];
    let mut links = Vec::new();
    while let Some(folder) = pending.pop() {
        for path in fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
            if skip(&path) || is_backup(&path) {
                continue;
            }
            if !path.is_dir() {
                found.push(path);
                continue;
            }
            // Each link is followed once, because it may lead to a folder above it.
            let link = path.is_symlink().then(|| path.canonicalize().ok()).flatten();
            let is_foreign = path.ends_with(".git") || path.ends_with("node_modules");
            let is_repeated = link.as_ref().is_some_and(|target| links.contains(target));
            if !is_foreign && !is_repeated && !path.join("CACHEDIR.TAG").exists() {
                links.extend(link);
                pending.push(path);
            }
        }
    }
    found
}

/// Lists the files in which cargo and rustup look for settings.
fn tool_settings() -> Vec<PathBuf> {
    let current = env::current_dir().unwrap_or_default();
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(env::home_dir()?.join(".cargo")));
    let cargo = current.ancestors().map(|folder| folder.join(".cargo")).chain(home);
    let cargo = cargo.flat_map(|folder| ["config.toml", "config"].map(|name| folder.join(name)));
    let rustup =
        |folder: &Path| ["rust-toolchain.toml", "rust-toolchain"].map(|name| folder.join(name));
    cargo.chain(current.ancestors().flat_map(rustup)).collect()
}

/// Whether a file may hold settings of a package.
pub(super) fn configures(path: &Path, package: &Package) -> bool {
    is_settings(path) && settings_folders(package).any(|folder| path.parent() == Some(folder))
}

fn settings_folders(package: &Package) -> impl Iterator<Item = &Path> {
    package.folder().ancestors().take(2)
}

impl Watcher {
    /// Watches the services and the members of the workspace that they depend on.
    pub(super) fn new(workspace: &Workspace, services: &[&Package]) -> Self {
        let mut sources = BTreeSet::new();
        let lock = workspace.root.join("Cargo.lock");
        let mut inputs = BTreeSet::from([workspace.root.join("Cargo.toml"), lock.clone()]);
        inputs.extend(workspace.packages.iter().map(|package| package.manifest_path.clone()));
        inputs.extend(tool_settings());
        let mut pending = services.to_vec();
        while let Some(package) = pending.pop() {
            if sources.insert(package.folder().join("src")) {
                let roots = ["lib", "bin", "custom-build"]
                    .into_iter()
                    .flat_map(|kind| package.targets_of(kind));
                inputs.extend(roots.map(|target| target.src_path.clone()));
                let paths =
                    package.dependencies.iter().filter_map(|dependency| dependency.path.as_ref());
                inputs.extend(paths.map(|folder| folder.join("Cargo.toml")));
                // Cargo runs a build script as soon as it exists.
                inputs.insert(package.folder().join("build.rs"));
                pending.extend(workspace.packages.iter().filter(|other| {
                    package
                        .dependencies
                        .iter()
                        .any(|dependency| dependency.path.as_deref() == Some(other.folder()))
                }));
            }
        }
        let settings = services
            .iter()
            .flat_map(|package| settings_folders(package))
            .map(Path::to_owned)
            .collect();
        let target = workspace.target_directory.clone();
        let homes = services.iter().map(|package| package.folder().to_owned()).collect();
        let (packages, snapshot) = Default::default();
        let mut watcher =
            Self { sources, settings, inputs, packages, homes, lock, target, snapshot };
        watcher.snapshot = watcher.scan();
        watcher
    }

    /// Also watches the inputs of a build that started at `began`.
    pub(super) fn add(&mut self, inputs: Inputs, began: SystemTime) {
        let known = self.scan();
        self.packages = inputs.packages;
        for path in inputs.paths.into_iter().filter(|path| !path.starts_with(&self.target)) {
            let has_service = self.homes.iter().any(|home| home.starts_with(&path));
            if has_service { &mut self.packages } else { &mut self.inputs }.insert(path);
        }
        let watched = self.scan();
        let now = SystemTime::now();
        self.snapshot.retain(|path, _| watched.contains_key(path) || !known.contains_key(path));
        self.snapshot
            .extend(inputs.written.into_iter().filter(|(path, _)| watched.contains_key(path)));
        for (path, stamp) in watched {
            // A file that changed during the build counts as changed: it may have been read before.
            if !known.contains_key(&path) && !(began..now).contains(&stamp.0) {
                self.snapshot.entry(path).or_insert(stamp);
            }
        }
        self.snapshot.extend(inputs.lock.map(|stamp| (self.lock.clone(), stamp)));
    }

    /// Accepts the files that services may have written at their start. Otherwise each start would
    /// cause the next.
    pub(super) fn forget_changes_of_services(&mut self) {
        let certain: BTreeSet<_> = self.certain_files().collect();
        for path in self.package_files().filter(|path| !certain.contains(path)).collect::<Vec<_>>()
        {
            self.snapshot.extend(stamp(&path).map(|stamp| (path, stamp)));
        }
    }

    /// Whether a change of a watched file needs a build, and not only a restart.
    pub(super) fn is_build_input(&self, path: &Path) -> bool {
        !is_settings(path) || self.inputs.contains(path)
    }

    pub(super) fn has_changes(&self) -> bool {
        self.scan() != self.snapshot
    }

    /// Returns the files that were created, changed or removed since the last call, if any.
    pub(super) fn changes(&mut self) -> Option<BTreeSet<PathBuf>> {
        if !self.has_changes() {
            return None;
        }
        thread::sleep(SETTLE_TIME);
        let old = &self.snapshot;
        let new = self.scan();
        let paths = old.keys().chain(new.keys()).filter(|path| old.get(*path) != new.get(*path));
        let changed: BTreeSet<PathBuf> = paths.cloned().collect();
        self.snapshot = new;
        (!changed.is_empty()).then_some(changed)
    }

    fn scan(&self) -> Snapshot {
        let paths = self.certain_files().chain(self.package_files());
        paths.filter_map(|path| stamp(&path).map(|stamp| (path, stamp))).collect()
    }

    /// Lists the files that are known to affect a build or a start.
    fn certain_files(&self) -> impl Iterator<Item = PathBuf> {
        let sources = self.sources.iter().flat_map(|folder| files::rust_files(folder));
        let entries = self.settings.iter().flat_map(fs::read_dir).flatten().flatten();
        let settings = entries.map(|entry| entry.path()).filter(|path| is_settings(path));
        let below = self.inputs.iter().flat_map(|folder| files_below(folder, &|_| false));
        sources.chain(settings).chain(below).chain(self.inputs.iter().cloned())
    }

    fn package_files(&self) -> impl Iterator<Item = PathBuf> {
        let skip = |path: &Path| is_no_source(path) || path == self.target;
        self.packages.iter().flat_map(move |folder| files_below(folder, &skip))
    }
}
