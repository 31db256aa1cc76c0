//! Client tests over real sockets: discovery, retries, hedging and deadlines.
#![allow(clippy::unwrap_used, reason = "a test that fails panics")]

mod bodies;
mod deadlines;
mod discovery;
mod gateways;
mod hedges;
mod http2;
mod imported;
mod metrics;
mod node;
mod retries;
mod secrets;
mod shutdown;
mod single;
mod timeouts;
