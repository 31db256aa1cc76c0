//! Signals for shutdown and certificate reload.

use std::future::pending;
use std::io;
use std::sync::Arc;

#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};

#[cfg(unix)]
use super::ServeError;
use super::tls::Tls;

/// Receives SIGINT and SIGTERM once [`install`](Self::install) has been called.
#[cfg(unix)]
pub(super) struct Signals {
    interrupt: Signal,
    terminate: Signal,
}

#[cfg(unix)]
impl Signals {
    pub(super) fn install() -> io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
        })
    }

    /// Waits for a signal and gives its name.
    pub(super) async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.interrupt.recv() => "SIGINT",
            _ = self.terminate.recv() => "SIGTERM",
        }
    }
}

/// Handles SIGHUP if TLS is on. Otherwise the signal keeps its default action and ends the process.
#[cfg(unix)]
pub(super) struct Hangups(Option<(Signal, Arc<Tls>)>);

#[cfg(unix)]
impl Hangups {
    pub(super) fn install(tls: Option<Arc<Tls>>) -> io::Result<Self> {
        tls.map(|tls| Ok((signal(SignalKind::hangup())?, tls))).transpose().map(Self)
    }

    /// Reloads the certificate on every signal. Never returns.
    pub(super) async fn follow<T>(self) -> T {
        if let Some((mut signal, tls)) = self.0 {
            while signal.recv().await.is_some() {
                match tls.reload() {
                    Ok(()) => tracing::info!("SIGHUP received, certificate reloaded"),
                    Err(error) => {
                        let error = ServeError::from(error);
                        tracing::error!("SIGHUP received, keeping the old certificate: {error:?}");
                    }
                }
            }
        }
        pending().await
    }
}

/// Stand-in for systems without SIGHUP.
#[cfg(not(unix))]
pub(super) struct Hangups;

#[cfg(not(unix))]
impl Hangups {
    pub(super) fn install(_: Option<Arc<Tls>>) -> io::Result<Self> {
        Ok(Self)
    }

    /// Waits forever, because this platform has no SIGHUP.
    pub(super) async fn follow<T>(self) -> T {
        pending().await
    }
}

/// Receives Ctrl-C once [`install`](Self::install) has been called.
#[cfg(windows)]
pub(super) struct Signals(tokio::signal::windows::CtrlC);

#[cfg(windows)]
impl Signals {
    pub(super) fn install() -> io::Result<Self> {
        tokio::signal::windows::ctrl_c().map(Self)
    }

    /// Waits for a signal and gives its name.
    pub(super) async fn next(&mut self) -> &'static str {
        self.0.recv().await;
        "ctrl-c"
    }
}
