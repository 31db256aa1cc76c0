//! The part of a worker that follows topics.

use std::sync::Arc;

use doudou_db::{Error, Result};
use doudou_model::own_tables::Feature;
use tokio::task::JoinSet;

use super::{Prepared, Worker};
use crate::store::LONGEST_NAME;
use crate::topics::{Follower, Subscription};

impl From<Subscription> for Worker {
    fn from(subscription: Subscription) -> Self {
        Self { subscriptions: vec![subscription], ..Self::default() }
    }
}

impl Worker {
    /// Returns the name of each subscription.
    #[doc(hidden)]
    pub fn subscriptions(&self) -> impl Iterator<Item = &str> {
        self.subscriptions.iter().map(|subscription| &*subscription.name)
    }
}

impl Prepared {
    /// Checks and records the subscriptions. In a test, each begins with the oldest event.
    pub(crate) async fn subscribe(&mut self, is_test: bool) -> Result<()> {
        let Worker { subscriptions, lease, .. } = &self.worker;
        if !subscriptions.is_empty() {
            self.store.db.prepare_for(Feature::Topics).await?;
        }
        for mut subscription in subscriptions.iter().cloned() {
            let name = &subscription.name;
            if self.worker.subscriptions().filter(|other| other == name).count() > 1
                || name.len() > LONGEST_NAME
                || name.trim() != name
            {
                return Err(Error::Config(format!(
                    "the subscription `{name}` needs a name of its own, with at most \
                     {LONGEST_NAME} bytes and no surrounding spaces"
                )));
            }
            subscription.is_from_oldest |= is_test;
            let follower = Follower::new(subscription, self.store.clone(), *lease).await?;
            self.followers.push(Arc::new(follower));
        }
        Ok(())
    }

    /// Starts a task for each subscription.
    pub(super) fn follow(&self, tasks: &mut JoinSet<()>) {
        let poll = self.worker.poll;
        for follower in &self.followers {
            let follower = Arc::clone(follower);
            tasks.spawn(async move { follower.run(poll).await });
        }
    }

    /// Hands the subscriptions over to other processes. Without that, their leases would run out.
    pub(super) async fn hand_over(&self) {
        for follower in &self.followers {
            let _ = follower.release().await;
        }
    }

    /// Stores the jobs of all events that exist now. Returns whether there were any.
    pub(crate) async fn catch_up(&self) -> Result<bool> {
        let mut has_jobs = false;
        for follower in &self.followers {
            has_jobs |= follower.catch_up().await?;
        }
        Ok(has_jobs)
    }
}
