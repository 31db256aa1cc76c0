//! Workers that run in the background: limits, takeovers, stops and wake-ups.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant, SystemTime};

use doudou_db::{Backend, Db, Error};
use doudou_jobs::{Attempt, Failure, Kind, Running, State, Store, TestWorker, cancel};
use tokio::sync::Semaphore;
use tracing_subscriber::layer::{Context, SubscriberExt as _};

use crate::jobs::{
    HOUR, SECOND, counts, effects, job, open, open_with, record, recorder, until, worker,
};

on_each_url!(
    replicas_share_the_jobs_and_run_each_once,
    concurrency_is_limited_and_a_stop_lets_jobs_finish,
    a_stop_without_time_gives_jobs_back,
    a_lease_is_renewed_until_its_worker_dies,
    a_paused_worker_changes_nothing_after_a_takeover,
    jobs_leave_connections_to_requests,
    a_commit_wakes_workers_without_a_poll,
    an_idle_worker_sends_one_query_a_second,
    a_worker_outlasts_the_loss_of_its_table,
);

/// Holds attempts up until the test opens it.
#[derive(Clone)]
pub(crate) struct Gate {
    arrivals: Arc<AtomicUsize>,
    /// Has no permits, so attempts wait until it is closed.
    semaphore: Arc<Semaphore>,
}

impl Gate {
    pub(crate) fn new() -> Self {
        Self { arrivals: Arc::new(AtomicUsize::new(0)), semaphore: Arc::new(Semaphore::new(0)) }
    }

    async fn pass(&self) {
        self.arrivals.fetch_add(1, SeqCst);
        let _ = self.semaphore.acquire().await;
    }

    pub(crate) fn arrived(&self) -> usize {
        self.arrivals.load(SeqCst)
    }

    pub(crate) fn open(&self) {
        self.semaphore.close();
    }

    /// Returns a kind that passes the gate and then runs `work`.
    pub(crate) fn before<F>(&self, work: fn(Attempt) -> F) -> Kind
    where
        F: Future<Output = Result<(), Failure>> + Send + 'static,
    {
        let gate = self.clone();
        Kind::new("work", move |attempt| {
            let gate = gate.clone();
            async move {
                gate.pass().await;
                work(attempt).await
            }
        })
    }
}

pub(crate) async fn store(db: &Db, count: i64) {
    let all = async |db: Db| {
        for number in 0..count {
            job(number).later(&db).await?;
        }
        Ok::<_, Error>(())
    };
    db.transaction(all).await.unwrap();
}

async fn replicas_share_the_jobs_and_run_each_once(url: &str) {
    let db = open(url).await;
    let mut replicas = Vec::new();
    let plain = Kind::new("work", record);
    for kind in [plain.clone().concurrency(300), plain.clone().in_transaction(), plain] {
        replicas.push(Running::start(worker(kind), open(url).await).await.unwrap());
    }
    store(&db, 400).await;
    until(async || counts(&db).await.is_empty()).await;
    assert_eq!(effects(&db).await, (0..400).collect::<Vec<_>>());
}

async fn concurrency_is_limited_and_a_stop_lets_jobs_finish(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    store(&db, 10).await;
    let running = Running::start(worker(gate.before(record).concurrency(3)), db.clone()).await;
    until(async || gate.arrived() == 3).await;
    let count = counts(&db).await.remove(0);
    assert_eq!((count.running, count.due), (3, 7));
    let (aborted, ()) = tokio::join!(biased; running.unwrap().stop(HOUR), async { gate.open() });
    assert_eq!((aborted, effects(&db).await.len(), counts(&db).await[0].due), (0, 3, 7));
}

async fn a_stop_without_time_gives_jobs_back(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    store(&db, 1).await;
    let running = Running::start(worker(gate.before(record).in_transaction()), db.clone()).await;
    until(async || gate.arrived() == 1).await;
    assert_eq!(running.unwrap().stop(Duration::ZERO).await, 1);
    let waiting = Store::of(&db).list(State::Waiting, None, 9).await.unwrap();
    assert_eq!(waiting.iter().map(|job| job.attempts).collect::<Vec<_>>(), [0]);
}

async fn a_lease_is_renewed_until_its_worker_dies(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    store(&db, 1).await;
    let hang = worker(gate.before(|_| pending()).concurrency(1)).lease(SECOND / 4);
    let first = Running::start(hang, db.clone()).await.unwrap();
    until(async || gate.arrived() == 1).await;
    let end = async || db.query::<i64>("SELECT due_at FROM doudou_jobs", ()).await.unwrap()[0];
    let first_end = end().await;
    until(async || end().await > first_end).await;
    drop(first);
    let _second = Running::start(recorder(), open(url).await).await.unwrap();
    until(async || counts(&db).await.is_empty()).await;
    assert_eq!(effects(&db).await, [0]);
}

