//! The server over real sockets, with a service written by hand.

mod answers;
#[cfg(feature = "jwt")]
mod cookies;
mod direct;
mod envelopes;
mod exposition;
mod fallback;
mod http2;
mod limits;
mod listed;
mod listen;
mod management;
mod manual;
mod multiplexing;
mod overrides;
mod own_settings;
mod panics;
mod peer;
mod per_core;
mod ready_path;
mod recording;
mod root_path;
pub(crate) mod service;
mod settings;
mod several;
mod shutdown;
mod slow_clients;
mod unread_bodies;
pub(crate) mod wire;
mod work;
