//! Two banks with three processes each send money to each other, while processes are killed and
//! paused, the database crashes, a row is locked, a job kills its workers, a proxy lies, and responses
//! are lost. The credits of some accounts have a key.
//!
//! The check runs each fault once. `DOUDOU_ROUNDS` repeats them, and `DOUDOU_SEED` varies them.
#![allow(clippy::print_stdout, reason = "a long run reports what it has done")]

mod database;
mod history;
mod process;
mod topics;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_distributed_tests::bank::api::BankClient;
use doudou_distributed_tests::bank::{ORDERED, Transfer};
use doudou_distributed_tests::dao::{self, account, entry};
use doudou_distributed_tests::domain::Account;
use doudou_rt::db::{Backend, Db, Isolation, Options, SyncMode, Transaction};
use doudou_rt::jobs::{Job, cancel};
use doudou_rt::registry::StaticList;
use doudou_test_support::needs;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use crate::citus::Schema;
use crate::until;
use database::Database;
use process::{LEASE, Replicas};

const ACCOUNTS: i32 = 20;
const CUSTOMERS: u64 = 6;

/// The number of transfers that are answered between two faults.
const PROGRESS: usize = 15;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    Pause,
    Crash,
    Lock,
    Poison,
    Lie,
}

/// A transfer that its bank has answered.
struct Answered {
    from: usize,
    transfer: Transfer,
    is_committed: bool,
}

#[derive(Default)]
struct Load {
    answered: Mutex<Vec<Answered>>,
    stops: AtomicBool,
}

fn setting(name: &str) -> u64 {
    std::env::var(name).map_or(1, |value| value.parse().unwrap())
}

/// Orders transfers, and repeats each until its bank has answered.
async fn customer(number: u64, seed: u64, banks: [BankClient; 2], load: Arc<Load>) {
    let mut random = StdRng::seed_from_u64(seed * CUSTOMERS + number);
    for count in (0..).take_while(|_| !load.stops.load(Ordering::Relaxed)) {
        let name = format!("{number}-{count}");
        let account = random.random_range(0..ACCOUNTS);
        let transfer = Transfer { name, account, amount: random.random_range(1..1000) };
        let from = random.random_range(0..2);
        let regret = random.random_ratio(1, 5);
        let is_committed = loop {
            let call = banks[from].send(regret, transfer.clone()).idempotency_key(&transfer.name);
            match call
                .timeout(Duration::from_secs(8))
                .await
                .map_err(|error| (error.status(), error))
            {
                Ok(()) => break true,
                Err((Some(status), _)) if status == 402 => break false,
                Err((Some(status), error)) if status.is_client_error() && status != 409 => {
                    panic!("{error}")
                }
                Err(_) => sleep(Duration::from_millis(50)).await,
            }
        };
        assert_ne!(is_committed, regret);
        load.answered.lock().unwrap().push(Answered { from, transfer, is_committed });
        // The faults take seconds, in which a fast customer would build a long backlog.
        sleep(Duration::from_millis(150)).await;
    }
}

async fn open(url: &str) -> Db {
    let mut options = Options::new(url).unwrap();
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await.unwrap();
    // On Citus, the tables exist already, and may have tenants.
    if !db.is_distributed() {
        db.sync(dao::TABLES).await.unwrap();
    }
    db
}

/// Holds the row of a running call until a call that was stored later has been delivered.
async fn lock_a_call(url: &str) {
    let db = Db::connect(url).await.unwrap();
    if db.backend() == Backend::Sqlite {
        // It has no row locks.
        return;
    }
    let other = Db::connect(url).await.unwrap();
    let hold = async |db: Db| {
        let ids = async |sql: &str| {
            other
                .query::<String>(&format!("SELECT id FROM doudou_jobs WHERE {sql}"), ())
                .await
                .unwrap()
        };
        let mut held = None;
        until("a running call", async || {
            let Some(id) = ids("lease IS NOT NULL").await.pop() else { return false };
            let sql = "SELECT id FROM doudou_jobs WHERE id = ? FOR UPDATE";
            held = db.query::<String>(sql, (id,)).await.unwrap().pop();
            held.is_some()
        })
        .await;
        sleep(LEASE * 2).await;
        let later = format!("id > '{}'", held.unwrap());
        let mut seen = Vec::new();
        until("a later delivery", async || {
            let before = std::mem::replace(&mut seen, ids(&later).await);
            before.iter().any(|id| !seen.contains(id))
        })
        .await;
        Ok::<_, doudou_rt::db::Error>(())
    };
    let settings = Transaction::new().isolation(Isolation::ReadCommitted);
    settings.run(&db, hold).await.unwrap();
}

