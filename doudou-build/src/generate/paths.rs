//! The input and output locations of one service.

use std::path::{Path, PathBuf};

use super::settings::Settings;
use crate::cargo;
use crate::error::Error;
use crate::project::files;
use crate::source::same_file;

#[derive(Debug, Clone)]
pub(super) struct Paths {
    /// The directory that the build script's paths are relative to.
    pub(super) root: PathBuf,
    pub(super) source: PathBuf,
    pub(super) out_dir: PathBuf,
    /// The stem of the generated files, such as `api_users`.
    pub(super) name: String,
    /// The name without its directories, such as `users`.
    pub(super) alias: String,
}

impl Paths {
    pub(super) fn new(settings: &Settings, path: &Path) -> Result<Self, Error> {
        let root = directory(settings.root.as_deref(), "CARGO_MANIFEST_DIR")?;
        let out_dir = directory(settings.out_dir.as_deref(), "OUT_DIR")?;
        let source = files::find(&root, path)?;
        let parts = match (&settings.name, &settings.module) {
            (Some(name), _) => vec![name.clone()],
            // Existing build scripts with an explicit module rely on the name of the full path.
            (None, Some(_)) => files::below_src(&root, &source),
            (None, None) => files::module_parts(&root, &source),
        };
        let name = parts.join("_");
        let alias = parts.last().cloned().unwrap_or_default();
        let paths = Self { root, source, out_dir, name, alias };
        if same_file(&paths.source, &paths.output("rs")) {
            return Err(Error::option(format!(
                "the generated code would overwrite {}: choose another `.out_dir(…)` or `.name(…)`",
                paths.source_name()
            )));
        }
        Ok(paths)
    }

    /// Returns the name of the source for generated text.
    pub(super) fn source_name(&self) -> String {
        let relative = self.source.strip_prefix(&self.root).unwrap_or(&self.source);
        relative.to_string_lossy().replace('\\', "/")
    }

    /// Returns the name of the generated file with this extension.
    pub(super) fn file_name(&self, extension: &str) -> String {
        format!("{}.{extension}", self.name)
    }

    /// Returns the path of the generated file with this extension.
    pub(super) fn output(&self, extension: &str) -> PathBuf {
        self.out_dir.join(self.file_name(extension))
    }
}

/// Returns the absolute path of a configured directory, or else the value of cargo's `variable`.
fn directory(configured: Option<&Path>, variable: &'static str) -> Result<PathBuf, Error> {
    let Some(dir) = configured else { return cargo::directory(variable) };
    // Joining `.` makes an empty path mean the working directory.
    std::path::absolute(Path::new(".").join(dir))
        .map_err(|source| Error::Read { path: dir.to_owned(), source })
}
