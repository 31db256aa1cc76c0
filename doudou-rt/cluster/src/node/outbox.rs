//! Outgoing I/O. Datagrams are sent immediately; TCP exchanges and lookups run as tasks.

use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::metrics_snapshot::MetricsSnapshot;
use super::sockets::{Sockets, to_mapped};
use super::{Node, address, frame};
use crate::protocol::{ExchangeError, ExchangeId, LookupId, Transport};

/// Maximum concurrent TCP exchanges. Time spent queued counts towards their timeout.
const MAX_EXCHANGES: usize = 32;

/// Maximum number of tasks, including queued ones.
const MAX_TASKS: usize = 1024;

/// An asynchronous operation requested by the protocol.
enum Operation {
    Exchange(ExchangeId, SocketAddr, Vec<u8>),
    LookUp(LookupId, String, u16),
}

/// The result of a background task.
pub(super) enum Outcome {
    Answered(ExchangeId, SocketAddr, Result<Vec<u8>, ExchangeError>),
    LookedUp(LookupId, Result<Vec<SocketAddr>, String>),
    /// Result of writing the snapshot file.
    Saved(std::io::Result<()>),
    /// Result of resolving the advertised name.
    Name(address::Resolved),
}

/// The protocol's transport. Queues operations until they are spawned.
pub(super) struct Outbox<S: Sockets> {
    pub(super) udp: Arc<S::Udp>,
    /// Whether the UDP socket is IPv6.
    is_ipv6: bool,
    queue: Vec<Operation>,
    /// Number of datagrams that could not be sent.
    pub(super) unsent: u64,
}

impl<S: Sockets> Outbox<S> {
    pub(super) fn new(udp: Arc<S::Udp>, is_ipv6: bool) -> Self {
        Self { udp, is_ipv6, queue: Vec::new(), unsent: 0 }
    }
}

impl<S: Sockets> Transport for Outbox<S> {
    fn send(&mut self, to: SocketAddr, datagram: &[u8]) {
        let to = if self.is_ipv6 { to_mapped(to) } else { to };
        // The protocol tolerates loss, so never wait for buffer space.
        if S::try_send(&self.udp, datagram, to).is_err() {
            self.unsent += 1;
        }
    }

    fn exchange(&mut self, id: ExchangeId, to: SocketAddr, frame: Vec<u8>) {
        self.queue.push(Operation::Exchange(id, to, frame));
    }

    fn look_up(&mut self, id: LookupId, host: &str, port: u16) {
        self.queue.push(Operation::LookUp(id, host.to_owned(), port));
    }
}

/// Runs queued operations as tasks.
pub(super) struct Spawner<S> {
    sockets: S,
    /// Source address of outgoing connections.
    ip: IpAddr,
    stats: Arc<MetricsSnapshot>,
    exchanges: Arc<Semaphore>,
    /// Timeout of one exchange.
    limit: Duration,
    pub(super) tasks: JoinSet<Outcome>,
}

impl<S: Sockets> Spawner<S> {
    pub(super) fn new(node: &Node<S>, limit: Duration) -> Self {
        Self {
            sockets: node.sockets.clone(),
            ip: node.local_addr().ip(),
            stats: node.stats.clone(),
            exchanges: Arc::new(Semaphore::new(MAX_EXCHANGES)),
            limit,
            tasks: JoinSet::new(),
        }
    }

    /// Spawns a task. It is boxed, so that tokio's code is compiled once for all of them.
    pub(super) fn spawn(&mut self, task: impl Future<Output = Outcome> + Send + 'static) {
        let task: Pin<Box<dyn Future<Output = Outcome> + Send>> = Box::pin(task);
        self.tasks.spawn(task);
    }

    /// Spawns the queued operations. While there are too many tasks, operations fail at once.
    pub(super) fn begin(&mut self, outbox: &mut Outbox<S>) {
        for operation in outbox.queue.drain(..) {
            if self.tasks.len() >= MAX_TASKS {
                self.spawn_failure(&operation);
                continue;
            }
            match operation {
                Operation::Exchange(id, to, frame) => self.spawn_exchange(id, to, frame),
                Operation::LookUp(id, host, port) => self.spawn_look_up(id, host, port),
            }
        }
    }

    /// Spawns a task that only reports the operation as failed.
    fn spawn_failure(&mut self, operation: &Operation) {
        let outcome = match *operation {
            Operation::Exchange(id, to, _) => {
                Outcome::Answered(id, to, Err(ExchangeError::TimedOut))
            }
            Operation::LookUp(id, ..) => {
                Outcome::LookedUp(id, Err("too many pending tasks".to_owned()))
            }
        };
        self.spawn(async move { outcome });
    }

    fn spawn_exchange(&mut self, id: ExchangeId, to: SocketAddr, frame: Vec<u8>) {
        let sockets = self.sockets.clone();
        let ip = self.ip;
        let limit = self.limit;
        let permits = self.exchanges.clone();
        let stats = self.stats.clone();
        self.spawn(async move {
            let queued_exchange = async {
                let _permit = permits.acquire().await;
                let start = Instant::now();
                let answer = exchange(&sockets, ip, to, &frame).await;
                if answer.is_ok() {
                    stats.times.observe(start.elapsed().as_secs_f64());
                }
                answer
            };
            let answer = timeout(limit, queued_exchange).await;
            Outcome::Answered(id, to, answer.unwrap_or(Err(ExchangeError::TimedOut)))
        });
    }

    fn spawn_look_up(&mut self, id: LookupId, host: String, port: u16) {
        let sockets = self.sockets.clone();
        self.spawn(async move {
            let result = address::look_up(&sockets, &host, port, address::LOOKUP_TIMEOUT).await;
            Outcome::LookedUp(id, result.map_err(|error| error.to_string()))
        });
    }
}

/// Sends a frame on a new connection and reads the response.
pub(super) async fn exchange<S: Sockets>(
    sockets: &S,
    ip: IpAddr,
    to: SocketAddr,
    frame: &[u8],
) -> Result<Vec<u8>, ExchangeError> {
    let mut stream = sockets.connect(ip, to).await.map_err(|error| match error.kind() {
        std::io::ErrorKind::ConnectionRefused => ExchangeError::Refused,
        std::io::ErrorKind::TimedOut => ExchangeError::TimedOut,
        kind => ExchangeError::Connect(kind, error.raw_os_error()),
    })?;
    frame::write(&mut stream, frame).await.map_err(|_| ExchangeError::Broken)?;
    frame::read(&mut stream).await.map_err(|_| ExchangeError::Broken)
}
