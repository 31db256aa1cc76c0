//! The configuration of a node.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::endpoint::callee;
use crate::protocol::wire::Envelope;
use crate::{Record, Seed, Settings};

/// The addresses and settings that a node starts with.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    /// Protocol settings.
    pub settings: Settings,
    /// The address or name that peers use to reach this node.
    pub advertised: Advertised,
    /// Address advertised unless the routes or the advertised name give a better one.
    pub fallback: IpAddr,
    /// Address to listen on.
    pub ip: IpAddr,
    /// Port to listen on, for UDP and TCP. 0 picks the default seed port where peers may expect it,
    /// or else a free port.
    pub port: u16,
    /// Whether other nodes may expect this one on the default seed port, if it has no seeds itself.
    pub expects_joins: bool,
    /// The port at which peers reach `port`, if it is forwarded from another one.
    pub published_port: Option<u16>,
    /// Interval for recomputing the weight from the load. `None` keeps the weight fixed.
    pub weight_interval: Option<Duration>,
    /// File that stores peer addresses across restarts.
    pub snapshot: Option<PathBuf>,
    /// Whether to omit the log lines for startup and membership changes.
    pub is_quiet: bool,
}

impl NodeConfig {
    /// Returns the values of `Endpoint::callee` with which clients call the node of `record`.
    #[doc(hidden)]
    #[must_use]
    pub fn callees(&self, record: &Record) -> Vec<u64> {
        let clusters = self.fingerprints();
        let mut callees = Vec::new();
        for service in record.names() {
            for &cluster in &clusters {
                callees.push(callee(cluster, service));
            }
        }
        callees
    }

    pub(super) fn fingerprints(&self) -> Vec<u64> {
        Envelope::of(&self.settings).fingerprints()
    }

    /// Returns whether to try the default seed port before a free one.
    pub(super) fn prefers_seed_port(&self) -> bool {
        if self.port != 0 {
            return false;
        }
        let seeds = &self.settings.seeds;
        if seeds.is_empty() {
            // This is the first node of a cluster.
            return self.expects_joins;
        }
        // One of the seeds may be this node.
        seeds.iter().any(|seed| seed.port == Seed::PORT)
    }

    /// Returns the advertised host name, if there is one.
    #[must_use]
    pub fn host(&self) -> Option<&str> {
        match &self.advertised {
            Advertised::Name(name) => Some(name),
            Advertised::Address(_) | Advertised::Automatic => None,
        }
    }
}

/// The host that a node advertises to its peers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Advertised {
    /// The local address that leads to the peers and seeds, checked every second.
    Automatic,
    /// A fixed IP address.
    Address(IpAddr),
    /// A host name, resolved again every minute.
    Name(String),
}
