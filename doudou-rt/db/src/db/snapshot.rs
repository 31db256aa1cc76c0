//! Makes the reads after a lock see what was committed before it, where a transaction keeps the
//! [`Snapshot`](crate::driver::snapshot::Snapshot) of its first read.
//!
//! Two simpler ways would do harm. Locking reads also lock the gaps of an index, so transactions that
//! lock different rows would deadlock. And `READ COMMITTED` would change all other transactions.

use std::mem::{replace, take};
use std::sync::atomic::Ordering::Relaxed;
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

    /// Whether the transaction has a snapshot, so that a query needs [`Self::avoid_old_snapshot`].
    #[inline]
    pub(super) fn has_snapshot(&mut self) -> bool {
        self.depth > 0 && self.snapshot().is_some_and(|snapshot| snapshot.age != Age::Untaken)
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
        if let Some(snapshot) = self.snapshot() {
            let is_outdated = snapshot.age == Age::Outdated;
            if query.reads.lock == Lock::ForUpdate {
                keys = select.map_or_default(locked_keys);
            }
            let holds_lock = !keys.is_empty() && keys.iter().all(|key| snapshot.keys.contains(key));

            if is_outdated && query.reads.is_plain && query.reads.lock != Lock::None {
                self.builder.locks_subqueries = true;
                query = build(&self.builder)?;
                query.reads.is_plain = self.builder.has_unlocked_subquery.load(Relaxed);
            }
            if holds_lock {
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
        let Some(&mut Snapshot { age, holds, uses_session, .. }) = self.snapshot() else {
            return Ok(());
        };
        let is_first_lock = usage.reads.lock == Lock::ForUpdate && holds == Holds::Nothing;
        if is_first_lock && !self.may_have_written().await? {
            return self.checkout.connection()?.begin_anew().await;
        }
        if age != Age::Outdated || !usage.reads.is_plain || usage.holds == Holds::Writes {
            return Ok(());
        }

        let must_stay = usage.holds == Holds::Locks
            || uses_session
            || usage.uses_session
            || self.may_have_written().await?
            || usage.reads.may_call && self.calls_stored_function(sql).await?;
        if must_stay {
            return Err(Error::Unsupported(format!(
                "`{sql:.200}` would miss rows that were committed before this transaction got its \
                 lock, because a read or an upsert has taken the snapshot earlier; take all locks \
                 first, or state `Isolation::ReadCommitted` on the outermost transaction"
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
