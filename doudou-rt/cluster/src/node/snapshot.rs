//! The `GDD_MEM_SNAPSHOT` file: one `address name` line per peer.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write as _};
use std::net::SocketAddr;
use std::path::Path;

use tempfile::NamedTempFile;

use crate::Members;

/// Maximum members stored. Rejoining needs only one of them to be up.
const MAX_MEMBERS: usize = 64;

/// Maximum bytes read from the file.
const MAX_FILE_SIZE: u64 = 64 << 10;

/// Returns the addresses and names of active peers.
pub(super) fn others(members: &Members) -> Vec<(SocketAddr, String)> {
    let others = members.active().filter(|member| member.name != members.this);
    others.take(MAX_MEMBERS).map(|member| (member.address, member.name.to_string())).collect()
}

/// Replaces the file atomically.
pub(super) fn write(file: &Path, members: &[(SocketAddr, String)]) -> io::Result<()> {
    let mut text = String::new();
    for (address, name) in members {
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "{address} {name}");
    }

    let folder = match file.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        // The parent of a bare file name is empty.
        _ => Path::new("."),
    };
    fs::create_dir_all(folder)?;
    let mut temporary = NamedTempFile::new_in(folder)?;
    temporary.write_all(text.as_bytes())?;
    temporary.persist(file)?;
    Ok(())
}

/// Reads the addresses, skipping invalid lines. A missing file counts as empty.
pub(super) fn read(file: &Path) -> io::Result<Vec<SocketAddr>> {
    let mut bytes = Vec::new();
    match File::open(file) {
        Ok(file) => file.take(MAX_FILE_SIZE).read_to_end(&mut bytes)?,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let text = String::from_utf8_lossy(&bytes);
    let address = |line: &str| line.split_whitespace().next()?.parse().ok();
    Ok(text.lines().filter_map(address).take(MAX_MEMBERS).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_released_format_is_read_and_written() {
        let released =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/members.snapshot");
        let address = "127.0.0.1:17002".parse().unwrap();
        assert_eq!(read(&released).unwrap(), [address]);
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("members");
        write(&file, &[(address, "node-2".to_owned())]).unwrap();
        assert_eq!(fs::read(file).unwrap(), fs::read(released).unwrap());
    }

    #[test]
    fn snapshots_round_trip_and_invalid_lines_are_skipped() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("new/members");
        assert_eq!(read(&file).unwrap(), []);
        let members = [("10.0.0.1:1", "a"), ("[2001:db8::1]:2", "größe")]
            .map(|(address, name)| (address.parse().unwrap(), name.to_owned()));
        for _ in 0..2 {
            write(&file, &members).unwrap();
            assert_eq!(read(&file).unwrap(), members.clone().map(|(address, _)| address));
        }
        assert_eq!(fs::read_dir(file.parent().unwrap()).unwrap().count(), 1);
        fs::write(&file, b"\xff\xfe\n10.0.0.1\n\n10.0.0.2:3\n-----BEGIN").unwrap();
        assert_eq!(read(&file).unwrap(), ["10.0.0.2:3".parse().unwrap()]);
        fs::write(&file, "10.0.0.1:1\n".repeat(100_000)).unwrap();
        assert_eq!(read(&file).unwrap().len(), MAX_MEMBERS);
        assert!(read(folder.path()).is_err());
    }
}
