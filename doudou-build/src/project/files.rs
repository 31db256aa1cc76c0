//! Finds the source file and derives names from its path.

use std::path::{Component, Path, PathBuf};

use crate::error::Error;
use crate::model::closest;
use crate::source::same_file;

/// Finds the file that the build script names: in the package's `src`, or in the package.
pub(crate) fn find(root: &Path, path: &Path) -> Result<PathBuf, Error> {
    let candidates = Box::new([root.join("src").join(path), root.join(path)]);
    let [in_src, in_package] = &*candidates;
    if in_src.is_file() {
        if in_package.is_file() && !same_file(in_src, in_package) {
            return Err(Error::Ambiguous { candidates });
        }
        return Ok(in_src.clone());
    }
    if in_package.is_file() {
        return Ok(in_package.clone());
    }

    match similar(&root.join("src"), path).or_else(|| similar(root, path)) {
        Some(meant) => Err(Error::Misnamed { path: path.to_owned(), meant }),
        None => Err(Error::NotFound { path: path.to_owned(), candidates }),
    }
}

/// Finds an existing file in `base` that a wrong path probably means.
fn similar(base: &Path, path: &Path) -> Option<PathBuf> {
    let stem =
        if path.ends_with("mod.rs") { path.parent()?.into() } else { path.with_extension("") };
    // The path may lack its extension, or name the other of a module's two possible files.
    let module_files = [stem.with_extension("rs"), stem.join("mod.rs")];
    if let Some(file) = module_files.into_iter().find(|file| base.join(file).is_file()) {
        return Some(file);
    }

    // Otherwise it may misspell the name of a file in its directory.
    let entries = std::fs::read_dir(base.join(stem.parent()?)).ok()?.flatten();
    let mut names: Vec<_> =
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    let existing_stems = names.iter().filter_map(|name| name.strip_suffix(".rs"));
    let meant = closest(stem.file_name()?.to_str()?, existing_stems)?;
    Some(stem.with_file_name(meant).with_extension("rs"))
}

/// Returns the parts of a file's path below `src`, without the extension and a final `mod`:
/// `["api", "users"]` for `src/api/users.rs`.
pub(crate) fn below_src(root: &Path, file: &Path) -> Vec<String> {
    let below = file.strip_prefix(root.join("src")).or_else(|_| file.strip_prefix(root));
    let below = below.unwrap_or_else(|_| Path::new(file.file_name().unwrap_or_default()));
    let mut parts: Vec<String> =
        below.with_extension("").iter().map(|part| part.to_string_lossy().into_owned()).collect();
    if parts.len() > 1 && parts.last().is_some_and(|last| last == "mod") {
        parts.pop();
    }
    parts
}

/// Derives module path segments from a file's path below `src`. For a file outside the package,
/// uses the file's own `src` directory, or only the last segment if there is none.
pub(crate) fn module_parts(root: &Path, file: &Path) -> Vec<String> {
    let climbs = |path: &Path| path.components().any(|part| part == Component::ParentDir);
    let mut parts = below_src(root, file);
    if file.strip_prefix(root).is_ok_and(climbs) {
        let last = parts.len() - 1;
        // A `src` counts only if no `..` follows it.
        let first_kept = match parts.iter().rposition(|part| part == "src" || part == "..") {
            Some(at) if parts[at] == "src" => last.min(at + 1),
            _ => last,
        };
        parts.drain(..first_kept);
    }
    parts
}

/// Guesses the directory of the crate root: `src`, or as far above the file as its module is deep.
pub(super) fn crate_dir(root: &Path, file: &Path, depth: usize) -> PathBuf {
    let src = root.join("src");
    if file.strip_prefix(&src).is_ok_and(|below| !below.starts_with("..")) {
        return src;
    }
    let stem = if file.ends_with("mod.rs") { file.parent() } else { Some(file) };
    match stem.and_then(|stem| stem.ancestors().nth(depth)) {
        Some(dir) => dir.to_owned(),
        None => src,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_follows_from_the_path() {
        for (file, name) in [
            ("/p/src/svc.rs", "svc"),
            ("/p/src/api/users.rs", "api_users"),
            ("/p/src/api/mod.rs", "api"),
            ("/p/src/lib.rs", "lib"),
            ("/p/svc.rs", "svc"),
            ("/p/../q/src/api/users.rs", "api_users"),
            ("/p/src/../../q/svc/mod.rs", "svc"),
            ("/q/svc.rs", "svc"),
        ] {
            assert_eq!(module_parts(Path::new("/p"), Path::new(file)).join("_"), name);
        }
    }
}
