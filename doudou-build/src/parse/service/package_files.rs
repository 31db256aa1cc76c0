//! The Rust files of a package as text, for the checks that search them without parsing.

use std::path::{Path, PathBuf};

/// The Rust files of a package with their texts, sorted by path.
pub(super) struct Files(Vec<(PathBuf, String)>);

impl Files {
    /// Reads the `.rs` files below a folder. Files and folders that can't be read are skipped.
    pub(super) fn read(folder: &Path) -> Self {
        let mut files = Vec::new();
        let mut pending = vec![folder.to_owned()];
        while let Some(folder) = pending.pop() {
            let Ok(entries) = std::fs::read_dir(folder) else { continue };
            for entry in entries.flatten() {
                let path = entry.path();
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    if !is_outside_package(&path) {
                        pending.push(path);
                    }
                } else if path.extension().is_some_and(|extension| extension == "rs")
                    && let Ok(text) = std::fs::read_to_string(&path)
                {
                    files.push((path, text));
                }
            }
        }

        files.sort();
        Self(files)
    }

    /// Lists the path and the text of each file.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Path, &str)> {
        self.0.iter().map(|(path, text)| (path.as_path(), text.as_str()))
    }

    /// Lists the types that follow `start` and then `before` on a line, without their paths, each
    /// with its file.
    pub(super) fn names_after(&self, start: &str, before: &str) -> Vec<(&str, &Path)> {
        let mut found = Vec::new();
        for (path, text) in self.iter().filter(|(_, text)| text.contains(start)) {
            for line in code_lines(text) {
                if let Some(name) = name_after(line, start, before) {
                    found.push((name, path));
                }
            }
        }
        found
    }
}

/// Whether a subfolder is another package, a build cache or git's data.
fn is_outside_package(folder: &Path) -> bool {
    let markers = ["Cargo.toml", "CACHEDIR.TAG", "package.json", "HEAD"];
    markers.iter().any(|marker| folder.join(marker).exists())
}

/// Lists the lines of a file that aren't line comments.
pub(super) fn code_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim_start().starts_with("//"))
}

/// Returns the last segment of the path that follows `start` and then `before` in a line.
fn name_after<'a>(line: &'a str, start: &str, before: &str) -> Option<&'a str> {
    let (_, after_start) = line.split_once(start)?;
    let (_, rest) = after_start.split_once(before)?;
    let ends_path = |letter: char| !letter.is_alphanumeric() && !"_:".contains(letter);
    let path = rest.split(ends_path).next()?;
    path.rsplit(':').find(|segment| !segment.is_empty())
}
