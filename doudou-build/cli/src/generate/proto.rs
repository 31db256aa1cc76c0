//! Creates and updates the `.proto` files that build.rs names.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::outcome::{Result, failure};
use crate::project::{Declared, Package};
use crate::{files, output, tools};

/// Returns the paths and contents of the files that are missing or out of date.
pub(super) fn files(package: &Package, services: &[Declared]) -> Result<Vec<(PathBuf, String)>> {
    let mut paths = Vec::new();
    let mut outdated = Vec::new();
    for service in services {
        let Some(file) = &service.proto else { continue };
        let shown = files::shown(&file.path);
        if paths.contains(&&file.path) {
            return Err(
                failure!("two services write {shown}").help("give each its own `.proto(…)`")
            );
        }
        paths.push(&file.path);
        if !file.path.exists() && is_committed(package.folder(), &file.path) {
            let word = tools::shell_word(&shown);
            return Err(failure!("{shown} is missing, and a new file may have other numbers").help(
                format!("restore it: `git checkout HEAD -- {word}`. If it has no callers, create it empty"),
            ));
        }
        let (proto, warnings) = file.generate(service)?;
        warnings.iter().for_each(|warning| output::diagnostic(service.diagnostics.render(warning)));
        if proto.text != file.read()? {
            outdated.push((file.path.clone(), proto.text));
        }
    }
    Ok(outdated)
}

fn is_committed(folder: &Path, path: &Path) -> bool {
    let object = format!("HEAD:./{}", files::relative(path, folder));
    tools::capture(Command::new("git").args(["cat-file", "-e", &object]).current_dir(folder))
        .is_ok()
}
