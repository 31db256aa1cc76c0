//! Builds the images of services. The context is the root of the workspace, which has the lock file.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use doudou_text::windows::is_portable;
use toml_edit::Item;

use super::cargo_files::{self, CargoFiles, entries};
use super::dockerfile::Dockerfile;
use super::engine::Engine;
use super::inputs::Inputs;
use super::{outside, vendor};
use crate::outcome::{Failure, Result};
use crate::production::service::{Service, System};
use crate::project::{Package, Workspace};
use crate::{files, output, tools};

/// Builds an image with the name of each chosen service.
pub(in crate::production) fn build(
    engine: &Engine,
    system: &System<'_>,
    platform: impl Fn(&Service<'_>) -> Option<String>,
) -> Result<()> {
    let workspace = system.workspace;
    let dockerfiles = system.chosen().map(|service| Dockerfile::of(workspace, service));
    let dockerfiles = dockerfiles.collect::<Result<Vec<_>>>()?;
    update_lock_file(workspace)?;
    warn_of_configuration(workspace)?;
    warn_of_windows_paths(workspace)?;
    let takes_inputs = dockerfiles.iter().any(Dockerfile::takes_inputs);
    // The inputs stay in the build context until this value is dropped.
    let inputs = if takes_inputs { Some(Inputs::gather(workspace)?) } else { None };
    let workspace_in_image = inputs.as_ref().and_then(|inputs| inputs.workspace.as_deref());

    let current = files::current_dir()?;
    for (service, dockerfile) in system.chosen().zip(&dockerfiles) {
        let mut words = vec!["-t".to_owned(), service.name.clone()];
        if dockerfile.path != workspace.root.join("Dockerfile") {
            words.extend(["-f".to_owned(), files::relative(&dockerfile.path, &current)]);
        }
        if let Some(platform) = platform(service) {
            words.extend(["--platform".to_owned(), platform]);
        }
        for (name, value) in dockerfile.arguments(workspace, service)? {
            words.extend(["--build-arg".to_owned(), format!("{name}={value}")]);
        }
        if let Some(folder) = workspace_in_image
            && dockerfile.takes("WORKSPACE")
        {
            words.extend(["--build-arg".to_owned(), format!("WORKSPACE={folder}")]);
        }
        words.push(files::relative(&workspace.root, &current));

        engine.build(&words).map_err(|failure| {
            let help = failure.help.or_else(|| unreachable_input(workspace, dockerfile));
            Failure { help, ..failure }
        })?;
    }
    Ok(())
}

/// Adds new members and dependencies to Cargo.lock, because the image is built with `--locked`.
/// Locked versions stay.
pub(in crate::production) fn update_lock_file(workspace: &Workspace) -> Result<()> {
    let modified = |path: PathBuf| path.metadata().and_then(|metadata| metadata.modified()).ok();
    let lock_modified = modified(workspace.root.join("Cargo.lock"));
    let cargo = CargoFiles::read(workspace)?;
    let outside = outside::find(workspace, &cargo)?;

    let members = workspace.packages.iter().map(Package::folder).chain([&*workspace.root]);
    let mut folders = members.chain(outside.folders());
    // After a merge or a checkout, modification times say little, so the content is checked too.
    let is_outdated = !locks_all_members(workspace, &cargo)
        || folders.any(|folder| modified(folder.join("Cargo.toml")) >= lock_modified);
    if !is_outdated {
        return Ok(());
    }

    let updated = tools::capture(Command::new("cargo").args(["update", "--workspace"]));
    // After a failure, an existing lock file may still be right. The exception is the one that
    // `doudou new` writes, which lists no member.
    let is_from_template = cargo.locked().next().is_some()
        && !workspace.packages.iter().any(|member| is_locked(&cargo, &member.name));
    if lock_modified.is_none() || is_from_template {
        updated?;
    }
    Ok(())
}

/// Whether the lock file has each member in its current version, and each of its dependencies.
fn locks_all_members(workspace: &Workspace, cargo: &CargoFiles) -> bool {
    workspace.packages.iter().all(|member| {
        let has_member = cargo
            .locked()
            .any(|package| package.name == member.name && package.version == member.version);
        has_member
            && member.dependencies.iter().all(|dependency| is_locked(cargo, &dependency.name))
    })
}

fn is_locked(cargo: &CargoFiles, name: &str) -> bool {
    cargo.locked().any(|package| package.name == name)
}

/// Warns of cargo's configuration that the builder lacks, and of tokens that it gets.
fn warn_of_configuration(workspace: &Workspace) -> Result<()> {
    for folder in cargo_files::outer_folders(workspace) {
        let path = cargo_files::config_path(&folder);
        let config = cargo_files::read(&path)?;
        if config.contains_key("env")
            || config.contains_key("patch")
            || config.raw().contains("--cfg")
        {
            output::warning(format_args!(
                "the image is built without {}; move what it needs to .cargo/config.toml in the workspace",
                path.display()
            ));
        }
    }
    let path = cargo_files::config_path(&workspace.root.join(".cargo"));
    let config = cargo_files::read(&path)?;
    let registries = entries(config.get("registries")).map(|(_, registry)| registry);
    if registries.chain(config.get("registry")).any(|registry| registry.get("token").is_some()) {
        output::warning(format_args!(
            "the token in {} reaches the builder's cache, although not the image; `cargo login` \
             keeps a token outside the project",
            files::shown(&path)
        ));
    }
    Ok(())
}

/// Warns of the paths in manifests that the builder, which runs Linux, can't follow.
fn warn_of_windows_paths(workspace: &Workspace) -> Result<()> {
    let folders = workspace.packages.iter().map(Package::folder).chain([&*workspace.root]);
    for manifest in folders.map(|folder| folder.join("Cargo.toml")).collect::<BTreeSet<_>>() {
        if let Some(path) = find_windows_path(cargo_files::read(&manifest)?.as_item()) {
            output::warning(format_args!(
                "the image is built on Linux, which can't follow the path `{path}` in {}; keep that \
                 folder on the project's drive, and write its path with `/` and without the drive",
                files::shown(&manifest)
            ));
        }
    }
    Ok(())
}

/// Returns the first `path` below a manifest's item that isn't portable. `metadata` is skipped.
fn find_windows_path(item: &Item) -> Option<&str> {
    if let Some(path) = item.get("path").and_then(Item::as_str)
        && !is_portable(path)
    {
        return Some(path);
    }
    let mut children = entries(Some(item)).filter(|(key, _)| *key != "metadata");
    children.find_map(|(_, child)| find_windows_path(child))
}

/// Explains a failed build by an input that a Dockerfile without [`Inputs`] may lack.
fn unreachable_input(workspace: &Workspace, dockerfile: &Dockerfile) -> Option<String> {
    if dockerfile.takes_inputs() {
        return None;
    }
    let cargo = CargoFiles::read(workspace).ok()?;
    let outside = outside::find(workspace, &cargo).ok()?;
    let input = if vendor::sources(&cargo).is_empty() {
        outside.folders().next()?.display().to_string()
    } else {
        "a git or private dependency".to_owned()
    };
    Some(format!("if the builder can't read {input}, {}", dockerfile.replacement()))
}
