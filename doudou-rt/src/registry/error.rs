//! Errors from starting a cluster node.

use std::io;
use std::net::SocketAddr;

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
    #[error(
        "couldn't listen on {address} for the other nodes, over UDP and TCP; set GDD_MEM_PORT to a \
         port that is free, or leave it empty"
    )]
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
