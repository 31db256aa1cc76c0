//! A press and an archive with three processes each, while processes are killed and paused,
//! transactions stay open or are rolled back, and connections break. In the end, the press is restored.
//!
//! The check runs each fault once. `DOUDOU_ROUNDS` repeats them, and `DOUDOU_SEED` varies them.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_distributed_tests::dao::entry;
use doudou_distributed_tests::press::api::{PressClient, PressServer};
use doudou_distributed_tests::press::{App, NOTES, Note, SUBSCRIPTION, archive};
use doudou_rt::StreamError;
use doudou_rt::db::{Backend, Db};
use doudou_rt::jobs::{Running, Store};
use doudou_rt::registry::StaticList;
use doudou_test_support::{mysql_server, needs, postgres_server};
use futures_util::StreamExt as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::sleep;

use super::process::{LEASE, Replicas};
use super::{Database, PROGRESS, open, setting};
use crate::citus::distributed;
use crate::proxy::serve;
use crate::topics::restore;
use crate::until;

const KEYS: i64 = 3;
const WRITERS: u64 = 4;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    Pause,
    Cut,
    LongTransaction,
}

fn client(nodes: &str) -> PressClient {
    PressClient::discover(nodes.parse::<StaticList>().unwrap()).unwrap()
}

/// Runs a process of the press, or one of the archive that subscribes to the press at `nodes`.
pub(super) async fn run_replica(name: &str, db: Db, nodes: &str) {
    let worker = archive(client(nodes)).lease(LEASE).poll(LEASE / 4);
    let _running = match name {
        "archive" => Some(Running::start(worker, db.clone()).await.unwrap()),
        _ => None,
    };
    println!("\nat {}", serve(PressServer::new(App(db))).await);
    std::future::pending::<()>().await;
}

#[derive(Default)]
struct Load {
    committed: AtomicUsize,
    stops: AtomicBool,
}

