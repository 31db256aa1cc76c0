//! The jobs of one database, as the management pages and the metrics see them.

use std::sync::Arc;

use doudou_jobs::{Count, Store, Worker};

use crate::context::redact::Redactor;
use crate::context::secrets::SecretNames;

/// A database with the worker that this server runs on it, which may be empty.
#[derive(Clone)]
pub(crate) struct Queue {
    pub(crate) worker: Worker,
    pub(crate) store: Store,
    names: Arc<SecretNames>,
}

impl Queue {
    /// Creates a queue whose worker hides the secrets of a job's arguments in its errors.
    pub(crate) fn new(worker: Worker, store: Store, names: &Arc<SecretNames>) -> Self {
        let secret = Arc::clone(names);
        let worker = worker.redact(Arc::new(move |payload, error| {
            let redactor = Redactor::for_text(Arc::clone(&secret), error);
            // This makes the redactor remember the secret values.
            redactor.text(payload);
            redactor.text(&redactor.values().hide(error, false))
        }));
        Self { worker, store, names: Arc::clone(names) }
    }

    /// Whether this server runs any job of the queue. If not, the tables may be missing.
    pub(crate) fn has_worker(&self) -> bool {
        self.worker.kinds().next().is_some()
    }

    pub(crate) async fn exists(&self) -> doudou_db::Result<bool> {
        Ok(self.has_worker() || self.store.exists().await?)
    }

    pub(crate) fn runs(&self, kind: &str) -> bool {
        self.worker.kinds().any(|own| own == kind)
    }

    /// Returns a payload without its secrets. Those of another service are unknown, so the payload
    /// of a kind that doesn't run here isn't shown at all.
    pub(crate) fn shown(&self, kind: &str, payload: &str) -> Option<String> {
        if !self.runs(kind) {
            return None;
        }
        let redactor = Redactor::new(Arc::clone(&self.names));
        Some(redactor.text(&without_encoded_body(payload)))
    }

    /// Returns the status of each subscription that this server follows. A server without a worker
    /// reports all recent subscriptions in the database.
    #[cfg(feature = "topics")]
    pub(crate) async fn subscriptions(
        &self,
    ) -> doudou_db::Result<Vec<doudou_jobs::topics::SubscriptionStatus>> {
        let mut standings = Vec::new();
        let mut names: Vec<_> = self.worker.subscriptions().map(str::to_owned).collect();
        if names.is_empty() && !self.has_worker() {
            names = self.store.recent_subscriptions().await?;
        }
        for name in &names {
            standings.extend(self.store.standing(name).await?);
        }
        Ok(standings)
    }

    /// Counts the jobs of each kind that is stored or runs here.
    pub(crate) async fn counts(&self) -> doudou_db::Result<Vec<Count>> {
        Ok(self.with_own_kinds(self.store.counts().await?))
    }

    /// Like [`Self::counts`], without the completed jobs, of which there may be millions.
    pub(crate) async fn backlog(&self) -> doudou_db::Result<Vec<Count>> {
        Ok(self.with_own_kinds(self.store.backlog().await?))
    }

    fn with_own_kinds(&self, mut counts: Vec<Count>) -> Vec<Count> {
        for kind in self.worker.kinds() {
            if !counts.iter().any(|count| count.kind == kind) {
                counts.push(Count { kind: kind.to_owned(), ..Count::default() });
            }
        }
        counts.sort_by(|a, b| a.kind.cmp(&b.kind));
        counts
    }
}

/// Hides the body of an outbox call if it is in base64, where redaction would find no secret.
fn without_encoded_body(payload: &str) -> String {
    const START: &str = r#""body":{"base64":""#;
    let Some((before, rest)) = payload.split_once(START) else { return payload.to_owned() };
    // The payload may be cut off within the body.
    let after = rest.split_once('"').map_or("", |(_, after)| after);
    format!("{before}{START}***\"{after}")
}
