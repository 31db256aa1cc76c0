//! Generated clients read and write rows through three replicas on MySQL, while replicas are paused
//! and killed, the table is locked, the load surges, and responses are lost. The history of each row
//! must be linearizable, and no POST may send its mail twice.
//!
//! The checker is that of `todc-utils`, with the algorithm of Wing, Gong and Lowe.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_distributed_tests::board::App;
use doudou_distributed_tests::board::api::{BoardClient, BoardServer};
use doudou_rt::db::{Db, Options};
use doudou_rt::registry::StaticList;
use doudou_rt::{Config, Server};
use doudou_test_support::{mysql_server, needs};
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use todc_utils::specifications::register::RegisterOperation::{self, Read, Write};
use todc_utils::specifications::register::RegisterSpecification;
use todc_utils::{Action, History, WGLChecker};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::process::Replicas;
use super::{open, setting};
use crate::until;

/// Two clients share each of the first rows. A surge writes the others.
const CLIENTS: i32 = 16;
const ROWS: i32 = 200;
const CALL_TIMEOUT: Duration = Duration::from_secs(4);
/// The end of a write whose outcome is unknown.
const NEVER: i64 = i64::MAX;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Pause,
    Kill,
    Lock,
    Surge,
}

#[derive(Clone, Copy, PartialEq)]
enum Verb {
    Get,
    Put,
    Post,
}

/// An operation, with the logical times of its call and its return.
type Call = (RegisterOperation<i64>, i64, i64);

#[derive(Default)]
struct Log {
    clock: AtomicI64,
    rows: Mutex<BTreeMap<i32, Vec<Call>>>,
    succeeded: AtomicUsize,
    shed: AtomicUsize,
    stops: AtomicBool,
}

impl Log {
    /// Makes and records a call. A write's value is the time of its call, and so unique.
    async fn call(self: Arc<Self>, client: BoardClient, verb: Verb, row: i32) -> bool {
        let start = self.clock.fetch_add(1, SeqCst) + 1;
        let written = |()| Write(start);
        let result = match verb {
            Verb::Get => {
                client.read(row).timeout(CALL_TIMEOUT).await.map(|value| Read(Some(value)))
            }
            Verb::Put => client.set(row, start).timeout(CALL_TIMEOUT).await.map(written),
            Verb::Post => client.announce(row, start).timeout(CALL_TIMEOUT).await.map(written),
        };
        let call = match &result {
            Ok(operation) => (*operation, start, self.clock.fetch_add(1, SeqCst) + 1),
            Err(_) if verb == Verb::Get => return false,
            // It is left out, so a read of its value fails the check.
            Err(error)
                if verb == Verb::Post && error.status().is_some_and(|status| status == 503) =>
            {
                self.shed.fetch_add(1, SeqCst);
                return false;
            }
            Err(_) => (Write(start), start, NEVER),
        };
        self.succeeded.fetch_add(result.is_ok().into(), SeqCst);
        // Each attempt of a PUT may apply within the call.
        let copies = if verb == Verb::Put { 3 } else { 1 };
        self.rows.lock().unwrap().entry(row).or_default().extend(vec![call; copies]);
        result.is_ok()
    }

    async fn progress(&self) {
        let goal = self.succeeded.load(SeqCst) + 100;
        until("successful calls", async || self.succeeded.load(SeqCst) >= goal).await;
    }
}

fn is_linearizable(calls: &[Call]) -> bool {
    let mut actions = Vec::new();
    for (process, &(operation, start, mut end)) in calls.iter().enumerate() {
        if end == NEVER {
            // Such a write matters only until the last read of its value. Open calls would make the
            // search exponential.
            let reads =
                calls.iter().filter(|call| matches!(call.0, Read(value) if value == Some(start)));
            let Some(last) = reads.map(|call| call.2).max() else { continue };
            end = last.max(start);
        }
        actions.push((start, (process, Action::Call(operation))));
        actions.push((end, (process, Action::Response(operation))));
    }
    actions.sort_by_key(|(time, _)| *time);
    let history = History::from_actions(actions.into_iter().map(|(_, action)| action).collect());
    WGLChecker::<RegisterSpecification<i64>>::is_linearizable(history)
}

pub(super) async fn run_replica(sheds: bool, url: &str, mails: &str) {
    let mut options = Options::new(url).unwrap();
    options.pool_size = 2;
    let db = Db::connect_with(options).await.unwrap();
    let app = App { db, mails: File::options().append(true).open(mails).unwrap() };
    let config = Config { host: "127.0.0.1".to_owned(), port: 0, ..Config::default() };
    let server = Server::new(BoardServer::new(app)).config(config).load_shedding(sheds);
    let bound = server.bind().await.unwrap();
    println!("\nat {}", bound.local_addr());
    bound.serve(std::future::pending()).await.unwrap();
}

