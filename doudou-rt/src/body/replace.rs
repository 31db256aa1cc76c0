//! Writes a file under a temporary name, so that readers never see a part of it.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::SystemTime;

use tempfile::{NamedTempFile, TempPath};

/// Creates a temporary file with the permissions and attributes of ordinary files.
pub(super) fn new_file(folder: &Path) -> io::Result<NamedTempFile> {
    tempfile::Builder::new().make_in(folder, |path| File::create_new(path))
}

/// Creates or replaces the file at `path` with the output of `write`.
///
/// A target that a rename can't replace is written in place: a device or a pipe, a mount point, a
/// file of another user, or a file in a read-only folder.
pub(super) fn replace(path: &Path, write: impl Fn(&File) -> io::Result<()>) -> io::Result<()> {
    let path = fs::canonicalize(path).or_else(|_| std::path::absolute(path))?;
    let result = match write_beside(&path, &write) {
        // Windows refuses a rename while a program has the target open and doesn't share it. Writing
        // in place would destroy what that program reads.
        Ok(temporary) if cfg!(windows) => return rename(temporary, &path),
        Ok(temporary) => rename(temporary, &path),
        Err(error) => Err(error),
    };
    match result {
        Err(error) if prevents_rename(&error) => write(&File::create(&path)?),
        result => result,
    }
}

/// Whether an error means that a rename can't replace the target, so that it is written in place.
fn prevents_rename(error: &io::Error) -> bool {
    use ErrorKind::{
        InvalidInput, PermissionDenied, ReadOnlyFilesystem, ResourceBusy, Unsupported,
    };

    matches!(
        error.kind(),
        InvalidInput | PermissionDenied | ReadOnlyFilesystem | ResourceBusy | Unsupported
    )
}

/// Writes the new content to a temporary file in the folder of `path`, with the old file's owner
/// and permissions. Fails with `Unsupported` if the old file is read-only or isn't a regular file.
fn write_beside(path: &Path, write: impl Fn(&File) -> io::Result<()>) -> io::Result<TempPath> {
    let old = fs::symlink_metadata(path).ok();
    if old.as_ref().is_some_and(|old| !old.is_file() || old.permissions().readonly()) {
        return Err(ErrorKind::Unsupported.into());
    }
    let temporary = new_file(path.parent().unwrap_or(path))?;
    let file = temporary.as_file();
    if let Some(old) = old {
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt, fchown};
            fchown(file, Some(old.uid()), Some(old.gid()))?;
        }
        file.set_permissions(old.permissions())?;
    }
    write(file)?;
    // The file system's own clock is coarse, so two versions could get the same entity tag. Some
    // network file systems don't let a program set the time.
    let _ = file.set_modified(SystemTime::now());
    file.sync_all()?;
    Ok(temporary.into_temp_path())
}

/// Unlike tempfile's `persist`, `fs::rename` also replaces an open file on Windows.
fn rename(mut temporary: TempPath, path: &Path) -> io::Result<()> {
    fs::rename(&temporary, path)?;
    temporary.disable_cleanup(true);
    Ok(())
}
