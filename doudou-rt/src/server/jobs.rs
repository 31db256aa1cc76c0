//! Runs the workers of a server.

use std::sync::Arc;
use std::time::Duration;

use doudou_db::Db;
use doudou_jobs::{Running, Store, Worker};
use tokio::task::JoinSet;

use super::ServeError;
use crate::Config;
use crate::context::secrets::SecretNames;
use crate::jobs::Queue;

/// The workers of a server, one per pool.
#[derive(Default)]
pub(super) struct Jobs {
    added: Vec<(Worker, Db)>,
    running: Vec<Running>,
    queues: Vec<Queue>,
}

impl Jobs {
    pub(super) fn add(&mut self, worker: Worker, db: Db) {
        let store = Store::of(&db);
        match self.added.iter_mut().find(|(_, db)| Store::of(db).shares_pool_with(&store)) {
            Some((others, _)) => *others = std::mem::take(others).and(worker),
            None => self.added.push((worker, db)),
        }
    }

    /// Checks the workers and their tables. No job runs yet.
    pub(super) async fn prepare(&mut self, config: &Config) -> Result<(), ServeError> {
        for (worker, db) in std::mem::take(&mut self.added) {
            let worker = worker.lease(config.job_lease);
            let names = Arc::new(SecretNames::new(&config.log_redact, &[]));
            let queue = Queue::new(worker, Store::of(&db), &names);
            let running = Running::prepare(queue.worker.clone(), &db).await;
            self.running.push(running.map_err(|error| ServeError::Jobs(error.into()))?);
            self.queues.push(queue);
        }
        Ok(())
    }

    /// Returns the queues to show. A process without workers shows those of its databases, so that
    /// the jobs stay visible when all workers are down.
    pub(super) fn shown(&self, owns_process: bool) -> Vec<Queue> {
        if !owns_process || !self.queues.is_empty() {
            return self.queues.clone();
        }
        let queue = |db: &Db| Queue::new(Worker::default(), Store::of(db), &Arc::default());
        Db::watched().iter().map(queue).collect()
    }

    /// Runs jobs until `stop` completes, and then gives the running ones `grace` to finish.
    pub(super) async fn run(mut self, stop: impl Future<Output = ()>, grace: Duration) {
        self.running.iter_mut().for_each(Running::begin);
        stop.await;
        let stopping: JoinSet<_> =
            self.running.into_iter().map(|running| running.stop(grace)).collect();
        let jobs: usize = stopping.join_all().await.into_iter().sum();
        if jobs > 0 {
            tracing::warn!(jobs, "aborted jobs after GDD_GRACE_TIMEOUT; they will run again");
        }
    }
}
