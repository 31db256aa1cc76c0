//! The configuration of a node.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::Settings;

/// The addresses and settings that a node starts with.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    /// Protocol settings.
    pub settings: Settings,
    /// The address or name that peers use to reach this node.
    pub advertised: Advertised,
    /// Address advertised while the advertised name does not resolve.
    pub fallback: IpAddr,
    /// Address to listen on.
    pub ip: IpAddr,
    /// Port to listen on, for UDP and TCP. 0 picks a free port.
    pub port: u16,
    /// Interval for recomputing the weight from the load. `None` keeps the weight fixed.
    pub weight_interval: Option<Duration>,
    /// File that stores peer addresses across restarts.
    pub snapshot: Option<PathBuf>,
    /// Whether to omit the log lines for startup and membership changes.
    pub is_quiet: bool,
}

impl NodeConfig {
    /// Returns the advertised host name, if there is one.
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
