//! Finds the source file and derives names from its path.

use std::path::{Component, Path, PathBuf};

use crate::error::Error;
use crate::model::closest;
use crate::source::same_file;

/// Finds the file that the build script names: in the package's `src`, or in the package.
pub(crate) fn find(root: &Path, path: &Path) -> Result<PathBuf, Error> {
    let candidates = Box::new([root.join("src").join(path), root.join(path)]);
    match candidates.each_ref().map(|candidate| candidate.is_file()) {
        [true, true] if !same_file(&candidates[0], &candidates[1]) => {
            Err(Error::Ambiguous { candidates })
        }
        [true, _] => Ok(candidates[0].clone()),
        [_, true] => Ok(candidates[1].clone()),
        _ => Err(
            match [root.join("src"), root.into()]
                .iter()
                .find_map(|directory| similar(directory, path))
            {
                Some(meant) => Error::Misnamed { path: path.to_owned(), meant },
                None => Error::NotFound { path: path.to_owned(), candidates },
            },
        ),
    }
}

/// Finds an existing file in `base` that a wrong path probably means.
fn similar(base: &Path, path: &Path) -> Option<PathBuf> {
    let stem =
        if path.ends_with("mod.rs") { path.parent()?.into() } else { path.with_extension("") };
    let spellings = [stem.with_extension("rs"), stem.join("mod.rs")];
    spellings.into_iter().find(|file| base.join(file).is_file()).or_else(|| {
        let entries = std::fs::read_dir(base.join(stem.parent()?)).ok()?.flatten();
        let mut names: Vec<_> =
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort();
        let stems = names.iter().filter_map(|name| name.strip_suffix(".rs"));
        Some(stem.with_file_name(closest(stem.file_name()?.to_str()?, stems)?).with_extension("rs"))
    })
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
        let src = parts.iter().rposition(|part| part == "src" || part == "..");
        let src = src.filter(|at| parts[*at] == "src");
        parts.drain(..src.map_or(parts.len(), |at| at + 1).min(parts.len() - 1));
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
    stem.and_then(|stem| stem.ancestors().nth(depth)).map_or(src, Path::to_owned)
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
