//! Signals for shutdown and certificate reload.

use std::future::pending;
use std::io;
use std::sync::Arc;

#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows;

#[cfg(unix)]
use crate::server::ServeError;
use crate::server::connection::tls::Tls;

/// Receives SIGINT and SIGTERM once [`install`](Self::install) has been called.
#[cfg(unix)]
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
}

#[cfg(unix)]
impl Signals {
    pub(crate) fn install() -> io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
        })
    }

    /// Waits for a signal and gives its name.
    pub(crate) async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.interrupt.recv() => "SIGINT",
            _ = self.terminate.recv() => "SIGTERM",
        }
    }
}

/// Handles SIGHUP if TLS is on. Otherwise the signal keeps its default action and ends the process.
#[cfg(unix)]
pub(crate) struct Hangups(Option<(Signal, Arc<Tls>)>);

#[cfg(unix)]
impl Hangups {
    pub(crate) fn install(tls: Option<Arc<Tls>>) -> io::Result<Self> {
        let Some(tls) = tls else { return Ok(Self(None)) };
        let hangup = signal(SignalKind::hangup())?;
        Ok(Self(Some((hangup, tls))))
    }

    /// Reloads the certificate on every signal. Never returns.
    pub(crate) async fn follow<T>(self) -> T {
        if let Some((mut signal, tls)) = self.0 {
            while signal.recv().await.is_some() {
                match tls.reload() {
                    Ok(()) => {
                        tracing::info!("SIGHUP received, certificate reloaded");
                    }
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
pub(crate) struct Hangups;

#[cfg(not(unix))]
impl Hangups {
    pub(crate) fn install(_: Option<Arc<Tls>>) -> io::Result<Self> {
        Ok(Self)
    }

    /// Waits forever, because this platform has no SIGHUP.
    pub(crate) async fn follow<T>(self) -> T {
        pending().await
    }
}

/// Receives the console's control events once [`install`](Self::install) has been called. A logoff
/// is left out, because services get that of every user.
#[cfg(windows)]
pub(crate) struct Signals {
    interrupt: windows::CtrlC,
    ctrl_break: windows::CtrlBreak,
    close: windows::CtrlClose,
    shutdown: windows::CtrlShutdown,
}

#[cfg(windows)]
impl Signals {
    pub(crate) fn install() -> io::Result<Self> {
        Ok(Self {
            interrupt: windows::ctrl_c()?,
            ctrl_break: windows::ctrl_break()?,
            close: windows::ctrl_close()?,
            shutdown: windows::ctrl_shutdown()?,
        })
    }

    /// Waits for a signal and gives its name.
    pub(crate) async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.interrupt.recv() => "ctrl-c",
            _ = self.ctrl_break.recv() => "ctrl-break",
            _ = self.close.recv() => "ctrl-close",
            _ = self.shutdown.recv() => "ctrl-shutdown",
        }
    }
}
