//! Cluster nodes over real sockets, each on its own loopback address.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod joining;
mod junk;
mod node;
mod records;
mod refusals;
