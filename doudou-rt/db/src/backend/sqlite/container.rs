//! The warning about a database file that is lost with its container.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use crate::driver::errors::warn_once;

pub(super) fn warn_unless_on_volume(url: &str, file: &Path) {
    let is_read_only = url.contains("mode=ro") || url.contains("immutable=");
    if !is_read_only && is_in_container_layer(std::process::id(), file) {
        warn_once(format!(
            "the SQLite file {file:?} is lost with this container; mount a volume at its folder, \
             or use a database server"
        ));
    }
}

/// Only the entry point of a container has the process id 1, which leaves out tests and development
/// containers. A volume is on another device than the root folder.
fn is_in_container_layer(process_id: u32, file: &Path) -> bool {
    let device = |folder: &Path| Some(folder.metadata().ok()?.dev());
    let own_device = || device(file.canonicalize().ok()?.parent()?);
    process_id == 1 && own_device().is_some_and(|own| Some(own) == device(Path::new("/")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_root_device_of_an_entry_point_is_lost() {
        assert!(is_in_container_layer(1, Path::new("/etc")));
        assert!(!is_in_container_layer(1, Path::new("/proc/version")));
        assert!(!is_in_container_layer(2, Path::new("/etc")));
    }
}
