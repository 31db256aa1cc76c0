//! Keeps a version recorded while it runs, and makes its postponed changes when they are due.

use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Instant;

use doudou_schema::release::{Survey, heartbeat_interval};

use super::handle::{Db, Shared};
use super::sync::{RETRY, Sync, failed};
use crate::error::Result;

/// The latest sync of each version that this process has started.
static STARTED: Mutex<Vec<Weak<Started>>> = Mutex::new(Vec::new());

/// A version that runs on a pool. The pool owns it.
pub(super) struct Started {
    pool: Weak<Shared>,
    sync: Mutex<Sync>,
}

impl Started {
    fn db(&self) -> Option<Db> {
        Some(Db { pinned: None, shared: self.pool.upgrade()? })
    }

    fn sync(&self) -> Sync {
        self.sync.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Repeats the sync, and returns the time at which more may be due.
    async fn follow_up(&self, db: &Db) -> Option<Instant> {
        match db.start(self.sync(), Vec::new()).await {
            Ok(sync) => {
                let due = sync.next_due.map(|time| Instant::now() + time);
                *self.sync.lock().unwrap_or_else(PoisonError::into_inner) = sync;
                due
            }
            Err(error) => {
                doudou_text::log!(
                    WARN,
                    "the postponed changes of the tables are tried again later: {error}"
                );
                Some(Instant::now() + RETRY)
            }
        }
    }
}

/// Continues a finished sync in the background, until the pool is closed or dropped.
pub(super) fn keep_running(db: &Db, sync: Sync) {
    let heartbeat = sync.heartbeat.clone().filter(|_| !db.shared.options.is_development);
    let mut due = sync.next_due.map(|time| Instant::now() + time);
    let started = Arc::new(Started { pool: Arc::downgrade(&db.shared), sync: Mutex::new(sync) });
    let weak = Arc::downgrade(&started);
    db.shared.started.lock().unwrap_or_else(PoisonError::into_inner).push(started);
    let mut all = STARTED.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|started| started.strong_count() > 0);
    all.push(weak.clone());

    let Some(heartbeat) = heartbeat else { return };
    let interval = heartbeat_interval(db.shared.options.window());
    let running = move || weak.upgrade().and_then(|started| Some((started.db()?, started)));
    let follow = running.clone();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(interval).await;
            let Some((db, _)) = running() else { return };
            if let Err(error) = db.execute(&heartbeat, ()).await {
                doudou_text::log!(WARN, "cannot record that this version still runs: {error}");
            }
        }
    });
    // A change may take long, or wait for a lock. The heartbeats must go on meanwhile.
    tokio::spawn(async move {
        while let Some(time) = due {
            tokio::time::sleep_until(time.max(Instant::now() + interval).into()).await;
            let Some((db, started)) = follow() else { return };
            due = started.follow_up(&db).await;
        }
    });
}

/// Compares the tables of each version that this process has started. It changes nothing.
///
/// Returns the id of the version with each result.
pub async fn surveys() -> Vec<(String, Result<Survey>)> {
    let all: Vec<_> = STARTED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .iter()
        .filter_map(Weak::upgrade)
        .collect();
    let mut surveys = Vec::new();
    for (db, Sync { release, .. }) in all.iter().filter_map(|it| Some((it.db()?, it.sync()))) {
        let id = release.version().id.clone();
        // A task of its own returns the connection in order, even if the request is cancelled.
        let survey = tokio::spawn(async move {
            let mut connection = db.admin().await?;
            let survey = release.survey(&mut connection).await.map_err(failed)?;
            connection.close().await.map(|()| survey).map_err(failed)
        });
        surveys.push((id, survey.await.map_err(failed).flatten()));
    }
    surveys
}
