//! Makes the reads after a lock see what was committed before it, where a transaction keeps the
//! [`Snapshot`](crate::driver::snapshot::Snapshot) of its first read.
//!
//! Two simpler ways would do harm. Locking reads also lock the gaps of an index, so transactions that
//! lock different rows would deadlock. And `READ COMMITTED` would change all other transactions.

use std::mem::{replace, take};
use std::time::Instant;

use super::checkout::Checkout;
use super::handle::{Db, record_wait};
use super::session::Session;
use crate::driver::StoredCode;
use crate::driver::snapshot::{Age, Holds, Snapshot, Usage};
use crate::error::{Error, Result};
use crate::sql::Lock;

impl Session<'_> {
    fn snapshot(&mut self) -> Option<&mut Snapshot> {
        self.checkout.connection().ok()?.snapshot.as_mut()
    }

    /// Whether the transaction has a snapshot, so that a query needs [`Self::avoid_old_snapshot`].
    #[inline]
    pub(super) fn has_snapshot(&mut self) -> bool {
        self.depth > 0 && self.snapshot().is_some_and(|snapshot| snapshot.age != Age::Untaken)
    }

    /// Prepares for the statement `sql` of the program on the handle `db`.
    ///
    /// Before a lock, a transaction that has only read begins anew. If it can't, its later reads run
    /// on another connection. They fail once they might have to see its own writes.
    pub(super) async fn avoid_old_snapshot(
        &mut self,
        db: &Db,
        usage: Usage,
        sql: &str,
    ) -> Result<()> {
        let Some(&mut Snapshot { age, holds, uses_session, .. }) = self.snapshot() else {
            return Ok(());
        };
        if usage.reads.lock == Lock::ForUpdate {
            if holds == Holds::Nothing && !self.may_have_written().await? {
                self.checkout.connection()?.begin_anew().await?;
            }
            return Ok(());
        }
        if age != Age::Outdated || !usage.reads.is_plain || usage.holds != Holds::Nothing {
            return Ok(());
        }

        let must_stay = uses_session
            || usage.uses_session
            || self.may_have_written().await?
            || usage.reads.may_call && self.calls_stored_function(sql).await?;
        if must_stay {
            return Err(Error::Unsupported(format!(
                "`{sql:.200}` would miss rows that were committed before this transaction got its \
                 lock, because a read or an upsert has taken the snapshot earlier; take all locks \
                 first, or add `for_update()` to this query, or state `Isolation::ReadCommitted`"
            )));
        }

        // A connection of the pool may never become free: all can be waiting for this lock.
        let side = db.open_side_connection().await?;
        let start = Instant::now();
        let connection = side.0.shared.pool.acquire(start, false, None).await;
        record_wait(start, connection.is_ok());
        self.checkout = Checkout::Pooled(connection?);
        self.depth = 0;
        Ok(())
    }

    /// Whether the transaction has written rows of the program, or called a function that could.
    async fn may_have_written(&mut self) -> Result<bool> {
        let Some(snapshot) = self.snapshot() else { return Ok(false) };
        // If the search fails or is cancelled, the transaction counts as one that has written.
        let mut holds = replace(&mut snapshot.holds, Holds::Writes);
        for sql in take(&mut snapshot.calls) {
            if holds < Holds::Writes && self.calls_stored_function(&sql).await? {
                holds = Holds::Writes;
            }
        }
        if let Some(snapshot) = self.snapshot() {
            snapshot.holds = holds;
        }
        Ok(holds == Holds::Writes)
    }

    async fn calls_stored_function(&mut self, sql: &str) -> Result<bool> {
        match self.shared.pool.source.search(StoredCode::Functions(sql)) {
            Some(search) => Ok(!self.search_catalogue(search).await?.is_empty()),
            None => Ok(false),
        }
    }
}
