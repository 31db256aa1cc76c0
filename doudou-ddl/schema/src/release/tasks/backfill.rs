//! Runs a backfill: updates the existing rows of a table in batches, each in a short transaction.

use std::time::Instant;

use doudou_connect::Replicas;

use super::replicas::Throttle;
use super::status::{PROGRESS_INTERVAL, status};
use crate::Connection;
use crate::declared::{Column, Table};
use crate::dialect::{Dialect, Rows};
use crate::plan::{Error, Progress};

/// The maximum number of rows that a backfill updates in one transaction.
const MAX_BATCH_ROWS: u64 = 1000;

/// A batched update that sets `column` to `value` in each row that matches `condition`. Both are
/// SQL expressions, which may use the table's columns.
pub(crate) struct Backfill {
    pub(crate) column: String,
    pub(crate) value: String,
    pub(crate) condition: String,
}

impl Backfill {
    /// Returns the `SET` clause. It assigns each `on_update` column to itself where necessary, so
    /// that the backfill doesn't change those timestamps.
    fn set_clause(&self, dialect: &dyn Dialect, table: &Table) -> String {
        let mut set =
            format!("{} = {}", dialect.identifier(&self.column), dialect.in_update(&self.value));
        if dialect.touches_rows() {
            for column in &table.columns {
                if column.is_touched() && column.name != self.column {
                    set += &format!(", {0} = {0}", dialect.identifier(&column.name));
                }
            }
        }
        set
    }

    /// Returns a single `UPDATE` that is equivalent to all batches together, for display.
    pub(crate) fn statement(&self, dialect: &dyn Dialect, table: &Table) -> String {
        let update = format!(
            "UPDATE {} SET {} WHERE {}",
            dialect.table(&table.full_name()),
            self.set_clause(dialect, table),
            dialect.in_update(&self.condition)
        );
        if table.primary_key.is_some() {
            format!("/* in batches of {MAX_BATCH_ROWS} rows */ {update}")
        } else {
            update
        }
    }

    /// Runs the backfill, and returns `false` if it was interrupted. If it is run again, the rows
    /// that are already done are read but not written again.
    pub(crate) async fn run(
        &self,
        connection: &mut Connection,
        table: &Table,
        replicas: &Replicas,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let dialect = connection.dialect();
        let doing = format!("filling `{}`.`{}`", table.full_name(), self.column);
        let quoted_table = dialect.table(&table.full_name());
        let condition = connection.with_clock(format!("({})", dialect.in_update(&self.condition)));
        let set = connection.with_clock(self.set_clause(dialect, table));
        let settings = connection.writer_zone_settings() + dialect.mark_backfill();

        // A batch is a range of the primary key, so a table without one is updated at once.
        let Some(key) = PrimaryKey::of(dialect, table) else {
            let update = settings + &dialect.batch(&quoted_table, &set, "1 = 1", &condition, true);
            connection.query(&doing, &update).await?;
            return Ok(true);
        };

        // The SQL condition for the rows after the last finished batch.
        let mut remaining = "1 = 1".to_owned();
        let mut batch_rows = MAX_BATCH_ROWS;
        let mut done_rows = 0;
        let mut estimated_rows = None;
        let started_at = Instant::now();
        let mut reported_at = started_at;
        let mut throttle = Throttle::new(replicas);

        while !progress.interrupted() {
            throttle.wait(connection, &doing, progress).await?;

            // Find the key at which this batch ends. There is none if fewer rows remain, and the
            // batch then takes them all.
            let query = key.select_nth(&quoted_table, &remaining, batch_rows);
            let last_key = first_row(connection.query(&doing, &query).await?);
            let range = match &last_key {
                Some(last_key) => {
                    let up_to_last_key = dialect.bound(&key.columns, last_key, false);
                    format!("{remaining} AND {up_to_last_key}")
                }
                None => remaining.clone(),
            };

            // A batch of several rows gives up rather than risk a deadlock. A single row may wait
            // for its lock.
            let is_single_row = batch_rows == 1;
            let batch = settings.clone()
                + &dialect.batch(&quoted_table, &set, &range, &condition, is_single_row);
            let batch_started_at = Instant::now();
            if is_single_row {
                connection.query(&doing, &batch).await?;
            } else if connection.attempt(&doing, &batch).await?.is_none() {
                // Another transaction has locked a row of this batch, so retry with half as many
                // rows.
                batch_rows /= 2;
                continue;
            }

            let Some(last_key) = last_key else { return Ok(true) };
            remaining = dialect.bound(&key.columns, &last_key, true);
            done_rows += batch_rows;
            batch_rows = MAX_BATCH_ROWS.min(batch_rows * 2);

            if reported_at.elapsed() >= PROGRESS_INTERVAL {
                if estimated_rows.is_none() {
                    let estimate = dialect.estimate(&table.full_name());
                    estimated_rows = connection.count(&estimate).await?;
                }
                let text = status(done_rows, estimated_rows.unwrap_or(0), started_at.elapsed());
                progress.noted(&format!("{doing}: {text}"));
                reported_at = Instant::now();
            }

            if dialect.has_one_writer() {
                // This database has a single write lock, for which other writers poll. Sleep for as
                // long as the batch took, so that they can get it.
                tokio::time::sleep(batch_started_at.elapsed()).await;
            }
        }
        Ok(false)
    }
}

/// The SQL for a table's primary key, in whose order a backfill updates the rows.
struct PrimaryKey {
    /// The quoted names of the columns.
    columns: Vec<String>,
    /// For each column, an expression that returns its value as an SQL literal.
    literals: Vec<String>,
}

impl PrimaryKey {
    /// Returns `None` if the table has no primary key.
    fn of(dialect: &dyn Dialect, table: &Table) -> Option<Self> {
        let key: Vec<&Column> = table.key_columns().filter_map(|name| table.column(name)).collect();
        if key.is_empty() {
            return None;
        }
        Some(Self {
            columns: key.iter().map(|column| dialect.identifier(&column.name)).collect(),
            literals: key.iter().map(|column| dialect.literal(column)).collect(),
        })
    }

    /// Returns a query for the key, as literals, of the row at `position` among those that match
    /// `condition`. Positions count from 1.
    fn select_nth(&self, quoted_table: &str, condition: &str, position: u64) -> String {
        let columns = self.columns.join(", ");
        let literals = self.literals.join(", ");
        let offset = position - 1;
        let row = format!(
            "SELECT {columns} FROM {quoted_table} WHERE {condition} ORDER BY {columns} LIMIT 1 OFFSET {offset}"
        );
        format!("SELECT {literals} FROM ({row}) AS doudou_last")
    }
}

/// Returns the values of the first row, with an empty text for `NULL`.
fn first_row(rows: Rows) -> Option<Vec<String>> {
    let row = rows.into_iter().next()?;
    Some(row.into_iter().map(Option::unwrap_or_default).collect())
}
