//! Detects changed files by comparing their size and modification time.
//!
//! Unlike file events, polling works on network and container mounts, and it sees a save by
//! renaming as one change. Only inputs of the build are scanned, so a service that writes a log or
//! a database doesn't restart itself.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, thread};

use crate::files;
use crate::project::{Package, Workspace};

/// Time for an editor to finish saving.
const SETTLE_TIME: Duration = Duration::from_millis(50);

pub(super) type Stamp = (SystemTime, u64);
type Snapshot = BTreeMap<PathBuf, Stamp>;

pub(super) struct Watcher {
    /// Folders that are searched for Rust files.
    sources: BTreeSet<PathBuf>,
    /// Folders that are searched for `.env` files.
    settings: BTreeSet<PathBuf>,
    files: BTreeSet<PathBuf>,
    target: PathBuf,
    snapshot: Snapshot,
}

pub(super) fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
    Some((metadata.modified().ok()?, metadata.len()))
}

/// Whether a file is a `.env` file. Backup and swap files of editors are not.
pub(super) fn is_settings(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_backup =
        name.ends_with('~') || files::has_extension(path, &["swp", "swo", "swx", "tmp", "bak"]);
    name == ".env" || name.starts_with(".env.") && !is_backup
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
        let mut files = BTreeSet::from([workspace.root.join("Cargo.toml")]);
        let mut pending = services.to_vec();
        while let Some(package) = pending.pop() {
            if sources.insert(package.folder().join("src")) {
                let roots = ["lib", "bin", "custom-build"]
                    .into_iter()
                    .flat_map(|it| package.targets_of(it));
                files.extend(roots.map(|target| target.src_path.clone()));
                files.insert(package.manifest_path.clone());
                pending.extend(workspace.packages.iter().filter(|other| {
                    package.dependencies.iter().any(|it| it.path.as_deref() == Some(other.folder()))
                }));
            }
        }
        let settings =
            services.iter().flat_map(|it| settings_folders(it)).map(Path::to_owned).collect();
        let target = workspace.target_directory.clone();
        let mut watcher = Self { sources, settings, files, target, snapshot: Snapshot::new() };
        watcher.snapshot = watcher.scan();
        watcher
    }

    /// Also watches the files that cargo lists as inputs, such as those of `include_str!`.
    pub(super) fn add_inputs_of(&mut self, executable: &Path) {
        let rule = fs::read_to_string(executable.with_extension("d")).unwrap_or_default();
        let inputs = rule.split_once(": ").unwrap_or_default().1.replace("\\ ", "\0");
        for input in inputs.split_ascii_whitespace() {
            let Ok(path) = files::absolute(input.replace('\0', " ").as_ref()) else { continue };
            if !path.starts_with(&self.target)
                && self.files.insert(path.clone())
                && let Some(stamp) = stamp(&path)
            {
                self.snapshot.entry(path).or_insert(stamp);
            }
        }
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
        let (old, new) = (&self.snapshot, self.scan());
        let paths = old.keys().chain(new.keys()).filter(|path| old.get(*path) != new.get(*path));
        let changed: BTreeSet<PathBuf> = paths.cloned().collect();
        self.snapshot = new;
        (!changed.is_empty()).then_some(changed)
    }

    fn scan(&self) -> Snapshot {
        let sources = self.sources.iter().flat_map(|folder| files::rust_files(folder));
        let entries = self.settings.iter().flat_map(fs::read_dir).flatten().flatten();
        let settings = entries.map(|entry| entry.path()).filter(|path| is_settings(path));
        let paths = sources.chain(settings).chain(self.files.iter().cloned());
        paths.filter_map(|path| stamp(&path).map(|stamp| (path, stamp))).collect()
    }
}