async fn keep_calling(log: Arc<Log>, client: BoardClient, row: i32, mut random: StdRng) {
    while !log.stops.load(SeqCst) {
        let verb = [Verb::Get, Verb::Get, Verb::Get, Verb::Put, Verb::Put, Verb::Post]
            [random.random_range(0..6)];
        Arc::clone(&log).call(client.clone(), verb, row).await;
        sleep(Duration::from_millis(random.random_range(50..300))).await;
    }
}

async fn check(sheds: bool, seed: u64) {
    let database = mysql_server::mysql().database("history").await;
    open(&database.url).await.close().await;
    let rows = (0..ROWS).map(|row| format!("({row}, 0)")).collect::<Vec<_>>().join(", ");
    database.run(&format!("INSERT INTO account (id, balance) VALUES {rows}")).await.unwrap();
    let mails = tempfile::NamedTempFile::new().unwrap();
    let mut replicas = Replicas::new(&format!("board, shedding: {sheds}"), &database.url).await;
    replicas.start(mails.path().to_str().unwrap()).await;
    let nodes = replicas.nodes();
    let connect = || BoardClient::discover(nodes.parse::<StaticList>().unwrap()).unwrap();

    let mut random = StdRng::seed_from_u64(seed);
    let log = Arc::<Log>::default();
    let crowd = connect();
    let mut tasks = JoinSet::new();
    for number in 0..CLIENTS {
        tasks.spawn(keep_calling(
            Arc::clone(&log),
            connect(),
            number / 2,
            StdRng::from_rng(&mut random),
        ));
    }
    let mut faults = [Fault::Pause, Fault::Pause, Fault::Kill, Fault::Lock, Fault::Surge];
    faults.shuffle(&mut random);
    for fault in faults {
        log.progress().await;
        let node = random.random_range(0..3);
        let time = CALL_TIMEOUT.mul_f64(random.random_range(0.5..1.2));
        match fault {
            Fault::Pause => replicas.pause(node, time).await,
            Fault::Kill => replicas.replace(&[node]).await,
            Fault::Lock => {
                let sql = format!(
                    "LOCK TABLES account WRITE; DO SLEEP({}); UNLOCK TABLES",
                    time.as_secs_f64()
                );
                database.run(&sql).await.unwrap();
            }
            Fault::Surge => {
                // Twice the capacity of 60 writes per second, beside the usual load.
                let mut ticks = tokio::time::interval(Duration::from_secs(1) / 120);
                for row in (CLIENTS..ROWS).cycle().take(400) {
                    ticks.tick().await;
                    let verb = [Verb::Put, Verb::Post][random.random_range(0..2)];
                    let call = Arc::clone(&log).call(crowd.clone(), verb, row);
                    tasks.spawn(async { _ = call.await });
                }
            }
        }
    }
    log.progress().await;
    log.stops.store(true, SeqCst);
    tasks.join_all().await;
    for row in 0..ROWS {
        until("a last read", async || Arc::clone(&log).call(crowd.clone(), Verb::Get, row).await)
            .await;
    }

    let rows = log.rows.lock().unwrap();
    let wrong: Vec<_> = rows.iter().filter(|(_, calls)| !is_linearizable(calls)).collect();
    let mails = fs::read_to_string(mails.path()).unwrap();
    let repeats = mails.lines().count() - mails.lines().collect::<BTreeSet<_>>().len();
    let Log { succeeded, shed, .. } = &*log;
    println!(
        "seed {seed}, shedding {sheds}: {succeeded:?} calls succeeded, {shed:?} POSTs were shed, \
         {repeats} mails were repeated, {} rows are not linearizable",
        wrong.len()
    );
    assert!(
        wrong.is_empty() && repeats == 0 && !mails.is_empty(),
        "{faults:?}: {:?}",
        wrong.first()
    );
}

async fn check_seeds(sheds: bool) {
    needs!(MySql);
    for round in 0..setting("DOUDOU_ROUNDS") {
        check(sheds, setting("DOUDOU_SEED") + round).await;
    }
}

#[tokio::test]
async fn is_linearizable_with_shedding() {
    check_seeds(true).await;
}

#[tokio::test]
async fn is_linearizable_without_shedding() {
    check_seeds(false).await;
}

#[test]
fn only_an_unanswered_write_may_apply_late() {
    let history =
        |end| [(Write(1), 1, end), (Write(1), 1, end), (Write(3), 3, 4), (Read(Some(1)), 5, 6)];
    assert!(is_linearizable(&history(NEVER)) && !is_linearizable(&history(2)));
}
