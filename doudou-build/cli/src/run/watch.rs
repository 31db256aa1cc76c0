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
use super::stamp::{Stamp, stamp};
use crate::files;
use crate::project::{Package, Workspace};

/// Time for an editor to finish saving.
const SETTLE_TIME: Duration = Duration::from_millis(20);
/// The limits of the pause between two scans.
const MIN_SCAN_INTERVAL: Duration = Duration::from_millis(40);
const MAX_SCAN_INTERVAL: Duration = Duration::from_millis(200);

/// The stamp of each watched file that exists.
type Snapshot = BTreeMap<PathBuf, Stamp>;

/// The watched files and folders, and the state in which the files were last seen.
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
    service_folders: Vec<PathBuf>,
    /// The path of Cargo.lock.
    lock: PathBuf,
    /// Cargo's target folder.
    target: PathBuf,
    /// The state with which a scan is compared. Each difference counts as a change.
    snapshot: Snapshot,
}

/// Returns the pause after a scan that took this long. Within its limits, scanning takes 2 % of a
/// core, so a small project's edit is noticed sooner.
pub(super) fn pause_after(scan: Duration) -> Duration {
    scan.saturating_mul(50).clamp(MIN_SCAN_INTERVAL, MAX_SCAN_INTERVAL)
}

/// Whether a file is a `.env` file. Backup and swap files of editors are not.
fn is_settings(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name == ".env" || name.starts_with(".env.") && !is_backup(path)
}

/// Whether a file is an editor's backup, swap or temporary file.
fn is_backup(path: &Path) -> bool {
    path.to_string_lossy().ends_with('~')
        || files::has_extension(path, &["swp", "swo", "swx", "tmp", "bak"])
}

/// Whether a file or folder of a package is hidden, or the data of a running program.
fn is_hidden_or_data(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
    // SQLite adds `-wal`, `-shm` and `-journal`.
    let kind = extension.split('-').next().unwrap_or_default();
    name.starts_with('.') || ["db", "sqlite", "sqlite3", "log", "out"].contains(&kind)
}

/// Lists the paths in a folder. A folder or an entry that can't be read is ignored.
fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let readable = fs::read_dir(folder).into_iter().flatten().flatten();
    readable.map(|entry| entry.path())
}

/// Lists the files below a folder, also through links. Build output, `.git`, `node_modules` and
/// the paths that `skip` names are left out.
fn files_below(folder: &Path, skip: &dyn Fn(&Path) -> bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut pending = vec![folder.to_owned()];
    let mut followed_links = Vec::new();
    while let Some(current) = pending.pop() {
        for path in entries(&current) {
            if skip(&path) || is_backup(&path) {
                continue;
            }
            if !path.is_dir() {
                found.push(path);
                continue;
            }

            let is_foreign = path.ends_with(".git") || path.ends_with("node_modules");
            // Cargo marks its target folders with this file.
            if is_foreign || path.join("CACHEDIR.TAG").exists() {
                continue;
            }
            // Each link is followed once, because it may lead to a folder above it.
            if path.is_symlink()
                && let Ok(target) = path.canonicalize()
            {
                if followed_links.contains(&target) {
                    continue;
                }
                followed_links.push(target);
            }
            pending.push(path);
        }
    }
    found
}

/// Lists the files in which cargo and rustup look for settings. They need not exist.
fn tool_settings() -> Vec<PathBuf> {
    let current = env::current_dir().unwrap_or_default();
    let cargo_home = match env::var_os("CARGO_HOME") {
        Some(home) => Some(PathBuf::from(home)),
        None => env::home_dir().map(|home| home.join(".cargo")),
    };

    let mut paths = Vec::new();
    let cargo_folders = current.ancestors().map(|folder| folder.join(".cargo")).chain(cargo_home);
    for folder in cargo_folders {
        paths.push(folder.join("config.toml"));
        paths.push(folder.join("config"));
    }
    for folder in current.ancestors() {
        paths.push(folder.join("rust-toolchain.toml"));
        paths.push(folder.join("rust-toolchain"));
    }
    paths
}

/// Whether a file may hold settings of a package.
pub(super) fn configures(path: &Path, package: &Package) -> bool {
    is_settings(path) && settings_folders(package).any(|folder| path.parent() == Some(folder))
}

/// Returns the folders whose `.env` files a package may read: its own, and the one above it.
fn settings_folders(package: &Package) -> impl Iterator<Item = &Path> {
    package.folder().ancestors().take(2)
}

/// Whether `package` has a path dependency on `other`.
fn depends_on(package: &Package, other: &Package) -> bool {
    package.dependencies.iter().any(|dependency| dependency.path.as_deref() == Some(other.folder()))
}

/// Lists the files of a package that a build is known to read before any build has run: the root
/// files of its targets, and the manifests of its path dependencies.
fn initial_inputs(package: &Package) -> Vec<PathBuf> {
    let mut inputs = Vec::new();
    for kind in ["lib", "bin", "custom-build"] {
        inputs.extend(package.targets_of(kind).map(|target| target.src_path.clone()));
    }
    for dependency in &package.dependencies {
        if let Some(folder) = &dependency.path {
            inputs.push(folder.join("Cargo.toml"));
        }
    }
    // Cargo runs a build script as soon as it exists.
    inputs.push(package.folder().join("build.rs"));
    inputs
}

