//! Finds the `.env` files whose secrets the next commit would contain.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use doudou_text::dotenv::{Entry, Files};
use doudou_text::secret::{is_confidential, is_secret_name};

use crate::project::{Package, Workspace};
use crate::{files, output, tools};

/// The endings of files that are meant to be committed, with placeholders.
const TEMPLATES: [&str; 5] = [".defaults", ".dist", ".example", ".sample", ".template"];

/// The length in bytes below which the value of a name such as `SORT_KEY` is no cryptographic key.
const SHORTEST_KEY: usize = 16;

const PUBLIC_PEM: [&str; 2] = ["-----BEGIN PUBLIC KEY", "-----BEGIN CERTIFICATE"];

/// Returns a warning for each file of the workspace that has a secret, and that git doesn't ignore.
pub(super) fn exposed(workspace: &Workspace) -> Vec<String> {
    let mut folders: BTreeSet<&Path> = workspace.packages.iter().map(Package::folder).collect();
    folders.insert(&workspace.root);
    folders.into_iter().flat_map(env_files).filter_map(|file| warning(&file)).collect()
}

/// Lists the `.env` files of a folder, including copies such as `.env.bak`.
fn env_files(folder: &Path) -> BTreeSet<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let is_env = |name: &str| name == ".env" || name.starts_with(".env.");
    let is_template = |name: &str| TEMPLATES.iter().any(|ending| name.ends_with(ending));
    names.filter(|name| is_env(name) && !is_template(name)).map(|name| folder.join(name)).collect()
}

fn warning(file: &Path) -> Option<String> {
    // Expand no variables of the environment, because their values aren't in the file.
    let entries = Files::of_file(file, &|_| None).entries;
    let secrets = entries.iter().filter(|(name, entry)| is_secret(name, entry));
    let names = output::list(secrets.map(|(name, _)| name));
    // The exit code is 128 outside of a repository, and 1 also for a tracked file.
    if names.is_empty() || git_status(&["check-ignore"], file) != Some(1) {
        return None;
    }

    let shown = files::shown(file);
    let advice = if !shown.ends_with(".local") {
        format!("move it to {shown}.local, and make sure that git ignores that file")
    } else if git_status(&["ls-files", "--error-unmatch"], file) == Some(0) {
        format!(
            "list the file in .gitignore, and run: git rm --cached {}",
            tools::shell_word(&shown)
        )
    } else {
        "list the file in .gitignore, and save that as UTF-8".to_owned()
    };
    Some(format!("git doesn't ignore {shown}, which has a secret in {names}; {advice}"))
}

fn is_secret(name: &str, entry: &Entry) -> bool {
    let value = &entry.value;
    let has_empty_password = value.contains(":@");
    // Such a value has no secret, or takes it from another variable or another file.
    let is_elsewhere = value.is_empty()
        || entry.is_truncated
        || has_empty_password
        || entry.file.with_file_name(value).is_file();
    let is_public =
        PUBLIC_PEM.iter().any(|start| value.starts_with(start)) && !value.contains("PRIVATE KEY");
    if is_elsewhere || is_public {
        return false;
    }

    // A deployment hides these variables because of their names alone. Here, only a value that
    // looks like a secret causes a warning.
    let is_short_key =
        name.ends_with("_KEY") && !is_secret_name(name) && value.len() < SHORTEST_KEY;
    if name.ends_with("DATABASE_URL") || is_short_key {
        return is_confidential("", value);
    }
    is_confidential(name, value)
}

/// Returns the exit code of a git command about a file, or `None` without git.
fn git_status(arguments: &[&str], file: &Path) -> Option<i32> {
    let mut git = Command::new("git");
    git.args(arguments).arg(file.file_name()?).current_dir(file.parent()?);
    git.output().ok()?.status.code()
}
