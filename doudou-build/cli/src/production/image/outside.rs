//! Finds and copies the path dependencies that are outside the workspace.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Component, Path, PathBuf};

use super::cargo_files::{CargoFiles, entries};
use crate::files;
use crate::outcome::{Context, Result};
use crate::project::{Package, Workspace};

/// The parts of other folders that the build reads.
#[derive(Default)]
pub(super) struct Outside {
    packages: BTreeSet<PathBuf>,
    /// The roots of their workspaces, from whose manifests they inherit.
    roots: BTreeSet<PathBuf>,
}

/// The part of a folder that is copied.
#[derive(Clone, Copy, PartialEq)]
enum Depth {
    FilesOnly,
    Recursive,
}

/// Follows the path dependencies and patches that lead out of the workspace. Nothing is downloaded.
pub(super) fn find(workspace: &Workspace, cargo: &CargoFiles) -> Result<Outside> {
    let mut pending = starting_folders(workspace, cargo)?;
    let mut outside = Outside::default();
    let mut seen = BTreeSet::new();
    let mut others: Vec<Workspace> = Vec::new();
    while let Some(folder) = pending.pop() {
        if !seen.insert(folder.clone()) {
            continue;
        }
        let is_outside = !folder.starts_with(&workspace.root);
        if is_outside {
            outside.packages.insert(folder.clone());
        }
        if package_in(workspace, &folder).is_some() {
            continue;
        }
        if others.iter().all(|other| package_in(other, &folder).is_none()) {
            match Workspace::at(&folder) {
                Ok(other) => others.push(other),
                // Cargo builds a package that the workspace around it doesn't list, but only as a
                // dependency.
                Err(_) if folder.join("Cargo.toml").is_file() => continue,
                Err(failure) => return Err(failure),
            }
        }
        for other in &others {
            let Some(package) = package_in(other, &folder) else { continue };
            for dependency in &package.dependencies {
                if dependency.kind.as_deref() != Some("dev") {
                    pending.extend(dependency.path.clone());
                }
            }
            if is_outside {
                outside.roots.insert(other.root.clone());
            }
        }
    }
    Ok(outside)
}

/// Lists the folders of the workspace's members, of their path dependencies and of its patches.
fn starting_folders(workspace: &Workspace, cargo: &CargoFiles) -> Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for member in &workspace.packages {
        folders.push(member.folder().to_owned());
        // Test dependencies count too: cargo reads their manifests in every build.
        folders.extend(member.dependencies.iter().filter_map(|dependency| dependency.path.clone()));
    }
    for file in [&cargo.manifest, &cargo.config] {
        let patches = entries(file.get("patch")).flat_map(|(_, source)| entries(Some(source)));
        for path in patches.filter_map(|(_, patch)| patch.get("path")?.as_str()) {
            folders.push(files::absolute(&workspace.root.join(path))?);
        }
    }
    Ok(folders)
}

fn package_in<'a>(workspace: &'a Workspace, folder: &Path) -> Option<&'a Package> {
    workspace.packages.iter().find(|package| package.folder() == folder)
}

/// Returns the path that a folder of this machine has in the image, without the leading slash.
pub(super) fn in_image(path: &Path) -> PathBuf {
    path.components().filter(|part| matches!(part, Component::Normal(_))).collect()
}

impl Outside {
    pub(super) fn is_empty(&self) -> bool {
        self.packages.is_empty()
    }

    /// Returns the folders of the packages, and then their roots.
    pub(super) fn folders(&self) -> impl Iterator<Item = &Path> {
        self.packages.iter().chain(&self.roots).map(PathBuf::as_path)
    }

    /// Copies the packages, and the files at their roots, to their full paths below `destination`.
    pub(super) fn copy(&self, workspace: &Workspace, destination: &Path) -> Result<()> {
        // A folder inside a package is copied with that package.
        let is_nested =
            |folder: &PathBuf| folder.ancestors().skip(1).any(|up| self.packages.contains(up));
        let packages = self.packages.iter().map(|folder| (folder, Depth::Recursive));
        let roots = self.roots.difference(&self.packages).map(|root| (root, Depth::FilesOnly));
        for (folder, depth) in packages.chain(roots) {
            if is_nested(folder) {
                continue;
            }
            let mut skipped: Vec<_> = workspace.root.canonicalize().into_iter().collect();
            copy_folder(folder, &destination.join(in_image(folder)), depth, &mut skipped)
                .context(format_args!("can't copy {} for the image", folder.display()))?;
        }
        Ok(())
    }
}

/// Copies a folder without build output and secrets. Links are followed, except into `skipped`,
/// which also holds the folders that are being copied.
fn copy_folder(from: &Path, to: &Path, depth: Depth, skipped: &mut Vec<PathBuf>) -> io::Result<()> {
    let real = from.canonicalize()?;
    if skipped.contains(&real) || from.join("CACHEDIR.TAG").exists() {
        return Ok(());
    }
    skipped.push(real);
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let (path, name) = entry.map(|entry| (entry.path(), entry.file_name()))?;
        // Hidden files include `.env`, `.git` and cargo's credentials.
        if name.to_string_lossy().starts_with('.')
            || name == "node_modules"
            || files::has_extension(&path, &["db", "key", "sqlite", "sqlite3"])
        {
            continue;
        }
        if path.is_file() {
            let mut copy = File::create(to.join(&name))?;
            io::copy(&mut File::open(&path)?, &mut copy)?;
            // Cargo decides by this time whether a cached build is fresh.
            let metadata = path.metadata()?;
            copy.set_modified(metadata.modified()?)?;
            copy.set_permissions(metadata.permissions())?;
        } else if path.is_dir() && depth == Depth::Recursive {
            copy_folder(&path, &to.join(&name), depth, skipped)?;
        }
    }
    skipped.pop();
    Ok(())
}
