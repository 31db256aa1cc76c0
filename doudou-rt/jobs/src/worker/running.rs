//! Starts and stops a worker.

use std::sync::Arc;
use std::time::Duration;

use doudou_db::__private::warn_once;
use doudou_db::{Db, Result};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use super::supervisor::Supervisor;
use super::{Prepared, Worker};

/// A prepared or running worker. Dropping it aborts its attempts, as a crash of the process would.
#[derive(Debug)]
pub struct Running {
    prepared: Arc<Prepared>,
    /// The supervisor, once it was started.
    task: JoinSet<usize>,
    /// The tasks of the subscriptions.
    #[cfg(feature = "topics")]
    following: JoinSet<()>,
    stop: Option<oneshot::Sender<Duration>>,
}

impl Running {
    /// Prepares a worker and [begins](Self::begin).
    pub async fn start(worker: impl Into<Worker>, db: Db) -> Result<Self> {
        let mut running = Self::prepare(worker.into(), &db).await?;
        running.begin();
        Ok(running)
    }

    /// Checks the kinds, creates or requires the tables, and records the schedules.
    pub async fn prepare(worker: Worker, db: &Db) -> Result<Self> {
        if let Some(tenant) = db.tenant_id() {
            warn_once(format!(
                "a worker runs the jobs of all tenants, although it has the handle of the tenant \
                 `{tenant}`; give it the plain `Db`"
            ));
        }
        let mut prepared = worker.prepare(db).await?;
        prepared.register().await?;
        #[cfg(feature = "topics")]
        prepared.subscribe(false).await?;
        prepared.own = prepared.store.for_worker().await;
        Ok(Self {
            prepared: Arc::new(prepared),
            task: JoinSet::new(),
            #[cfg(feature = "topics")]
            following: JoinSet::new(),
            stop: None,
        })
    }

    /// Begins to run jobs in the background.
    pub fn begin(&mut self) {
        if self.stop.is_none() {
            let (stop, stopped) = oneshot::channel();
            self.task.spawn(Supervisor::new(Arc::clone(&self.prepared)).run(stopped));
            self.stop = Some(stop);
            #[cfg(feature = "topics")]
            self.prepared.follow(&mut self.following);
        }
    }

    /// Stops claiming jobs, and waits for the running ones. After `grace`, it aborts those that
    /// still run, releases them to other workers, and returns their number.
    pub async fn stop(mut self, grace: Duration) -> usize {
        if let Some(stop) = self.stop {
            let _ = stop.send(grace);
        }
        #[cfg(feature = "topics")]
        {
            self.following.shutdown().await;
            let _ = tokio::time::timeout(Duration::from_secs(1), self.prepared.hand_over()).await;
        }
        let aborted = self.task.join_next().await.and_then(Result::ok).unwrap_or(0);
        let Prepared { own, store, .. } = &*self.prepared;
        if !own.db.is_same_handle(&store.db) {
            let _ = tokio::time::timeout(Duration::from_secs(1), own.db.close()).await;
        }
        aborted
    }
}
