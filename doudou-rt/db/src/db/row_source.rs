//! Decides whether a write returns its row or reads it back, and whether it needs a transaction.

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
    /// unreadable, or is worthless after another session's change. A row that is read back needs
    /// one too, or the read might show another session's change.
    pub(super) async fn begin_write(
        &mut self,
        source: RowSource,
        may_need_undo: bool,
    ) -> Result<()> {
        if may_need_undo || source == RowSource::Read {
            self.begin().await?;
        }
        Ok(())
    }

    /// Reads the row that was just written. If the read fails and the write stays, the error says so.
    pub(super) async fn read_written(&mut self, rows: Rows) -> Result<Fetched> {
        use Error::{Aborted, Connection, Deadlock, Timeout};
        let shape = rows.shape;
        let result = self.read_from_primary(Select::new(rows)).await;
        // The read has reset this, but `decode` must know that the write came before it.
        self.has_written = true;

        match result {
            Ok(found) if found.is_empty() => Err(self.lost_row(shape)),
            Ok(found) => Ok(found),
            Err(error) => {
                // These end the caller's transaction, and so undo the write.
                let is_undone =
                    self.depth > 0 && matches!(error, Aborted | Connection(_) | Deadlock | Timeout);
                if is_undone || self.can_undo() { Err(error) } else { Err(error.after_write()) }
            }
        }
    }

    /// Runs a query so that no proxy sends it to a replica: with `FOR UPDATE`, or in a transaction if
    /// the account lacks the privilege for that. Proxies don't all recognize a shared lock.
    async fn read_from_primary(&mut self, select: Select) -> Result<Fetched> {
        let shape = select.rows.shape;
        let locking = self.latest(select);
        let connection_depth = self.checkout.connection()?.depth;
        if !self.shared.append_only.contains(shape) {
            match self.select(&locking).await {
                Err(error) if self.builder.is_denial(&error) => {
                    self.checkout.connection()?.recover(connection_depth).await?;
                }
                result => return result,
            }
        }

        // Without a lock, the read would take the snapshot of the caller's transaction.
        let fallback = Select { for_share: self.depth > 0, ..Select::new(locking.rows) };
        let found = if connection_depth > 0 {
            self.select(&fallback).await?
        } else {
            self.begin().await?;
            let result = self.select(&fallback).await;
            Box::pin(self.end(result)).await?
        };

        // Later writes of this table skip the attempt with `FOR UPDATE`.
        self.shared.append_only.insert(shape);
        Ok(found)
    }

    /// Returns the error for a written row that doesn't have the expected key. Its variant tells
    /// whether the write is undone.
    pub(super) fn lost_row(&mut self, shape: &Shape) -> Error {
        let table = shape.name();
        let advice = "write it with `insert_many` or `update_where`, or use an `auto` key";
        if self.can_undo() {
            return Error::Unsupported(format!(
                "a trigger of `{table}` has changed the row's key, so the row cannot be returned, \
                 and nothing was written; {advice}"
            ));
        }
        Error::Unreturned(format!(
            "the row of `{table}` was written, but cannot be returned: another session has deleted \
             it, or a trigger has changed its key; in that case, {advice}"
        ))
    }
}
