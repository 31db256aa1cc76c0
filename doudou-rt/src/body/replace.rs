//! Writes a file under a temporary name, so that readers never see a part of it.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::SystemTime;

use tempfile::NamedTempFile;

/// Creates a temporary file with the default permissions of ordinary files.
pub(super) fn new_file(folder: &Path) -> io::Result<NamedTempFile> {
    let builder = &mut tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    builder.tempfile_in(folder)
}

/// Creates or replaces the file at `path` with the output of `write`.
///
/// A target that a rename can't replace is written in place: a device or a pipe, a mount point, a
/// file of another user, or a file in a read-only folder.
pub(super) fn replace(path: &Path, write: impl Fn(&File) -> io::Result<()>) -> io::Result<()> {
    use ErrorKind::{
        InvalidInput, PermissionDenied, ReadOnlyFilesystem, ResourceBusy, Unsupported,
    };

    let path = fs::canonicalize(path).or_else(|_| std::path::absolute(path))?;
    match by_rename(&path, &write) {
        Err(error)
            if matches!(
                error.kind(),
                InvalidInput | PermissionDenied | ReadOnlyFilesystem | ResourceBusy | Unsupported
            ) =>
        {
            write(&File::create(&path)?)
        }
        result => result,
    }
}

fn by_rename(path: &Path, write: impl Fn(&File) -> io::Result<()>) -> io::Result<()> {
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
    temporary.persist(path)?;
    Ok(())
}
