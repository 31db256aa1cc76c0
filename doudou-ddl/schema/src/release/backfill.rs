//! Updates all rows of a table in short transactions.

use std::time::{Duration, Instant};

use crate::Connection;
use crate::declared::{Column, Table};
use crate::dialect::Dialect;
use crate::plan::{Error, Progress};

/// The largest number of rows in one transaction.
const BATCH: u64 = 1000;
/// The time between two reports of the progress.
const REPORT: Duration = Duration::from_secs(5);

/// Sets `column` to `value` wherever `condition` holds. The SQL may use the table's columns.
pub(super) struct Backfill {
    pub(super) column: String,
    pub(super) value: String,
    pub(super) condition: String,
}

impl Backfill {
    /// Returns the assignments, which keep the times in `on_update` columns.
    fn set(&self, dialect: &dyn Dialect, table: &Table) -> String {
        let mut set = format!("{} = {}", dialect.identifier(&self.column), self.value);
        let touched =
            table.columns.iter().filter(|column| column.is_touched() && column.name != self.column);
        for column in touched.filter(|_| dialect.touches_rows()) {
            set += &format!(", {0} = {0}", dialect.identifier(&column.name));
        }
        set
    }

    /// Returns the one statement that has the effect of all batches.
    pub(super) fn statement(&self, dialect: &dyn Dialect, table: &Table) -> String {
        let batches =
            table.primary_key.iter().map(|_| format!("/* in batches of {BATCH} rows */ "));
        format!(
            "{}UPDATE {} SET {} WHERE {}",
            String::from_iter(batches),
            dialect.table(&table.full_name()),
            self.set(dialect, table),
            self.condition
        )
    }

    /// Runs it. A repeated run only reads the rows that are done. Returns `false` if it was interrupted.
    pub(super) async fn run(
        &self,
        connection: &mut Connection,
        table: &Table,
        progress: &mut dyn Progress,
    ) -> Result<bool, Error> {
        let dialect = connection.dialect();
        let condition = format!("({})", self.condition);
        let doing = format!("filling `{}`.`{}`", table.full_name(), self.column);
        let set = self.set(dialect, table);
        let key: Vec<&Column> = table.key_columns().filter_map(|name| table.column(name)).collect();
        let table = dialect.table(&table.full_name());
        let settings = connection.like_writers();
        if key.is_empty() {
            let update = settings + &dialect.batch(&table, &set, "1 = 1", &condition, true);
            return connection.query(&doing, &update).await.map(|_| true);
        }
        let names: Vec<_> = key.iter().map(|column| dialect.identifier(&column.name)).collect();
        let literals: Vec<_> = key.iter().map(|column| dialect.literal(column)).collect();
        let order = names.join(", ");
        let literals = literals.join(", ");

        let mut after = "1 = 1".to_owned();
        let mut size = BATCH;
        let mut done = 0;
        let mut reported = Instant::now();
        while !progress.interrupted() {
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
                // A request holds one of the rows.
                size /= 2;
                continue;
            }
            let Some(last) = last else { return Ok(true) };
            after = dialect.bound(&names, &last, true);
            done += size;
            size = BATCH.min(size * 2);
            if reported.elapsed() >= REPORT {
                progress.noted(&format!("{doing}: {done} rows are done"));
                reported = Instant::now();
            }
            if dialect.has_one_writer() {
                // Waiting writers poll for the lock, so they need a gap.
                tokio::time::sleep(start.elapsed()).await;
            }
        }
        Ok(false)
    }
}
