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

const TARGET: &str = "doudou_db::db::steps";

/// The rows in one transaction.
const BATCH: u32 = 500;
/// The time between two log lines about the progress.
const REPORT: Duration = Duration::from_secs(5);
/// The longest key, in characters.
const LONGEST: usize = 190;

type Work = Box<dyn FnOnce(Db, String, String) -> BoxFuture<'static, Result<(), BoxError>> + Send>;

pub(super) struct Step {
    pub(super) name: String,
    /// The name of its record.
    pub(super) key: String,
    /// Takes the pool, the key and the name of the service.
    work: Work,
}

impl Step {
    fn new(db: &Db, name: &str, work: Work) -> Self {
        Self { name: name.to_owned(), key: format!("{}:{name}", db.0.shared.options.prefix), work }
    }

    pub(super) fn whole<F>(db: &Db, name: &str, step: impl FnOnce(Db) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        let work = |db: Db, key: String, service: String| -> BoxFuture<'static, _> {
            let record = async move |db: Db| {
                let was = position(&db, &key).await?;
                let is = None;
                advance(&db, &key, &was, is, &service).await?;
                step(db).await
            };
            Box::pin(async move { db.transaction(record).await })
        };
        Self::new(db, name, Box::new(work))
    }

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
        let lock = (shape.tenant().is_some() && db.spans_shards(shape))
            .then(|| db.0.shared.pool.source.builder().lock_table(shape));
        let select = Select { for_update: lock.is_none(), ..select };
        let label = name.to_owned();
        let work = |db: Db, key: String, service: String| -> BoxFuture<'static, _> {
            Box::pin(async move {
                let key = &key;
                let select = &select;
                let step = &step;
                let service = &service;
                let lock = lock.as_deref();
                let batch = move |db: Db| async move {
                    if let Some(lock) = lock {
                        db.execute(lock, ()).await?;
                    }
                    let cursor = position(&db, key).await?;
                    let Slice { items, next } =
                        db.slice(Operation::Once, select.clone(), Some(&cursor), BATCH).await?;
                    advance(&db, key, &cursor, next.as_deref(), service).await?;
                    if !items.is_empty() {
                        step(db, items).await?;
                    }
                    Ok::<_, BoxError>(next.is_some())
                };
                let mut done = 0_u64;
                let mut reported = Instant::now();
                let mut start = Instant::now();
                while db.transaction_with(Transaction::new().retries(10), batch).await? {
                    done += u64::from(BATCH);
                    if reported.elapsed() >= REPORT {
                        doudou_text::log!(target: TARGET, INFO, "the step `{label}`: {done} rows are done");
                        reported = Instant::now();
                    }
                    if !db.0.shared.pool.source.builder().can.locks_rows {
                        // Other writers poll for the database's one lock, so they need a gap.
                        tokio::time::sleep(start.elapsed()).await;
                        start = Instant::now();
                    }
                }
                Ok(())
            })
        };
        Self::new(db, name, Box::new(work))
    }

    pub(super) fn check_names(steps: &[Self]) -> Result<()> {
        for (at, Self { name, key, .. }) in steps.iter().enumerate() {
            let problem = if steps[..at].iter().any(|step| step.name == *name) {
                "is used twice"
            } else if key.chars().count() > LONGEST {
                "is too long: with the table prefix it may have 189 characters"
            } else {
                continue;
            };
            return Err(Error::Config(format!("the name of the step `{name}` {problem}")));
        }
        Ok(())
    }

    pub(super) async fn run(self, db: &Db, service: &str) -> Result<()> {
        let Self { name, key, work } = self;
        doudou_text::log!(target: TARGET, INFO, "running the step `{name}`");
        KEEPS_TIMES.scope((), work(db.clone(), key, service.to_owned())).await.map_err(|error| {
            Error::Schema(format!(
                "the step `{name}` failed, and runs again at the next start: {error}"
            ))
        })
    }
}

/// Returns the cursor of a step that isn't done. The first call records the step with an empty one.
async fn position(db: &Db, key: &str) -> Result<String> {
    let query = format!("SELECT kind, state FROM {STEPS} WHERE name = ?");
    if let Some((kind, state)) =
        db.internal().query::<(String, String)>(&query, (key,)).await?.pop()
    {
        return Ok(if kind == "begun" { state } else { String::new() });
    }
    let insert = format!("INSERT INTO {STEPS} (name, kind, state) VALUES (?, 'begun', '')");
    db.internal().execute(&insert, (key,)).await.map(|_| String::new())
}

/// Moves a step's cursor, or marks the step as done by `service`. Fails if another process has done
/// either, which takes a lost lock.
async fn advance(db: &Db, key: &str, from: &str, to: Option<&str>, service: &str) -> Result<()> {
    let update = format!(
        "UPDATE {STEPS} SET kind = ?, state = ? WHERE name = ? AND kind = 'begun' AND state = ?"
    );
    let kind = if to.is_some() { "begun" } else { "done" };
    match db.internal().execute(&update, (kind, to.unwrap_or(service), key, from)).await? {
        0 => Err(Error::Schema("another process is running it".into())),
        _ => Ok(()),
    }
}
