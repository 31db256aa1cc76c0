//! The cluster of `doudou run --all`.

use std::collections::BTreeMap;
use std::net::{TcpListener, UdpSocket};
use std::ops::Range;
use std::process::{self, Command};

use doudou_rt::Config;

use crate::outcome::{Result, failure};

/// Gossip ports. Linux assigns higher ports to outgoing connections, which could take a port
/// between the check here and the start of the node.
const PORTS: Range<u16> = 20_000..32_768;

pub(super) struct Cluster {
    /// The gossip address of each service's latest node.
    nodes: BTreeMap<String, String>,
    ports: std::iter::Skip<std::iter::Cycle<Range<u16>>>,
}

impl Cluster {
    pub(super) fn new() -> Self {
        // Concurrent sessions start far apart, so that they don't join each other by accident.
        let offset = process::id() as usize % PORTS.len() * 101 % PORTS.len();
        Self { nodes: BTreeMap::new(), ports: PORTS.cycle().skip(offset) }
    }

    /// Makes a process a node, with all running nodes as seeds. Returns its gossip address.
    pub(super) fn configure(&mut self, command: &mut Command, config: &Config) -> Result<String> {
        let is_free = |port: &u16| {
            TcpListener::bind(("0.0.0.0", *port)).is_ok()
                && UdpSocket::bind(("0.0.0.0", *port)).is_ok()
        };
        let port = self.ports.by_ref().take(PORTS.len()).find(is_free);
        let port = port.ok_or_else(|| failure!("no gossip port in {PORTS:?} is free"))?;
        let host =
            crate::port::specific_host(&config.host).unwrap_or_else(|| "127.0.0.1".to_owned());
        let seeds: Vec<&str> = self.nodes.values().map(String::as_str).collect();
        command.envs([
            ("GDD_MODE", "micro"),
            ("GDD_MANAGE_ENABLE", "on"),
            ("GDD_MEM_HOST", host.trim_matches(['[', ']'])),
            ("GDD_MEM_PORT", &port.to_string()),
            // A space is an empty list; an empty value would select the seeds of `.env`.
            ("GDD_MEM_SEED", &format!("{:1}", seeds.join(","))),
        ]);
        Ok(format!("{host}:{port}"))
    }

    /// Records a node that has started.
    pub(super) fn add(&mut self, service: &str, address: String) {
        self.nodes.insert(service.to_owned(), address);
    }
}
