//! Writes the generated files of one service.

use std::io;
use std::path::PathBuf;

use super::paths::Paths;
use crate::error::Error;
use crate::write::write_if_changed;

/// Writes files and records which of them changed.
pub(super) struct Writer<'a> {
    paths: &'a Paths,
    pub(super) files: Vec<(PathBuf, bool)>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(paths: &'a Paths) -> Self {
        Self { paths, files: Vec::new() }
    }

    pub(super) fn write(&mut self, extension: &str, text: &str) -> Result<(), Error> {
        let path = self.paths.output(extension);
        match write_if_changed(&path, text) {
            Ok(changed) => self.files.push((path, changed)),
            Err(source) => return Err(Error::Write { path, source }),
        }
        Ok(())
    }

    /// Removes a file of an earlier run unless this run wrote it.
    pub(super) fn remove_stale(&self, extension: &str) -> Result<(), Error> {
        let path = self.paths.output(extension);
        if self.files.iter().any(|(written, _)| *written == path) {
            return Ok(());
        }
        match std::fs::remove_file(&path) {
            Err(source) if source.kind() != io::ErrorKind::NotFound => {
                Err(Error::Write { path, source })
            }
            _ => Ok(()),
        }
    }
}
