//! Reads a written row back by a key that the program has given, without `RETURNING`.
//!
//! A trigger may give the row another key, and an older row would then be taken for it. Ruling that
//! out takes more statements, and in a transaction it can lock a gap. So only a table that is known
//! to have such a trigger pays for it. The catalogue shows triggers only to an account with the
//! privilege `TRIGGER`. For the others, a row that goes missing reveals one, and the first row that
//! comes back with other values is examined.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::row_source::lost_row;
use super::session::Session;
use crate::driver::{Event, Script, StoredCode};
use crate::error::{Error, Result};
use crate::sql::tree::{Change, Changes, Rows, Select};
use crate::sql::{InsertMode, Statement};
use crate::table::{PRIMARY, Shape};
use crate::value::{Bound, Fetched};

/// The effect of a table's triggers on a key. A later variant overrides an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Triggers {
    /// There are none, or the account can't see them.
    Unseen,
    KeepKey,
    SetKey,
}

/// One kind of write on one table.
#[derive(PartialEq, Eq, Hash)]
struct TableEvent {
    shape_address: usize,
    event: Event,
}

impl TableEvent {
    fn new(shape: &Shape, event: Event) -> Self {
        Self { shape_address: std::ptr::from_ref(shape).addr(), event }
    }
}

/// A pool's knowledge about the triggers of each table.
#[derive(Default)]
pub(super) struct KeyTriggers(Mutex<HashMap<TableEvent, Triggers>>);

