//! Keeps a version recorded while it runs, and makes its postponed changes when they are due.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use doudou_context::boxed;
use doudou_schema::release::heartbeat_interval;
pub use doudou_schema::release::{Difference, Survey, Verdict};
use tokio::sync::mpsc;

use super::{RETRY, Sync, failed};
use crate::db::handle::{Db, Handle, Shared};
use crate::error::Result;
use crate::metrics::METRICS;

const TARGET: &str = "doudou_db::db::running";

/// The latest sync of each version that this process has started.
static STARTED: Mutex<Vec<Weak<Started>>> = Mutex::new(Vec::new());

/// A version that runs on a pool. The pool owns it.
pub(in crate::db) struct Started {
    pool: Weak<Shared>,
    sync: Mutex<Sync>,
}

impl Started {
    /// Returns the pool, unless it is closed. A survey or a sync can keep `self` alive after that.
    fn db(&self) -> Option<Db> {
        let shared = self.pool.upgrade().filter(|shared| !shared.pool.is_closed())?;
        Some(Db(Handle { pinned: None, shared, view: None }))
    }

    fn sync(&self) -> Sync {
        self.sync.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Repeats the sync.
    async fn follow_up(&self, db: &Db) {
        let mut sync = self.sync();
        match db.start(sync.clone(), Vec::new()).await {
            Ok(finished) => sync = finished,
            Err(error) => {
                doudou_text::log!(target: TARGET, WARN,
                    "the postponed changes of the tables are tried again later: {error}"
                );
                let [.., failed] = &mut sync.unfinished;
                *failed = 1;
                sync.next_due = Some(RETRY);
            }
        }
        publish(&sync);
        *self.sync.lock().unwrap_or_else(PoisonError::into_inner) = sync;
    }

    /// Writes the version's record again, which a restore may have lost.
    async fn record_again(&self, db: &Db) -> Result<()> {
        let mut connection = db.admin().await?;
        self.sync().release.mark_running(&mut connection).await.map_err(failed)?;
        connection.close().await.map_err(failed)
    }
}

/// Shows the unfinished changes in the metrics.
fn publish(sync: &Sync) {
    for (state, count) in ["postponed", "left", "failed"].into_iter().zip(sync.unfinished) {
        METRICS
            .table_changes
            .with_label_values(&[&sync.release.version().service, state])
            .set(count as i64);
    }
}

/// Continues a finished sync in the background, until the pool is closed or dropped.
pub(super) fn keep_running(db: &Db, sync: Sync) {
    publish(&sync);
    let heartbeat = sync.heartbeat.clone().filter(|_| !db.0.shared.options.is_development);
    let mut due = sync.next_due;
    let started = Arc::new(Started { pool: Arc::downgrade(&db.0.shared), sync: Mutex::new(sync) });
    let weak = Arc::downgrade(&started);
    db.0.shared.started.lock().unwrap_or_else(PoisonError::into_inner).push(started);
    let mut all = STARTED.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|started| started.strong_count() > 0);
    all.push(weak.clone());

    let Some(heartbeat) = heartbeat else { return };
    let interval = heartbeat_interval(db.0.shared.options.window());
    let running = move || weak.upgrade().and_then(|started| Some((started.db()?, started)));
    let follow = running.clone();
    let (report_restore, mut restores) = mpsc::channel(1);
    tokio::spawn(boxed(async move {
        loop {
            tokio::time::sleep(interval).await;
            let Some((db, started)) = running() else { return };
            if matches!(db.internal().execute(&heartbeat, ()).await, Ok(1..)) {
                continue;
            }
            // The heartbeat may have failed because the pool was closed meanwhile.
            let Some(db) = started.db() else { return };
            match started.record_again(&db).await {
                // The tables may be older too.
                Ok(()) => _ = report_restore.try_send(()),
                Err(error) => {
                    doudou_text::log!(target: TARGET, WARN, "cannot record that this version still runs: {error}");
                }
            }
        }
    }));
    // A change may take long, or wait for a lock. The heartbeats must go on meanwhile.
    tokio::spawn(boxed(async move {
        loop {
            match due {
                Some(time) => _ = tokio::time::timeout(time.max(interval), restores.recv()).await,
                None => _ = restores.recv().await,
            }
            let Some((db, started)) = follow() else { return };
            started.follow_up(&db).await;
            due = started.sync().next_due;
        }
    }));
}

/// Compares the tables of each version that this process has started, of all services or of one.
/// It changes nothing.
///
/// Returns the id of the version with each result.
pub async fn surveys(service: Option<&str>) -> Vec<(String, Result<Survey>)> {
    let all: Vec<_> = STARTED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .iter()
        .filter_map(Weak::upgrade)
        .collect();
    let mut surveys = Vec::new();
    for (db, Sync { release, .. }) in
        all.iter().filter_map(|started| Some((started.db()?, started.sync())))
    {
        if service.is_some_and(|service| service != release.version().service) {
            continue;
        }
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
