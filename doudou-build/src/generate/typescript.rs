//! Writes the TypeScript client among the user's own files.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{Run, has_errors};
use crate::emit::typescript::{self, MARKER};
use crate::error::Error;
use crate::model::Service;
use crate::parse::modules::Modules;
use crate::write::write_if_changed;

impl Run<'_> {
    /// Writes the client if one is configured. Returns its path and whether it changed.
    pub(super) fn write_typescript(
        &self,
        service: Option<&Service>,
        modules: &mut Modules,
    ) -> Result<Option<(PathBuf, bool)>, Error> {
        let (Some(configured), Some(service)) = (&self.settings.typescript, service) else {
            return Ok(None);
        };
        if has_errors(modules) || self.is_published() {
            return Ok(None);
        }

        let path = self.paths.root.join(configured);
        super::shared::claim_file(&path, &self.paths.source, "typescript")?;
        let text = typescript::emit(service);
        // Git may have converted the line breaks.
        let changed = previous(&path)?.replace("\r\n", "\n") != text;
        if changed {
            let write_error = |source| Error::Write { path: path.clone(), source };
            if let Some(folder) = path.parent() {
                fs::create_dir_all(folder).map_err(write_error)?;
            }
            write_if_changed(&path, &text).map_err(write_error)?;
            crate::cargo::backdate(&path);
        }
        // The next build restores a deleted or edited file.
        modules.sources.watch(&path);
        Ok(Some((path, changed)))
    }
}

/// Returns the client that is at `path`, or an empty text. Fails if the path can't take a client.
pub(crate) fn previous(path: &Path) -> Result<String, Error> {
    let name = path.to_string_lossy();
    let shown = path.display();
    let stem = [".ts", ".mts", ".cts"].iter().find_map(|extension| name.strip_suffix(extension));
    // A declaration file, such as `api.d.ts`, can't hold code.
    if stem.is_none_or(|stem| stem.ends_with(".d")) {
        return Err(Error::option(format!(
            "{shown} is not a TypeScript module: name a file such as web/src/api.ts"
        )));
    }
    match fs::read_to_string(path) {
        Ok(text) if text.trim().is_empty() || text.contains(MARKER) => Ok(text),
        Ok(_) => Err(Error::option(format!(
            "{shown} exists and was not generated: remove it, or choose another path for the \
             TypeScript client"
        ))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        Err(source) => Err(Error::Read { path: path.to_owned(), source }),
    }
}