impl KeyTriggers {
    fn lock(&self) -> MutexGuard<'_, HashMap<TableEvent, Triggers>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, shape: &Shape, event: Event) -> Option<Triggers> {
        self.lock().get(&TableEvent::new(shape, event)).copied()
    }

    /// Records the effect of a table's triggers, unless a later variant of it is known already.
    fn learn(&self, shape: &Shape, event: Event, triggers: Triggers) {
        let mut all = self.lock();
        let known = all.entry(TableEvent::new(shape, event)).or_insert(triggers);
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
        let names: Vec<_> = columns.iter().map(|at| &*shape.columns()[*at].name).collect();
        let assignments = StoredCode::Assignments { table, columns: &names, event };
        let pool = &self.shared.pool;
        let in_transaction =
            self.checkout.connection().is_ok_and(|connection| connection.depth > 0);
        let found = match pool.source.search(assignments) {
            None => None,
            // A read of the catalogue would take the snapshot of the transaction.
            Some(search) if in_transaction => Box::pin(pool.search_aside(search)).await,
            Some((text, arguments)) => {
                let query = Script::new(text, arguments, true);
                let run = async { self.checkout.connection()?.run_script(query).await };
                Box::pin(run).await.ok().map(|outcome| outcome.rows)
            }
        };

        // Each trigger has a row: 1 if it may set one of the columns, or else 0. The ones come first.
        let first_flag = found.and_then(|rows| rows.first::<i64>().ok().flatten());
        let triggers = match first_flag {
            None => Triggers::Unseen,
            Some(0) => Triggers::KeepKey,
            Some(_) => Triggers::SetKey,
        };
        self.shared.key_triggers.learn(shape, event, triggers);
        triggers
    }

    /// Returns the result of a read-back unchanged. If it is the error of [`lost_row`], this
    /// records that the table has a trigger that sets the key, which the catalogue hasn't shown.
    pub(super) fn note_loss(
        &self,
        found: Result<Fetched>,
        shape: &Shape,
        event: Event,
    ) -> Result<Fetched> {
        if matches!(found, Err(Error::Unsupported(_))) {
            self.shared.key_triggers.learn(shape, event, Triggers::SetKey);
        }
        found
    }

    /// Whether a row exists.
    async fn has_row(&mut self, rows: Rows) -> Result<bool> {
        // Without a lock, the read would take the snapshot of the caller's transaction.
        let select = Select { for_share: self.depth > 0, ..Select::new(rows) };
        Ok(!self.select(&select).await?.is_empty())
    }

    /// Whether a trigger may change the `columns` of an updated row, and one of the `others` would
    /// then be taken for it.
    pub(super) async fn may_mistake(&mut self, others: Rows, columns: &[usize]) -> Result<bool> {
        let triggers = self.triggers(others.shape, columns, Event::Update).await;
        Ok(triggers == Triggers::SetKey && self.has_row(others).await?)
    }

    /// Inserts a row, and reads it back as `by_key`, which compares these `columns`. Fails if a
    /// trigger has given the row another key. It leaves a transaction for [`Self::end`].
    pub(super) async fn insert_under_key(
        &mut self,
        row: Changes,
        by_key: Rows,
        columns: &[usize],
        mode: InsertMode,
    ) -> Result<Fetched> {
        let shape = by_key.shape;
        let rows = [row];
        // The builder moves the values out of its rows, and they are compared and written again below.
        let statement = self.builder.insert(shape, &mut rows.clone(), mode)?;
        let triggers = self.triggers(shape, columns, Event::Insert).await;
        if triggers == Triggers::SetKey {
            return Box::pin(self.insert_with_key_trigger(statement, &rows, by_key)).await;
        }

        self.begin().await?;
        self.write(statement, false, &rows, None).await?;
        let read_back = self.read_written(by_key).await;
        let found = self.note_loss(read_back, shape, Event::Insert)?;
        if triggers == Triggers::KeepKey || has_values(shape, &found, &rows[0]) {
            return Ok(found);
        }

        // An unseen trigger may have changed the key, and the row with other values is an older one.
        let is_primary = columns == shape.key();
        if Box::pin(self.takes_another_key(shape, rows, is_primary)).await? {
            return self.note_loss(Err(lost_row(shape)), shape, Event::Insert);
        }
        // Undoing the rows that a trigger has written elsewhere locks gaps, so once must be enough.
        self.shared.key_triggers.learn(shape, Event::Insert, Triggers::KeepKey);
        Ok(found)
    }

    /// Whether a trigger stores a row under another key than the given one. `is_primary` says that
    /// this is the primary key.
    ///
    /// It repeats the insert that has just run, and undoes the repeat. If the rows get the given key,
    /// the second one is a duplicate.
    async fn takes_another_key(
        &mut self,
        shape: &'static Shape,
        mut rows: [Changes; 1],
        is_primary: bool,
    ) -> Result<bool> {
        let statement = self.builder.insert(shape, &mut rows, InsertMode::default())?;
        let depth = self.checkout.connection()?.depth;

        self.checkout.connection()?.begin(None).await?;
        let repeated = self.run(statement, false).await;
        if let Err(error) = self.checkout.connection()?.recover(depth).await {
            // The insert's own error explains more, such as a deadlock that has ended the transaction.
            return Err(repeated.err().unwrap_or(error));
        }

        match repeated {
            Ok(_) => Ok(true),
            // The server checks the primary key first. So if it reports another index of this table,
            // the primary key was no duplicate.
            Err(Error::Duplicate(index)) => {
                Ok(is_primary && index.table == shape.name() && index.name != PRIMARY)
            }
            // A trigger refuses the second row, which says nothing about the key.
            Err(_) => Ok(false),
        }
    }

    /// Inserts a row whose key a trigger may change, and reads it back as `by_key`. Fails rather
    /// than return an older row with that key.
    ///
    /// Outside a transaction, it first looks for such a row. Inside one, that would lock a gap, so it
    /// looks only if the row that it reads back lacks one of the written values.
    async fn insert_with_key_trigger(
        &mut self,
        statement: Statement,
        rows: &[Changes; 1],
        by_key: Rows,
    ) -> Result<Fetched> {
        let shape = by_key.shape;
        let in_transaction = self.checkout.connection()?.depth > 0;
        let had_older_row = !in_transaction && self.has_row(by_key.clone()).await?;

        self.begin().await?;
        self.write(statement.clone(), false, rows, None).await?;
        let found = self.read_written(by_key.clone()).await?;
        let may_be_older =
            if in_transaction { !has_values(shape, &found, &rows[0]) } else { had_older_row };
        if !may_be_older {
            return Ok(found);
        }

        // Only an older row outlasts the rollback.
        self.checkout.connection()?.roll_back(self.depth).await?;
        self.begin().await?;
        if self.has_row(by_key.clone()).await? {
            return Err(lost_row(shape));
        }

        self.write(statement, false, rows, None).await?;
        self.read_written(by_key).await
    }
}

/// Whether a stored row has the given values, apart from what column types and triggers commonly
/// change: the spelling of a text, a document or a time, and a placeholder such as `NULL` or 0.
fn has_values(shape: &Shape, found: &Fetched, row: &Changes) -> bool {
    row.0.iter().all(|(at, change)| match change {
        Change::To(given) => has_value(shape, found, *at, given),
        _ => true,
    })
}

/// Applies [`has_values`] to the column at a position. A value that isn't compared counts as equal.
fn has_value(shape: &Shape, found: &Fetched, at: usize, given: &Bound) -> bool {
    let read_stored = || found.rebind(0, at, shape.field(at));
    match given {
        Bound::Text(text) if !text.is_empty() && shape.columns()[at].is_text() => {
            let Ok(Bound::Text(stored)) = read_stored() else { return false };
            letters_and_digits(&stored) == letters_and_digits(text)
        }
        Bound::Integer(_) | Bound::Bytes(_) | Bound::Uuid(_) if *given != Bound::Integer(0) => {
            read_stored().is_ok_and(|stored| stored == *given)
        }
        _ => true,
    }
}

/// Returns only the letters and digits of a text, in lower case.
fn letters_and_digits(text: &str) -> String {
    text.to_lowercase().replace(|character: char| !character.is_alphanumeric(), "")
}
