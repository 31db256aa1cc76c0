//! Errors from starting a cluster node.

use std::io;
use std::net::SocketAddr;

use doudou_cluster::node::StartError;

use crate::config::ConfigError;

/// Why a program can't be a node of a cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JoinError {
    /// The settings are wrong.
    #[error("the settings of the cluster are wrong")]
    Config(#[from] ConfigError),
    /// The port that nodes talk on can't be listened on.
    #[error(
        "couldn't listen on {address} for the other nodes, over UDP and TCP; set GDD_MEM_PORT to a \
         port that is free, or leave it empty"
    )]
    Bind {
        /// The address and the port.
        address: SocketAddr,
        /// What the system said.
        source: io::Error,
    },
    /// The node can't have this name or address, or say this of itself.
    #[error("{0}")]
    Node(String),
    /// What [`Server::data`](crate::Server::data) was given can't be JSON.
    #[error("the data of this node can't be written as JSON")]
    Data(#[source] serde_json::Error),
    /// The system has no random numbers.
    #[error("the system gives no random numbers")]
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
