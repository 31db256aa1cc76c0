//! Checks of the repository itself: its documentation and its module structure.

mod anchors;
mod assistants;
mod budgets;
mod builds;
mod cluster;
mod databases;
mod dependencies;
mod docs;
mod generated;
mod links;
mod modules;
mod profiles;
mod source;
mod suite;

use std::path::{Path, PathBuf};

fn root() -> &'static Path {
    doudou_test_support::repository()
}

/// Reads a file, given relative to the repository root.
fn read(file: impl AsRef<Path>) -> String {
    std::fs::read_to_string(root().join(file)).unwrap()
}

/// Lists the files with an extension below `folder`, skipping build output and templates.
fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir()
            && ![".git", "target", "templates"].iter().any(|folder| path.ends_with(folder))
        {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|actual| actual == extension) {
            found.push(path);
        }
    }
    found
}
