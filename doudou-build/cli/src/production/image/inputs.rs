//! Adds the inputs that a builder can't fetch to the build context, for the time of the build.
//!
//! The Dockerfile copies their folder to the root of the image. Unlike named contexts and secret
//! mounts, that works with every builder.
//! Both of those need `BuildKit`, and secret mounts would give credentials to the builder.

use std::fs::{self, File};
use std::path::PathBuf;

use doudou_text::windows::portable_path;

use super::cargo_files::CargoFiles;
use super::{outside, vendor};
use crate::files;
use crate::outcome::{Result, failure};
use crate::project::Workspace;

pub(super) const FOLDER: &str = ".doudou-inputs";

/// The folder of the inputs, which is removed when this is dropped.
pub(super) struct Inputs {
    folder: PathBuf,
    /// The folder of the workspace in the image, if it must be the same as on this machine because
    /// of absolute paths or of dependencies outside the workspace.
    pub(super) workspace: Option<String>,
    /// Makes another `doudou push` in this workspace wait.
    _lock: Option<File>,
}

impl Inputs {
    pub(super) fn gather(workspace: &Workspace) -> Result<Self> {
        let cargo = CargoFiles::read(workspace)?;
        let outside = outside::find(workspace, &cargo)?;
        let needs_same_path = mentions_root(workspace, &cargo) || !outside.is_empty();
        let in_image = outside::in_image(&workspace.root).to_string_lossy().replace('\\', "/");

        // Windows and some network file systems can't lock a folder.
        let lock = File::open(&workspace.root).ok().filter(|folder| folder.lock().is_ok());
        let inputs = Self {
            folder: workspace.root.join(FOLDER),
            workspace: if needs_same_path { Some(format!("/{in_image}")) } else { None },
            _lock: lock,
        };
        // An interrupted run may have left the folder.
        inputs.remove();
        files::write(&inputs.folder.join(".gitignore"), "*\n")?;
        if !outside.is_empty() || !vendor::sources(&cargo).is_empty() {
            check_ignore_file(workspace)?;
        }
        outside.copy(workspace, &inputs.folder)?;
        vendor::copy(workspace, &cargo, &inputs.folder)?;
        Ok(inputs)
    }

    fn remove(&self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

impl Drop for Inputs {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Whether a manifest or cargo's configuration contains the absolute path of the workspace.
fn mentions_root(workspace: &Workspace, cargo: &CargoFiles) -> bool {
    let root = workspace.root.to_string_lossy();
    let root = portable_path(&root, &root);
    let manifests =
        workspace.packages.iter().map(|package| fs::read_to_string(&package.manifest_path));
    let shared = [&cargo.manifest, &cargo.config].map(|file| file.raw().to_owned());
    manifests.flatten().chain(shared).any(|text| text.contains(&root))
}

/// Fails if `.dockerignore` excludes the folder of the inputs from the build context.
fn check_ignore_file(workspace: &Workspace) -> Result<()> {
    let path = workspace.root.join(".dockerignore");
    let text = fs::read_to_string(&path).unwrap_or_default();
    let hides = text.lines().any(|line| ["*", "**", ".*", "**/.*"].contains(&line.trim()));
    if hides && !text.contains(&format!("!{FOLDER}")) {
        return Err(failure!("{} hides the dependencies from the builder", files::shown(&path))
            .help(format!("add the line `!{FOLDER}` at its end")));
    }
    Ok(())
}
