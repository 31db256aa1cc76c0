//! Reads a written row back by a key that the program has given, without `RETURNING`.
//!
//! A trigger may give the row another key, and an older row would then be taken for it. Ruling that
//! out takes more statements, and in a transaction it can lock a gap. So only a table that is known
//! to have such a trigger pays for it. The catalogue shows triggers only to an account with the
//! privilege `TRIGGER`. For the others, a row that goes missing reveals one, and the first row that
//! comes back with other values is examined.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::row_source::RowSource;
use super::session::Session;
use crate::driver::{Event, Script, StoredCode};
use crate::error::{Error, Result};
use crate::sql::tree::{Change, Changes, Rows, Select};
use crate::sql::{InsertMode, Statement};
use crate::table::{PRIMARY, Shape};
use crate::value::{Bound, Fetched};

/// The effect of a table's triggers on a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Triggers {
    /// There are none, or the account can't see them.
    Unseen,
    KeepKey,
    SetKey,
}

/// The triggers of each table, by the address of its shape and by their event.
#[derive(Default)]
pub(super) struct KeyTriggers(Mutex<HashMap<(usize, Event), Triggers>>);

impl KeyTriggers {
    fn known(&self) -> MutexGuard<'_, HashMap<(usize, Event), Triggers>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, shape: &Shape, event: Event) -> Option<Triggers> {
        self.known().get(&(std::ptr::from_ref(shape).addr(), event)).copied()
    }

    fn learn(&self, shape: &Shape, event: Event, triggers: Triggers) {
        let mut all = self.known();
        let known = all.entry((std::ptr::from_ref(shape).addr(), event)).or_insert(triggers);
        *known = triggers.max(*known);
    }
}

