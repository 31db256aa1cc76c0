//! The configuration of a node.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::Settings;

/// What a node is to be.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    /// Protocol settings.
    pub settings: Settings,
    /// The address or name that peers use to reach this node.
    pub advertised: Advertised,
    /// What it is reached by as long as its name can't be looked up.
    pub fallback: IpAddr,
    /// Where it listens.
    pub ip: IpAddr,
    /// Port to listen on, for UDP and TCP. 0 picks a free port.
    pub port: u16,
    /// How often its weight is computed.
    pub weight_interval: Option<Duration>,
    /// The file of the members that were there.
    pub snapshot: Option<PathBuf>,
    /// Nothing below warnings is logged.
    pub is_quiet: bool,
}

impl NodeConfig {
    /// The name that others reach the node by, if it has one.
    #[must_use]
    pub fn host(&self) -> Option<&str> {
        match &self.advertised {
            Advertised::Name(name) => Some(name),
            Advertised::Address(_) => None,
        }
    }
}

/// The host that a node advertises to its peers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Advertised {
    /// A fixed IP address.
    Address(IpAddr),
    /// A host name, resolved again every minute.
    Name(String),
}
