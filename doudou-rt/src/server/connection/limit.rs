//! The limit of open connections.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Enforces `GDD_MAX_CONNECTIONS` across all runtimes.
pub(crate) struct ConnectionLimit(Option<Arc<Semaphore>>);

impl ConnectionLimit {
    /// Creates the limit. 0 means no limit.
    pub(crate) fn new(max_connections: u32) -> Self {
        if max_connections == 0 {
            return Self(None);
        }
        let limit = usize::try_from(max_connections).unwrap_or(usize::MAX);
        Self(Some(Arc::new(Semaphore::new(limit.min(Semaphore::MAX_PERMITS)))))
    }

    /// Waits until a permit is available, without keeping it. An idle runtime must not hold
    /// permits.
    pub(crate) async fn wait(&self) {
        if let Some(permits) = &self.0 {
            // Cannot fail: the semaphore is never closed.
            let _ = permits.acquire().await;
        }
    }

    /// Takes a permit. If another runtime took the last one, this connection exceeds the limit.
    pub(crate) fn try_acquire(&self) -> Option<OwnedSemaphorePermit> {
        self.0.as_ref().and_then(|permits| permits.clone().try_acquire_owned().ok())
    }

    pub(crate) fn is_full(&self) -> bool {
        self.0.as_ref().is_some_and(|permits| permits.available_permits() == 0)
    }
}