impl Session<'_> {
    /// Returns the effect of triggers on a key with these columns. The catalogue is read once per
    /// table, and a failure counts as an empty result.
    async fn triggers(&mut self, shape: &Shape, columns: &[usize], event: Event) -> Triggers {
        if let Some(known) = self.shared.key_triggers.get(shape, event) {
            return known;
        }
        let table = &self.builder.full_name(shape);
        let columns = &columns.iter().map(|at| &*shape.columns()[*at].name).collect::<Vec<_>>();
        let pool = &self.shared.pool;
        let is_inside = self.checkout.connection().is_ok_and(|connection| connection.depth > 0);
        let rows = match pool.source.search(StoredCode::Assignments { table, columns, event }) {
            None => None,
            // A read of the catalogue would take the snapshot of the transaction.
            Some(search) if is_inside => Box::pin(pool.search_aside(search)).await,
            Some((text, arguments)) => {
                let query = Script::new(text, arguments, true);
                let run = async { self.checkout.connection()?.run_script(query).await };
                Box::pin(run).await.ok().map(|found| found.rows)
            }
        };
        let triggers = match rows.and_then(|rows| rows.first::<i64>().ok()?) {
            None => Triggers::Unseen,
            Some(0) => Triggers::KeepKey,
            Some(_) => Triggers::SetKey,
        };
        self.shared.key_triggers.learn(shape, event, triggers);
        triggers
    }

    /// Passes on a read-back. A lost row is the sign of a trigger that the catalogue hasn't shown.
    pub(super) fn note_loss(
        &self,
        found: Result<Fetched>,
        shape: &Shape,
        event: Event,
    ) -> Result<Fetched> {
        if matches!(found, Err(Error::Unreturned(_) | Error::Unsupported(_))) {
            self.shared.key_triggers.learn(shape, event, Triggers::SetKey);
        }
        found
    }

    /// Whether a row exists. A plain read would take the snapshot of the caller's transaction.
    async fn has_row(&mut self, rows: Rows) -> Result<bool> {
        let select = Select { for_share: self.depth > 0, ..Select::new(rows) };
        Ok(!self.select(&select).await?.is_empty())
    }

    /// Whether a trigger may change the `columns` of an updated row, and one of the `others` would
    /// then be taken for it.
    pub(super) async fn may_mistake(&mut self, others: Rows, columns: &[usize]) -> Result<bool> {
        let triggers = self.triggers(others.shape, columns, Event::Update).await;
        Ok(triggers == Triggers::SetKey && self.has_row(others).await?)
    }

    /// Inserts a row, and reads it back as `by_key`, which compares these `columns`.
    pub(super) async fn insert_under_key(
        &mut self,
        row: Changes,
        (by_key, columns): (Rows, &[usize]),
        mode: InsertMode,
        may_need_undo: bool,
    ) -> Result<Fetched> {
        let shape = by_key.shape;
        let rows = [row];
        let statement = self.builder.insert(shape, &mut rows.clone(), mode)?;
        let triggers = self.triggers(shape, columns, Event::Insert).await;
        if triggers == Triggers::SetKey {
            return Box::pin(self.insert_warily(statement, &rows, by_key, may_need_undo)).await;
        }
        self.begin_write(shape, RowSource::Read, may_need_undo).await?;
        self.write(statement, false, &rows, None).await?;
        let found = self.read_written(by_key).await;
        let found = self.note_loss(found, shape, Event::Insert)?;
        if triggers == Triggers::KeepKey || has_values(shape, &found, &rows[0]) {
            return Ok(found);
        }
        let is_primary = columns == shape.key();
        if Box::pin(self.takes_another_key(shape, rows, is_primary)).await? {
            let lost = self.lost_row(shape);
            return self.note_loss(Err(lost), shape, Event::Insert);
        }
        // Undoing the rows that a trigger has written elsewhere locks gaps, so once must be enough.
        self.shared.key_triggers.learn(shape, Event::Insert, Triggers::KeepKey);
        Ok(found)
    }

    /// Repeats an insert, and undoes that. If its row has got the given key, that is a duplicate now.
    async fn takes_another_key(
        &mut self,
        shape: &'static Shape,
        mut rows: [Changes; 1],
        is_primary: bool,
    ) -> Result<bool> {
        let statement = self.builder.insert(shape, &mut rows, InsertMode::default())?;
        let depth = self.checkout.connection()?.depth;
        let repeat = async {
            self.checkout.connection()?.begin(None).await?;
            let repeated = self.run(statement, false).await;
            match (self.checkout.connection()?.recover(depth).await, repeated) {
                // Such as a deadlock, which has ended the transaction.
                (Err(_), Err(cause)) => Err(cause),
                (undone, repeated) => undone.map(|()| repeated),
            }
        };
        match repeat.await {
            Ok(Ok(_)) => Ok(true),
            // The server checks the primary key first.
            Ok(Err(Error::Duplicate(index))) => {
                Ok(is_primary && index.table == shape.name() && index.name != PRIMARY)
            }
            // A trigger refuses the second row, which says nothing about the key.
            Ok(Err(_)) => Ok(false),
            Err(error) if depth == 0 => Err(error.after_write()),
            Err(error) => Err(error),
        }
    }

    /// Inserts a row whose key a trigger may change, after it has looked for an older row with that
    /// key. In a transaction, that would lock a gap, so there only a row that lacks one of the written
    /// values is in doubt.
    async fn insert_warily(
        &mut self,
        statement: Statement,
        rows: &[Changes; 1],
        by_key: Rows,
        may_need_undo: bool,
    ) -> Result<Fetched> {
        let shape = by_key.shape;
        let is_inside = self.checkout.connection()?.depth > 0;
        let was_taken = !is_inside && self.has_row(by_key.clone()).await?;
        let may_doubt = is_inside || was_taken;
        self.begin_write(shape, RowSource::Read, may_need_undo || may_doubt).await?;
        self.write(statement.clone(), false, rows, None).await?;
        let found = self.read_written(by_key.clone()).await?;
        if !was_taken && (!is_inside || has_values(shape, &found, &rows[0])) {
            return Ok(found);
        }
        // Only an older row outlasts the rollback.
        self.checkout.connection()?.roll_back(self.depth).await?;
        self.begin().await?;
        if self.has_row(by_key.clone()).await? {
            return Err(self.lost_row(shape));
        }
        self.write(statement, false, rows, None).await?;
        self.read_written(by_key).await
    }
}

/// Whether a stored row has the given values, apart from what column types and triggers commonly
/// change: the spelling of a text, a document or a time, and a placeholder such as `NULL` or 0.
fn has_values(shape: &Shape, found: &Fetched, row: &Changes) -> bool {
    let letters = |text: &str| {
        text.to_lowercase().replace(|character: char| !character.is_alphanumeric(), "")
    };
    row.0.iter().all(|(at, change)| {
        let Change::To(given) = change else { return true };
        let stored = || found.rebind(0, *at, shape.field(*at));
        match given {
            Bound::Text(text) if !text.is_empty() && shape.columns()[*at].is_text() => {
                matches!(stored(), Ok(Bound::Text(stored)) if letters(&stored) == letters(text))
            }
            Bound::Integer(_) | Bound::Bytes(_) | Bound::Uuid(_) if *given != Bound::Integer(0) => {
                stored().is_ok_and(|stored| stored == *given)
            }
            _ => true,
        }
    })
}
