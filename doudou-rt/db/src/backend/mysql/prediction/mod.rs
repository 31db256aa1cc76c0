//! Predicts the row that a write stores, because MySQL has no `RETURNING`.
//!
//! A prediction rests on the catalogue, which can change at any time. So the statement has a guard,
//! `WHERE @doudou_guard = 1`, which holds only while the table is as it was inspected:
//!
//! 1. The statement is prepared and run while the variable is the integer 0. It affects no row.
//! 2. The catalogue is read, and the variable becomes 1.25.
//! 3. A prepared statement keeps the type that a variable had (from MySQL 8.0.22), so it reads 1.
//! 4. After any change of the table or its triggers, the server prepares the statement again. It
//!    then reads 1.25, and affects no row. So it does on a server that doesn't keep the type.
//!
//! An update also compares the columns that it leaves alone with the row that was read before it.

mod catalogue;
mod grants;
mod row;
mod types;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use doudou_schema::mysql::model::Server;
use sea_query::Value;
use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, SqlSafeStr as _, SqlStr};

use self::catalogue::Actual;
use self::grants::Grants;
use self::row::Row;
use super::dialect::quote;
use super::link::bind;
use crate::driver::{Prediction, Predictor, RowWrite};
use crate::sql::{Builder, Layout, Statement};
use crate::table::Type;

/// The minimum time between two inspections for one statement on one connection.
const PAUSE: Duration = Duration::from_mins(1);
/// The maximum number of inspections that a connection keeps. sqlx keeps 100 statements prepared.
const MAX_STATEMENTS: usize = 64;

const GUARD: &str = "@doudou_guard = 1";
/// An inspection may precede an operation on another table, so it waits only briefly for a lock.
const DISARM: &str =
    "SET @doudou_guard = 0, @doudou_wait = @@lock_wait_timeout, lock_wait_timeout = 1";
const ARM: &str = "SET @doudou_guard = 1.25, lock_wait_timeout = @doudou_wait";

/// Returns whether the guard is tested on a server's release series, by `tests/run --soak mysql-…`.
/// MySQL doesn't document its fourth step.
pub(super) fn is_tested(server: &Server) -> bool {
    !server.is_mariadb() && matches!(server.version, (8, 0, 22..) | (8, 4, _) | (9, 6, _))
}

/// The inspections of one connection.
pub(super) struct Inspections {
    builder: Builder,
    /// The privileges at login. A later grant may not apply to the session.
    grants: Grants,
    done: HashMap<Key, Inspection>,
    /// The key and the guarded form of the statement to inspect next.
    pending: Option<(Key, Statement)>,
    /// The number of suspensions. It makes a text new, because sqlx can't close one statement.
    epoch: u64,
}

/// The address of a struct's shape, and the text of a statement without its guard. Two structs of one
/// table can have the same text.
type Key = (usize, SqlStr);

fn key(statement: &Statement) -> Key {
    (std::ptr::from_ref(statement.shape).addr(), statement.text.clone())
}

struct Inspection {
    at: Instant,
    /// The guarded text and the columns, unless rows must be read back.
    plain: Option<(SqlStr, Arc<[Actual]>)>,
}

impl Inspections {
    /// Returns `None` if the account can see no triggers, or the server hides its privileges.
    pub(super) async fn open(
        link: &mut MySqlConnection,
        builder: Builder,
    ) -> sqlx::Result<Option<Self>> {
        let grants = unless_refused(Grants::read(link).await)?.filter(Grants::shows_any_triggers);
        let done = HashMap::new();
        Ok(grants.map(|grants| Self { builder, grants, done, pending: None, epoch: 0 }))
    }

    pub(super) fn is_due(&self) -> bool {
        self.pending.is_some()
    }

    /// Stops all predictions until their next inspections, because the session may have changed.
    pub(super) fn distrust(&mut self) {
        self.done.values_mut().for_each(|inspection| inspection.plain = None);
    }

