//! Cluster nodes over real sockets, each on its own loopback address.

mod joining;
mod junk;
pub(crate) mod node;
pub(crate) mod readiness;
mod records;
mod refusals;
#[cfg(feature = "client")]
pub(crate) mod rollouts;
