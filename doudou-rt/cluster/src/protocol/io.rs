//! The I/O and clock interfaces that a driver of the protocol implements.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

/// Non-blocking output. The driver reports results to the protocol later.
pub(crate) trait Transport {
    /// Sends a datagram, which may be lost.
    fn send(&mut self, to: SocketAddr, datagram: &[u8]);

    /// Sends a frame on a new TCP connection. The result is reported under `id`.
    fn exchange(&mut self, id: ExchangeId, to: SocketAddr, frame: Vec<u8>);

    /// Resolves a host. The result is reported under `id`.
    fn look_up(&mut self, id: LookupId, host: &str, port: u16);
}

/// The way by which a packet of foca arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Channel {
    Udp,
    Tcp,
}

/// Identifies an exchange within a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct ExchangeId(pub(crate) u64);

/// Identifies a DNS lookup within a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct LookupId(pub(crate) u64);

/// The reason an exchange failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExchangeError {
    /// The connection was refused.
    Refused,
    /// Connecting failed for another reason, with the operating system's error code.
    Connect(ErrorKind, Option<i32>),
    /// The exchange timed out.
    TimedOut,
    /// The connection broke or the response was invalid.
    Broken,
}

/// A source of time.
pub(crate) trait Clock {
    /// Returns monotonic time since an arbitrary origin.
    fn now(&self) -> Duration;

    /// Returns wall-clock time in Unix milliseconds. It may jump.
    fn unix_millis(&self) -> u64;
}
