//! Binds the port of a service, and explains conflicts.

use std::fs;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};
use std::path::Path;

use crate::outcome::{Result, failure};

/// Listens as the runtime does: an empty host means all interfaces.
pub(crate) fn listen(host: &str, port: u16) -> Result<TcpListener> {
    let listener = match host {
        "" => match TcpListener::bind((Ipv6Addr::UNSPECIFIED, port)) {
            // IPv6 may be unavailable.
            Err(error) if error.kind() != ErrorKind::AddrInUse => {
                TcpListener::bind((Ipv4Addr::UNSPECIFIED, port))
            }
            result => result,
        },
        host => TcpListener::bind((host.trim_matches(['[', ']']), port)),
    };
    listener.map_err(|error| match error.kind() {
        ErrorKind::AddrInUse => {
            let owner = owner(port).unwrap_or_else(|| "another process".to_owned());
            let next = port.wrapping_add(1);
            failure!("port {port} is in use by {owner}").help(format!(
                "stop that process, or choose another port: doudou run --port {next}"
            ))
        }
        _ => failure!("can't listen on port {port}: {error}").help("check GDD_HOST and GDD_PORT"),
    })
}

/// Names the process that listens on a port. Works on Linux, for processes of the same user.
fn owner(port: u16) -> Option<String> {
    let socket = listening_socket(port)?;
    fs::read_dir("/proc").ok()?.flatten().find_map(|process| {
        let id: u32 = process.file_name().to_str()?.parse().ok()?;
        if !has_open(&process.path(), &socket) {
            return None;
        }
        let name = fs::read_to_string(process.path().join("comm")).ok()?;
        Some(format!("`{}` (process {id})", name.trim()))
    })
}

/// Returns the socket that listens on a port, as the links in `/proc/ID/fd` name it.
fn listening_socket(port: u16) -> Option<String> {
    /// The TCP state `LISTEN` in the kernel's tables.
    const LISTENING: &str = "0A";

    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(fs::read_to_string);
    for line in tables.iter().flatten().flat_map(|table| table.lines()) {
        let columns: Vec<_> = line.split_whitespace().collect();
        if let [_, local_address, _, LISTENING, _, _, _, _, _, inode, ..] = columns[..]
            && local_address.ends_with(&format!(":{port:04X}"))
        {
            return Some(format!("socket:[{inode}]"));
        }
    }
    None
}

/// Whether a process has a descriptor of `socket`. `process` is its folder in `/proc`.
fn has_open(process: &Path, socket: &str) -> bool {
    let Ok(descriptors) = fs::read_dir(process.join("fd")) else { return false };
    descriptors.flatten().any(|descriptor| {
        fs::read_link(descriptor.path()).is_ok_and(|target| target.as_os_str() == socket)
    })
}

/// Formats `GDD_HOST` for a URL. Returns `None` if it means all interfaces.
pub(crate) fn specific_host(host: &str) -> Option<String> {
    match host.trim_matches(['[', ']']) {
        "" | "0.0.0.0" | "::" => None,
        host if host.contains(':') => Some(format!("[{host}]")),
        host => Some(host.to_owned()),
    }
}
