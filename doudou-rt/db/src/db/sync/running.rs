//! Keeps a version recorded while it runs, and makes its postponed changes when they are due.

use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use doudou_context::boxed;
use doudou_schema::release::heartbeat_interval;
pub use doudou_schema::release::{Difference, Survey, Verdict};
use tokio::sync::mpsc;

use super::{RETRY_DELAY, Sync, Unfinished, failed};
use crate::db::handle::{Db, Handle, Shared};
use crate::error::{Error, Result};
use crate::metrics::METRICS;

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

    /// Returns a copy of the latest sync.
    fn sync(&self) -> Sync {
        self.sync.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Repeats the sync, which makes the postponed changes that are due. A failure is only logged.
    async fn follow_up(&self, db: &Db) {
        let mut sync = self.sync();
        match db.start(sync.clone(), Vec::new()).await {
            Ok(finished) => sync = finished,
            Err(error) => {
                doudou_text::log!(
                    WARN,
                    "the postponed changes of the tables are tried again later: {error}"
                );
                sync.unfinished.has_failed = true;
                sync.next_due = Some(RETRY_DELAY);
            }
        }

        publish_metrics(&sync);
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
fn publish_metrics(sync: &Sync) {
    let service: &str = &sync.release.version().service;
    let set = |state: &str, count: usize| {
        METRICS.table_changes.with_label_values(&[service, state]).set(count as i64);
    };

    let Unfinished { postponed, left, has_failed } = sync.unfinished;
    set("postponed", postponed);
    set("left", left);
    set("failed", usize::from(has_failed));
}

/// Continues a finished sync in the background, until the pool is closed or dropped.
pub(super) fn keep_running(db: &Db, sync: Sync) {
    let options = &db.0.shared.options;
    publish_metrics(&sync);
    let heartbeat = sync.heartbeat.clone();
    let next_due = sync.next_due;
    let started = register(db, sync);

    // Only a recorded version has a heartbeat. In development it has no rollback window to extend.
    let Some(heartbeat) = heartbeat else { return };
    if options.is_development {
        return;
    }

    // There are two tasks, because a change may take long, or wait for a lock. The heartbeats must
    // go on meanwhile.
    let interval = heartbeat_interval(options.window());
    let (report_restore, restores) = mpsc::channel(1);
    tokio::spawn(boxed(send_heartbeats(started.clone(), heartbeat, interval, report_restore)));
    tokio::spawn(boxed(make_postponed_changes(started, next_due, interval, restores)));
}

/// Adds a version to its pool, and to [`STARTED`]. Only the pool keeps it alive.
fn register(db: &Db, sync: Sync) -> Weak<Started> {
    let started = Arc::new(Started { pool: Arc::downgrade(&db.0.shared), sync: Mutex::new(sync) });
    let weak = Arc::downgrade(&started);
    db.0.shared.started.lock().unwrap_or_else(PoisonError::into_inner).push(started);

    let mut all = STARTED.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|other| other.strong_count() > 0);
    all.push(weak.clone());
    weak
}

/// Runs the statement `heartbeat` at each `interval`, until the pool is closed or dropped.
///
/// If that updates no row, the database may have been restored from a backup. The version is then
/// recorded again, and `report_restore` gets a message.
async fn send_heartbeats(
    version: Weak<Started>,
    heartbeat: String,
    interval: Duration,
    report_restore: mpsc::Sender<()>,
) {
    loop {
        tokio::time::sleep(interval).await;
        let Some(started) = version.upgrade() else { return };
        let Some(db) = started.db() else { return };
        let has_updated = matches!(db.internal().execute(&heartbeat, ()).await, Ok(1..));
        if has_updated {
            continue;
        }

        // The heartbeat may have failed because the pool was closed meanwhile.
        let Some(db) = started.db() else { return };
        match started.record_again(&db).await {
            // The tables may be older too. If the channel is full, a sync is already requested.
            Ok(()) => _ = report_restore.try_send(()),
            Err(error) => {
                doudou_text::log!(WARN, "cannot record that this version still runs: {error}");
            }
        }
    }
}

/// Repeats the sync whenever a change may be due or a restore is reported, until the pool is closed
/// or dropped. It waits at least `min_delay` for a change to become due.
async fn make_postponed_changes(
    version: Weak<Started>,
    mut next_due: Option<Duration>,
    min_delay: Duration,
    mut restores: mpsc::Receiver<()>,
) {
    loop {
        // The end of the heartbeats closes the channel, which ends the wait too.
        match next_due {
            Some(delay) => _ = tokio::time::timeout(delay.max(min_delay), restores.recv()).await,
            None => _ = restores.recv().await,
        }

        let Some(started) = version.upgrade() else { return };
        let Some(db) = started.db() else { return };
        started.follow_up(&db).await;
        next_due = started.sync().next_due;
    }
}

/// Compares the tables of each version that this process has started, of all services or of one.
/// It changes nothing.
///
/// Returns the id of the version with each result.
pub async fn surveys(service: Option<&str>) -> Vec<(String, Result<Survey>)> {
    let all = started_versions();
    let mut surveys = Vec::new();
    for started in &all {
        let Some(db) = started.db() else { continue };
        let release = started.sync().release;
        if service.is_some_and(|service| service != release.version().service) {
            continue;
        }

        let id = release.version().id.clone();
        // A task of its own returns the connection in order, even if the request is cancelled.
        let task = tokio::spawn(async move {
            let mut connection = db.admin().await?;
            let survey = release.survey(&mut connection).await.map_err(failed)?;
            connection.close().await.map_err(failed)?;
            Ok::<_, Error>(survey)
        });
        surveys.push((id, task.await.map_err(failed).flatten()));
    }
    surveys
}

/// Returns the versions in [`STARTED`] that still exist.
fn started_versions() -> Vec<Arc<Started>> {
    let all = STARTED.lock().unwrap_or_else(PoisonError::into_inner);
    all.iter().filter_map(Weak::upgrade).collect()
}
