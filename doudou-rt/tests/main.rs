//! The public API of the runtime, over real sockets.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod bodies;
#[cfg(feature = "client")]
mod client;
#[cfg(feature = "etcd")]
mod etcd;
mod ignored_input;
mod layers;
mod log;
#[cfg(all(feature = "client", feature = "otel"))]
mod otel;
#[cfg(feature = "client")]
mod registries;
mod registry;
mod replaced_files;
mod server;
mod signals;
mod tls;
#[cfg(all(feature = "client", feature = "db-sqlite", feature = "jobs"))]
mod worker;
