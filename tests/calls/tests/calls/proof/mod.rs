//! Two banks with three processes each send money to each other, while processes are killed and
//! paused, the database crashes, and responses are lost.
//!
//! The check runs each fault once. `DOUDOU_ROUNDS` repeats them, and `DOUDOU_SEED` varies them.
#![allow(clippy::print_stdout, reason = "a long run reports what it has done")]

mod database;
mod process;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_calls_tests::bank::Transfer;
use doudou_calls_tests::bank::api::BankClient;
use doudou_calls_tests::dao::{self, account, entry};
use doudou_calls_tests::domain::Account;
use doudou_rt::db::{Db, Options, SyncMode};
use doudou_rt::registry::StaticList;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use crate::until;
use database::Database;
use process::{Bank, LEASE};

const ACCOUNTS: i32 = 20;
const CUSTOMERS: u64 = 6;

/// The number of transfers that are answered between two faults.
const PROGRESS: usize = 15;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    Pause,
    Crash,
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
        let (name, account) = (format!("{number}-{count}"), random.random_range(0..ACCOUNTS));
        let transfer = Transfer { name, account, amount: random.random_range(1..1000) };
        let (from, regret) = (random.random_range(0..2), random.random_ratio(1, 5));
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
    }
}

async fn open(url: &str) -> Db {
    let mut options = Options::new(url).unwrap();
    options.sync = SyncMode::Apply;
    let db = Db::connect_with(options).await.unwrap();
    db.sync(dao::TABLES).await.unwrap();
    db
}

async fn prove(database: Database) {
    let (rounds, seed) = (setting("DOUDOU_ROUNDS"), setting("DOUDOU_SEED"));
    let mut random = StdRng::seed_from_u64(seed);
    let dbs = [open(&database.urls[0]).await, open(&database.urls[1]).await];
    for db in &dbs {
        let accounts: Vec<_> = (0..ACCOUNTS).map(|id| Account { id, balance: 0 }).collect();
        db.insert_many(&accounts).await.unwrap();
        db.close().await;
    }
    let mut banks =
        [Bank::new("east", &database.urls[0]).await, Bank::new("west", &database.urls[1]).await];
    let nodes = [banks[0].nodes(), banks[1].nodes()];
    for (bank, other) in banks.iter_mut().zip(nodes.iter().rev()) {
        bank.start(other).await;
    }
    let clients =
        nodes.map(|list| BankClient::discover(list.parse::<StaticList>().unwrap()).unwrap());
    let (load, mut customers) = (Arc::new(Load::default()), tokio::task::JoinSet::new());
    for number in 0..CUSTOMERS {
        let banks = clients.clone().map(|bank| bank.with_bearer(&format!("customer{number}:")));
        customers.spawn(customer(number, seed, banks, Arc::clone(&load)));
    }

    let progress = async || {
        let goal = load.answered.lock().unwrap().len() + PROGRESS;
        until("transfers", async || load.answered.lock().unwrap().len() >= goal).await;
    };
    for fault in [Fault::Kill, Fault::Pause, Fault::Kill, Fault::Crash].repeat(rounds as usize) {
        progress().await;
        let (bank, node) = (&mut banks[random.random_range(0..2)], random.random_range(0..3));
        match fault {
            Fault::Kill => bank.replace(&[node]).await,
            Fault::Pause => bank.pause(node, LEASE * 2).await,
            Fault::Crash if database.crash().await => {}
            // SQLite recovers its log when the first process opens it again.
            Fault::Crash => bank.replace(&[0, 1, 2]).await,
        }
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
    let answered = std::mem::take(&mut *load.answered.lock().unwrap());
    check(&dbs, &answered).await;
    let dropped: u32 = banks.iter().map(Bank::dropped).sum();
    let committed = answered.iter().filter(|it| it.is_committed).count();
    assert!(dropped > 0 && 0 < committed && committed < answered.len());
    println!(
        "{:?}: {committed} transfers arrived once and {} were rolled back, with {} kills, {rounds} pauses, \
         {rounds} crashes of the database and {dropped} lost responses",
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
        for Answered { from, transfer, .. } in answered.iter().filter(|it| it.is_committed) {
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
    prove(Database::mariadb().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_postgres() {
    prove(Database::postgres().await).await;
}
