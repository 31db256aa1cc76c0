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
    /// A second statement reads the row by its key. Both share a transaction, so that no other
    /// session changes the row between them.
    Read,
}

impl RowSource {
    pub(super) fn new(can_return: bool) -> Self {
        if can_return { Self::Returning } else { Self::Read }
    }
}

/// Returns the error for a written row that doesn't have the expected key. The caller must undo the
/// write.
pub(super) fn lost_row(shape: &Shape) -> Error {
    Error::Unsupported(format!(
        "a trigger of `{}` has changed the row's key, so the row cannot be returned, and nothing \
         was written; write it with `insert_many` or `update_where`, or use an `auto` key",
        shape.name()
    ))
}

impl Session<'_> {
    /// Begins the transaction of a write, if it needs one. `may_need_undo` says that the operation
    /// can fail after the write has succeeded, as for a row that its struct can't read.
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

    /// Reads the row that was just written, in the transaction of that write.
    pub(super) async fn read_written(&mut self, rows: Rows) -> Result<Fetched> {
        let shape = rows.shape;
        let found = self.read_current(rows).await?;
        if found.is_empty() { Err(lost_row(shape)) } else { Ok(found) }
    }

    /// Reads rows with `FOR UPDATE`, unless the account lacks the privilege for that.
    async fn read_current(&mut self, rows: Rows) -> Result<Fetched> {
        let shape = rows.shape;
        let locking = self.latest(Select::new(rows));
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
        let found = self.select(&fallback).await?;

        // Later writes of this table skip the attempt with `FOR UPDATE`.
        self.shared.append_only.insert(shape);
        Ok(found)
    }
}
