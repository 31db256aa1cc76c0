//! The feeds, numbering tasks and notification listener that all topics of one connection pool
//! share.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, Weak};

use tokio::task::JoinSet;

use super::feed::Feed;
use super::numbering::Numbering;
use crate::signals::Signals;
use crate::store::events::Log;
use crate::store::lock;

pub(super) struct Hub {
    signals: Arc<Signals>,
    numberings: Mutex<HashMap<&'static str, Arc<Numbering>>>,
    /// A feed lives as long as it has readers.
    feeds: Mutex<HashMap<&'static str, Weak<Feed>>>,
    /// The task that receives the signals of other processes. It lives as long as any feed.
    listener: Mutex<Weak<JoinSet<()>>>,
}

impl Default for Hub {
    fn default() -> Self {
        Self {
            signals: Arc::new(Signals::new("doudou_events")),
            numberings: Mutex::default(),
            feeds: Mutex::default(),
            listener: Mutex::default(),
        }
    }
}

/// Returns the value of a weak pointer, or else makes a new one.
fn revive<T>(weak: &mut Weak<T>, make: impl FnOnce() -> Arc<T>) -> Arc<T> {
    let value = weak.upgrade().unwrap_or_else(make);
    *weak = Arc::downgrade(&value);
    value
}

impl Hub {
    pub(super) fn of(log: &Log) -> Arc<Self> {
        log.store.topic_state()
    }

    pub(super) fn numbering(&self, log: &Log) -> Arc<Numbering> {
        let new = || Arc::new(Numbering::new(Arc::clone(&self.signals)));
        Arc::clone(lock(&self.numberings).entry(log.topic).or_insert_with(new))
    }

    pub(super) fn feed(&self, log: Log) -> Arc<Feed> {
        revive(lock(&self.feeds).entry(log.topic).or_default(), || {
            let listener = self.listener(&log);
            Feed::start(self.numbering(&log), log, Arc::clone(&self.signals), listener)
        })
    }

    /// Returns the task that receives the signals of other processes, and starts it if necessary.
    fn listener(&self, log: &Log) -> Arc<JoinSet<()>> {
        revive(&mut lock(&self.listener), || {
            let mut task = JoinSet::new();
            task.spawn(Arc::clone(&self.signals).listen(log.store.db.clone()));
            Arc::new(task)
        })
    }
}
