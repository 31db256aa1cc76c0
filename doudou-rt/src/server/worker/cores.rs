//! Per-core mode: each thread has its own runtime and listener.

use std::net::TcpListener;
use std::num::NonZero;
use std::sync::Arc;
use std::{io, thread};

use tokio::runtime;
use tokio::sync::mpsc::{self, UnboundedReceiver};

use super::ticks::Ticks;
use crate::server::connection::port::Shared;
use crate::server::handle::Handle;
use crate::server::panic::catch_panic_now;
use crate::server::stack::Layers;

/// Returns the number of usable cores, or 1 if it is unknown.
pub(crate) fn count() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// The worker threads. Each reports how many connections it aborted at shutdown.
pub(crate) struct Workers {
    running: usize,
    ends: UnboundedReceiver<io::Result<usize>>,
}

impl Workers {
    /// Starts one thread per list of listeners. The threads follow the stage of `handle`.
    pub(crate) fn start(
        listeners: Vec<Vec<TcpListener>>,
        layers: &Layers,
        shared: &Arc<Shared>,
        handle: &Handle,
    ) -> io::Result<Self> {
        let ticks = Ticks::start(&shared.config)?;
        let (done, ends) = mpsc::unbounded_channel();
        let running = listeners.len();
        for (number, listener) in listeners.into_iter().enumerate() {
            let layers = layers.clone();
            let shared = shared.clone();
            let stage = handle.stage();
            let ticks = ticks.clone();
            let done = done.clone();
            let work = move || {
                let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
                let end = runtime.block_on(super::serve(listener, layers, shared, ticks, stage));
                // Do not wait for `spawn_blocking` tasks.
                runtime.shutdown_background();
                end
            };
            let thread = move || {
                let end = catch_panic_now(work).unwrap_or_else(|panic| {
                    Err(io::Error::other(format!("a thread panicked: {}", panic.message())))
                });
                // The receiver is gone if the server was dropped.
                let _ = done.send(end);
            };
            thread::Builder::new().name(format!("doudou-core-{number}")).spawn(thread)?;
        }
        Ok(Self { running, ends })
    }

    /// Waits for all threads, and adds up the connections that they aborted. The first error ends
    /// the wait.
    pub(crate) async fn ended(mut self) -> io::Result<usize> {
        let mut aborted = 0;
        while self.running > 0
            && let Some(end) = self.ends.recv().await
        {
            aborted += end?;
            self.running -= 1;
        }
        Ok(aborted)
    }
}
