//! The edition of a package, which selects the safe defaults that released programs can't be given.

use std::path::Path;

use super::manifest::settings;
use super::package_settings;
use crate::diagnostics::Diagnostic;
use crate::model::{EDITION, closest};
use crate::source::Sources;

const KEY: &str = "edition";

/// Whether the package in `dir` has `edition = "2027"` under `[package.metadata.doudou]`.
#[must_use]
pub fn has_edition(dir: &Path) -> bool {
    package_settings(dir).iter().any(|(key, value)| key == KEY && value == EDITION)
}

/// Whether a key of `[package.metadata.doudou]` is the edition's, or an attempt at it.
#[must_use]
pub fn is_edition_key(key: &str) -> bool {
    key.starts_with("edition.") || closest(&key.to_lowercase(), [KEY]).is_some()
}

/// Reports an unknown edition, and a misspelt key for it, of the package in `dir`.
pub fn check_edition(dir: &Path, sources: &mut Sources) -> Option<Diagnostic> {
    let entries = package_settings(dir);
    if !entries.iter().any(|(key, _)| is_edition_key(key)) {
        return check_workspace(dir, sources);
    }

    let is_correct = |key: &str, value: &str| key == KEY && value == EDITION;
    let (key, value) =
        entries.into_iter().find(|(key, value)| is_edition_key(key) && !is_correct(key, value))?;
    let span = sources.setting(dir, key.split('.').next()?)?;
    let diagnostic = match key.strip_prefix(KEY) {
        Some("") => Diagnostic::error(format!("unknown edition `{value}` of doudou"), span, ""),
        Some(".workspace") => Diagnostic::error("doudou's edition can't be inherited", span, ""),
        _ => {
            Diagnostic::warning(format!("unknown setting `{key}`; did you mean `{KEY}`?"), span, "")
        }
    };
    let help = format!("write `{KEY} = \"{EDITION}\"`, the only edition of this version");
    Some(diagnostic.with_help(help))
}

/// Reports an edition that only the workspace has, where it has no effect.
fn check_workspace(dir: &Path, sources: &mut Sources) -> Option<Diagnostic> {
    let has_key =
        |dir: &&Path| settings(dir, "workspace.metadata.doudou.").iter().any(|(key, _)| key == KEY);
    let span = sources.setting(dir.ancestors().find(has_key)?, KEY)?;
    let warning = Diagnostic::warning("a workspace can't supply doudou's edition", span, "");
    Some(warning.with_help("write it under `[package.metadata.doudou]` in each package"))
}

impl Sources {
    /// Returns the span of a key of `[package.metadata.doudou]` in the manifest in `dir`.
    #[doc(hidden)]
    pub fn setting(&mut self, dir: &Path, key: &str) -> Option<crate::Span> {
        let file = self.read(&dir.join("Cargo.toml")).ok()?;
        let text = self.text(file);
        // The search starts at the table, so that `edition` doesn't find Rust's edition above it.
        let table = text.find("metadata").unwrap_or(0);
        let range = match text[table..].find(key) {
            Some(offset) => table + offset..table + offset + key.len(),
            None => 0..0,
        };
        Some(self.begin(file).part(range))
    }
}
