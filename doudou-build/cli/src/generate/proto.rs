//! Creates and updates the `.proto` files that build.rs names.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::outcome::{Result, failure};
use crate::project::{Declared, Package, ProtoFile};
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
        check_field_numbers(package, file)?;

        let (proto, warnings) = file.generate(service)?;
        warnings.iter().for_each(|warning| output::diagnostic(service.diagnostics.render(warning)));
        if proto.text != file.read()? {
            outdated.push((file.path.clone(), proto.text));
        }
    }
    Ok(outdated)
}

/// Guards the field numbers that only the file records. Fails if the file is missing but exists
/// elsewhere or in the last commit, and warns if it was emptied since that commit.
fn check_field_numbers(package: &Package, file: &ProtoFile) -> Result<()> {
    let shown = files::shown(&file.path);
    let word = tools::shell_word(&shown);
    if !file.path.exists() {
        let missing = failure!("{shown} is missing, and a new file may have other numbers");
        let left_behind = package.folder().join(&file.name);
        if package.separate_declarations().is_some() && left_behind.exists() {
            return Err(missing.help(format!("move {} there", files::shown(&left_behind))));
        }
        if committed(package.folder(), &file.path).is_some() {
            return Err(missing.help(format!(
                "restore it: `git checkout HEAD -- {word}`. If it has no callers, create it empty"
            )));
        }
    }

    let was_emptied = file.read()?.trim().is_empty()
        && committed(package.folder(), &file.path).is_some_and(|text| !text.trim().is_empty());
    if was_emptied {
        output::diagnostic(format!(
            "warning: {shown} is empty, so its fields get new numbers\n\
             help: if it has callers, restore it: `git checkout HEAD -- {word}`"
        ));
    }
    Ok(())
}

/// Returns the text of a file in the last commit.
fn committed(folder: &Path, path: &Path) -> Option<String> {
    let object = format!("HEAD:./{}", files::relative(path, folder));
    tools::capture(Command::new("git").args(["cat-file", "-p", &object]).current_dir(folder)).ok()
}
