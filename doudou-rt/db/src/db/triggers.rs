//! Finds the row of a write that a trigger has changed, skipped or stored elsewhere.

use sea_query::BinOper;

use super::insert::add_lost_defaults;
use super::operation::Operation;
use super::session::Session;
use super::upsert::Upsert;
use crate::driver::StoredCode;
use crate::error::{Error, Result};
use crate::sql::Statement;
use crate::sql::tree::{Change, Changes, Node, Rows, Select, Term};
use crate::table::Shape;
use crate::value::{Bound, Fetched};

impl Session<'_> {
    /// Updates the row that an upsert conflicts with although it has other values, as after a
    /// trigger that normalizes them. Returns `None` if the database cannot name that row.
    pub(super) async fn patch_conflict(&mut self, upsert: &Upsert) -> Result<Option<Fetched>> {
        let Upsert { shape, among, changes, row_type, .. } = upsert;
        let Some(probe) = self.conflict_probe(upsert)? else { return Ok(None) };

        // The probe is a write, so it is always undone.
        self.begin().await?;
        let reported = self.run(probe, true).await;
        let reported = self.undo_failed(reported).await?;
        self.checkout.connection()?.roll_back(self.depth).await?;

        // A database without `RETURNING` reports the row as the id of the insert.
        let key = if !reported.rows.is_empty() {
            row_type.read_key(&reported.rows)?
        } else if reported.id != 0 {
            vec![reported.id.into()]
        } else {
            return Ok(None);
        };
        match self.patch(among, shape.key(), key, changes).await {
            Err(Error::NotFound { .. }) => Ok(None),
            result => result.map(Some),
        }
    }

    /// Returns an insert of the upsert's row that reports the row which it conflicts with. Returns
    /// `None` if the database, the table or the index doesn't allow that.
    fn conflict_probe(&self, upsert: &Upsert) -> Result<Option<Statement>> {
        let shape = upsert.shape;
        // In an index that spans tenants, the probe could lock another tenant's row.
        if let Some((tenant, _)) = self.builder.tenant(shape)?
            && !upsert.columns.contains(&tenant)
        {
            return Ok(None);
        }
        let Some(index) = shape.index(upsert.index.name) else { return Ok(None) };
        // A row that only shares a prefix is another row.
        let has_prefix = index.parts.iter().any(|part| part.prefix.is_some());
        if has_prefix || shape.key().is_empty() {
            return Ok(None);
        }

        let mut row = upsert.row.clone();
        add_lost_defaults(&mut row, shape, &self.builder.layout(shape).columns);
        Ok(self.builder.conflict(shape, row, index))
    }

    /// Returns the row of an update that reported none, if it has the new values all the same.
    /// Otherwise fails with [`Error::NotFound`], or as [`Self::refuse_skipped`] does.
    pub(super) async fn skipped_row(&mut self, rows: Rows, changes: &Changes) -> Result<Fetched> {
        match self.row_with(rows.clone(), changes).await {
            // An upsert goes on to insert.
            Err(missing @ Error::NotFound { .. })
                if matches!(self.operation, Operation::Patch | Operation::Update) =>
            {
                let on_delete = false;
                self.refuse_skipped(rows, on_delete).await?;
                Err(missing)
            }
            result => result,
        }
    }

    /// Fails if a write reported no row although the row exists, and a trigger may have run instead
    /// of the write. `on_delete` says that the statement was a `DELETE`, and not an `UPDATE`.
    pub(super) async fn refuse_skipped(&mut self, rows: Rows, on_delete: bool) -> Result<()> {
        let table = &self.builder.full_name(rows.shape);
        let Some(search) =
            self.shared.pool.source.search(StoredCode::Triggers { table, on_delete })
        else {
            return Ok(());
        };
        if self.select(&Select::new(rows)).await?.is_empty() {
            return Ok(());
        }
        let Some(trigger) = self.find_name(search).await? else { return Ok(()) };
        let verb = if self.operation == Operation::Delete { "delete" } else { "update" };
        Err(Error::Unreturned(format!(
            "the trigger or rule `{trigger}` of `{}` has skipped the {verb}, and may have written \
             something else; use `{verb}_where`",
            table.name
        )))
    }

    /// Returns the row if it already has the new values, or else [`Error::NotFound`].
    async fn row_with(&mut self, mut rows: Rows, changes: &Changes) -> Result<Fetched> {
        let shape = rows.shape;
        let missing = Err(Error::NotFound { table: shape.name() });
        if !self.builder.can.diverts_rows
            || self.select(&Select::new(rows.clone())).await?.is_empty()
        {
            return missing;
        }

        for (at, change) in &changes.0 {
            let test = match change {
                Change::To(Bound::Null) => Node::IsNull(Term::column(*at), true),
                Change::To(value) => {
                    Rows::by(shape, &[*at], vec![self.builder.stored(shape, *at, value)]).node
                }
                _ => return missing,
            };
            rows.node = rows.node.combine(BinOper::And, test);
        }
        match self.read_back(rows).await {
            // Some types have no equality.
            Err(Error::Schema(_)) => missing,
            result => result,
        }
    }

    /// Returns the row of an insert that reported none. `key` has the values that the insert set.
    ///
    /// A failed look-up gives [`Error::Unreturned`] too, because the caller must learn that the
    /// insert has run. For example, `currval` fails if the session hasn't generated an id yet.
    pub(super) async fn diverted_row(
        &mut self,
        shape: &'static Shape,
        key: Vec<Option<Bound>>,
    ) -> Result<Fetched> {
        // A given key may be that of an older row, for which the trigger has skipped the new one.
        if self.builder.can.diverts_rows && key.iter().any(Option::is_none) {
            let mut values = Vec::new();
            for (column, given) in shape.key().iter().zip(key) {
                values.push(match given {
                    Some(value) => value,
                    None => self.last_id(shape, *column).await.ok().flatten().into(),
                });
            }
            // The new row may be marked as deleted from the start.
            let rows = Rows::by(shape, shape.key(), values).with_deleted();
            let found = self.select(&Select::new(rows)).await;
            // The read has reset this, but `decode` must know that the write came before it.
            self.has_written = true;
            if let Ok(found) = found
                && !found.is_empty()
            {
                return Ok(found);
            }
        }
        Err(Error::Unreturned(format!(
            "a trigger of `{}` has skipped the new row or stored it elsewhere, so it cannot be \
             returned; use `insert_many`",
            shape.name()
        )))
    }

    /// Returns the id that the session last generated for a column, if the database can tell.
    async fn last_id(&mut self, shape: &'static Shape, column: usize) -> Result<Option<i64>> {
        // Behind a pooler, the query could run in another session than the insert.
        if !self.checkout.connection()?.physical()?.keeps_session() {
            return Ok(None);
        }
        let Some(query) = self.builder.last_id(shape, column) else { return Ok(None) };
        self.run(query, true).await?.rows.first()
    }
}
