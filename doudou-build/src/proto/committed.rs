//! Asks git for the `.proto` file of the last commit.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the committed text of the file at `path` in the package at `root`. It is empty if the
/// commit has the package but not the file. Returns `None` without git or such a commit.
pub(super) fn text(root: &Path, path: &Path) -> Option<String> {
    let path = path.to_str()?.replace('\\', "/");
    if is_committed(root, &path)? {
        let text = git(root, &["cat-file", "-p", &format!("HEAD:./{path}")])?;
        return Some(text.replace("\r\n", "\n"));
    }
    if is_committed(root, "Cargo.toml")? { Some(String::new()) } else { None }
}

/// Whether the last commit has a file. Returns `None` if git fails.
fn is_committed(root: &Path, path: &str) -> Option<bool> {
    let entry = git(root, &["ls-tree", "HEAD", "--", path])?;
    Some(!entry.is_empty())
}

/// Returns git's files that change with a commit or a checkout.
pub(crate) fn markers(root: &Path) -> Vec<PathBuf> {
    let arguments =
        ["rev-parse", "--git-path", "HEAD", "--git-path", "logs/HEAD", "--git-path", "refs/heads"];
    let paths = git(root, &arguments).unwrap_or_default();
    paths.lines().map(|path| root.join(path)).filter(|path| path.exists()).collect()
}

fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("-C").arg(root).args(arguments).output().ok()?;
    if !output.status.success() {
        return None;
    }
    String::from_utf8(output.stdout).ok()
}