/// Stores a job that kills its process, and checks that it fails alone.
async fn poison(url: &str, bank: &mut Replicas) {
    let db = Db::connect(url).await.unwrap();
    let id = Job::new("poison", &()).later(&db).await.unwrap().unwrap();
    let mut failed: Vec<String> = Vec::new();
    until("the poison job to fail", async || {
        failed = db.query("SELECT id FROM doudou_jobs WHERE due_at IS NULL", ()).await.unwrap();
        bank.revive().await;
        !failed.is_empty()
    })
    .await;
    assert_eq!(failed, [&*id]);
    cancel(&db, &id).await.unwrap();
}

/// Checks that no key has two calls that are running or can be claimed.
async fn check_limit(url: &str) {
    let db = Db::connect(url).await.unwrap();
    let sql = "SELECT context FROM doudou_jobs WHERE format = 1 OR lease IS NOT NULL";
    let contexts = db.query::<String>(sql, ()).await.unwrap().concat();
    for account in 0..ORDERED {
        assert!(contexts.matches(&format!(r#""key":"{account}""#)).count() <= 1, "{contexts}");
    }
    db.close().await;
}

/// Checks that the credits with a key were booked in the order of their transfers.
async fn check_order(dbs: &[Db; 2], answered: &[Answered]) {
    let keyed = answered.iter().filter(|one| one.transfer.account < ORDERED);
    let keys: BTreeMap<_, _> =
        keyed.map(|one| (&one.transfer.name, (one.from, one.transfer.account))).collect();
    let mut orders = Vec::new();
    for db in dbs {
        let mut names =
            db.list(entry::all().sort(entry::ID.asc()).select(entry::NAME)).await.unwrap();
        names.retain(|name| keys.contains_key(name));
        names.sort_by_key(|name| keys[name]);
        orders.push(names);
    }
    assert!(!orders[0].is_empty());
    assert_eq!(orders[0], orders[1]);
}

async fn prove(database: Database) {
    let rounds = setting("DOUDOU_ROUNDS");
    let seed = setting("DOUDOU_SEED");
    let mut random = StdRng::seed_from_u64(seed);
    let dbs = [open(&database.urls[0]).await, open(&database.urls[1]).await];
    for db in &dbs {
        let accounts: Vec<_> = (0..ACCOUNTS).map(|id| Account { id, balance: 0 }).collect();
        db.insert_many(&accounts).await.unwrap();
        db.close().await;
    }
    let mut banks = [
        Replicas::new("east", &database.urls[0]).await,
        Replicas::new("west", &database.urls[1]).await,
    ];
    let nodes = [banks[0].nodes(), banks[1].nodes()];
    for (bank, other) in banks.iter_mut().zip(nodes.iter().rev()) {
        bank.start(other).await;
    }
    let clients =
        nodes.map(|list| BankClient::discover(list.parse::<StaticList>().unwrap()).unwrap());
    let load = Arc::new(Load::default());
    let mut customers = tokio::task::JoinSet::new();
    for number in 0..CUSTOMERS {
        let banks = clients.clone().map(|bank| bank.with_bearer(&format!("customer{number}:")));
        customers.spawn(customer(number, seed, banks, Arc::clone(&load)));
    }

    let progress = async || {
        let goal = load.answered.lock().unwrap().len() + PROGRESS;
        until("transfers", async || load.answered.lock().unwrap().len() >= goal).await;
    };
    let faults = [
        Fault::Lie,
        Fault::Kill,
        Fault::Pause,
        Fault::Lock,
        Fault::Poison,
        Fault::Kill,
        Fault::Crash,
    ];
    for schema in database.schemas() {
        progress().await;
        // The processes keep writing the old column, also to the shard that moves.
        schema.rename_amount().await;
        progress().await;
        schema.move_shard("account", 0).await;
    }
    let mut crashes = 0;
    for fault in faults.repeat(rounds as usize) {
        progress().await;
        let side = random.random_range(0..2);
        let bank = &mut banks[side];
        let node = random.random_range(0..3);
        let url = &database.urls[side];
        match fault {
            Fault::Lie => bank.lie(),
            Fault::Lock => lock_a_call(url).await,
            Fault::Poison => poison(url, bank).await,
            Fault::Kill => bank.replace(&[node]).await,
            Fault::Pause => bank.pause(node, LEASE * 2).await,
            Fault::Crash if database.crash().await => crashes += 1,
            // SQLite recovers its log when the first process opens it again.
            Fault::Crash => bank.replace(&[0, 1, 2]).await,
        }
        check_limit(url).await;
    }
    progress().await;
    load.stops.store(true, Ordering::Relaxed);
    customers.join_all().await;

    let dbs = [open(&database.urls[0]).await, open(&database.urls[1]).await];
    for db in &dbs {
        let waiting =
            async || db.query::<i64>("SELECT count(*) FROM doudou_jobs", ()).await.unwrap();
        until("the last deliveries", async || waiting().await == [0]).await;
    }
    for schema in database.schemas() {
        // After a crash, the workers show a commit only once Citus has recovered it.
        schema.run("SELECT recover_prepared_transactions()").await;
    }
    let answered = std::mem::take(&mut *load.answered.lock().unwrap());
    check(&dbs, &answered).await;
    check_order(&dbs, &answered).await;
    for schema in database.schemas() {
        assert_eq!(
            schema.run("SELECT count(*) FROM entry WHERE cents IS DISTINCT FROM amount").await,
            ["0"]
        );
    }
    let dropped: u32 = banks.iter().map(Replicas::dropped).sum();
    let committed = answered.iter().filter(|answer| answer.is_committed).count();
    assert!(dropped > 0 && 0 < committed && committed < answered.len());
    println!(
        "{:?}: {committed} transfers arrived once and {} were rolled back, with {} kills, {rounds} pauses, \
         {crashes} crashes of the database and {dropped} lost responses",
        dbs[0].backend(),
        answered.len() - committed,
        2 * rounds
    );
}

/// Compares the books of both banks with the answers that the customers got.
async fn check(dbs: &[Db; 2], answered: &[Answered]) {
    let mut total = 0;
    for (bank, db) in dbs.iter().enumerate() {
        let mut balances: Vec<i64> = vec![0; ACCOUNTS as usize];
        let mut differences = BTreeMap::<(String, i64), i32>::new();
        for Answered { from, transfer, .. } in answered.iter().filter(|answer| answer.is_committed)
        {
            let amount = if *from == bank { -transfer.amount } else { transfer.amount };
            balances[transfer.account as usize] += amount;
            differences.insert((transfer.name.clone(), amount), -1);
        }
        for entry in db.list(entry::all()).await.unwrap() {
            *differences.entry((entry.name, entry.amount)).or_default() += 1;
        }
        differences.retain(|_, surplus| *surplus != 0);
        assert!(
            differences.is_empty(),
            "bank {bank} has these too often or too rarely: {differences:?}"
        );
        let found =
            db.list(account::all().sort(account::ID.asc()).select(account::BALANCE)).await.unwrap();
        assert_eq!(found, balances);
        total += found.iter().sum::<i64>();
    }
    assert_eq!(total, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_sqlite() {
    prove(Database::sqlite()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_mariadb() {
    needs!(MariaDb);
    prove(Database::mariadb().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_postgres() {
    needs!(Postgres);
    prove(Database::postgres().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak failover` runs it"]
async fn failover_on_galera() {
    needs!(MariaDb);
    prove(Database::galera("banks").await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak failover` runs it"]
async fn failover_on_a_mysql_group() {
    needs!(MySql);
    prove(Database::group("banks-group").await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak failover` runs it"]
async fn failover_on_patroni() {
    needs!(Postgres);
    prove(Database::patroni().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "`tests/run --soak citus` runs it"]
async fn on_citus() {
    if let Some((east, _)) = Schema::released("east").await
        && let Some((west, _)) = Schema::released("west").await
    {
        prove(Database::citus([east, west])).await;
    }
}
