//! Atomic file writes. `tempfile` could do this, but would add several crates to every build script.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Writes a file unless it already has these contents. Returns whether the file changed.
///
/// The contents go to a temporary file that is then renamed, so readers never see a partial file.
/// An existing file keeps its permissions, and a symbolic link keeps pointing to it.
///
/// # Errors
/// The directory is missing or the file can't be written. The old contents are then unchanged.
pub fn write_if_changed(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<bool> {
    static NEXT: AtomicUsize = AtomicUsize::new(0);

    let contents = contents.as_ref();
    let existing = fs::metadata(path).ok();
    let target = match &existing {
        // A pipe or a device must not be replaced.
        Some(metadata) if !metadata.is_file() => return fs::write(path, contents).map(|()| true),
        Some(_) if fs::read(path).is_ok_and(|old| old == contents) => return Ok(false),
        Some(_) => fs::canonicalize(path)?,
        None => path.to_owned(),
    };

    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let temporary = target.with_file_name(format!(".doudou-{}-{number}.part", std::process::id()));
    let permissions = existing.map(|metadata| metadata.permissions());
    let written =
        create(&temporary, contents, permissions).and_then(|()| fs::rename(&temporary, &target));
    if written.is_err() {
        // The temporary file may never have been created.
        let _ = fs::remove_file(&temporary);
    }
    written.map(|()| true)
}

/// Creates a file, and closes it. The permissions are set before the contents are written.
fn create(path: &Path, contents: &[u8], permissions: Option<fs::Permissions>) -> io::Result<()> {
    let mut file = File::create(path)?;
    if let Some(permissions) = permissions {
        file.set_permissions(permissions)?;
    }
    file.write_all(contents)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_text_leaves_the_file_alone() -> io::Result<()> {
        let path = std::env::temp_dir().join(format!("doudou-write-{}", std::process::id()));
        assert!(write_if_changed(&path, "a")?);
        assert!(!write_if_changed(&path, "a")?);
        assert!(write_if_changed(&path, "b")?);
        assert_eq!(fs::read_to_string(&path)?, "b");
        fs::remove_file(&path)
    }

    #[cfg(unix)]
    #[test]
    fn links_and_permissions_are_kept() -> io::Result<()> {
        use std::os::unix::fs::{PermissionsExt, symlink};

        let dir = std::env::temp_dir().join(format!("doudou-link-{}", std::process::id()));
        let file = dir.join("file");
        let link = dir.join("link");
        fs::create_dir(&dir)?;
        fs::write(&file, "a")?;
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600))?;
        symlink(&file, &link)?;
        write_if_changed(&link, "b")?;
        assert_eq!(fs::read_to_string(&file)?, "b");
        assert_eq!(fs::metadata(&file)?.permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(&dir)?.count(), 2);
        fs::remove_dir_all(&dir)
    }

    #[test]
    fn a_missing_directory_is_an_error() {
        let path = std::env::temp_dir().join("doudou-no-such-folder/x.rs");
        assert!(write_if_changed(&path, "a").is_err());
    }
}
