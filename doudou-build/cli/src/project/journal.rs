//! Changes of files that are undone unless all of them succeed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::files::{self, TextFile};
use crate::outcome::Result;
use crate::output;
use crate::project::Package;
use crate::tools::formatted;

/// The changed files of a package. Dropping it restores them.
pub(crate) struct Journal<'a> {
    pub(crate) package: &'a Package,
    /// The original text of each file; `None` if it is new.
    originals: BTreeMap<PathBuf, Option<String>>,
}

impl<'a> Journal<'a> {
    pub(crate) fn new(package: &'a Package) -> Self {
        Self { package, originals: BTreeMap::new() }
    }

    /// Edits or creates a file. Formatted code stays formatted.
    pub(crate) fn edit(
        &mut self,
        path: &Path,
        change: impl FnOnce(&mut TextFile) -> Result<()>,
    ) -> Result<()> {
        if !path.exists() {
            self.originals.insert(path.to_owned(), None);
            files::write(path, "\n")?;
        }
        let mut file = TextFile::read(path)?;
        change(&mut file)?;
        if file.edited() == file.text {
            return Ok(());
        }
        let original = fs::read_to_string(path).unwrap_or_else(|_| file.text.clone());
        self.originals.entry(path.to_owned()).or_insert(Some(original));
        if files::has_extension(path, &["rs"]) {
            file = formatted(file, &self.package.edition);
        }
        file.save()
    }

    pub(crate) fn write(&mut self, path: &Path, text: &str) -> Result<()> {
        self.edit(path, |file| {
            file.set(text.trim_start_matches('\u{feff}'));
            Ok(())
        })
    }

    /// Inserts texts at byte offsets into files. A file may be listed several times.
    pub(crate) fn insert(&mut self, edits: Vec<(PathBuf, Vec<(usize, String)>)>) -> Result<()> {
        let mut by_file = BTreeMap::<PathBuf, Vec<(usize, String)>>::new();
        for (path, insertions) in edits {
            by_file.entry(path).or_default().extend(insertions);
        }
        for (path, insertions) in &by_file {
            self.edit(path, |file| {
                for (offset, text) in insertions {
                    file.insert(*offset, text);
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Keeps the changes, and lists them.
    pub(crate) fn commit(mut self) {
        for (path, original) in std::mem::take(&mut self.originals) {
            let verb = if original.is_some() { "Changed" } else { "Wrote" };
            output::line(format_args!("{verb} {}", files::shown(&path)));
        }
    }
}

impl Drop for Journal<'_> {
    fn drop(&mut self) {
        for (path, original) in &self.originals {
            let is_restored = match original {
                Some(text) => files::write(path, text).is_ok(),
                None => fs::remove_file(path).is_ok(),
            };
            if !is_restored {
                output::warning(format_args!("can't undo the change of {}", files::shown(path)));
            }
        }
    }
}
