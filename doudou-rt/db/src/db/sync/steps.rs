//! Runs a program's own data migration steps exactly once per database.

use std::time::{Duration, Instant};

use doudou_model::declared::names::STEPS;
use futures_util::future::BoxFuture;

use crate::db::handle::Db;
use crate::db::operation::Operation;
use crate::db::page::Slice;
use crate::db::transaction::Transaction;
use crate::error::{BoxError, Error, Result};
use crate::sql::KEEPS_TIMES;
use crate::sql::tree::Select;
use crate::table::Keyed;

/// The number of rows in one transaction.
const BATCH_SIZE: u32 = 500;
/// The time between two log lines about the progress.
const PROGRESS_LOG_INTERVAL: Duration = Duration::from_secs(5);
/// The longest key of a record, in characters.
const MAX_KEY_LENGTH: usize = 190;

/// The code of a step. It takes the pool, and updates the step's record itself.
type Work = Box<dyn FnOnce(Db, Record) -> BoxFuture<'static, Result<(), BoxError>> + Send>;

/// A data migration step, from `once` or `once_per_batch`.
pub(super) struct Step {
    pub(super) name: String,
    /// The name of its record: the table prefix, a colon and `name`.
    pub(super) key: String,
    work: Work,
}

impl Step {
    fn new(db: &Db, name: &str, work: Work) -> Self {
        Self { name: name.to_owned(), key: format!("{}:{name}", db.0.shared.options.prefix), work }
    }

    /// Creates a step that runs in one transaction, which also records it as done.
    pub(super) fn whole<F>(db: &Db, name: &str, step: impl FnOnce(Db) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        let work = |db: Db, record: Record| -> BoxFuture<'static, _> {
            let record_and_run = async move |db: Db| {
                let cursor = record.cursor(&db).await?;
                let next_cursor = None;
                record.advance(&db, &cursor, next_cursor).await?;
                step(db).await
            };
            Box::pin(async move { db.transaction(record_and_run).await })
        };
        Self::new(db, name, Box::new(work))
    }

    /// Creates a step that handles the rows of `select` in batches. Each batch has a transaction of
    /// its own, which also moves the cursor in the record. So the next start continues from there.
    pub(super) fn batched<T: Keyed, F>(
        db: &Db,
        name: &str,
        select: Select,
        step: impl Fn(Db, Vec<T>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        let shape = select.rows.shape;
        // Rows can't be locked across shards, so each batch keeps writers out of the whole table.
        let table_lock = if shape.tenant().is_some() && db.spans_shards(shape) {
            Some(db.0.shared.pool.source.builder().lock_table(shape))
        } else {
            None
        };
        let select = Select { for_update: table_lock.is_none(), ..select };
        let label = name.to_owned();

        let work = |db: Db, record: Record| -> BoxFuture<'static, _> {
            Box::pin(async move {
                // `run_batch` captures only references, so that each transaction can take a copy.
                let record = &record;
                let select = &select;
                let step = &step;
                let table_lock = table_lock.as_deref();
                // Handles the next batch, and returns whether another one follows.
                let run_batch = move |db: Db| async move {
                    if let Some(statement) = table_lock {
                        db.execute(statement, ()).await?;
                    }
                    let cursor = record.cursor(&db).await?;
                    let Slice { items, next } = db
                        .slice(Operation::Once, select.clone(), Some(&cursor), BATCH_SIZE)
                        .await?;
                    record.advance(&db, &cursor, next.as_deref()).await?;
                    if !items.is_empty() {
                        step(db, items).await?;
                    }
                    Ok::<_, BoxError>(next.is_some())
                };

                let mut done = 0_u64;
                let mut last_log = Instant::now();
                let mut batch_start = Instant::now();
                while db.transaction_with(Transaction::new().retries(10), run_batch).await? {
                    done += u64::from(BATCH_SIZE);
                    if last_log.elapsed() >= PROGRESS_LOG_INTERVAL {
                        doudou_text::log!(INFO, "the step `{label}`: {done} rows are done");
                        last_log = Instant::now();
                    }
                    if !db.0.shared.pool.source.builder().can.locks_rows {
                        // Other writers poll for the database's one lock, so they need a gap. It is
                        // as long as the batch was.
                        tokio::time::sleep(batch_start.elapsed()).await;
                        batch_start = Instant::now();
                    }
                }
                Ok(())
            })
        };
        Self::new(db, name, Box::new(work))
    }

    /// Fails if two steps have the same name, or if a name doesn't fit into the record.
    pub(super) fn check_names(steps: &[Self]) -> Result<()> {
        for (at, Self { name, key, .. }) in steps.iter().enumerate() {
            let invalid =
                |problem: &str| Error::Config(format!("the name of the step `{name}` {problem}"));
            if steps[..at].iter().any(|earlier| earlier.name == *name) {
                return Err(invalid("is used twice"));
            }
            // The colon in the key takes one character.
            if key.chars().count() > MAX_KEY_LENGTH {
                return Err(invalid(
                    "is too long: with the table prefix it may have 189 characters",
                ));
            }
        }
        Ok(())
    }

    /// Runs the step, and records it as done by `service`.
    pub(super) async fn run(self, db: &Db, service: &str) -> Result<()> {
        let Self { name, key, work } = self;
        doudou_text::log!(INFO, "running the step `{name}`");

        let record = Record { key, service: service.to_owned() };
        // The step's updates leave the `on_update` columns as they are.
        let result = KEEPS_TIMES.scope((), work(db.clone(), record)).await;
        result.map_err(|error| {
            Error::Schema(format!(
                "the step `{name}` failed, and runs again at the next start: {error}"
            ))
        })
    }
}

/// The row of a step in the table [`STEPS`].
///
/// Its `kind` is `begun` while the step is unfinished, and its `state` is then the cursor of the
/// next batch. Afterwards its `kind` is `done`, and its `state` is the service that has run it.
struct Record {
    key: String,
    /// The name of the service that runs the step.
    service: String,
}

impl Record {
    /// Returns the cursor of a step that isn't done. The first call inserts the row, with an empty
    /// cursor.
    async fn cursor(&self, db: &Db) -> Result<String> {
        let key = self.key.as_str();
        let query = format!("SELECT kind, state FROM {STEPS} WHERE name = ?");
        let row = db.internal().query::<(String, String)>(&query, (key,)).await?.pop();

        match row {
            Some((kind, state)) if kind == "begun" => Ok(state),
            // Another process has finished the step, so `advance` will fail.
            Some(_) => Ok(String::new()),
            None => {
                let insert =
                    format!("INSERT INTO {STEPS} (name, kind, state) VALUES (?, 'begun', '')");
                db.internal().execute(&insert, (key,)).await?;
                Ok(String::new())
            }
        }
    }

    /// Moves the cursor from `from` to `to`, or marks the step as done if `to` is `None`.
    ///
    /// Fails if another process has done either, which can happen only if the migration lock was
    /// lost.
    async fn advance(&self, db: &Db, from: &str, to: Option<&str>) -> Result<()> {
        let (kind, state) = match to {
            Some(cursor) => ("begun", cursor),
            None => ("done", self.service.as_str()),
        };
        let key = self.key.as_str();
        let update = format!(
            "UPDATE {STEPS} SET kind = ?, state = ? WHERE name = ? AND kind = 'begun' AND state = ?"
        );

        let updated_rows = db.internal().execute(&update, (kind, state, key, from)).await?;
        if updated_rows == 0 {
            return Err(Error::Schema("another process is running it".into()));
        }
        Ok(())
    }
}
