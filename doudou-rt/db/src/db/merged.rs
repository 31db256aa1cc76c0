//! Upserts in one statement, where that does the same as a query followed by a write.

use std::slice;

use super::insert::add_lost_defaults;
use super::session::Session;
use super::upsert::Upsert;
use crate::error::{Error, Result};
use crate::sql::tree::{Change, Changes, Projection, Select, Term};
use crate::sql::{InsertMode, Statement};
use crate::value::Fetched;

impl Session<'_> {
    /// Upserts a row with one statement if it can, and otherwise with separate ones.
    pub(super) async fn upsert_with_row_locks(&mut self, upsert: &Upsert) -> Result<Fetched> {
        let mut is_missing = false;
        let mut is_refused = false;
        match self.upsert_merged(upsert).await {
            Ok(Some(stored)) => return Ok(stored),
            Ok(None) => {}
            Err(Error::NotFound { .. }) => is_missing = true,
            Err(Error::Unsupported(_)) => is_refused = true,
            Err(error) => return Err(error),
        }

        let stored = self.upsert_separately(upsert, is_missing).await?;
        // Only now is it clear that the statement was at fault, and not the row.
        if is_refused {
            self.shared.unmergeable.insert(upsert.shape);
        }
        Ok(stored)
    }

    /// Returns `None` if nothing has changed, and separate statements must do the work. Fails with
    /// [`Error::NotFound`] if the row was deleted meanwhile. It may leave a transaction for
    /// [`Self::end`].
    async fn upsert_merged(&mut self, upsert: &Upsert) -> Result<Option<Fetched>> {
        let Upsert { shape, among, columns, values, row, changes, .. } = upsert;
        let Some(statement) = self.merged(upsert) else { return Ok(None) };
        let layout = self.builder.layout(shape);
        let width = layout.columns.len();
        if (0..width).any(|column| layout.admits_unreadable(column)) {
            self.begin().await?;
        }

        let result = self.run(statement, true).await;
        let rows = match self.undo_failed(result).await {
            Ok(done) => done.rows,
            // A concurrent insert has won, or the error may concern the write that isn't needed.
            // And only a separate write finds the field of a foreign key.
            Err(
                Error::Duplicate(_)
                | Error::Invalid { .. }
                | Error::Schema(_)
                | Error::ForeignKey { .. },
            ) => return Ok(None),
            Err(error) => return Err(error),
        };

        // These columns follow the stored row; see `Dialect::merge`.
        let returned_flag = width;
        let existed_flag = width + 1;
        let stored = if !rows.0.is_null(0, returned_flag) {
            Ok(rows)
        } else if rows.0.is_null(0, existed_flag) {
            // The row was missing, and its insert has returned nothing.
            let key = self.given_values(shape, shape.key(), row);
            self.diverted_row(shape, key).await
        } else if changes.0.is_empty() {
            Err(Error::NotFound { table: shape.name() })
        } else {
            self.skipped_row(among.having(columns, values.clone()), changes).await
        };
        self.undo_failed(stored).await.map(Some)
    }

    /// Whether one statement can do an upsert.
    fn can_merge(&self, upsert: &Upsert) -> bool {
        let shape = upsert.shape;
        self.builder.can.update_returns
            && !upsert.is_partial
            // The combined statement would involve all workers.
            && !self.builder.is_spread(shape)
            && !self.needs_separate_write(upsert, &upsert.row)
            && !self.needs_separate_write(upsert, &upsert.changes)
            && !self.shared.accounts.has(shape)
            && !self.shared.unmergeable.contains(shape)
    }

    /// Whether the insert or the update of an upsert, which writes these values, needs a check or
    /// another statement first.
    fn needs_separate_write(&self, upsert: &Upsert, written: &Changes) -> bool {
        let shape = upsert.shape;
        let layout = self.builder.layout(shape);
        for (at, change) in &written.0 {
            let is_key = upsert.columns.contains(at) || shape.key().contains(at);
            let computes_key = is_key && !matches!(change, Change::To(_));
            let may_be_unreadable = change.reads_row() && layout.admits_unreadable(*at);
            if computes_key || may_be_unreadable {
                return true;
            }
        }
        !self.builder.skip_ids(shape, slice::from_ref(written)).is_empty()
    }

    /// Returns the one statement of an upsert, or `None` if it can't be merged or either of its
    /// writes is invalid.
    fn merged(&self, upsert: &Upsert) -> Option<Statement> {
        if !self.can_merge(upsert) {
            return None;
        }
        let Upsert { shape, among, columns, values, changes, .. } = upsert;
        let builder = &self.builder;

        let layout = builder.layout(shape);
        let mut row = upsert.row.clone();
        add_lost_defaults(&mut row, shape, &layout.columns);
        self.builder.check_defaults(shape, &layout.columns, &row).ok()?;

        let rows = among.having(columns, values.clone());
        let update = if changes.0.is_empty() {
            builder.select(&self.latest(Select::new(rows.clone())))
        } else {
            builder.update(&rows, changes, true)
        };
        // The query only shows whether the row exists, so any column will do.
        let projection = Projection::Terms(vec![Term::column(0)]);
        let find = builder.select(&Select { projection, ..Select::new(rows) });
        let mode = InsertMode { returning: true, ..InsertMode::default() };
        let insert = builder.insert(shape, &mut [row], mode);
        builder.merge(find.ok()?, update.ok()?, insert.ok()?)
    }
}
