//! Lets code that only has the pool take part in a transaction.

use std::sync::Arc;

use super::handle::{Db, OUTSIDE};

tokio::task_local! {
    /// The transaction that the handles of its pool stand for.
    static JOINED: Db;
}

impl Db {
    /// Runs `body` so that the pool's handles act as this transaction. Spawned tasks are not affected.
    #[doc(hidden)]
    pub async fn adopt<F: Future>(&self, body: F) -> F::Output {
        let mut outside = OUTSIDE.try_with(Vec::clone).unwrap_or_default();
        outside.retain(|identity| *identity != Arc::as_ptr(&self.0.shared).addr());
        OUTSIDE.scope(outside, JOINED.scope(self.clone(), body)).await
    }

    /// Whether a transaction of this pool encloses the caller.
    #[doc(hidden)]
    pub fn encloses_caller(&self) -> bool {
        self.is_outside() || self.joined().is_some()
    }

    /// Returns the transaction that has adopted this handle, if any.
    pub(super) fn joined(&self) -> Option<Self> {
        let is_own =
            |db: &Self| self.0.pinned.is_none() && Arc::ptr_eq(&db.0.shared, &self.0.shared);
        JOINED
            .try_with(|db| is_own(db).then(|| db.clone()))
            .ok()
            .flatten()
            .inspect(|_| self.note_tenant())
    }
}