    /// Inspects the table of the pending statement. A transaction could see an old catalogue, so
    /// none may be open.
    pub(super) async fn inspect(&mut self, link: &mut MySqlConnection) -> sqlx::Result<()> {
        let Some((key, guarded)) = self.pending.take() else { return Ok(()) };
        // The guard is about to hold again, also for another struct with the same statement.
        for other in self.done.values_mut() {
            other.plain.take_if(|(text, _)| *text == guarded.text);
        }
        let inspection = Inspection { at: Instant::now(), plain: None };
        let inspection = self.done.entry(key).insert_entry(inspection).into_mut();
        let arguments = bind(&guarded.values).map_err(sqlx::Error::Encode)?;
        if unless_refused(link.execute(DISARM).await)?.is_none() {
            return Ok(());
        }
        let table = self.builder.table(guarded.shape);
        let read = async {
            if !catalogue::is_usual_session(link).await? {
                return Ok(None);
            }
            // The first run may prepare the statement again, for the types of its arguments.
            link.execute(sqlx::query_with(guarded.text.clone(), arguments)).await?;
            catalogue::read(link, &table, guarded.shape, &self.grants).await
        };
        let columns = unless_refused(read.await)?.flatten();
        link.execute(ARM).await?;
        inspection.plain = columns.map(|columns| (guarded.text, columns));
        Ok(())
    }

    fn schedule(&mut self, write: RowWrite<'_>, layout: &Layout) -> Option<()> {
        let key = key(write.statement);
        let plain = write.statement.text.as_str();
        self.done.remove(&key);
        if self.done.len() >= MAX_STATEMENTS {
            let oldest = self.done.iter().min_by_key(|(_, inspection)| inspection.at);
            let oldest = oldest.filter(|(_, inspection)| inspection.at.elapsed() >= PAUSE)?;
            self.done.remove(&oldest.0.clone());
        }
        let mut guarded = with_exact_signs(write, layout);
        let mut text = if write.is_insert {
            let (head, marks) = plain.strip_suffix(')')?.rsplit_once(" VALUES (")?;
            format!("{head} SELECT {marks} FROM DUAL WHERE {GUARD}")
        } else {
            format!("{plain} AND {GUARD}")
        };
        for (at, column) in layout.columns.iter().enumerate() {
            if !write.is_insert && write.changes.get(at).is_none() {
                let name = quote(&column.name);
                // A collation would hide differences, and the text of a float is rounded.
                text += &match column.ty {
                    Type::Float { .. } => format!(" AND {name} + 0e0 <=> ?"),
                    _ => format!(" AND CAST({name} AS BINARY) <=> ?"),
                };
                guarded.values.push(Value::Bytes(None));
            }
        }
        if self.epoch > 0 {
            text += &format!(" /* {} */", self.epoch);
        }
        guarded.text = AssertSqlSafe(Arc::<str>::from(text)).into_sql_str();
        self.pending = Some((key, guarded));
        Some(())
    }
}

impl Predictor for Inspections {
    fn predict(&mut self, write: RowWrite<'_>) -> Option<Box<dyn Prediction>> {
        let layout = self.builder.layout(write.statement.shape);
        if !row::is_declared_plain(write, &layout) {
            return None;
        }
        match self.done.get(&key(write.statement)) {
            Some(Inspection { plain: Some((text, columns)), .. }) => {
                let guarded = Statement { text: text.clone(), ..with_exact_signs(write, &layout) };
                Some(Box::new(Row::predict(write, guarded, layout, columns)?))
            }
            Some(Inspection { at, .. }) if at.elapsed() < PAUSE => None,
            _ => self.schedule(write, &layout).and(None),
        }
    }

    fn suspend(&mut self, statement: &Statement) {
        self.epoch += 1;
        if let Some(inspection) = self.done.get_mut(&key(statement)) {
            inspection.plain = None;
        }
    }
}

/// Copies a statement, with unsigned arguments for unsigned columns. A signed one would make the
/// server prepare the statement again.
fn with_exact_signs(write: RowWrite<'_>, layout: &Layout) -> Statement {
    let mut statement = write.statement.clone();
    for ((at, _), value) in write.changes.0.iter().zip(&mut statement.values) {
        if let Type::Integer { min: 0, .. } = layout.columns[*at].ty
            && let Value::BigInt(Some(number @ 0..)) = *value
        {
            *value = number.unsigned_abs().into();
        }
    }
    statement
}

/// Turns an error response into `None`. If it concerns the write too, the write reports it.
fn unless_refused<T>(result: sqlx::Result<T>) -> sqlx::Result<Option<T>> {
    match result {
        Err(sqlx::Error::Database(_)) => Ok(None),
        result => result.map(Some),
    }
}
