//! Cluster membership and service discovery.
//!
//! The `doudou-cluster` crate does the work. This module re-exports it, and wraps the types that
//! also take the runtime's settings or a server handle.
//!
#![doc = include_str!("gossip.md")]

mod describe;
pub mod discover;
mod error;
#[cfg(feature = "etcd")]
mod etcd;
mod list;
mod membership;
mod node_config;
mod ports;
mod reach;

pub(crate) use describe::{About, describe, service_name};
#[cfg(feature = "srv")]
pub use discover::Srv;
pub use discover::{
    Announce, Discover, Dns, Endpoint, EndpointState, Endpoints, ListError, NameError, StaticList,
};
#[cfg(feature = "etcd")]
pub use discover::{Etcd, EtcdError, Registration};
pub(crate) use doudou_cluster::node::{ClusterMetrics, Node};
pub use doudou_cluster::{
    EtcdFormat, Event, EventKind, Member, MemberState, Members, OnConflict, Record, ServedService,
};
pub use error::JoinError;
pub use membership::{Membership, Registry};
pub(crate) use node_config::node_config;
pub(crate) use ports::Ports;
