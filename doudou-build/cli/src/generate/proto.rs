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
        let left_behind = package.folder().join(&file.name);
        if package.separate_declarations().is_some() && !file.path.exists() && left_behind.exists()
        {
            return Err(failure!("{shown} is missing, and a new file may have other numbers")
                .help(format!("move {} there", files::shown(&left_behind))));
        }
        if !file.path.exists() && committed(package.folder(), &file.path).is_some() {
            let word = tools::shell_word(&shown);
            return Err(failure!("{shown} is missing, and a new file may have other numbers").help(
                format!("restore it: `git checkout HEAD -- {word}`. If it has no callers, create it empty"),
            ));
        }
        if file.read()?.trim().is_empty()
            && committed(package.folder(), &file.path).is_some_and(|text| !text.trim().is_empty())
        {
            output::diagnostic(format!(
                "warning: {shown} is empty, so its fields get new numbers\n\
                 help: if it has callers, restore it: `git checkout HEAD -- {}`",
                tools::shell_word(&shown)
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

/// Returns the text of a file in the last commit.
fn committed(folder: &Path, path: &Path) -> Option<String> {
    let object = format!("HEAD:./{}", files::relative(path, folder));
    tools::capture(Command::new("git").args(["cat-file", "-p", &object]).current_dir(folder)).ok()
}