impl Watcher {
    /// Watches the services and the members of the workspace that they depend on.
    pub(super) fn new(workspace: &Workspace, services: &[&Package]) -> Self {
        let lock = workspace.root.join("Cargo.lock");
        let mut inputs = BTreeSet::from([workspace.root.join("Cargo.toml"), lock.clone()]);
        inputs.extend(workspace.packages.iter().map(|package| package.manifest_path.clone()));
        inputs.extend(tool_settings());

        let mut sources = BTreeSet::new();
        let mut pending = services.to_vec();
        while let Some(package) = pending.pop() {
            let is_first_visit = sources.insert(package.folder().join("src"));
            if is_first_visit {
                inputs.extend(initial_inputs(package));
                pending
                    .extend(workspace.packages.iter().filter(|other| depends_on(package, other)));
            }
        }

        let settings = services
            .iter()
            .flat_map(|package| settings_folders(package))
            .map(Path::to_owned)
            .collect();
        let mut watcher = Self {
            sources,
            settings,
            inputs,
            packages: BTreeSet::new(),
            service_folders: services.iter().map(|package| package.folder().to_owned()).collect(),
            lock,
            target: workspace.target_directory.clone(),
            snapshot: Snapshot::new(),
        };
        watcher.snapshot = watcher.scan();
        watcher
    }

    /// Also watches the inputs of a build that started at `began`. The snapshot is adjusted so that
    /// only edits count as changes, and not the new set of files or the build's own writes.
    pub(super) fn add(&mut self, inputs: Inputs, began: SystemTime) {
        let before = self.scan();
        self.packages = inputs.packages;
        for path in inputs.paths {
            self.add_input(path);
        }
        let after = self.scan();
        let during_build = began..SystemTime::now();

        // Forget the files that are no longer watched. One that was deleted is in neither scan,
        // and stays, so that its removal is noticed.
        self.snapshot.retain(|path, _| after.contains_key(path) || !before.contains_key(path));

        // The files that build scripts wrote need no further build.
        for (path, stamp) in inputs.written {
            if after.contains_key(&path) {
                self.snapshot.insert(path, stamp);
            }
        }

        for (path, stamp) in after {
            let is_newly_watched = !before.contains_key(&path);
            // A file that changed during the build counts as changed: it may have been read before.
            if is_newly_watched && !during_build.contains(&stamp.modified) {
                self.snapshot.entry(path).or_insert(stamp);
            }
        }

        // Cargo's own update of Cargo.lock needs no further build.
        if let Some(stamp) = inputs.lock {
            self.snapshot.insert(self.lock.clone(), stamp);
        }
    }

    /// Watches a file or folder that a build has read, unless it is the build's own output.
    fn add_input(&mut self, path: PathBuf) {
        if path.starts_with(&self.target) {
            return;
        }
        // A service may write in its folder, so not every file below this path is an input.
        let contains_service = self.service_folders.iter().any(|folder| folder.starts_with(&path));
        if contains_service {
            self.packages.insert(path);
        } else {
            self.inputs.insert(path);
        }
    }

    /// Accepts the files that services may have written at their start. Otherwise each start would
    /// cause the next.
    pub(super) fn forget_changes_of_services(&mut self) {
        let certain: BTreeSet<_> = self.certain_files().collect();
        let uncertain: Vec<_> =
            self.package_files().filter(|path| !certain.contains(path)).collect();
        for path in uncertain {
            if let Some(stamp) = stamp(&path) {
                self.snapshot.insert(path, stamp);
            }
        }
    }

    /// Whether a change of a watched file needs a build, and not only a restart.
    pub(super) fn is_build_input(&self, path: &Path) -> bool {
        !is_settings(path) || self.inputs.contains(path)
    }

    /// Whether [`Self::changes`] has something to report. The changes stay pending.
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

        // The change may have been undone during the wait.
        if changed.is_empty() { None } else { Some(changed) }
    }

    /// Returns the current stamps of all watched files.
    fn scan(&self) -> Snapshot {
        let paths = self.certain_files().chain(self.package_files());
        paths.filter_map(|path| stamp(&path).map(|stamp| (path, stamp))).collect()
    }

    /// Lists the files that are known to affect a build or a start.
    fn certain_files(&self) -> impl Iterator<Item = PathBuf> {
        let sources = self.sources.iter().flat_map(|folder| files::rust_files(folder));
        let settings = self
            .settings
            .iter()
            .flat_map(|folder| entries(folder))
            .filter(|path| is_settings(path));
        // An input is a folder or a file. For a file, `files_below` finds nothing.
        let below_inputs = self.inputs.iter().flat_map(|folder| files_below(folder, &|_| false));
        sources.chain(settings).chain(below_inputs).chain(self.inputs.iter().cloned())
    }

    /// Lists the files in [`Self::packages`] that may be inputs, though a service may write them too.
    fn package_files(&self) -> impl Iterator<Item = PathBuf> {
        let skip = |path: &Path| is_hidden_or_data(path) || path == self.target;
        self.packages.iter().flat_map(move |folder| files_below(folder, &skip))
    }
}