/// Publishes notes. A call that fails may have been committed, so the table says which exist.
async fn writer(number: u64, seed: u64, press: PressClient, load: Arc<Load>) {
    let mut random = StdRng::seed_from_u64(seed * WRITERS + number);
    for count in (0..).take_while(|_| !load.stops.load(Ordering::Relaxed)) {
        let note = Note { name: format!("{number}-{count}"), key: random.random_range(0..KEYS) };
        let call = press.publish(random.random_range(0..40), random.random_ratio(1, 5), note);
        if call.timeout(Duration::from_secs(8)).await.is_ok() {
            load.committed.fetch_add(1, Ordering::Relaxed);
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// A client that follows one key or all, and resumes by itself.
struct Reader {
    key: Option<i64>,
    notes: Arc<Mutex<Vec<Note>>>,
    /// Returns the error that ends the stream.
    task: JoinHandle<StreamError>,
}

impl Reader {
    async fn start(press: &PressClient, key: Option<i64>) -> Self {
        let mut opened = None;
        until("a stream", async || {
            let call = key.map_or_else(|| press.watch_all(None), |key| press.watch(key, None));
            opened = call.await.ok();
            opened.is_some()
        })
        .await;
        let mut events = opened.unwrap();
        let notes = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&notes);
        let task = tokio::spawn(async move {
            loop {
                match events.next().await.unwrap() {
                    Ok(note) => seen.lock().unwrap().push(note),
                    Err(error) => return error,
                }
            }
        });
        Self { key, notes, task }
    }

    /// Waits until the reader has the notes of its key among these, and nothing else.
    async fn expect(&mut self, all: &[Note]) {
        let own = all.iter().filter(|note| self.key.is_none_or(|key| key == note.key));
        let own: Vec<_> = own.cloned().collect();
        let has_enough = || self.notes.lock().unwrap().len() >= own.len();
        until("a reader", async || has_enough() || self.task.is_finished()).await;
        assert!(!self.task.is_finished(), "a stream has ended: {:?}", (&mut self.task).await);
        assert_eq!(*self.notes.lock().unwrap(), own);
    }
}

/// Returns the notes in the table of a press or an archive, in the order of their ids.
async fn stored(db: &Db) -> Vec<Note> {
    let rows = db.list(entry::all().sort(entry::ID.asc())).await.unwrap();
    rows.into_iter().map(|row| Note { name: row.name, key: row.amount }).collect()
}

/// Returns all events in their order.
async fn events(db: &Db) -> Vec<Note> {
    NOTES.stream(db, 0, None).await.unwrap();
    let sql = "SELECT payload FROM doudou_events ORDER BY place";
    let payloads: Vec<String> = db.query(sql, ()).await.unwrap();
    payloads.iter().map(|json| serde_json::from_str(json).unwrap()).collect()
}

/// Waits until the archive has each of these notes once, and those of a key in their order.
async fn expect_filed(archive: &Db, mut expected: Vec<Note>) {
    until("the archive", async || stored(archive).await.len() >= expected.len()).await;
    let mut filed = stored(archive).await;
    filed.sort_by_key(|note| note.key);
    expected.sort_by_key(|note| note.key);
    assert_eq!(filed, expected);
}

/// Follows the ids of the table, as a simpler design would. Returns the number of events that it saw.
async fn follow_ids(db: Db, load: Arc<Load>) -> usize {
    let mut seen = vec![0_i64];
    loop {
        let is_last = load.stops.load(Ordering::Relaxed);
        let sql = "SELECT id FROM doudou_events WHERE id > ? ORDER BY id";
        // A failover fails a query, and the next one makes up for it.
        seen.extend(db.query::<i64>(sql, (seen[seen.len() - 1],)).await.unwrap_or_default());
        if is_last {
            return seen.len() - 1;
        }
        sleep(Duration::from_millis(50)).await;
    }
}

async fn publish_for_each_key(db: &Db, name: &str) -> Vec<Note> {
    let notes: Vec<_> = (0..KEYS).map(|key| Note { name: format!("{name} {key}"), key }).collect();
    for note in &notes {
        NOTES.publish(db, note.key, note).await.unwrap();
    }
    notes
}

/// The primary of a `cluster` is killed while the notes flow.
async fn prove(urls: [String; 2], cluster: Option<&Database>) {
    let rounds = setting("DOUDOU_ROUNDS");
    let seed = setting("DOUDOU_SEED");
    let mut random = StdRng::seed_from_u64(seed);
    let press_db = open(&urls[0]).await;
    let archive_db = open(&urls[1]).await;
    let mut services =
        [Replicas::new("press", &urls[0]).await, Replicas::new("archive", &urls[1]).await];
    let nodes = services[0].nodes();
    for service in &mut services {
        service.start(&nodes).await;
    }
    let press = client(&nodes);
    let mut readers = Vec::new();
    for key in (0..2 * KEYS).map(|number| Some(number % KEYS)).chain([None]) {
        readers.push(Reader::start(&press, key).await);
    }
    let load = Arc::new(Load::default());
    let watching_ids = Arc::new(Load::default());
    let by_id = tokio::spawn(follow_ids(press_db.clone(), Arc::clone(&watching_ids)));
    let writers = (0..WRITERS).map(|number| writer(number, seed, press.clone(), Arc::clone(&load)));
    let writers: JoinSet<_> = writers.collect();

    let progress = async || {
        let goal = load.committed.load(Ordering::Relaxed) + PROGRESS;
        until("notes", async || load.committed.load(Ordering::Relaxed) >= goal).await;
    };
    let has_one_writer = press_db.backend() == Backend::Sqlite;
    let faults = [Fault::Cut, Fault::Kill, Fault::Pause, Fault::LongTransaction];
    for fault in faults.repeat(rounds as usize) {
        for service in &mut services {
            progress().await;
            let node = random.random_range(0..3);
            match fault {
                Fault::Cut => (0..3).for_each(|node| service.cut(node)),
                Fault::Kill => service.replace(&[node]).await,
                Fault::Pause => service.pause(node, LEASE * 2).await,
                Fault::LongTransaction if has_one_writer => {}
                Fault::LongTransaction => {
                    let note = Note { name: format!("long {}", random.random::<u64>()), key: 0 };
                    let work = async |db: Db| {
                        NOTES.publish(&db, 0, &note).await?;
                        // Other events reach their readers meanwhile.
                        let count = || readers[0].notes.lock().unwrap().len();
                        let goal = count() + PROGRESS / 3;
                        until("later events", async || count() >= goal).await;
                        db.insert(entry::New { name: note.name.clone(), amount: 0 }).await
                    };
                    press_db.transaction(work).await.unwrap();
                }
            }
        }
    }
    progress().await;
    if let Some(cluster) = cluster {
        assert!(cluster.crash().await);
        progress().await;
    }
    load.stops.store(true, Ordering::Relaxed);
    writers.join_all().await;
    // A request whose caller has given up may still be running.
    services[0].replace(&[0, 1, 2]).await;
    watching_ids.stops.store(true, Ordering::Relaxed);

    let mut all = events(&press_db).await;
    let names =
        |notes: &[Note]| notes.iter().map(|note| note.name.clone()).collect::<BTreeSet<_>>();
    assert_eq!(names(&all), names(&stored(&press_db).await));
    assert_eq!(names(&all).len(), all.len());
    let seen_by_id = by_id.await.unwrap();
    assert!(has_one_writer || seen_by_id < all.len(), "this run doesn't tell ids from places");
    let count = all.len();

    let backup = NOTES.position(&press_db).await.unwrap();
    all.extend(publish_for_each_key(&press_db, "lost").await);
    for reader in &mut readers {
        reader.expect(&all).await;
    }
    expect_filed(&archive_db, all.clone()).await;

    restore(&press_db, &backup).await;
    let later = publish_for_each_key(&press_db, "after the restore").await;
    for Reader { key, notes, task } in readers {
        let error = task.await.unwrap();
        assert!(
            matches!(&error, StreamError::Problem(problem) if problem.status == 410),
            "{error}"
        );
        assert!(notes.lock().unwrap().last().unwrap().name.starts_with("lost"), "{key:?}");
    }
    let store = Store::of(&archive_db);
    until("the loss", async || store.skip_gone(SUBSCRIPTION).await.unwrap()).await;
    expect_filed(&archive_db, [all, later].concat()).await;
    println!(
        "{:?}: {count} events arrived once and in order; a reader of ids saw {seen_by_id}",
        press_db.backend()
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_sqlite() {
    let database = Database::sqlite();
    prove(database.urls.clone(), None).await;
}

async fn prove_on(server: &'static mysql_server::TestServer) {
    let databases = [server.database("press").await, server.database("archive").await];
    prove(databases.each_ref().map(|database| database.url.clone()), None).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_mariadb() {
    needs!(MariaDb);
    prove_on(mysql_server::mariadb()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_mysql() {
    needs!(MySql);
    prove_on(mysql_server::mysql()).await;
}

/// One of the two services reaches its database through `PgBouncer`.
async fn prove_on_postgres(pooled: usize) {
    let server = &postgres_server::servers()[0];
    let pooler = server.pooler("auth_type = plain");
    let databases = [server.database("press").await, server.database("archive").await];
    let mut urls = databases.each_ref().map(|database| database.url.clone());
    urls[pooled] = urls[pooled].replace(server.address(), &format!("127.0.0.1:{}", pooler.port));
    prove(urls, None).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_postgres_with_a_pooler_before_the_press() {
    needs!(Postgres);
    prove_on_postgres(0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_postgres_with_a_pooler_before_the_archive() {
    needs!(Postgres);
    prove_on_postgres(1).await;
}

async fn prove_with_failover(database: Database) {
    prove(database.urls.clone(), Some(&database)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak failover` runs it"]
async fn failover_on_galera() {
    needs!(MariaDb);
    prove_with_failover(Database::galera("press").await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak failover` runs it"]
async fn failover_on_a_mysql_group() {
    needs!(MySql);
    prove_with_failover(Database::group("press-group").await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak failover` runs it"]
async fn failover_on_patroni() {
    needs!(Postgres);
    prove_with_failover(Database::patroni().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak citus` runs it"]
async fn on_citus() {
    if let Some(press) = distributed("press").await
        && let Some(archive) = distributed("archive").await
    {
        prove_with_failover(Database::citus([press, archive])).await;
    }
}
