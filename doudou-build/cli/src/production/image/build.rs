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
use crate::origin::Origin;
use crate::outcome::{Failure, Result, failure};
use crate::production::service::{Service, System};
use crate::project::{Dependency, Package, Workspace};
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
    let inputs = takes_inputs.then(|| Inputs::gather(workspace)).transpose()?;
    let folder = inputs.as_ref().and_then(|inputs| inputs.workspace.clone());

    let current = files::current_dir()?;
    for (service, dockerfile) in system.chosen().zip(&dockerfiles) {
        let mut options = vec![("-t", service.name.clone())];
        if dockerfile.path != workspace.root.join("Dockerfile") {
            options.push(("-f", files::relative(&dockerfile.path, &current)));
        }
        options.extend(platform(service).map(|platform| ("--platform", platform)));
        let mut arguments = dockerfile.arguments(workspace, service)?;
        let folder = folder.clone().filter(|_| dockerfile.takes("WORKSPACE"));
        arguments.extend(folder.map(|folder| ("WORKSPACE", folder)));
        options.extend(
            arguments.iter().map(|(name, value)| ("--build-arg", format!("{name}={value}"))),
        );
        options.extend(
            checkout_context(dockerfile, service)?.map(|context| ("--build-context", context)),
        );

        let words = options.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]);
        let words: Vec<String> =
            words.chain([files::relative(&workspace.root, &current)]).collect();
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
    let locked = modified(workspace.root.join("Cargo.lock"));
    let cargo = CargoFiles::read(workspace)?;
    let outside = outside::find(workspace, &cargo)?;
    // After a merge or a checkout, the times say little.
    let is_locked = |name: &String| cargo.locked().any(|package| package.name == name);
    let is_complete = workspace.packages.iter().all(|member| {
        cargo
            .locked()
            .any(|package| package.name == member.name && package.version == member.version)
            && member.dependencies.iter().all(|dependency| is_locked(&dependency.name))
    });
    let members = workspace.packages.iter().map(Package::folder).chain([&*workspace.root]);
    let mut folders = members.chain(outside.folders());
    if !is_complete || folders.any(|folder| modified(folder.join("Cargo.toml")) >= locked) {
        let updated = tools::capture(Command::new("cargo").args(["update", "--workspace"]));
        // After a failure, an existing lock file may still be right, except that of `doudou new`.
        let is_seed = cargo.locked().next().is_some()
            && !workspace.packages.iter().any(|member| is_locked(&member.name));
        if locked.is_none() || is_seed {
            updated?;
        }
    }
    Ok(())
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
    fn find(item: &Item) -> Option<&str> {
        let own = item.get("path").and_then(Item::as_str).filter(|path| !is_portable(path));
        let mut children = entries(Some(item)).filter(|(key, _)| *key != "metadata");
        own.or_else(|| children.find_map(|(_, child)| find(child)))
    }
    let folders = workspace.packages.iter().map(Package::folder).chain([&*workspace.root]);
    for manifest in folders.map(|folder| folder.join("Cargo.toml")).collect::<BTreeSet<_>>() {
        if let Some(path) = find(cargo_files::read(&manifest)?.as_item()) {
            output::warning(format_args!(
                "the image is built on Linux, which can't follow the path `{path}` in {}; keep that \
                 folder on the project's drive, and write its path with `/` and without the drive",
                files::shown(&manifest)
            ));
        }
    }
    Ok(())
}

/// Returns the named context that the Dockerfiles of earlier releases copy doudou from.
fn checkout_context(dockerfile: &Dockerfile, service: &Service<'_>) -> Result<Option<String>> {
    if !dockerfile.text.contains("--from=doudou ") {
        return Ok(None);
    }
    match service.package.doudou_crates().find_map(Dependency::origin) {
        Some(Origin::Path(root)) => Ok(Some(format!("doudou={}", root.display()))),
        // Without the context, docker would pull an unrelated image of this name.
        _ => Err(failure!("the Dockerfile copies a checkout of doudou, but Cargo.toml uses none")
            .help(replacement(dockerfile))),
    }
}

/// Explains a failed build by an input that a Dockerfile without [`Inputs`] may lack.
fn unreachable_input(workspace: &Workspace, dockerfile: &Dockerfile) -> Option<String> {
    let cargo = CargoFiles::read(workspace).ok().filter(|_| !dockerfile.takes_inputs())?;
    let outside = outside::find(workspace, &cargo).ok()?;
    let source = vendor::sources(&cargo).first().map(|_| "a git or private dependency".to_owned());
    let input = source.or_else(|| Some(outside.folders().next()?.display().to_string()))?;
    Some(format!("if the builder can't read {input}, {}", replacement(dockerfile)))
}

fn replacement(dockerfile: &Dockerfile) -> String {
    let path = files::shown(&dockerfile.path);
    format!("delete {path} and .dockerignore, and run `doudou new .` in a service for current ones")
}
