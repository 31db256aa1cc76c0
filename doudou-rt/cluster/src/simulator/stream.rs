//! Exchanges over TCP: a connection, a request, a response.

use std::net::SocketAddr;
use std::time::Duration;

use crate::protocol::{ExchangeError, ExchangeId};

pub(super) type StreamId = u64;

/// Size of the TCP and IP headers, in bytes.
const HEADERS: usize = 40;

/// Maximum segment size, in bytes.
const SEGMENT: usize = 1460;

/// Bytes that each side sends to open and close a connection.
pub(super) const CONNECTION: u64 = 4 * HEADERS as u64;

/// Initial SYN retransmission timeout. It doubles with each retry.
pub(super) const SYN_RETRANSMIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Initial segment retransmission timeout. It doubles with each retry.
pub(super) const SEGMENT_RETRANSMIT_TIMEOUT: Duration = Duration::from_millis(200);

/// An exchange in progress.
pub(super) struct Stream {
    pub(super) client: usize,
    /// Process number of the client.
    pub(super) client_process: u32,
    pub(super) id: ExchangeId,
    pub(super) to: SocketAddr,
    /// Machine and process that accepted the connection.
    pub(super) server: Option<(usize, u32)>,
    pub(super) request: Vec<u8>,
    pub(super) answer: Vec<u8>,
    /// The error to report if the exchange fails.
    pub(super) error: ExchangeError,
}

/// A step of an exchange.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step {
    /// Send a SYN. `again` counts retransmissions.
    Connect { again: u32 },
    /// Send `packets` segments of the request, or of the response if `back` is set.
    Send { back: bool, packets: usize, again: u32 },
    /// All packets of the frame have arrived.
    Arrive { back: bool },
    /// Report a failure to the client.
    Fail(ExchangeError),
}

/// Returns the number of segments for a frame and its length prefix.
pub(super) fn packets(frame: &[u8]) -> usize {
    (frame.len() + 4).div_ceil(SEGMENT)
}

/// Returns the bytes on the wire for a frame, without retransmissions.
pub(super) fn cost(frame: &[u8]) -> u64 {
    (frame.len() + 4 + packets(frame) * HEADERS) as u64
}

/// Bytes on the wire for a retransmitted segment.
pub(super) const PACKET: u64 = (SEGMENT + HEADERS) as u64;
