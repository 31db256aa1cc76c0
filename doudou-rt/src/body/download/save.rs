//! Saves downloads to disk.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use futures_util::StreamExt;
use tempfile::NamedTempFile;

use super::Download;
use crate::body::content::blocking;
use crate::body::file_name;
use crate::body::replace::new_file;
use crate::config;

/// File name of a download without a usable name.
const UNNAMED: &str = "download";

impl Download {
    /// Calls [`save_in`](Self::save_in) with the folder `GDD_OUTPUT`. If that is unset, uses
    /// [`Config::output`](crate::Config::output) of the last server that started with one, or else
    /// the working directory.
    ///
    /// # Errors
    ///
    /// See [`save_in`](Self::save_in).
    pub async fn save(self) -> io::Result<PathBuf> {
        self.store(&config::process::output(), "; set GDD_OUTPUT to a writable directory").await
    }

    /// Saves the download as a new file in `folder` and returns its path. Creates the folder if
    /// needed.
    ///
    /// The name is sanitized like [that of an upload](crate::Upload::file_name). If it is taken, a
    /// number is added: `report.csv`, `report-2.csv`. The file appears only when it is complete.
    /// Dropping the future removes the partial file. A download without a name is called
    /// `download`.
    ///
    /// # Errors
    ///
    /// Fails if the folder isn't writable or the download can't be read.
    pub async fn save_in(self, folder: impl AsRef<Path>) -> io::Result<PathBuf> {
        self.store(folder.as_ref(), "").await
    }

    /// Saves the download. `advice` ends the error message for an unusable folder.
    async fn store(self, folder: &Path, advice: &str) -> io::Result<PathBuf> {
        let folder =
            if folder.as_os_str().is_empty() { PathBuf::from(".") } else { folder.to_owned() };
        let name = self.file_name().and_then(file_name::sanitize);
        let name = name.unwrap_or_else(|| UNNAMED.to_owned());

        let mut file = {
            let task_folder = folder.clone();
            blocking(move || create_in(&task_folder))
                .await
                .map_err(|error| unusable_folder(&error, &folder, advice))?
        };
        let mut chunks = self.chunks();
        while let Some(chunk) = chunks.next().await {
            file = append(file, chunk?).await?;
        }
        blocking(move || keep(file, &folder, &name)).await
    }
}

/// Creates a temporary file in `folder`, and the folder if it is missing.
fn create_in(folder: &Path) -> io::Result<NamedTempFile> {
    std::fs::create_dir_all(folder)?;
    new_file(folder)
}

/// Adds the folder and `advice` to an error of [`create_in`].
fn unusable_folder(error: &io::Error, folder: &Path, advice: &str) -> io::Error {
    let message = format!("couldn't create a file in `{}`: {error}{advice}", folder.display());
    io::Error::new(error.kind(), message)
}

async fn append(mut file: NamedTempFile, bytes: Bytes) -> io::Result<NamedTempFile> {
    blocking(move || file.write_all(&bytes).map(|()| file)).await
}

/// Renames the file to `name`, or to the first numbered name that is free.
fn keep(mut file: NamedTempFile, folder: &Path, name: &str) -> io::Result<PathBuf> {
    let numbered = (2_u32..).map(|number| file_name::with_suffix(name, &format!("-{number}")));
    for name in std::iter::once(name.to_owned()).chain(numbered) {
        let path = folder.join(name);
        match file.persist_noclobber(&path) {
            Ok(_) => return Ok(path),
            Err(taken) if taken.error.kind() == io::ErrorKind::AlreadyExists => file = taken.file,
            Err(other) => return Err(other.error),
        }
    }
    Err(io::Error::from(io::ErrorKind::AlreadyExists))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_download_is_a_new_file_and_never_takes_the_place_of_another() {
        let directory = tempfile::tempdir().unwrap();
        let folder = directory.path().join("new/folder");
        let report = |text: &'static str| Download::new(text).with_file_name("../report.csv");
        for (text, name) in [("one", "report.csv"), ("two", "report-2.csv")] {
            let path = report(text).save_in(&folder).await.unwrap();
            assert_eq!(path, folder.join(name));
            assert_eq!(std::fs::read_to_string(path).unwrap(), text);
        }
        let path = Download::new("x").save_in(&folder).await.unwrap();
        assert_eq!(path, folder.join("download"));
    }

    #[tokio::test]
    async fn a_download_that_breaks_off_leaves_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let pieces = [Ok("ab"), Err("the source is dry")];
        let download = Download::stream(futures_util::stream::iter(pieces), None);
        let error = download.save_in(directory.path()).await.unwrap_err();
        assert_eq!(error.to_string(), "the source is dry");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
        let file = directory.path().join("file");
        std::fs::write(&file, "").unwrap();
        assert!(Download::new("x").save_in(&file).await.is_err());
    }
}
