//! Counts the signals that ask `doudou run` to stop.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use std::{future, io, thread};

use super::platform;
use crate::outcome::{Context, Result};

/// Pause between two checks while waiting for a process.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(5);

static RECEIVED: AtomicUsize = AtomicUsize::new(0);

pub(super) fn install() -> Result<()> {
    count_in_background().context("can't handle signals")
}

/// Starts a thread that counts the stop signals in [`RECEIVED`].
fn count_in_background() -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    // Tokio registers signals only inside a runtime.
    for mut signal in runtime.block_on(async { platform::stop_signals() })? {
        runtime.spawn(async move {
            while signal.recv().await.is_some() {
                RECEIVED.fetch_add(1, Relaxed);
            }
        });
    }
    thread::spawn(move || runtime.block_on(future::pending::<()>()));
    Ok(())
}

/// Whether a graceful stop was requested.
pub(super) fn stopping() -> bool {
    RECEIVED.load(Relaxed) > 0
}

/// Whether a second signal requested an immediate stop.
pub(super) fn forced() -> bool {
    RECEIVED.load(Relaxed) > 1
}
