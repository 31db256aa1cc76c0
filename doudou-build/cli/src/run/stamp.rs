//! The state of a file, by which a change is noticed without reading it.

use std::fs;
use std::path::Path;
use std::time::SystemTime;

/// The modification time and the size of a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Stamp {
    pub(super) modified: SystemTime,
    size: u64,
}

/// Returns the stamp of a file, or `None` if the path is no file or can't be examined.
pub(super) fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
    Some(Stamp { modified: metadata.modified().ok()?, size: metadata.len() })
}
