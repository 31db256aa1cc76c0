//! Makes the reads after a lock see what was committed before it, where a transaction keeps the
//! [`Snapshot`](crate::driver::snapshot::Snapshot) of its first read.
//!
//! Two simpler ways would do harm. Locking reads also lock the gaps of an index, so transactions that
//! lock different rows would deadlock. And `READ COMMITTED` would change all other transactions.

use std::time::Instant;

use sea_query::BinOper;

use super::checkout::Checkout;
use super::handle::{Db, record_wait};
use super::read::Build;
use super::session::Session;
use crate::driver::StoredCode;
use crate::driver::snapshot::{Age, Holds, RowKey, Snapshot, Usage};
use crate::error::{Error, Result};
use crate::sql::Lock;
use crate::sql::tree::{Node, Projection, Right, Select, Term};
use crate::value::Fetched;

impl Session<'_> {
    fn snapshot(&mut self) -> Option<&mut Snapshot> {
        self.checkout.connection().ok()?.snapshot.as_mut()
    }

    /// Whether the transaction may have a snapshot, so that a query needs [`Self::avoid_old_snapshot`].
    #[inline]
    pub(super) fn has_snapshot(&mut self) -> bool {
        let may_be_taken =
            |snapshot: &mut Snapshot| snapshot.age != Age::Untaken || !snapshot.calls.is_empty();
        self.depth > 0 && self.snapshot().is_some_and(may_be_taken)
    }

    /// Runs a typed query of the program on the handle `db`, which has a transaction.
    pub(super) async fn read_in_transaction(
        &mut self,
        db: &Db,
        select: Option<&Select>,
        build: Build<'_>,
    ) -> Result<Fetched> {
        let mut query = build(&self.builder)?;
        let mut keys = Vec::new();
        if query.reads.lock == Lock::ForUpdate
            && let Some(snapshot) = self.snapshot()
        {
            keys = select.map_or_default(locked_keys);
            if !keys.is_empty() && keys.iter().all(|key| snapshot.keys.contains(key)) {
                query.reads.lock = Lock::Other;
            }
        }

        if self.has_snapshot() {
            self.avoid_old_snapshot(db, Usage::of(&query), query.text.as_str()).await?;
        }
        if self.depth > 0 {
            // The query may lock rows until the end of the transaction.
            self.checkout.connection()?.physical()?.note_query(&query)?;
        }
        let rows = self.run(query, true).await?.rows;
        if let Some(snapshot) = self.snapshot() {
            snapshot.keys.extend(keys);
        }
        Ok(rows)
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
        let Usage { reads, .. } = usage;
        let is_outdated = self.snapshot().is_some_and(|snapshot| snapshot.age == Age::Outdated);
        let may_miss_rows =
            is_outdated && usage.holds < Holds::Writes && (reads.is_plain || reads.may_call);
        if !may_miss_rows && reads.lock != Lock::ForUpdate {
            return Ok(());
        }
        self.judge_calls().await?;
        let Some(&mut Snapshot { age, holds, uses_session, .. }) = self.snapshot() else {
            return Ok(());
        };
        if !may_miss_rows {
            if age == Age::Current && holds == Holds::Nothing {
                self.checkout.connection()?.begin_anew().await?;
            }
            return Ok(());
        }

        let calls_function = reads.may_call && self.calls_stored_function(sql).await?;
        if !reads.is_plain && !calls_function {
            return Ok(());
        }
        let needs_session = uses_session || usage.uses_session || usage.holds == Holds::Locks;
        if holds == Holds::Writes || needs_session || calls_function {
            return Err(Error::Unsupported(format!(
                "`{sql:.200}` would miss rows that were committed before this transaction got its \
                 lock, because the snapshot is older; take all locks first, in queries without a \
                 subquery, or state `Isolation::ReadCommitted` on the outermost transaction"
            )));
        }

        // A connection of the pool may never become free: all can be waiting for this lock.
        let side = db.open_side_connection().await?;
        let start = Instant::now();
        let connection = side.0.shared.pool.acquire(start, false, None).await;
        record_wait(start, connection.is_ok());
        self.checkout = Checkout::Pooled(connection?);
        self.depth = 0;
        // An `ALTER TABLE` that waits for this transaction holds the read back. The server sees no
        // deadlock in that.
        self.checkout.connection()?.limit_waits_for_ddl().await
    }

    /// Notes that the transaction has read and written, if one of its queries has called a stored
    /// function.
    async fn judge_calls(&mut self) -> Result<()> {
        while let Some(snapshot) = self.snapshot()
            && snapshot.depends_on_calls()
            && let Some(sql) = snapshot.calls.first().cloned()
        {
            let has_called = self.calls_stored_function(&sql).await?;
            let Some(snapshot) = self.snapshot() else { break };
            snapshot.calls.remove(&sql);
            if has_called {
                snapshot.holds = Holds::Writes;
                snapshot.age = snapshot.age.max(Age::Current);
            }
        }
        Ok(())
    }

    async fn calls_stored_function(&mut self, sql: &str) -> Result<bool> {
        match self.shared.pool.source.search(StoredCode::Functions(sql)) {
            Some(search) => Ok(!self.search_catalogue(search).await?.is_empty()),
            None => Ok(false),
        }
    }
}

/// Returns the rows that a query locks, if it names them all by their keys.
fn locked_keys(select: &Select) -> Vec<RowKey> {
    let (term, values) = match &select.rows.node {
        Node::Compare(term, BinOper::Equal, value) => (term, std::slice::from_ref(value)),
        Node::In(term, values) if !select.is_limited() => (term, &values[..]),
        _ => return Vec::new(),
    };
    let shape = select.rows.shape;
    let is_key = matches!(shape.key(), [column] if *term == Term::column(*column));
    if !is_key || select.skips_locked || matches!(select.projection, Projection::Joined(_)) {
        return Vec::new();
    }
    let key = |value: &Right| match value {
        Right::Value(value) => Some((std::ptr::from_ref(shape).addr(), value.identity())),
        _ => None,
    };
    values.iter().map(key).collect::<Option<_>>().unwrap_or_default()
}
