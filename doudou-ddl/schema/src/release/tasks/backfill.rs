//! Runs a backfill: updates the existing rows of a table in batches, each in a short transaction.

use std::time::Instant;

use doudou_connect::Replicas;

use super::replicas::Throttle;
use super::status::{PROGRESS_INTERVAL, status};
use crate::Connection;
use crate::declared::{Column, Table};
use crate::dialect::Dialect;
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
    fn set(&self, dialect: &dyn Dialect, table: &Table) -> String {
        let mut set =
            format!("{} = {}", dialect.identifier(&self.column), dialect.in_update(&self.value));
        let touched =
            table.columns.iter().filter(|column| column.is_touched() && column.name != self.column);
        for column in touched.filter(|_| dialect.touches_rows()) {
            set += &format!(", {0} = {0}", dialect.identifier(&column.name));
        }
        set
    }

    /// Returns a single `UPDATE` that is equivalent to all batches together, for display.
    pub(crate) fn statement(&self, dialect: &dyn Dialect, table: &Table) -> String {
        let batches =
            table.primary_key.iter().map(|_| format!("/* in batches of {MAX_BATCH_ROWS} rows */ "));
        format!(
            "{}UPDATE {} SET {} WHERE {}",
            batches.collect::<String>(),
            dialect.table(&table.full_name()),
            self.set(dialect, table),
            dialect.in_update(&self.condition)
        )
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
        let condition = connection.with_clock(format!("({})", dialect.in_update(&self.condition)));
        let doing = format!("filling `{}`.`{}`", table.full_name(), self.column);
        let set = connection.with_clock(self.set(dialect, table));
        let key: Vec<&Column> = table.key_columns().filter_map(|name| table.column(name)).collect();
        let estimate = dialect.estimate(&table.full_name());
        let table = dialect.table(&table.full_name());
        let settings = connection.like_writers() + dialect.mark_backfill();
        if key.is_empty() {
            let update = settings + &dialect.batch(&table, &set, "1 = 1", &condition, true);
            return connection.query(&doing, &update).await.map(|_| true);
        }
        let names: Vec<_> = key.iter().map(|column| dialect.identifier(&column.name)).collect();
        let literals: Vec<_> = key.iter().map(|column| dialect.literal(column)).collect();
        let order = names.join(", ");
        let literals = literals.join(", ");

        let mut after = "1 = 1".to_owned();
        let mut size = MAX_BATCH_ROWS;
        let mut done = 0;
        let mut reported = Instant::now();
        let begun = reported;
        let mut total = None;
        let mut throttle = Throttle::new(replicas);
        while !progress.interrupted() {
            throttle.wait(connection, &doing, progress).await?;
            let last = format!(
                "SELECT {order} FROM {table} WHERE {after} ORDER BY {order} LIMIT 1 OFFSET {}",
                size - 1
            );
            let last = connection
                .query(&doing, &format!("SELECT {literals} FROM ({last}) AS doudou_last"))
                .await?;
            let last: Option<Vec<String>> = last
                .into_iter()
                .next()
                .map(|row| row.into_iter().map(Option::unwrap_or_default).collect());
            let range = match &last {
                Some(last) => format!("{after} AND {}", dialect.bound(&names, last, false)),
                None => after.clone(),
            };
            let batch =
                settings.clone() + &dialect.batch(&table, &set, &range, &condition, size == 1);
            let start = Instant::now();
            if size == 1 {
                connection.query(&doing, &batch).await?;
            } else if connection.attempt(&doing, &batch).await?.is_none() {
                // Another transaction has locked a row of this batch, so retry with half as many
                // rows.
                size /= 2;
                continue;
            }
            let Some(last) = last else { return Ok(true) };
            after = dialect.bound(&names, &last, true);
            done += size;
            size = MAX_BATCH_ROWS.min(size * 2);
            if reported.elapsed() >= PROGRESS_INTERVAL {
                if total.is_none() {
                    total = connection.count(&estimate).await?;
                }
                progress.noted(&format!(
                    "{doing}: {}",
                    status(done, total.unwrap_or(0), begun.elapsed())
                ));
                reported = Instant::now();
            }
            if dialect.has_one_writer() {
                // This database has a single write lock, for which other writers poll. Sleep for as
                // long as the batch took, so that they can get it.
                tokio::time::sleep(start.elapsed()).await;
            }
        }
        Ok(false)
    }
}
