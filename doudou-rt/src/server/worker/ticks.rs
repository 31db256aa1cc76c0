//! The ticks at which timeouts are checked.

use std::sync::Arc;
use std::{io, thread};

use tokio::sync::Notify;
use tokio::sync::futures::Notified;

use crate::Config;
use crate::server::connection::activity::Clock;

/// Regular ticks, from a thread that only sleeps.
///
/// A tokio timer would make the runtime read the clock and arm a system timer each time it parks,
/// which is more than once per request. The thread exits within a tick after the last clone is
/// dropped.
#[derive(Clone)]
pub(crate) struct Ticks(Arc<Notify>);

impl Ticks {
    /// Starts the thread, with the interval that the configured timeouts need.
    pub(crate) fn start(config: &Config) -> io::Result<Self> {
        let tick = Clock::new(config).tick();
        let ticks = Arc::new(Notify::new());
        let weak_ticks = Arc::downgrade(&ticks);
        let work = move || {
            thread::sleep(tick);
            while let Some(ticks) = weak_ticks.upgrade() {
                ticks.notify_waiters();
                drop(ticks);
                thread::sleep(tick);
            }
        };
        thread::Builder::new().name("doudou-ticks".to_owned()).spawn(work)?;
        Ok(Self(ticks))
    }

    /// Returns a future for the next tick. It is registered even before it is polled.
    pub(crate) fn next(&self) -> Notified<'_> {
        self.0.notified()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[tokio::test]
    async fn ticks_reach_all_waiters_and_stop_after_the_last_drop() {
        let read_timeout = Duration::from_millis(10);
        let ticks = Ticks::start(&Config { read_timeout, ..Config::default() }).unwrap();
        let other = ticks.clone();
        for _ in 0..3 {
            tokio::join!(ticks.next(), other.next());
        }
        let heard = Arc::downgrade(&ticks.0);
        drop((ticks, other));
        while heard.strong_count() > 0 {
            tokio::task::yield_now().await;
        }
    }
}
