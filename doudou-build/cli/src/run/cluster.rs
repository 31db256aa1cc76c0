//! The cluster of `doudou run --all`.

use std::collections::BTreeMap;
use std::net::{TcpListener, UdpSocket};
use std::ops::Range;
use std::process::{self, Command};

use crate::outcome::{Result, failure};

/// Gossip ports. Linux assigns higher ports to outgoing connections, which could take a port
/// between the check here and the start of the node.
const PORTS: Range<u16> = 20_000..32_768;

pub(super) struct Cluster {
    /// The gossip address of each service's running node.
    nodes: BTreeMap<String, String>,
    /// The same for its next node, which may start before or after those of other services.
    next: BTreeMap<String, String>,
    ports: std::iter::Skip<std::iter::Cycle<Range<u16>>>,
}

impl Cluster {
    pub(super) fn new() -> Self {
        // Concurrent sessions start far apart, so that they don't join each other by accident.
        let offset = process::id() as usize % PORTS.len() * 101 % PORTS.len();
        Self { nodes: BTreeMap::new(), next: BTreeMap::new(), ports: PORTS.cycle().skip(offset) }
    }

    /// Chooses the gossip address of a service's next node. `host` is its `GDD_HOST`.
    pub(super) fn reserve(&mut self, service: &str, host: &str) -> Result<()> {
        let is_free = |port: &u16| {
            TcpListener::bind(("0.0.0.0", *port)).is_ok()
                && UdpSocket::bind(("0.0.0.0", *port)).is_ok()
        };
        let port = self.ports.by_ref().take(PORTS.len()).find(is_free);
        let port = port.ok_or_else(|| failure!("no gossip port in {PORTS:?} is free"))?;
        let host = crate::port::specific_host(host).unwrap_or_else(|| "127.0.0.1".to_owned());
        self.next.insert(service.to_owned(), format!("{host}:{port}"));
        Ok(())
    }

    /// Makes a process the service's next node. All other nodes are its seeds, so of two that
    /// start together, the later one joins the earlier one at once.
    pub(super) fn configure(&self, service: &str, command: &mut Command) {
        let address = &self.next[service];
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let all = self.nodes.values().chain(self.next.values());
        let seeds: Vec<&str> = all.filter(|other| *other != address).map(String::as_str).collect();
        // A space is an empty list; an empty value would select the seeds of `.env`.
        let seeds = if seeds.is_empty() { " ".to_owned() } else { seeds.join(",") };
        command.envs([
            ("GDD_MODE", "micro"),
            ("GDD_MANAGE_ENABLE", "on"),
            ("GDD_MEM_HOST", host.trim_matches(['[', ']'])),
            ("GDD_MEM_PORT", port),
            ("GDD_MEM_SEED", seeds.as_str()),
        ]);
    }

    /// Records the end of a start. After a failure, the former node is still the service's.
    pub(super) fn finish(&mut self, service: &str, is_ready: bool) {
        let Some(address) = self.next.remove(service) else { return };
        if is_ready {
            self.nodes.insert(service.to_owned(), address);
        }
    }
}
