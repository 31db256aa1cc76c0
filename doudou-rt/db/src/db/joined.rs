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
        if self.0.pinned.is_some() {
            return None;
        }
        let adopter = JOINED.try_with(|transaction| {
            let is_same_pool = Arc::ptr_eq(&transaction.0.shared, &self.0.shared);
            if is_same_pool { Some(transaction.clone()) } else { None }
        });
        let Ok(Some(transaction)) = adopter else { return None };

        self.note_tenant();
        Some(transaction)
    }
}
