//! Wakes workers after a job was committed, and the readers of a topic after an event was. A lost
//! signal only delays them until their next poll.
//!
//! Other processes are told after the commit, in a statement of its own. A `NOTIFY` inside the
//! caller's transaction would take a lock that makes all such commits wait for each other.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use doudou_db::Db;
use tokio::sync::broadcast;

/// The time after a notification in which further commits are collected for the next one.
const NOTIFICATION_INTERVAL: Duration = Duration::from_millis(4);
/// The time after which a listener that has lost its connection tries again.
const RECONNECT_DELAY: Duration = Duration::from_secs(5);

/// A kind of which a job becomes due, and the time until then.
pub(crate) type Signal = (Arc<str>, Duration);

/// The signals of one pool.
pub(crate) struct Signals {
    channel: &'static str,
    /// Whether the signals of other processes don't arrive.
    is_deaf: AtomicBool,
    sender: broadcast::Sender<Signal>,
    /// Identifies our own notifications.
    origin: String,
    /// The kinds that other processes are yet to hear of. It is `Some` while a task sends them.
    unsent: Mutex<Option<BTreeSet<Arc<str>>>>,
}

impl Default for Signals {
    fn default() -> Self {
        Self::new("doudou_jobs")
    }
}

impl Signals {
    pub(crate) fn new(channel: &'static str) -> Self {
        Self {
            channel,
            is_deaf: AtomicBool::new(false),
            sender: broadcast::Sender::new(256),
            origin: format!("{:016x}", doudou_context::random()),
            unsent: Mutex::default(),
        }
    }

    #[cfg(feature = "topics")]
    pub(crate) fn is_deaf(&self) -> bool {
        self.is_deaf.load(Ordering::Relaxed)
    }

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
                    let _ =
                        db.execute(sql, (self.channel, format!("{} {kind}", self.origin))).await;
                }
                tokio::time::sleep(NOTIFICATION_INTERVAL).await;
            }
        });
    }

    /// Takes the kinds to send next. If there are none, it leaves `None` behind, so that the next
    /// `notify` starts a new task.
    fn take_unsent(&self) -> Option<BTreeSet<Arc<str>>> {
        let mut unsent = self.unsent();
        let kinds = unsent.take().filter(|kinds| !kinds.is_empty())?;
        *unsent = Some(BTreeSet::new());
        Some(kinds)
    }

    /// Wakes the workers of this process, unless it has sent the notification itself.
    fn on_notification(&self, payload: &str) {
        if let Some((origin, kind)) = payload.split_once(' ')
            && origin != self.origin
        {
            self.wake(kind.into(), Duration::ZERO);
        }
    }

    /// Passes on the notifications of other processes. Returns if the database has none.
    pub(crate) async fn listen(self: Arc<Self>, db: Db) {
        let receive = |payload: &str| self.on_notification(payload);
        loop {
            self.is_deaf.store(false, Ordering::Relaxed);
            let ended = db.listen(self.channel, &receive).await;
            self.is_deaf.store(true, Ordering::Relaxed);
            let Err(error) = ended else { return };
            tracing::debug!(self.channel, "cannot listen, so only polls find news: {error}");
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }
}
