//! Observing and stopping a server.
//!
//! One watch channel carries the server's stage to the workers, to systemd and to each `Handle`.
//! Dropping the server sets the last stage.

use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, Weak};

use tokio::sync::watch;

use super::TlsError;
use super::connection::tls::Tls;
use crate::manage::Health;

/// The lifecycle stage of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// Not serving yet.
    Starting,
    /// Accepting connections and answering requests.
    Serving,
    /// Still serving, but failing readiness.
    Leaving,
    /// No longer accepting; finishing the open requests.
    Draining,
    /// Aborting the remaining connections.
    Aborting,
    /// Stopped or dropped.
    Ended,
}

/// The requested state of a server. It only ever increases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Command {
    Serve,
    Stop,
    StopAtOnce,
}

/// A handle to observe and stop a server. Clones refer to the same server.
///
/// A server can't be paused or started again; create a new one.
///
/// ```
/// # use doudou_rt::{Body, Config, Description, Response, ServeError, Server, Service, http};
/// # #[derive(Clone)] struct UsersvcServer;
/// # impl Service for UsersvcServer {
/// #     fn descriptions() -> impl Iterator<Item = Description> { std::iter::empty() }
/// #     fn route(_: &http::Method, _: &str) -> Option<usize> { None }
/// #     async fn call(self, _: http::Request<Body>) -> Response { Response::default() }
/// # }
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let config = Config { host: "127.0.0.1".to_owned(), port: 0, ..Config::default() };
/// let bound = Server::new(UsersvcServer).config(config).bind().await?;
/// let handle = bound.handle();
/// let server = tokio::spawn(bound.serve(std::future::pending()));
/// assert!(handle.ready().await);
/// // … ask it something at `handle.local_addr()` …
/// handle.shutdown();
/// server.await??;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Handle(Arc<State>);

struct State {
    stage: watch::Sender<Stage>,
    command: watch::Sender<Command>,
    addresses: OnceLock<Addresses>,
    tls: OnceLock<Arc<Tls>>,
    /// Weak, because the checks may own resources that must end with the server.
    health: OnceLock<Weak<Health>>,
}

/// The addresses on which a server listens.
struct Addresses {
    service: SocketAddr,
    /// `None` unless the management has a port of its own.
    manage: Option<SocketAddr>,
}

impl Handle {
    /// Returns the listening address with the actual port; `None` before
    /// [`bind`](super::Server::bind).
    pub fn local_addr(&self) -> Option<SocketAddr> {
        Some(self.0.addresses.get()?.service)
    }

    /// The address of `/go-doudou/` when it has a port of its own.
    pub fn manage_addr(&self) -> Option<SocketAddr> {
        self.0.addresses.get()?.manage
    }

    /// Whether the server is serving and its shutdown has not begun.
    pub fn is_ready(&self) -> bool {
        *self.0.stage.borrow() == Stage::Serving
    }

    /// Waits until the server is serving. Returns `false` if it was stopped or dropped first.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect.
    pub async fn ready(&self) -> bool {
        self.reached(Stage::Serving).await;
        self.is_ready()
    }

    /// Starts a graceful shutdown, like SIGTERM. The server fails readiness, accepts connections
    /// for `GDD_SHUTDOWN_DELAY`, and finishes open requests within `GDD_GRACE_TIMEOUT`. A server
    /// that is not serving yet stops as soon as it starts.
    pub fn shutdown(&self) {
        self.raise(Command::Stop);
    }

    /// Stops the server immediately, like a second signal. Connections are aborted and
    /// [`on_shutdown`](super::Server::on_shutdown) hooks are skipped.
    pub fn shutdown_now(&self) {
        self.raise(Command::StopAtOnce);
    }

    /// Waits until the shutdown begins or the server is dropped. Requests are still served for
    /// `GDD_SHUTDOWN_DELAY`.
    ///
    /// Don't end an [`EventStream`](crate::EventStream) with it: clients would take the stream as
    /// finished. The server interrupts event streams itself, so that clients reconnect.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect.
    pub async fn stopping(&self) {
        self.reached(Stage::Leaving).await;
    }

    /// Waits until the server has ended or was dropped. The result of
    /// [`serve`](super::Bound::serve) says how it ended.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future has no effect.
    pub async fn ended(&self) {
        self.reached(Stage::Ended).await;
    }

    /// Reloads `GDD_TLS_CERT` and `GDD_TLS_KEY` for new connections, like SIGHUP. Does nothing
    /// without TLS or before [`bind`](super::Server::bind).
    ///
    /// # Errors
    ///
    /// Fails if the files are unreadable or invalid. The previous certificate then stays in use.
    pub fn reload_tls(&self) -> Result<(), TlsError> {
        self.0.tls.get().map_or(Ok(()), |tls| tls.reload())
    }

    pub(super) fn set_tls(&self, tls: Arc<Tls>) {
        // Cannot fail: a server is bound only once.
        let _ = self.0.tls.set(tls);
    }

    pub(super) fn set_health(&self, health: &Arc<Health>) {
        self.0.health.get_or_init(|| Arc::downgrade(health));
    }

    pub(super) fn health(&self) -> Option<Arc<Health>> {
        self.0.health.get()?.upgrade()
    }

    /// Gives a command, unless it or a stronger one has been given.
    fn raise(&self, command: Command) {
        self.0.command.send_if_modified(|current| {
            let is_stronger = command > *current;
            if is_stronger {
                *current = command;
            }
            is_stronger
        });
    }

    pub(super) fn enter(&self, stage: Stage) {
        self.0.stage.send_replace(stage);
    }

    pub(super) fn stage(&self) -> watch::Receiver<Stage> {
        self.0.stage.subscribe()
    }

    pub(super) fn set_addresses(&self, service: SocketAddr, manage: Option<SocketAddr>) {
        // Cannot fail: a server is bound only once.
        let _ = self.0.addresses.set(Addresses { service, manage });
    }

    pub(super) async fn reached(&self, stage: Stage) {
        reached(&mut self.stage(), stage).await;
    }

    pub(super) async fn commanded(&self, command: Command) {
        // Cannot fail: `self` holds the sender.
        let _ = self.0.command.subscribe().wait_for(|current| *current >= command).await;
    }
}

/// Waits until the server reaches `stage` or a later one.
pub(super) async fn reached(current: &mut watch::Receiver<Stage>, stage: Stage) {
    // A dropped server counts as ended.
    let _ = current.wait_for(|current| *current >= stage).await;
}

impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle")
            .field("address", &self.local_addr())
            .field("stage", &*self.0.stage.borrow())
            .finish_non_exhaustive()
    }
}

/// Sets [`Stage::Ended`] on drop, so that no waiter hangs.
pub(super) struct EndGuard(pub(super) Handle);

impl EndGuard {
    pub(super) fn new() -> Self {
        let state = State {
            stage: watch::Sender::new(Stage::Starting),
            command: watch::Sender::new(Command::Serve),
            addresses: OnceLock::new(),
            tls: OnceLock::new(),
            health: OnceLock::new(),
        };
        Self(Handle(Arc::new(state)))
    }
}

impl Drop for EndGuard {
    fn drop(&mut self) {
        self.0.enter(Stage::Ended);
    }
}
