//! Middleware tests over real sockets.

mod access_log;
mod bodies;
#[cfg(feature = "client")]
mod calls;
#[cfg(feature = "compression")]
mod compression;
mod concurrency;
#[cfg(feature = "cors")]
mod cors;
mod defaults;
mod ids;
mod in_axum;
mod proxies;
mod rate;
pub(crate) mod service;
mod timeout;
