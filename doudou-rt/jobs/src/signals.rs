//! Wakes workers after a job was committed. A lost signal only delays the job until the next poll.
//!
//! Other processes are told after the commit, in a statement of its own. A `NOTIFY` inside the
//! caller's transaction would take a lock that makes all such commits wait for each other.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use doudou_db::Db;
use tokio::sync::broadcast;

const CHANNEL: &str = "doudou_jobs";
/// The time after a notification in which further commits are collected for the next one.
const COLLECT: Duration = Duration::from_millis(4);
/// The time after which a listener that has lost its connection tries again.
const RECONNECT: Duration = Duration::from_secs(5);

/// A kind of which a job becomes due, and the time until then.
pub(crate) type Signal = (Arc<str>, Duration);

/// The signals of one pool.
pub(crate) struct Signals {
    sender: broadcast::Sender<Signal>,
    /// Identifies our own notifications.
    origin: String,
    /// The kinds that other processes are yet to hear of. It is `Some` while a task sends them.
    unsent: Mutex<Option<BTreeSet<Arc<str>>>>,
}

impl Default for Signals {
    fn default() -> Self {
        let origin = format!("{:016x}", doudou_context::random());
        Self { sender: broadcast::Sender::new(256), origin, unsent: Mutex::default() }
    }
}

impl Signals {
    pub(crate) fn subscribe(&self) -> broadcast::Receiver<Signal> {
        self.sender.subscribe()
    }

    fn unsent(&self) -> MutexGuard<'_, Option<BTreeSet<Arc<str>>>> {
        self.unsent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the workers of this process.
    pub(crate) fn wake(&self, kind: Arc<str>, delay: Duration) {
        let _ = self.sender.send((kind, delay));
    }

    /// Wakes the workers of other processes. `sql` sends a payload to a channel.
    pub(crate) fn notify(self: Arc<Self>, db: Db, sql: &'static str, kind: Arc<str>) {
        let mut unsent = self.unsent();
        let is_sending = unsent.is_some();
        unsent.get_or_insert_default().insert(kind);
        drop(unsent);
        if is_sending {
            return;
        }
        tokio::spawn(async move {
            while let Some(kinds) = self.take_unsent() {
                for kind in kinds {
                    let _ = db.execute(sql, (CHANNEL, format!("{} {kind}", self.origin))).await;
                }
                tokio::time::sleep(COLLECT).await;
            }
        });
    }

    fn take_unsent(&self) -> Option<BTreeSet<Arc<str>>> {
        let mut unsent = self.unsent();
        let kinds = unsent.take().filter(|kinds| !kinds.is_empty())?;
        *unsent = Some(BTreeSet::new());
        Some(kinds)
    }

    /// Passes on the notifications of other processes. Returns if the database has none.
    pub(crate) async fn listen(self: Arc<Self>, db: Db) {
        let receive = |payload: &str| {
            if let Some((_, kind)) = payload.split_once(' ').filter(|it| it.0 != self.origin) {
                self.wake(kind.into(), Duration::ZERO);
            }
        };
        while let Err(error) = db.listen(CHANNEL, &receive).await {
            tracing::debug!("cannot listen for jobs, so they are only polled for now: {error}");
            tokio::time::sleep(RECONNECT).await;
        }
    }
}
