//! The three engines behind one interface. Each has a pool of 10 connections.

use std::sync::Arc;
use std::time::{Duration, Instant};

use apalis::prelude::*;
use apalis_postgres::{Config, PostgresStorage};
use doudou_db::Db;
use riverqueue::{JobArgs, QueueConfig, WorkOutcome, Workers};
use serde::{Deserialize, Serialize};
use sqlx::PgPool;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::Result;

#[derive(Clone, Copy, PartialEq)]
pub enum Name {
    Doudou,
    River,
    Apalis,
}

pub const ALL: [Name; 3] = [Name::Doudou, Name::River, Name::Apalis];

impl Name {
    pub fn text(self) -> String {
        ["doudou", "River", "apalis"][self as usize].to_owned()
    }

    /// Returns the query for whether any job is not yet recorded as complete.
    pub fn unfinished(self) -> &'static str {
        match self {
            Self::Doudou => "SELECT EXISTS (SELECT FROM doudou_jobs)",
            Self::River => {
                "SELECT EXISTS (SELECT FROM river_job WHERE state IN ('available', 'running'))"
            }
            Self::Apalis => {
                "SELECT EXISTS (SELECT FROM apalis.jobs WHERE status IN ('Pending', 'Queued', 'Running'))"
            }
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JobArgs)]
#[river(kind = "empty")]
pub struct Empty {}

pub const KIND: &str = "empty";

#[derive(Clone)]
pub enum Engine {
    Doudou(Db),
    River(PgPool, riverqueue::Client),
    Apalis(PgPool),
}

/// A running worker.
pub struct Working {
    /// The time at which each job began.
    pub starts: mpsc::UnboundedReceiver<Instant>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<()>>,
}

impl Working {
    pub async fn stop(self) -> Result<()> {
        drop(self.stop);
        self.task.await?
    }
}

impl Engine {
    /// Connects, and creates the tables.
    pub async fn open(name: Name, url: &str) -> Result<Self> {
        Ok(match name {
            Name::Doudou => {
                let mut options = doudou_db::Options::new(url)?;
                options.sync = doudou_db::SyncMode::Apply;
                let db = Db::connect_with(options).await?;
                doudou_jobs::prepare(&db).await?;
                Self::Doudou(db)
            }
            Name::River => {
                let pool = PgPool::connect(url).await?;
                riverqueue::migrate::PostgresMigrator::new(pool.clone()).migrate_up().await?;
                // It leaves out a notification within this time of the previous one.
                let client = riverqueue::Client::builder(pool.clone())
                    .fetch_cooldown(riverqueue::FETCH_COOLDOWN_MIN);
                Self::River(pool, client.build()?)
            }
            Name::Apalis => {
                let pool = PgPool::connect(url).await?;
                PostgresStorage::setup(&pool).await?;
                Self::Apalis(pool)
            }
        })
    }

    /// Stores jobs in one transaction. Returns the time just before its commit.
    pub async fn store(&self, count: usize) -> Result<Instant> {
        let pool = match self {
            Self::River(pool, _) | Self::Apalis(pool) => pool,
            Self::Doudou(db) => {
                let stored = db.transaction(async |db| {
                    for _ in 0..count {
                        doudou_jobs::Job::new(KIND, &Empty {}).later(&db).await?;
                    }
                    Ok(Instant::now())
                });
                return stored.await;
            }
        };
        let mut transaction = pool.begin().await?;
        if let Self::River(_, client) = self {
            client.insert_many(vec![Empty {}; count]).tx(&mut transaction).await?;
        } else {
            let tasks = (0..count).map(|_| TaskBuilder::new(b"{}".to_vec()).build()).collect();
            apalis_postgres::queries::push_tasks(&mut *transaction, KIND, tasks).await?;
        }
        let before = Instant::now();
        transaction.commit().await?;
        Ok(before)
    }

    /// Starts a worker that runs up to `concurrency` empty jobs at a time.
    pub async fn work(&self, concurrency: usize) -> Result<Working> {
        let (sender, starts) = mpsc::unbounded_channel();
        let (stop, stopped) = oneshot::channel::<()>();
        let note = Arc::new(move || _ = sender.send(Instant::now()));
        let task = match self.clone() {
            Self::Doudou(db) => {
                let kind = doudou_jobs::Kind::new(KIND, move |attempt: doudou_jobs::Attempt| {
                    note();
                    async move { attempt.decode::<Empty>().map(drop) }
                });
                let worker =
                    doudou_jobs::Worker::default().with(kind.concurrency(concurrency.try_into()?));
                let running = doudou_jobs::Running::start(worker, db).await?;
                tokio::spawn(async move {
                    let _ = stopped.await;
                    running.stop(Duration::from_secs(30)).await;
                    Ok(())
                })
            }
            Self::River(pool, _) => {
                let mut workers = Workers::new();
                workers.add_fn(move |_: riverqueue::WorkContext, _: riverqueue::Job<Empty>| {
                    note();
                    async { Ok::<_, riverqueue::BoxError>(WorkOutcome::Complete) }
                })?;
                // The default of 100 ms between fetches would limit the rate.
                let client = riverqueue::Client::builder(pool)
                    .fetch_cooldown(riverqueue::FETCH_COOLDOWN_MIN);
                let client = client
                    .workers(workers)
                    .queue("default", QueueConfig::new(concurrency))
                    .build()?;
                let mut run = client.start()?;
                tokio::spawn(async move {
                    let _ = stopped.await;
                    Ok(run.stop().await?)
                })
            }
            Self::Apalis(pool) => {
                // `lock_tasks` would add a write for each start.
                let config =
                    Config::default().queue(KIND).batch_size(concurrency).lock_tasks(false);
                let backend = PostgresStorage::new(&pool).with_config(config).with_pubsub();
                let worker = WorkerBuilder::new("bench").backend(backend).concurrency(concurrency);
                let worker = worker.build(move |_: Empty| {
                    note();
                    async { Ok::<_, BoxDynError>(()) }
                });
                let signal = async {
                    let _ = stopped.await;
                    Ok::<_, WorkerError>(())
                };
                // rustc can't prove that this future is `Send`, so it gets a thread of its own.
                let runtime = tokio::runtime::Handle::current();
                tokio::task::spawn_blocking(move || Ok(runtime.block_on(worker.run_until(signal))?))
            }
        };
        Ok(Working { starts, stop, task })
    }
}
