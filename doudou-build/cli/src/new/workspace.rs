//! `doudou new --workspace`: creates a workspace without members, or completes an existing one.

use std::path::Path;

use super::contents::{self, TestDatabase};
use super::{init_repository, is_repository_root, print_next, write};
use crate::arguments::New;
use crate::files::{self, TextFile};
use crate::outcome::{Outcome, Result, failure};
use crate::output;
use crate::project::{CrateSource, membership};

/// Whether a folder has the manifest of a workspace that isn't a package itself.
pub(super) fn is_root(folder: &Path) -> Result<bool> {
    let path = folder.join("Cargo.toml");
    if !path.exists() {
        return Ok(false);
    }
    let manifest = TextFile::read(&path)?.parse_toml()?;
    Ok(manifest.contains_key("workspace") && !manifest.contains_key("package"))
}

pub(super) fn create(folder: &Path, arguments: &New) -> Result<Outcome> {
    let shown = files::shown(folder);
    let exists = folder.join("Cargo.toml").exists();
    if arguments.database.is_some() || arguments.from.is_some() {
        return Err(failure!("this folder is a workspace").help("add a member: doudou new NAME"));
    }
    if exists && !is_root(folder)? {
        return Err(failure!("{} is a package", files::shown(&folder.join("Cargo.toml")))
            .help("create the workspace beside it, move the package there, and run `doudou new .` in the package"));
    }
    if let Some(outer) = membership::find(folder)?
        && !exists
    {
        return Err(failure!("{shown} is inside the workspace {}", outer.root.display())
            .help("workspaces can't be nested: add a service with `doudou new NAME`"));
    }

    let source = CrateSource::choose(arguments.doudou.as_deref(), None)?.for_folder(folder);
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let mut files = contents::workspace(&name, &source);
    if is_repository_root(folder) {
        files.extend(contents::workflow(TestDatabase::None));
    }
    let count = output::count(write(folder, &files)?, "file");
    init_repository(folder);
    if exists {
        output::line(format_args!("Added {count} to the workspace {name}"));
    } else {
        source.warn();
        output::line(format_args!("Created the workspace {name} ({count})"));
        print_next(folder, "doudou new NAME")?;
    }
    Ok(Outcome::Done)
}
