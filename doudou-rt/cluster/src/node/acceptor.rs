//! Accepts TCP connections from peers. Each carries one request and one response.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::frame::{self, FrameError};
use super::sockets::{Sockets, to_canonical};
use crate::{AddressFilter, TARGET};

/// Maximum number of open connections.
const MAX_CONNECTIONS: usize = 32;

/// Maximum connections per IP address, so that one peer cannot use them all.
const MAX_PER_ADDRESS: usize = 16;

/// Pause after an accept error, such as too many open files.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(500);

/// A received frame and the channel for its response. Sending `None` closes the connection.
pub(super) struct Request {
    pub(super) from: SocketAddr,
    pub(super) frame: Vec<u8>,
    pub(super) answer: oneshot::Sender<Option<Vec<u8>>>,
}

/// Applies the address filter and connection limits.
#[derive(Debug)]
pub(super) struct Acceptor {
    allowed: AddressFilter,
    /// Timeout of a whole connection.
    limit: Duration,
    open: Mutex<HashMap<IpAddr, usize>>,
    pub(super) rejections: Rejections,
}

/// Counts of rejected connections, by reason.
#[derive(Debug, Default)]
pub(super) struct Rejections {
    /// The address is not allowed.
    pub(super) address: AtomicU64,
    /// A connection limit was reached.
    pub(super) over_limit: AtomicU64,
    /// The frame was invalid.
    pub(super) frame: AtomicU64,
    /// Reading the request or writing the response timed out.
    pub(super) slow: AtomicU64,
}

impl Acceptor {
    pub(super) fn new(allowed: AddressFilter, limit: Duration) -> Self {
        Self { allowed, limit, open: Mutex::default(), rejections: Rejections::default() }
    }

    /// Accepts connections and forwards their frames to `requests`. Never returns.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future closes all streams.
    pub(super) async fn run<S: Sockets>(
        self: Arc<Self>,
        listener: &S::Listener,
        requests: mpsc::Sender<Request>,
    ) {
        let mut streams = JoinSet::new();
        loop {
            match S::accept(listener).await {
                Ok((stream, from)) => {
                    let from = to_canonical(from);
                    // The set keeps finished tasks until they are joined.
                    while streams.try_join_next().is_some() {}
                    if let Some(permit) = self.clone().try_acquire(from.ip()) {
                        let requests = requests.clone();
                        streams.spawn(async move { permit.serve(stream, from, &requests).await });
                    }
                }
                Err(error) => {
                    tracing::debug!(target: TARGET, %error, "couldn't accept a gossip connection");
                    sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    }

    /// Returns a permit for a connection from `ip`, or counts the reason for rejecting it.
    fn try_acquire(self: Arc<Self>, ip: IpAddr) -> Option<ConnectionPermit> {
        if !self.allowed.allows(ip) {
            self.rejections.address.fetch_add(1, Relaxed);
            return None;
        }

        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let total: usize = open.values().sum();
        let from_address = open.get(&ip).copied().unwrap_or(0);
        if total >= MAX_CONNECTIONS || from_address >= MAX_PER_ADDRESS {
            self.rejections.over_limit.fetch_add(1, Relaxed);
            return None;
        }
        open.insert(ip, from_address + 1);
        drop(open);
        Some(ConnectionPermit { acceptor: self, ip })
    }
}

/// A slot in the connection limits, released on drop.
struct ConnectionPermit {
    acceptor: Arc<Acceptor>,
    ip: IpAddr,
}

impl ConnectionPermit {
    async fn serve(
        self,
        mut stream: impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin,
        from: SocketAddr,
        requests: &mpsc::Sender<Request>,
    ) {
        let counts = &self.acceptor.rejections;
        let exchange = async {
            let frame = match frame::read(&mut stream).await {
                Ok(frame) => frame,
                Err(error) => {
                    counts.frame.fetch_add(1, Relaxed);
                    if let FrameError::TooLong(_) = error {
                        tracing::debug!(
                            target: TARGET, %from, %error,
                            "the peer is not a cluster node"
                        );
                    }
                    return;
                }
            };
            let (answer, answered) = oneshot::channel();
            if requests.send(Request { from, frame, answer }).await.is_err() {
                return;
            }
            if let Ok(Some(answer)) = answered.await
                && frame::write(&mut stream, &answer).await.is_ok()
            {
                // The peer detects a failed exchange itself.
                let _ = stream.shutdown().await;
            }
        };
        if timeout(self.acceptor.limit, exchange).await.is_err() {
            counts.slow.fetch_add(1, Relaxed);
        }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut open = self.acceptor.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(count) = open.get_mut(&self.ip) {
            *count -= 1;
            if *count == 0 {
                open.remove(&self.ip);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acceptor(allowed: AddressFilter) -> Arc<Acceptor> {
        Arc::new(Acceptor::new(allowed, Duration::from_secs(1)))
    }

    #[test]
    fn connections_are_limited_per_address_and_in_total() {
        let acceptor = acceptor(AddressFilter::default());
        let from = |last: u8| acceptor.clone().try_acquire([10, 0, 0, last].into());
        let first: Vec<_> = (0..MAX_PER_ADDRESS + 1).map(|_| from(1)).collect();
        assert_eq!(first.iter().flatten().count(), MAX_PER_ADDRESS);
        let second: Vec<_> = (0..MAX_CONNECTIONS).map(|_| from(2)).collect();
        assert_eq!(second.iter().flatten().count(), MAX_CONNECTIONS - MAX_PER_ADDRESS);
        assert!(from(3).is_none() && from(4).is_none());
        drop(first);
        assert!(from(3).is_some());
        drop(second);
        assert!(acceptor.open.lock().unwrap().is_empty());
    }

    #[test]
    fn only_networks_that_are_allowed_come_in() {
        let acceptor = acceptor(AddressFilter::new(|ip| ip == IpAddr::from([10, 9, 9, 9])));
        assert!(acceptor.clone().try_acquire([10, 9, 9, 9].into()).is_some());
        assert!(acceptor.clone().try_acquire([11, 9, 9, 9].into()).is_none());
        assert_eq!(acceptor.rejections.address.load(Relaxed), 1);
    }
}
