//! Client tests over real sockets: discovery, retries, hedging and deadlines.

mod bodies;
mod deadlines;
mod discovery;
mod gateways;
mod hedges;
mod http2;
mod imported;
mod metrics;
pub(crate) mod node;
mod propagation;
mod retries;
mod reused_addresses;
mod secrets;
mod shutdown;
mod single;
mod timeouts;
