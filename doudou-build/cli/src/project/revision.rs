//! A git revision of the project, in a temporary folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use doudou_build::tooling::OtherPackage;
use doudou_text::windows::{with_drive, without_verbatim_prefix};
use tempfile::TempDir;

use super::{Package, Workspace};
use crate::outcome::{Context, Result, failure};
use crate::{files, output, tools};

pub(crate) struct Revision {
    /// The revision as the user wrote it.
    pub(crate) name: String,
    /// The root of the repository in the working tree.
    repository: PathBuf,
    /// The root of the revision's files.
    tree: PathBuf,
    /// The packages below the workspace's root, and then the others. In both groups, the shallowest
    /// come first.
    packages: Vec<PackageFolder>,
    _scratch: TempDir,
}

/// A package in the files of a revision.
struct PackageFolder {
    name: String,
    folder: PathBuf,
}

impl Revision {
    /// Checks a revision out. The repository and its index don't change. `inside` is a folder of
    /// the repository: a member may have its own.
    pub(crate) fn check_out(name: &str, inside: &Path, workspace: &Workspace) -> Result<Self> {
        let scratch = files::temporary()?;
        let folder = scratch.path().canonicalize().context("can't read the temporary folder")?;
        let folder =
            folder.to_str().and_then(without_verbatim_prefix).map_or(folder, PathBuf::from);
        let index = folder.join("index");
        let tree = folder.join("tree");
        let git = |arguments: &[&str], folder: &Path| {
            let mut command = Command::new("git");
            tools::capture(
                command.args(arguments).current_dir(folder).env("GIT_INDEX_FILE", &index),
            )
        };
        let to_root = git(&["rev-parse", "--show-cdup"], inside)?;
        let repository = files::absolute(&inside.join(to_root))?;
        git(&["read-tree", "--", name], &repository).map_err(|_| {
            failure!("`{name}` is neither a file nor a git revision")
                .help("name a branch, a tag or a commit; a new repository needs a first commit")
        })?;
        git(&["checkout-index", "--all", &format!("--prefix={}/", tree.display())], &repository)?;

        let manifests = git(&["ls-files", "-z", "--", ":(glob)**/Cargo.toml"], &repository)?;
        let manifests: Vec<_> =
            manifests.split_terminator('\0').map(|path| tree.join(path)).collect();
        if cfg!(windows) {
            manifests.iter().try_for_each(|manifest| name_drive(manifest, &repository))?;
        }

        let mut packages = Vec::new();
        for folder in manifests.iter().filter_map(|manifest| manifest.parent()) {
            if let Some(package) = OtherPackage::read(folder) {
                let name = package.name().to_owned();
                packages.push(PackageFolder { name, folder: folder.to_owned() });
            }
        }
        let root = tree.join(files::relative(&workspace.root, &repository));
        packages.sort_by_key(|package| {
            let is_outside = !package.folder.starts_with(&root);
            (is_outside, package.folder.iter().count())
        });
        Ok(Self { name: name.to_owned(), repository, tree, packages, _scratch: scratch })
    }

    /// Returns the place in this revision of a path in the working tree.
    fn same_place(&self, path: &Path) -> PathBuf {
        self.tree.join(files::relative(path, &self.repository)).components().collect()
    }

    /// Returns the folder of the package of this name.
    pub(crate) fn find(&self, name: &str) -> Option<&Path> {
        self.packages.iter().find(|package| package.name == name).map(|package| &*package.folder)
    }

    /// Returns the folder that a package has in this revision. It may have been moved or renamed.
    pub(crate) fn folder_of(&self, package: &Package, workspace: &Workspace) -> Option<PathBuf> {
        let place = self.same_place(package.folder());
        let occupant = self.packages.iter().find(|old| old.folder == place);
        if occupant.is_some_and(|old| old.name == package.name) {
            return Some(place);
        }

        // A namesake that is still in its folder is another package, of another workspace.
        let moved =
            self.packages.iter().find(|old| old.name == package.name && !self.has_stayed(old));
        if let Some(moved) = moved {
            return Some(moved.folder.clone());
        }

        let old_name = &occupant?.name;
        let is_renamed = workspace.packages.iter().all(|current| current.name != *old_name);
        if is_renamed { Some(place) } else { None }
    }

    /// Whether the working tree has a package of the same name in the same folder.
    fn has_stayed(&self, old: &PackageFolder) -> bool {
        let folder = self.repository.join(files::relative(&old.folder, &self.tree));
        OtherPackage::read(&folder).is_some_and(|current| current.name() == old.name)
    }

    /// Returns the members that the workspace has in this revision.
    pub(crate) fn members(&self, workspace: &Workspace) -> Vec<Package> {
        let root = self.same_place(&workspace.root);
        if !root.join("Cargo.toml").is_file() {
            return Vec::new();
        }
        match Workspace::at(&root) {
            Ok(workspace) => workspace.packages,
            Err(failure) => {
                let name = &self.name;
                let reason = failure.message;
                output::warning(format_args!(
                    "can't look for removed services at `{name}`: {reason}"
                ));
                Vec::new()
            }
        }
    }
}

/// Adds the repository's drive to the paths of a manifest that have none. The temporary folder may
/// be on another drive.
fn name_drive(manifest: &Path, repository: &Path) -> Result<()> {
    // cargo reports a manifest that can't be read.
    let Ok(text) = fs::read_to_string(manifest) else { return Ok(()) };
    files::write(manifest, &with_drive(&text, &repository.to_string_lossy()))
}
