//! Errors from starting a cluster node.

use std::io;
use std::net::{IpAddr, SocketAddr};

use doudou_cluster::node::StartError;

use crate::config::ConfigError;

/// An error that prevents a program from joining a cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JoinError {
    /// The settings are invalid.
    #[error("invalid cluster settings")]
    Config(#[from] ConfigError),
    /// The gossip port could not be bound.
    #[error("{}", bind_message(*address, source))]
    Bind {
        /// The address and the port.
        address: SocketAddr,
        /// The operating system error.
        source: io::Error,
    },
    /// The node's name, address or record is invalid.
    #[error("{0}")]
    Node(String),
    /// The value passed to [`Server::data`](crate::Server::data) cannot be serialized as JSON.
    #[error("the data of this node can't be written as JSON")]
    Data(#[source] serde_json::Error),
    /// The system's random number generator is unavailable.
    #[error("the system's random number generator is unavailable")]
    Random,
    /// The metrics can't be set up.
    #[error("couldn't set up the metrics of the cluster")]
    Metrics(#[from] prometheus::Error),
}

fn bind_message(address: SocketAddr, error: &io::Error) -> String {
    let advice = match (address.ip(), error.kind()) {
        (_, io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied) => {
            "set GDD_MEM_PORT to a port that is free, or leave it empty"
        }
        (IpAddr::V6(ip), _) if ip.is_unicast_link_local() => {
            "a node can't use a link-local address, whose zone differs on each machine: set \
             GDD_HOST to another address, or leave it empty"
        }
        _ => "set GDD_HOST and GDD_MEM_HOST to an address of this machine, or leave them empty",
    };
    format!("couldn't listen on {address} for the other nodes, over UDP and TCP; {advice}")
}

impl From<StartError> for JoinError {
    fn from(error: StartError) -> Self {
        match error {
            StartError::Bind { address, source } => Self::Bind { address, source },
            StartError::Node(reason) => Self::Node(reason),
            StartError::Random => Self::Random,
            StartError::Metrics(error) => Self::Metrics(error),
        }
    }
}
