//! State that the `compile` calls of one build script share. The calls are independent statements
//! in the user's `main`, so the state is static.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::paths::Paths;
use crate::error::Error;
use crate::handover::{self, Entry, Index};
use crate::model::ErrorDef;
use crate::parse::modules::Modules;
use crate::source::same_file;
use crate::write::write_if_changed;

/// The services that this process has generated.
static INDEX: Mutex<Vec<Entry>> = Mutex::new(Vec::new());

/// For each error enum (its file and byte offset), the services that implement `ProblemType`.
static IMPLEMENTERS: Mutex<BTreeMap<(PathBuf, usize), Vec<Paths>>> = Mutex::new(BTreeMap::new());

/// Adds a service to the index in `OUT_DIR`. Returns whether this process writes its output for
/// the first time.
pub(super) fn register(out_dir: &Path, entry: Entry, marked: bool) -> Result<bool, Error> {
    let mut entries = INDEX.lock().unwrap_or_else(PoisonError::into_inner);
    let earlier = entries.iter().position(|other| other.output == entry.output);
    let replaced = earlier.map(|index| entries.remove(index));
    if let Some(other) = replaced
        && !same_file(&other.source, &entry.source)
        && out_dir.join(&entry.output).exists()
    {
        return Err(Error::option(format!(
            "{} and {} both generate {}.rs: add `.name(\"…\")` for one of them",
            other.source.display(),
            entry.source.display(),
            entry.name,
        )));
    }

    let mut history = Index::read(out_dir).history;
    history.insert(entry.name.clone());
    entries.push(entry);
    let path = out_dir.join(handover::FILE);
    write_if_changed(&path, Index { entries: entries.clone(), history, marked }.to_json())
        .map_err(|source| Error::Write { path, source })?;
    Ok(earlier.is_none())
}

/// Decides whether a service implements `ProblemType` for an error enum, and records it if so.
///
/// A crate can have only one `impl`. The first service that uses the enum gets it, unless that
/// service is not included in this crate: it may be behind a feature, or belong to another binary.
pub(super) fn claim(error: &ErrorDef, paths: &Paths, modules: &mut Modules) -> bool {
    let Some(file) = modules.sources.path(error.span.file) else { return true };
    let key = (file.canonicalize().unwrap_or_else(|_| file.to_owned()), error.span.start);
    let mut implementers = IMPLEMENTERS.lock().unwrap_or_else(PoisonError::into_inner);
    let others = implementers.entry(key).or_default();
    // Forget an earlier claim of the same service.
    others.retain(|other| other.source != paths.source || other.name != paths.name);

    let mut is_included =
        |paths: &Paths| modules.includes(&[&paths.name, &paths.alias], &paths.output("rs"));
    // If not even this service's inclusion is found, a macro probably hides all of them.
    let claimed = others.is_empty() || (!others.iter().any(&mut is_included) && is_included(paths));
    if claimed {
        others.push(paths.clone());
    }
    claimed
}

/// Fails if another service of this build script has written the file of an `option` to `path`.
pub(super) fn claim_file(path: &Path, source: &Path, option: &str) -> Result<(), Error> {
    static OWNERS: Mutex<BTreeMap<PathBuf, PathBuf>> = Mutex::new(BTreeMap::new());
    let mut owners = OWNERS.lock().unwrap_or_else(PoisonError::into_inner);
    if owners.entry(path.to_owned()).or_insert_with(|| source.to_owned()) == source {
        return Ok(());
    }
    Err(Error::option(format!(
        "two services write {}: give each its own `.{option}(…)`",
        path.display()
    )))
}
