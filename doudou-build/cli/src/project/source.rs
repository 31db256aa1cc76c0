//! Chooses where a new package gets the doudou crates.

use std::path::{Path, PathBuf};

use toml_edit::Item;

use super::membership::Membership;
use super::{Workspace, manifest};
use crate::origin::{GIT_REFERENCES, Origin};
use crate::outcome::Result;
use crate::{files, output};

/// The crates that a workspace declares for its members. Cargo warns of one that no member uses, so
/// doudou-link is added only with the first linked client.
const SHARED: [&str; 3] = ["doudou-rt", "doudou-build", "doudou-ddl"];

/// The place from which a new package gets the doudou crates.
pub(crate) struct CrateSource {
    pub(crate) origin: Origin,
    /// Whether the package takes the crates from `[workspace.dependencies]`.
    is_inherited: bool,
    /// Whether the origin is new to the project.
    is_new: bool,
    /// The folder of the new package or workspace.
    folder: PathBuf,
}

impl CrateSource {
    /// Takes the value of `--doudou`, else the workspace's source, else that of this command.
    /// Declares the crates in the workspace's manifest, which the caller saves.
    pub(crate) fn choose(flag: Option<&str>, workspace: Option<&mut Membership>) -> Result<Self> {
        let named = flag.map(Origin::parse).transpose()?;
        let Some(workspace) = workspace else {
            let origin = match named {
                Some(origin) => origin,
                None => Origin::for_projects()?,
            };
            return Ok(Self { origin, is_inherited: false, is_new: true, folder: PathBuf::new() });
        };

        let document = workspace.manifest.parse_toml()?;
        let declared = |name| document.get("workspace")?.get("dependencies")?.get(name);
        let workspace_entry = SHARED.into_iter().find_map(declared);
        let existing = match workspace_entry {
            Some(entry) => origin_of(entry, workspace),
            None => Workspace::at(&workspace.root).ok().and_then(|workspace| workspace.origin()),
        };
        let origin = match named.or(existing.clone()) {
            Some(origin) => origin,
            None => Origin::for_projects()?,
        };

        // If the workspace has another origin, the package names its own in its manifest.
        let is_new = existing.as_ref() != Some(&origin);
        let is_first_use = existing.is_none() && workspace_entry.is_none();
        let is_inherited = !is_new || is_first_use;
        let missing: Vec<_> = SHARED.into_iter().filter(|name| declared(name).is_none()).collect();
        if is_inherited && !missing.is_empty() {
            let lines = declarations(&origin, &missing, &workspace.root, is_new);
            manifest::add_lines(&mut workspace.manifest, "workspace.dependencies", &lines)?;
        }
        Ok(Self { origin, is_inherited, is_new, folder: PathBuf::new() })
    }

    /// Declares one more crate in the workspace's manifest, which the caller saves. Returns whether
    /// members can inherit it, which they can't if the workspace declares no doudou crates.
    pub(crate) fn declare(name: &str, workspace: &mut Membership) -> Result<bool> {
        let document = workspace.manifest.parse_toml()?;
        let declared = |name| document.get("workspace")?.get("dependencies")?.get(name);
        if declared(name).is_some() {
            return Ok(true);
        }
        let entry = SHARED.into_iter().find_map(declared);
        let Some(origin) = entry.and_then(|entry| origin_of(entry, workspace)) else {
            return Ok(false);
        };
        let line = declarations(&origin, &[name], &workspace.root, false);
        manifest::add_lines(&mut workspace.manifest, "workspace.dependencies", &line)?;
        Ok(true)
    }

    /// Sets the folder for which paths are spelled.
    pub(crate) fn for_folder(self, folder: &Path) -> Self {
        Self { folder: folder.to_owned(), ..self }
    }

    /// Returns the keys of a dependency on one of the crates.
    pub(crate) fn dependency(&self, name: &str) -> String {
        if self.is_inherited {
            "workspace = true".to_owned()
        } else {
            keys(&self.origin, name, &self.folder, self.is_new)
        }
    }

    /// Returns the lines of `[workspace.dependencies]`.
    pub(crate) fn declarations(&self) -> String {
        declarations(&self.origin, &SHARED, &self.folder, self.is_new)
    }

    /// Warns if the project now depends on a folder of this machine, or if its crates may be too
    /// old for the new package.
    pub(crate) fn warn(&self) {
        if self.is_new {
            if let Some(warning) = Self::local_warning(&self.origin) {
                output::warning(warning);
            }
        } else {
            Self::note_if_other(&self.origin);
        }
    }

    /// Says what to do if the code that this command wrote is newer than the project's crates.
    pub(crate) fn note_if_other(origin: &Origin) {
        if let Ok(own) = Origin::for_projects()
            && !own.is_same(origin)
        {
            output::note(format_args!(
                "the project has its doudou crates from {origin}, and this command is from {own}. \
                 If the new code doesn't build, update the crates with `doudou source`"
            ));
        }
    }

    /// Explains why other machines can't build a project with this origin, if that is so.
    pub(crate) fn local_warning(origin: &Origin) -> Option<String> {
        let Origin::Path(root) = origin else { return None };
        let cure = match origin.published() {
            Some(published) => format!("Run `doudou source {published}`"),
            None => "Push the checkout to a git server, and run `doudou source URL#COMMIT`".into(),
        };
        Some(format!(
            "the project uses the checkout of doudou in {}, so colleagues and CI can't build it. \
             {cure} in the project",
            root.display()
        ))
    }
}

/// Returns the keys of a dependency on the crate `name`, for a manifest in `folder`. `is_new` says
/// whether the origin is new to the project.
fn keys(origin: &Origin, name: &str, folder: &Path, is_new: bool) -> String {
    // A build script needs only this part. The project's existing origin may be too old to have it.
    if name == "doudou-ddl" && is_new {
        let package = "doudou-ddl-codegen";
        return format!("{}, package = {package:?}", origin.keys(package, folder).join(", "));
    }
    let mut keys = origin.keys(name, folder);
    // The default feature of doudou-ddl is its program.
    if name == "doudou-ddl" {
        keys.push("default-features = false".to_owned());
    }
    keys.join(", ")
}

fn declarations(origin: &Origin, names: &[&str], folder: &Path, is_new: bool) -> String {
    let lines =
        names.iter().map(|name| format!("{name} = {{ {} }}", keys(origin, name, folder, is_new)));
    lines.collect::<Vec<_>>().join("\n")
}

/// Reads the source from an entry of `[workspace.dependencies]`.
fn origin_of(entry: &Item, workspace: &Membership) -> Option<Origin> {
    let text = |key| entry.get(key)?.as_str();
    if let Some(path) = text("path") {
        return Origin::above(&files::absolute(&workspace.root.join(path)).ok()?);
    }
    let Some(url) = text("git") else { return Some(Origin::Registry) };
    let reference =
        GIT_REFERENCES.into_iter().find_map(|key| Some((key.into(), text(key)?.into())));
    Some(Origin::Git { url: url.into(), reference })
}
