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

    // Accept connections until the shutdown begins, and check their timeouts at each tick.
    loop {
        // `on_wake` keeps these rare events from being polled for each new connection.
        let next_event = on_wake(async {
            tokio::select! {
                biased;
                () = reached(&mut stage, Stage::Draining) => Event::Shutdown,
                () = &mut tick => Event::Tick,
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
            event = next_event => if event == Event::Shutdown { break },
            () = accepting => {}
        }
        tick.set(ticks.next());
        connections.check_timeouts();
    }

    // Closing a listener would reset the connections that wait in its backlog.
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

    // Drain. HTTP/2 connections are asked to close at once, and the others after `IDLE_GRACE`.
    connections.request_close(Activity::is_multiplexed);
    let mut idle_grace = pin!(sleep(IDLE_GRACE));
    let mut is_grace_over = false;
    let stopped_at = connections.clock.advance();
    loop {
        tokio::select! {
            biased;
            () = connections.all_ended() => return Ok(0),
            () = reached(&mut stage, Stage::Aborting) => return Ok(connections.count_unfinished()),
            () = &mut idle_grace, if !is_grace_over => {
                is_grace_over = true;
                connections.request_close(|_| true);
            }
            () = &mut tick => {
                tick.set(ticks.next());
                connections.check_timeouts();
                connections.drop_abandoned(stopped_at);
            }
        }
    }
}

/// An event that interrupts the accepting of connections.
#[derive(PartialEq)]
enum Event {
    /// The timeouts are due to be checked.
    Tick,
    Shutdown,
}

/// A connection, and the task that serves it.
struct Entry {
    connection: Arc<Connection>,
    task: JoinHandle<()>,
}

/// The open connections. Dropping the list aborts them.
struct Connections {
    layers: Layers,
    shared: Arc<Shared>,
    clock: Arc<Clock>,
    limits: Limits,
    /// The timeouts that apply while the server is at its connection limit.
    limits_when_full: Limits,
    /// Open connections, and finished ones that are not yet freed.
    entries: Vec<Entry>,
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
        let limits_when_full = limits.when_full();
        Self {
            layers,
            shared,
            clock,
            limits,
            limits_when_full,
            entries: Vec::new(),
            reap_at: REAP_SLACK,
        }
    }

    /// Spawns the task that serves an accepted connection.
    fn open(&mut self, stream: TcpStream, peer: SocketAddr) {
        let activity = Activity::new(self.clock.clone());
        let connection = Arc::new(Connection::new(self.shared.clone(), peer, activity));
        let layers = self.layers.clone();
        let permit = self.shared.connection_limit.try_acquire();
        let task = tokio::spawn(protocol::serve(stream, connection.clone(), layers, permit));

        self.entries.push(Entry { connection, task });
        if self.entries.len() > self.reap_at {
            self.reap();
        }
    }

    /// Frees finished connections, and counts the rest.
    fn count(&mut self) -> usize {
        self.reap();
        self.entries.len()
    }

    /// Counts the connections that would lose a request if they were dropped.
    fn count_unfinished(&mut self) -> usize {
        self.reap();
        self.entries.iter().filter(|entry| !entry.connection.activity.is_expendable()).count()
    }

    /// Drops the connections that delay the shutdown only because their clients don't read.
    /// `stopped_at` is the tick at which the server stopped listening.
    fn drop_abandoned(&self, stopped_at: u32) {
        let now = self.clock.advance();
        for Entry { connection, task } in &self.entries {
            if connection.activity.is_abandoned(&self.limits, stopped_at, now) {
                task.abort();
            }
        }
    }

    /// Closes the connections that have timed out. Call it once per tick.
    fn check_timeouts(&mut self) {
        self.reap();
        let now = self.clock.advance();
        let is_full = self.shared.connection_limit.is_full();
        let limits = if is_full { &self.limits_when_full } else { &self.limits };

        for Entry { connection, task } in &self.entries {
            let Connection { activity, peer, .. } = &**connection;
            if activity.is_multiplexed() {
                self.shared.http2.note_streams(*peer, activity.open_requests());
            }
            match activity.verdict(limits, now) {
                Verdict::Keep => {}
                Verdict::Close => activity.request_close(),
                Verdict::Drop(reason) => {
                    tracing::debug!(%peer, "dropping a connection: {reason}");
                    // The entry stays until the task has actually ended.
                    task.abort();
                }
            }
        }
    }

    /// Asks the selected connections to close after their open requests.
    fn request_close(&self, is_selected: impl Fn(&Activity) -> bool) {
        for Entry { connection, .. } in &self.entries {
            if is_selected(&connection.activity) {
                connection.activity.request_close();
            }
        }
    }

    /// Frees finished connections, and logs their panics.
    fn reap(&mut self) {
        self.entries.retain_mut(|Entry { task, .. }| {
            if task.is_finished()
                && let Some(result) = task.now_or_never()
            {
                log_panic(result);
                return false;
            }
            true
        });
        self.reap_at = 2 * self.entries.len() + REAP_SLACK;
    }

    /// Waits until the tasks of all connections have ended.
    ///
    /// # Cancel safety
    ///
    /// An entry is removed only after its task has ended, so dropping the future loses none.
    async fn all_ended(&mut self) {
        while let Some(Entry { task, .. }) = self.entries.last_mut() {
            log_panic(task.await);
            self.entries.pop();
        }
    }
}

impl Drop for Connections {
    fn drop(&mut self) {
        for entry in &self.entries {
            entry.task.abort();
        }
    }
}

/// Logs a panic that ended a connection's task, for example in the destructor of a body.
fn log_panic(result: Result<(), JoinError>) {
    if let Err(error) = result
        && let Ok(panic) = error.try_into_panic()
    {
        tracing::error!(error = Panic(panic).message(), "a connection task panicked");
    }
}
