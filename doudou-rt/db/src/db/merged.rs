//! Upserts in one statement, where that does the same as a query followed by a write.

use std::slice;

use super::insert::add_lost_defaults;
use super::session::Session;
use super::upsert::Upsert;
use crate::error::{Error, Result};
use crate::sql::tree::{Change, Projection, Select, Term};
use crate::sql::{InsertMode, Statement};
use crate::value::Fetched;

impl Session<'_> {
    pub(super) async fn upsert_with_row_locks(&mut self, upsert: &Upsert) -> Result<Fetched> {
        let (is_missing, is_refused) = match self.upsert_merged(upsert).await {
            Ok(Some(stored)) => return Ok(stored),
            Ok(None) => (false, false),
            Err(Error::NotFound { .. }) => (true, false),
            Err(Error::Unsupported(_)) => (false, true),
            Err(error) => return Err(error),
        };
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
            Err(Error::Duplicate(_) | Error::Invalid { .. } | Error::Schema(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let stored = if !rows.0.is_null(0, width) {
            self.warn_if_restored(upsert, &rows, 0, width + 2);
            Ok(rows)
        } else if rows.0.is_null(0, width + 1) {
            let given = |at: &usize| Some(self.builder.stored(shape, *at, row.value(*at)?));
            let key = shape.key().iter().map(given).collect();
            self.diverted_row(shape, key).await
        } else if changes.0.is_empty() {
            Err(Error::NotFound { table: shape.name() })
        } else {
            self.skipped_row(among.having(columns, values.clone()), changes).await
        };
        self.undo_failed(stored).await.map(Some)
    }

    /// Returns `None` if either write is invalid, or needs another statement first.
    fn merged(&self, upsert: &Upsert) -> Option<Statement> {
        let Upsert { shape, among, columns, values, changes, .. } = upsert;
        let builder = &self.builder;
        let layout = builder.layout(shape);
        let needs_check = |(at, change): &(usize, Change)| {
            let is_key = columns.contains(at) || shape.key().contains(at);
            !matches!(change, Change::To(_)) && is_key
                || change.reads_row() && layout.admits_unreadable(*at)
        };
        let needs_more = [&upsert.row, changes].into_iter().any(|written| {
            written.0.iter().any(needs_check)
                || !builder.skip_ids(shape, slice::from_ref(written)).is_empty()
        });
        if !builder.can.update_returns
            || upsert.is_partial
            // The combined statement would involve all workers.
            || builder.is_spread(shape)
            || needs_more
            || self.shared.accounts.has(shape)
            || self.shared.unmergeable.contains(shape)
        {
            return None;
        }
        let mut row = upsert.row.clone();
        add_lost_defaults(&mut row, shape, &layout.columns);
        self.check_defaults(shape, &layout.columns, &row).ok()?;
        let rows = among.having(columns, values.clone());
        let update = if changes.0.is_empty() {
            builder.select(&self.latest(Select::new(rows.clone())))
        } else {
            builder.update(&rows, changes, true)
        };
        let projection = Projection::Terms(vec![Term::column(shape.deleted.unwrap_or(0))]);
        let find = builder.select(&Select { projection, ..Select::new(rows) });
        let insert = builder.insert(
            shape,
            &mut [row],
            InsertMode { returning: true, ..InsertMode::default() },
        );
        builder.merge(find.ok()?, update.ok()?, insert.ok()?)
    }
}
