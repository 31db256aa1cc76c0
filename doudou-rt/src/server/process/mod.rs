//! The server's effects on its process: logging, signals, systemd, and the output at start and exit.

pub(super) mod announce;
mod banner;
pub(super) mod exit;
pub(super) mod logging;
mod routes;
pub(super) mod signals;
#[cfg(unix)]
pub(super) mod systemd;
pub(super) mod unused;
