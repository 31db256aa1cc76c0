//! Binds the port of a service, and explains conflicts.

use std::fs;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};

use crate::outcome::{Result, failure};

/// Listens as the runtime does: an empty host means all interfaces.
pub(crate) fn listen(host: &str, port: u16) -> Result<TcpListener> {
    let listener = match host {
        "" => {
            TcpListener::bind((Ipv6Addr::UNSPECIFIED, port)).or_else(|error| match error.kind() {
                ErrorKind::AddrInUse => Err(error),
                _ => TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)),
            })
        }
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
    const LISTENING: &str = "0A";
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(fs::read_to_string);
    let socket =
        tables.iter().flatten().flat_map(|table| table.lines()).find_map(|line| {
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                [_, local, _, LISTENING, _, _, _, _, _, inode, ..] => {
                    local.ends_with(&format!(":{port:04X}")).then(|| format!("socket:[{inode}]"))
                }
                _ => None,
            }
        })?;
    fs::read_dir("/proc").ok()?.flatten().find_map(|process| {
        let id: u32 = process.file_name().to_str()?.parse().ok()?;
        let mut open = fs::read_dir(process.path().join("fd")).ok()?.flatten();
        open.find(|file| {
            fs::read_link(file.path()).is_ok_and(|target| target.as_os_str() == &*socket)
        })?;
        let name = fs::read_to_string(process.path().join("comm")).ok()?;
        Some(format!("`{}` (process {id})", name.trim()))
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
