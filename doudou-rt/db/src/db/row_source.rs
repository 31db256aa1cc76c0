//! Decides whether a write returns its row or reads it back, and whether it needs a transaction.

use std::sync::atomic::Ordering;

use super::operation::Operation;
use super::session::Session;
use crate::error::{Error, Result};
use crate::sql::tree::{Rows, Select};
use crate::table::Shape;
use crate::value::Fetched;

/// The origin of a written row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowSource {
    /// The write has a `RETURNING` clause.
    Returning,
    /// A second statement reads the row by its key.
    Read,
}

impl RowSource {
    pub(super) fn new(can_return: bool) -> Self {
        if can_return { Self::Returning } else { Self::Read }
    }
}

impl Session<'_> {
    /// Begins the transaction of a write, if it needs one. `may_need_undo` says that its row may be
    /// unreadable, or is worthless after another session's change.
    ///
    /// Without the edition, no other session may come between a write and its read.
    pub(super) async fn begin_write(
        &mut self,
        shape: &Shape,
        source: RowSource,
        may_need_undo: bool,
    ) -> Result<()> {
        let has_edition =
            shape.domain.has_edition() || self.shared.assumes_edition.load(Ordering::Relaxed);
        let is_single = matches!(
            self.operation,
            Operation::Insert
                | Operation::InsertOrIgnore
                | Operation::InsertReturningKey
                | Operation::Patch
        );
        let reads_in_transaction = || {
            !(has_edition && is_single)
                || self.depth == 0 && self.shared.append_only.contains(shape)
        };
        if may_need_undo || source == RowSource::Read && reads_in_transaction() {
            self.begin().await?;
        }
        Ok(())
    }

    /// Reads the row that was just written.
    pub(super) async fn read_written(&mut self, rows: Rows) -> Result<Fetched> {
        use Error::{Aborted, Connection, Deadlock, Timeout};
        let shape = rows.shape;
        let found = self.read_from_primary(Select::new(rows)).await;
        self.has_written = true;
        if found.as_ref().is_ok_and(Fetched::is_empty) {
            return Err(self.lost_row(shape));
        }
        found.map_err(|error| match error {
            // These end the caller's transaction, and so undo the write.
            Aborted | Connection(_) | Deadlock | Timeout if self.depth > 0 => error,
            _ if self.can_undo() => error,
            _ => error.after_write(),
        })
    }

    /// Runs a query so that no proxy sends it to a replica: with `FOR UPDATE`, or in a transaction if
    /// the account lacks the privilege for that. Proxies don't all recognize a shared lock.
    async fn read_from_primary(&mut self, select: Select) -> Result<Fetched> {
        let shape = select.rows.shape;
        let select = self.latest(select);
        let depth = self.checkout.connection()?.depth;
        if !self.shared.append_only.contains(shape) {
            match self.select(&select).await {
                Err(error) if self.builder.is_denial(&error) => {
                    self.checkout.connection()?.recover(depth).await?;
                }
                found => return found,
            }
        }
        // Without a lock, the read would take the snapshot of the caller's transaction.
        let select = Select { for_share: self.depth > 0, ..Select::new(select.rows) };
        let found = if depth > 0 {
            self.select(&select).await?
        } else {
            self.begin().await?;
            let found = self.select(&select).await;
            Box::pin(self.end(found)).await?
        };
        self.shared.append_only.insert(shape);
        Ok(found)
    }

    /// Returns the error for a written row that doesn't have the expected key.
    pub(super) fn lost_row(&mut self, shape: &Shape) -> Error {
        let table = shape.name();
        let cure = "write it with `insert_many` or `update_where`, or use an `auto` key";
        if self.can_undo() {
            return Error::Unsupported(format!(
                "a trigger of `{table}` has changed the row's key, so the row cannot be returned, \
                 and nothing was written; {cure}"
            ));
        }
        Error::Unreturned(format!(
            "the row of `{table}` was written, but cannot be returned: another session has deleted \
             it, or a trigger has changed its key; in that case, {cure}"
        ))
    }
}
