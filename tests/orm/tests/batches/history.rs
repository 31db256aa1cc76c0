//! Seeded concurrent reads, writes and cancellations of several tenants, checked against a model.
//!
//! Each row has one writer, which counts its version up. The version decides whether the row is
//! readable, soft-deleted or undecodable. A read must show a version that was current at some moment
//! between its start and its end. `DOUDOU_ROUNDS` and `DOUDOU_SEED` choose other runs.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::Duration;

use doudou_db::{Db, Error, Result};
use doudou_orm_tests::keyed::Page;
use doudou_orm_tests::keyed_dao::{TABLES, page};
use doudou_test_support::counter::Counter;
use doudou_test_support::mysql_server::{TestServer, servers};
use doudou_test_support::numbers::Numbers;
use doudou_test_support::orm::connect;
use tokio::task::JoinSet;
use uuid::Uuid;

/// Only the column's collation tells the first two apart.
const SITES: [&str; 3] = ["north", "NORTH", "south"];
/// All sites have the same slugs and tokens.
const PAGES_PER_SITE: usize = 4;
const ROWS: usize = SITES.len() * PAGES_PER_SITE;
const READERS: usize = 48;
const READS: usize = 25;
const WRITES: usize = 8;

#[derive(Debug, PartialEq)]
enum Seen {
    Version(u32),
    Nothing,
    Undecodable,
}

impl Seen {
    fn at(version: u32) -> Self {
        match version % 5 {
            2 => Self::Nothing,
            4 => Self::Undecodable,
            _ => Self::Version(version),
        }
    }
}

#[derive(Default)]
struct Versions {
    /// The latest one that a finished write or read has shown.
    confirmed: AtomicU32,
    /// The latest one whose write has begun.
    begun: AtomicU32,
}

struct World {
    db: Db,
    versions: [Versions; ROWS],
    finished_operations: AtomicU64,
}

/// Neighbouring ids would be equal as floats, and half of them exceed `i64`.
fn id_of(row: usize) -> u64 {
    (1 << 63) - ROWS as u64 / 2 + row as u64
}

fn site_of(row: usize) -> &'static str {
    SITES[row / PAGES_PER_SITE]
}

fn slug_of(row: usize) -> String {
    format!("page-{}", row % PAGES_PER_SITE)
}

fn token_of(row: usize) -> Uuid {
    Uuid::from_u128(u128::MAX - (row % PAGES_PER_SITE) as u128)
}

impl World {
    async fn write(&self, row: usize) {
        let version = self.versions[row].begun.fetch_add(1, SeqCst) + 1;
        let level = if Seen::at(version) == Seen::Undecodable { 1000 } else { 0 };
        let values = (version, level, Seen::at(version) == Seen::Nothing, id_of(row));
        let sql = "UPDATE page SET version = ?, level = ?, gone = ? WHERE id = ?";
        self.db.all_tenants().execute(sql, values).await.unwrap();
        self.versions[row].confirmed.fetch_max(version, SeqCst);
        self.finished_operations.fetch_add(1, SeqCst);
    }

    async fn read(&self, mut random: Numbers) {
        let row = random.next(ROWS);
        let own = self.db.tenant(site_of(row).to_owned());
        let other = self.db.tenant(site_of((row + PAGES_PER_SITE) % ROWS).to_owned());
        let oldest = self.versions[row].confirmed.load(SeqCst);
        match random.next(7) {
            0 | 1 => self.check(row, oldest, own.get(id_of(row)).await),
            2 => self.check(row, oldest, self.db.all_tenants().get(id_of(row)).await),
            3 => self.check(row, oldest, own.one(page::TOKEN.eq(token_of(row))).await),
            4 => self.check(row, oldest, own.one(page::SLUG.eq(slug_of(row))).await),
            5 => self.check(row, oldest, own.one(page::SLUG.eq(slug_of(row).to_uppercase())).await),
            _ => doudou_test_support::fails!(other.get::<Page>(id_of(row)), Error::NotFound { .. }),
        }
        self.finished_operations.fetch_add(1, SeqCst);
    }

    fn check(&self, row: usize, oldest: u32, result: Result<Page>) {
        let newest = self.versions[row].begun.load(SeqCst);
        let seen = match result {
            Ok(page) if page.id == id_of(row) => Seen::Version(page.version),
            Err(Error::NotFound { .. }) => Seen::Nothing,
            Err(Error::Decode { column, .. }) if column == "level" => Seen::Undecodable,
            other => panic!("row {row} was read as {other:?}"),
        };
        let Some(version) = (oldest..=newest).find(|version| Seen::at(*version) == seen) else {
            panic!("row {row} showed {seen:?} between its versions {oldest} and {newest}");
        };
        self.versions[row].confirmed.fetch_max(version, SeqCst);
    }

    async fn run_round(self: &Arc<Self>, seed: u64) {
        let mut tasks = JoinSet::new();
        for row in 0..ROWS {
            let world = Arc::clone(self);
            tasks.spawn(async move {
                for _ in 0..WRITES {
                    world.write(row).await;
                }
            });
        }
        for reader in 0..READERS as u64 {
            let world = Arc::clone(self);
            let mut random = Numbers(seed << 32 | reader);
            tasks.spawn(async move {
                for _ in 0..READS {
                    let read = world.read(Numbers(random.next(usize::MAX) as u64));
                    if random.next(10) == 0 {
                        let limit = Duration::from_millis(random.next(8) as u64);
                        let _ = tokio::time::timeout(limit, read).await;
                    } else {
                        read.await;
                    }
                }
            });
        }
        tasks.join_all().await;
    }
}

/// Runs rounds until enough of them were batched, or weren't, as `batches` says.
async fn run(server: &'static TestServer, batches: bool) {
    let database = server.database("history").await;
    let counter = Counter::new(&database.url).await;
    let settings = [("DB_POOL_SIZE", "4"), ("DB_BATCH_READS", &batches.to_string())];
    let db = connect(&format!("{}?ssl-mode=disabled", counter.url), &settings).await;
    db.sync(TABLES).await.unwrap();
    for row in 0..ROWS {
        let sql = "INSERT INTO page (id, site, slug, token, version, level, gone) \
                   VALUES (?, ?, ?, ?, 0, 0, false)";
        let values = (id_of(row), site_of(row), slug_of(row), token_of(row));
        db.all_tenants().execute(sql, values).await.unwrap();
    }
    let world = Arc::new(World { db, versions: Default::default(), finished_operations: 0.into() });

    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let mut missing_rounds: u64 = number("DOUDOU_ROUNDS", 2);
    for seed in (number("DOUDOU_SEED", 0) << 16..).take(50 * missing_rounds as usize) {
        let trips = counter.during(world.run_round(seed)).await;
        let was_batched = trips < world.finished_operations.swap(0, SeqCst);
        assert!(batches || !was_batched, "DB_BATCH_READS=false has no effect");
        missing_rounds -= u64::from(was_batched == batches);
        if missing_rounds == 0 {
            return;
        }
    }
    panic!("too few reads were batched on {}", server.name);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_read_shows_a_current_version_of_its_own_row() {
    for server in servers() {
        run(server, true).await;
        run(server, false).await;
    }
}