async fn a_paused_worker_changes_nothing_after_a_takeover(url: &str) {
    let db = open(url).await;
    // For this replica, every lease has expired.
    let other = open(url).await;
    let future = SystemTime::now() + 10 * HOUR;
    let fail = worker(Kind::new("work", async |_| Err(Failure::retry("second"))));
    let taker = TestWorker::starting_at(fail, &other, future).await;
    // The last one has a transaction. On SQLite, that keeps all other writers out.
    for case in 0..if db.backend() == Backend::Sqlite { 2 } else { 3 } {
        let gate = Gate::new();
        let kind = match case {
            0 => gate.before(|_| async { Ok(()) }),
            1 => gate.before(|_| async { Err(Failure::permanent("first")) }),
            _ => gate.before(record).in_transaction(),
        };
        let id = job(case).later(&db).await.unwrap().unwrap();
        let paused = Running::start(worker(kind).lease(HOUR), db.clone()).await.unwrap();
        until(async || gate.arrived() == 1).await;
        assert_eq!(taker.run_due().await.len(), 1);
        gate.open();
        paused.stop(HOUR).await;
        let waiting = Store::of(&db).list(State::Waiting, None, 9).await.unwrap();
        assert_eq!(waiting[0].notes.last().unwrap().error, "second");
        assert!(effects(&db).await.is_empty() && cancel(&db, &id).await.unwrap());
    }
}

async fn jobs_leave_connections_to_requests(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    store(&db, 8).await;
    let started = Arc::new(AtomicUsize::new(0));
    let holding = gate.clone();
    let counter = Arc::clone(&started);
    let hold = move |attempt: Attempt| {
        counter.fetch_add(1, SeqCst);
        let gate = holding.clone();
        async move {
            let _connection = attempt.db().connection().await?;
            gate.pass().await;
            Ok(())
        }
    };
    let _running = Running::start(worker(Kind::new("work", hold)), db.clone()).await.unwrap();
    until(async || started.load(SeqCst) == 8 && gate.arrived() >= 2).await;
    let requests = (db.connection().await.unwrap(), db.connection().await.unwrap());
    assert_eq!(gate.arrived(), 2);
    drop(requests);
    gate.open();
    until(async || counts(&db).await.is_empty()).await;
}

async fn a_commit_wakes_workers_without_a_poll(url: &str) {
    let db = open(url).await;
    store(&db, 1).await;
    let _running = Running::start(recorder().poll(HOUR), db.clone()).await.unwrap();
    // The first poll has found this job, and no other follows.
    until(async || counts(&db).await.is_empty()).await;
    store(&db, 1).await;
    job(1).later(&db).delay(SECOND / 10).await.unwrap();
    until(async || effects(&db).await == [0, 0, 1]).await;
}

async fn a_worker_outlasts_the_loss_of_its_table(url: &str) {
    let db = open(url).await;
    let gate = Gate::new();
    store(&db, 2).await;
    let kind = gate.before(record).concurrency(1);
    let _running = Running::start(worker(kind).lease(HOUR), db.clone()).await.unwrap();
    until(async || gate.arrived() == 1).await;
    db.execute("ALTER TABLE doudou_jobs RENAME TO away", ()).await.unwrap();
    gate.open();
    until(async || effects(&db).await.len() == 1).await;
    // The first write of the result fails meanwhile.
    tokio::time::sleep(SECOND / 5).await;
    db.execute("ALTER TABLE away RENAME TO doudou_jobs", ()).await.unwrap();
    until(async || counts(&db).await.is_empty()).await;
    assert_eq!(effects(&db).await, [0, 1]);
}

async fn an_idle_worker_sends_one_query_a_second(url: &str) {
    /// Counts the warnings of the ORM.
    struct Lines(Arc<AtomicUsize>);
    impl<S: tracing::Subscriber> tracing_subscriber::Layer<S> for Lines {
        fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
            let is_warning = *event.metadata().level() == tracing::Level::WARN;
            let is_statement = is_warning && event.metadata().target().starts_with("doudou_db");
            self.0.fetch_add(is_statement.into(), SeqCst);
        }
    }
    // Every statement is logged as slow.
    let db = open_with(url, |options| options.slow = Duration::ZERO).await;
    let kinds = recorder().with(Kind::new("other", record));
    let mut running = Running::prepare(kinds, &db).await.unwrap();
    job(1).later(&db).delay(HOUR).await.unwrap();
    let unknown = "INSERT INTO doudou_jobs (id, kind, format, payload, context, created_at, due_at, \
                   attempts) VALUES ('a', 'unknown', 1, '{}', '{}', 0, 0, 0)";
    db.execute(unknown, ()).await.unwrap();
    let queries = Arc::new(AtomicUsize::new(0));
    let start = Instant::now();
    let _log = tracing::subscriber::set_default(
        tracing_subscriber::registry().with(Lines(Arc::clone(&queries))),
    );
    running.begin();
    until(async || queries.load(SeqCst) >= 3).await;
    // A busy machine only lowers the rate.
    assert!(queries.load(SeqCst) as u64 <= start.elapsed().as_secs() + 1);
}
