//! The accept loop of one runtime, with timeouts and draining. It runs hyper on each connection.

mod accept;
pub(super) mod cores;
mod on_wake;
mod protocol;
pub(super) mod ticks;

use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinHandle};
use tokio::time::sleep;

use super::connection::Connection;
use super::connection::activity::{Activity, Clock, Limits, Verdict};
use super::connection::port::Shared;
use super::handle::{Stage, reached};
use super::panic::Panic;
use super::stack::Layers;
use accept::{accept, accept_backlog, register};
use on_wake::on_wake;
use ticks::Ticks;

/// Time for which a draining server keeps idle connections open, in case a request is in transit.
const IDLE_GRACE: Duration = Duration::from_millis(500);

/// Finished connections are freed when the list exceeds twice the open ones plus this number.
const REAP_SLACK: usize = 4;

/// Accepts connections until shutdown, then drains them. Returns the number that were aborted.
///
/// # Cancel safety
///
/// Dropping the future closes the listener and all connections at once.
pub(super) async fn serve(
    listeners: Vec<StdListener>,
    layers: Layers,
    shared: Arc<Shared>,
    ticks: Ticks,
    mut stage: watch::Receiver<Stage>,
) -> io::Result<usize> {
    let mut listeners = listeners.into_iter().map(register).collect::<io::Result<Vec<_>>>()?;
    let mut connections = Connections::new(layers, shared.clone());
    let mut tick = pin!(ticks.next());
    loop {
        let is_draining = on_wake(async {
            tokio::select! {
                biased;
                () = reached(&mut stage, Stage::Draining) => true,
                () = &mut tick => false,
            }
        });
        let accepting = async {
            loop {
                shared.connection_limit.wait().await;
                let (stream, peer) = accept(&mut listeners).await;
                connections.open(stream, peer);
            }
        };
        // In a flood of connections, tokio's budget interrupts the last branch.
        tokio::select! {
            biased;
            is_draining = is_draining => if is_draining { break },
            () = accepting => {}
        }
        tick.set(ticks.next());
        connections.sweep();
    }

    let has_capacity = || !shared.connection_limit.is_full();
    for listener in listeners {
        accept_backlog(listener, has_capacity, |stream, peer| connections.open(stream, peer));
    }
    shared.stop_streams.send_replace(true);
    let count = connections.count();
    if count == 0 {
        return Ok(0);
    }
    tracing::info!(
        connections = count,
        "stopped listening, waiting up to {:?} for open requests",
        shared.config.grace_timeout
    );
    connections.close(Activity::is_multiplexed);
    let mut idle_grace = pin!(sleep(IDLE_GRACE));
    let mut called = false;
    let stop = connections.clock.advance();
    loop {
        tokio::select! {
            biased;
            () = connections.all_ended() => return Ok(0),
            () = reached(&mut stage, Stage::Aborting) => return Ok(connections.count_unfinished()),
            () = &mut idle_grace, if !called => {
                called = true;
                connections.close(|_| true);
            }
            () = &mut tick => {
                tick.set(ticks.next());
                connections.sweep();
                connections.drop_abandoned(stop);
            }
        }
    }
}

/// The open connections.
struct Connections {
    layers: Layers,
    shared: Arc<Shared>,
    clock: Arc<Clock>,
    limits: Limits,
    /// The timeouts that apply while the server is at its connection limit.
    when_full: Limits,
    /// Open connections, and finished ones that are not yet freed.
    open: Vec<(Arc<Connection>, JoinHandle<()>)>,
    /// List length that triggers the next cleanup. Many short connections can fit between two
    /// ticks.
    reap_at: usize,
}

impl Connections {
    fn new(layers: Layers, shared: Arc<Shared>) -> Self {
        let clock = Clock::new(&shared.config);
        if shared.may_copy {
            clock.allow_copies();
        }
        let limits = Limits::new(&shared.config, &clock);
        let when_full = limits.when_full();
        Self { layers, shared, clock, limits, when_full, open: Vec::new(), reap_at: REAP_SLACK }
    }

    fn open(&mut self, stream: TcpStream, peer: SocketAddr) {
        let activity = Activity::new(self.clock.clone());
        let connection = Arc::new(Connection::new(self.shared.clone(), peer, activity));
        let layers = self.layers.clone();
        let permit = self.shared.connection_limit.try_acquire();
        let work = protocol::serve(stream, connection.clone(), layers, permit);
        self.open.push((connection, tokio::spawn(work)));
        if self.open.len() > self.reap_at {
            self.reap();
        }
    }

    fn count(&mut self) -> usize {
        self.reap();
        self.open.len()
    }

    /// Counts the connections that would lose a request if they were dropped.
    fn count_unfinished(&mut self) -> usize {
        self.reap();
        self.open.iter().filter(|(open, _)| !open.activity.is_expendable()).count()
    }

    /// Drops the connections that delay the shutdown, begun at tick `stop`, only because their
    /// clients don't read.
    fn drop_abandoned(&self, stop: u32) {
        let now = self.clock.advance();
        for (connection, task) in &self.open {
            if connection.activity.is_abandoned(&self.limits, stop, now) {
                task.abort();
            }
        }
    }

    /// Closes the connections that have timed out.
    fn sweep(&mut self) {
        self.reap();
        let now = self.clock.advance();
        let limits =
            if self.shared.connection_limit.is_full() { &self.when_full } else { &self.limits };
        self.open.retain(|(connection, task)| {
            let Connection { activity, peer, .. } = &**connection;
            if activity.is_multiplexed() {
                self.shared.http2.note_streams(*peer, activity.open_requests());
            }
            match activity.verdict(limits, now) {
                Verdict::Keep => true,
                Verdict::Close => {
                    activity.request_close();
                    true
                }
                Verdict::Drop(reason) => {
                    tracing::debug!(%peer, "dropping a connection: {reason}");
                    // Keep the entry until the task has actually ended.
                    task.abort();
                    true
                }
            }
        });
    }

    /// Asks the selected connections to close after their open requests.
    fn close(&self, which: impl Fn(&Activity) -> bool) {
        for (connection, _) in self.open.iter().filter(|(open, _)| which(&open.activity)) {
            connection.activity.request_close();
        }
    }

    /// Frees finished connections.
    fn reap(&mut self) {
        self.open.retain_mut(|(_, task)| {
            let end = if task.is_finished() { task.now_or_never() } else { None };
            end.map(log_panic).is_none()
        });
        self.reap_at = 2 * self.open.len() + REAP_SLACK;
    }

    async fn all_ended(&mut self) {
        while let Some((_, task)) = self.open.last_mut() {
            log_panic(task.await);
            self.open.pop();
        }
    }
}

impl Drop for Connections {
    fn drop(&mut self) {
        for (_, task) in &self.open {
            task.abort();
        }
    }
}

/// Logs a panic that ended a connection's task, for example in the destructor of a body.
fn log_panic(end: Result<(), JoinError>) {
    if let Err(Ok(panic)) = end.map_err(JoinError::try_into_panic) {
        tracing::error!(error = Panic(panic).message(), "a connection task panicked");
    }
}
