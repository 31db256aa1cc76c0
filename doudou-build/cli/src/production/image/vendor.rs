//! Copies the crates of git repositories and private registries with `cargo vendor`. Cargo fetches
//! them on this machine, so the builder needs no credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use toml_edit::{Document, Item};

use super::cargo_files::{self, CargoFiles, entries};
use crate::outcome::{Context, Result};
use crate::project::Workspace;
use crate::template::quoted;
use crate::{files, output, tools};

const CRATES_IO: &str = "https://github.com/rust-lang/crates.io-index";
/// The folder of the crates, at the root of the image, and the name of its source.
const FOLDER: &str = "doudou-vendor";

/// Returns the URLs of the sources to copy: all but crates.io and those that the project replaces.
pub(super) fn sources(cargo: &CargoFiles) -> BTreeSet<&str> {
    let replaced = entries(cargo.config.get("source")).filter_map(|(_, source)| url_of(source));
    // A path dependency has an empty source.
    let skipped: Vec<&str> = replaced.chain(["", CRATES_IO]).collect();
    cargo.locked().map(|package| url(package.source)).filter(|url| !skipped.contains(url)).collect()
}

/// Returns the URL in a source id, in a form that can be compared.
fn url(source: &str) -> &str {
    let kinds = ["git+", "registry+", "sparse+"];
    let url = kinds.iter().find_map(|kind| source.strip_prefix(kind)).unwrap_or(source);
    url.split(['?', '#']).next().unwrap_or_default().trim_end_matches('/').trim_end_matches(".git")
}

/// Returns the URL of a `[source]` table.
fn url_of(source: &Item) -> Option<&str> {
    source.get("git").or(source.get("registry"))?.as_str().map(url)
}

/// Writes the crates below `destination`, and a configuration that makes cargo use them. Cargo reads
/// `/.cargo/config.toml` in addition to the project's file.
pub(super) fn copy(workspace: &Workspace, cargo: &CargoFiles, destination: &Path) -> Result<()> {
    let sources = sources(cargo);
    let mut config = String::new();
    let uses_private_registry = cargo
        .locked()
        .any(|package| !package.source.starts_with("git+") && !is_public(package.source));
    if uses_private_registry {
        for (name, index) in registries(workspace)? {
            config += &format!("[registries.{}]\nindex = {}\n", quoted(&name), quoted(&index));
        }
    }
    if !sources.is_empty() {
        output::line("Copying the crates of git repositories and private registries");
        let folder = destination.join(FOLDER);
        let mut vendor = Command::new("cargo");
        vendor.args(["vendor", "--locked", "--respect-source-config", "--versioned-dirs"]);
        let printed = tools::capture(vendor.arg(&folder).current_dir(&workspace.root))?;
        config += &source_replacements(printed, &sources)?;
        remove_other_crates(cargo, &sources, &folder)?;
    }
    if config.is_empty() {
        return Ok(());
    }
    files::write(&destination.join(".cargo/config.toml"), &config)
}

/// Returns the `[source]` tables that replace `sources` with the copied crates. `printed` is the
/// configuration that `cargo vendor` suggests.
fn source_replacements(printed: String, sources: &BTreeSet<&str>) -> Result<String> {
    let printed = Document::parse(printed).context("invalid output of `cargo vendor`")?;
    let mut config = String::new();
    for (name, source) in entries(printed.get("source")) {
        if url_of(source).is_some_and(|url| sources.contains(url)) {
            config += &format!("[source.{}]\n", quoted(name));
            for (key, value) in entries(Some(source)) {
                let value = if key == "replace-with" { Some(FOLDER) } else { value.as_str() };
                config += &format!("{key} = {}\n", quoted(value.unwrap_or_default()));
            }
        }
    }
    config += &format!("[source.{FOLDER}]\ndirectory = \"{FOLDER}\"\n");
    Ok(config)
}

/// Removes the copies of the crates that don't come from `sources`. The builder downloads those,
/// and only the ones for its own platform.
fn remove_other_crates(cargo: &CargoFiles, sources: &BTreeSet<&str>, folder: &Path) -> Result<()> {
    for package in cargo.locked().filter(|package| !package.source.is_empty()) {
        let copy = folder.join(format!("{}-{}", package.name, package.version));
        if !sources.contains(url(package.source)) && copy.exists() {
            fs::remove_dir_all(&copy).context(format_args!("can't remove {}", copy.display()))?;
        }
    }
    Ok(())
}

/// Whether a source id is that of crates.io or of a path.
fn is_public(source: &str) -> bool {
    ["", CRATES_IO].contains(&url(source))
}

/// Returns the index of each registry that this machine defines outside the project, without its
/// token. Manifests name a registry, and cargo can't read them without the definition.
fn registries(workspace: &Workspace) -> Result<BTreeMap<String, String>> {
    let mut registries = BTreeMap::new();
    for (variable, index) in env::vars_os() {
        let variable = variable.to_string_lossy();
        if let Some(rest) = variable.strip_prefix("CARGO_REGISTRIES_")
            && let Some(name) = rest.strip_suffix("_INDEX")
        {
            let name = name.to_lowercase();
            let index = index.to_string_lossy().into_owned();
            // In the name of a variable, `_` may stand for a `-` in the name of the registry.
            registries.insert(name.replace('_', "-"), index.clone());
            registries.insert(name, index);
        }
    }
    for folder in cargo_files::outer_folders(workspace) {
        let config = cargo_files::read(&cargo_files::config_path(&folder))?;
        for (name, registry) in entries(config.get("registries")) {
            if let Some(index) = registry.get("index").and_then(Item::as_str) {
                registries.entry(name.to_owned()).or_insert_with(|| index.to_owned());
            }
        }
    }
    Ok(registries)
}
