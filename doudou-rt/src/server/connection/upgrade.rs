//! Keeps track of a connection that has switched protocols, for example to WebSocket.
//!
//! hyper hands the socket to the application. The connection's task stays, so that the connection
//! is still counted, and so that the write timeout and the shutdown can close it.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Context;

use futures_util::task::AtomicWaker;
use tokio::sync::Notify;

/// State shared by an upgraded socket and the task of its connection.
#[derive(Default)]
pub(crate) struct Upgrade {
    released: Notify,
    is_aborted: AtomicBool,
    reader: AtomicWaker,
    writer: AtomicWaker,
}

impl Upgrade {
    /// Waits until the socket is dropped. Dropping this future makes the socket's I/O fail.
    pub(crate) async fn supervise(&self) {
        let _guard = AbortOnDrop(self);
        self.released.notified().await;
    }

    /// Records that the socket was dropped.
    pub(crate) fn release(&self) {
        self.released.notify_one();
    }

    /// Fails if the server has aborted the connection; otherwise an abort will wake the reader.
    #[cold]
    pub(crate) fn check_read(&self, context: &Context<'_>) -> io::Result<()> {
        self.reader.register(context.waker());
        self.check()
    }

    /// Fails if the server has aborted the connection; otherwise an abort will wake the writer.
    #[cold]
    pub(crate) fn check_write(&self, context: &Context<'_>) -> io::Result<()> {
        self.writer.register(context.waker());
        self.check()
    }

    fn check(&self) -> io::Result<()> {
        if self.is_aborted.load(Ordering::Acquire) {
            let message = "the server has stopped, or the client exceeded GDD_WRITE_TIMEOUT";
            return Err(io::Error::new(io::ErrorKind::ConnectionAborted, message));
        }
        Ok(())
    }
}

/// Returns the upgrade, or the I/O error of a socket whose upgrade was refused.
#[cold]
pub(crate) fn granted(upgrade: Option<&Upgrade>) -> io::Result<&Upgrade> {
    let message = "the response did not switch protocols";
    upgrade.ok_or_else(|| io::Error::new(io::ErrorKind::ConnectionAborted, message))
}

struct AbortOnDrop<'a>(&'a Upgrade);

impl Drop for AbortOnDrop<'_> {
    fn drop(&mut self) {
        self.0.is_aborted.store(true, Ordering::Release);
        self.0.reader.wake();
        self.0.writer.wake();
    }
}
