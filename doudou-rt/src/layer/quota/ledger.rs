//! The queue in which all quotas of a database wait to change their buckets.
//!
//! Each connection takes the waiting entries in one batch, which costs at most two reads and two
//! writes. So the work per request shrinks as the queue grows, and the queue stays short.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use doudou_jobs::Store;
use tokio::sync::{OnceCell, oneshot};
use tokio::time::{Instant, timeout};

use super::lock;
use super::share::{Grant, Order};
use crate::db::{self, Db};
use crate::login_table::{Extension, Table};

pub(super) const KIND: &str = "quota";

const CONNECTIONS: u32 = 3;

/// Maximum number of buckets in a batch.
const BATCH: usize = 200;

const CLOCK_PRECISION: Duration = Duration::from_millis(1);

/// Longest time for a batch, which continues in the background when its requests have given up.
pub(super) const BATCH_TIMEOUT: Duration = Duration::from_secs(10);

static LEDGERS: Mutex<Vec<Weak<Ledger>>> = Mutex::new(Vec::new());

pub(super) struct Ledger {
    /// The table in a pool of its own. In the service's pool, a flood would delay its own limit.
    table: OnceCell<Table>,
    db: Db,
    has_one_writer: bool,
    queue: Mutex<Queue>,
}

struct Queue {
    waiting: VecDeque<Item>,
    /// The number of connections that are at work.
    busy: u32,
    /// The time at which the queue last moved: an idle connection or a response made room.
    moved_at: Instant,
}

/// An order that waits or runs.
struct Item {
    id: String,
    order: Order,
    progress: Progress,
    /// Gets the grant, or the text of an error.
    result: oneshot::Sender<Result<Grant, String>>,
}

/// The level of each bucket that has a row, by its id.
type Levels = HashMap<String, Duration>;

impl Item {
    /// Returns the order's grant at the level of its bucket. A bucket without a row has level zero.
    fn grant(&self, levels: &Levels) -> Grant {
        self.order.grant(levels.get(&self.id).copied().unwrap_or_default())
    }

    /// Returns the change of the bucket's row that pays for the grant.
    fn extension(&self, levels: &Levels) -> Extension<'_> {
        let Grant { amount, max_level, .. } = self.grant(levels);
        Extension { id: &self.id, added_millis: amount, max_remaining: max_level }
    }
}

/// The progress of an order through the queue.
#[derive(Clone)]
pub(super) struct Progress {
    placed_at: Instant,
    /// The time at which the order left the queue.
    sent_at: Arc<OnceLock<Instant>>,
}

/// An order that has been placed.
pub(super) struct Placed {
    pub(super) progress: Progress,
    /// Gets the grant, or the text of an error.
    pub(super) receiver: oneshot::Receiver<Result<Grant, String>>,
}

impl Ledger {
    /// Returns the ledger that the quotas of a pool share.
    pub(super) fn of(db: &Db) -> Arc<Self> {
        let store = Store::of(db);
        let db = db.pool().internal();
        let mut ledgers = lock(&LEDGERS);
        ledgers.retain(|ledger| ledger.strong_count() > 0);
        let mut known = ledgers.iter().filter_map(Weak::upgrade);
        if let Some(ledger) = known.find(|ledger| Store::of(&ledger.db).shares_pool_with(&store)) {
            return ledger;
        }

        let has_one_writer = store.has_one_writer();
        // A second pool would only bypass the queue of the single writer.
        let table = if has_one_writer { Some(Table(db.clone())) } else { None };
        let ledger = Arc::new(Self {
            table: OnceCell::new_with(table),
            db,
            has_one_writer,
            queue: Mutex::new(Queue {
                waiting: VecDeque::new(),
                busy: 0,
                moved_at: Instant::now(),
            }),
        });
        ledgers.push(Arc::downgrade(&ledger));
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            // Open the pool before the first request needs it. If this fails, that request tries
            // again.
            let ledger = Arc::clone(&ledger);
            runtime.spawn(async move { _ = timeout(BATCH_TIMEOUT, ledger.table()).await });
        }
        ledger
    }

    pub(super) async fn table(&self) -> db::Result<&Table> {
        let open = || async { self.db.side_pool(CONNECTIONS).await.map(Table) };
        self.table.get_or_try_init(open).await
    }

    /// Whether the caller's own transaction blocks the single writer.
    pub(super) fn is_blocked(&self) -> bool {
        self.has_one_writer && self.db.encloses_caller()
    }

    pub(super) fn has_idle_connection(&self) -> bool {
        lock(&self.queue).busy < CONNECTIONS
    }

    /// Returns the time since which the database owes a response for an order. A wait in a queue
    /// that moves doesn't count.
    pub(super) fn owed_since(&self, progress: &Progress) -> Instant {
        let queue = lock(&self.queue);
        match progress.sent_at.get() {
            Some(&sent_at) => sent_at,
            None => queue.moved_at.max(progress.placed_at),
        }
    }

    /// Queues an order for the bucket with this id.
    pub(super) fn place(self: &Arc<Self>, id: &str, order: Order) -> Placed {
        let progress = Progress { placed_at: Instant::now(), sent_at: Arc::default() };
        let (result, receiver) = oneshot::channel();
        let mut queue = lock(&self.queue);
        let item = Item { id: id.to_owned(), order, progress: progress.clone(), result };
        queue.waiting.push_back(item);
        if queue.busy < CONNECTIONS {
            queue.busy += 1;
            // A task of its own outlives the request, and is outside of its transaction.
            tokio::spawn(Arc::clone(self).work());
        }
        Placed { progress, receiver }
    }

    /// Runs batches until the queue is empty. An error goes to all unfinished orders of its batch.
    async fn work(self: Arc<Self>) {
        while let Some(mut batch) = self.next_batch() {
            let error = match timeout(BATCH_TIMEOUT, self.run(&mut batch)).await {
                Ok(Ok(())) => continue,
                Ok(Err(error)) => error.to_string(),
                Err(_) => format!("no response within {BATCH_TIMEOUT:?}"),
            };
            for item in batch {
                let _ = item.result.send(Err(error.clone()));
            }
        }
    }

    /// Takes the oldest orders, up to the first repeated id, and sorts them by id. If the queue is
    /// empty, marks the connection as idle and returns `None`.
    fn next_batch(&self) -> Option<Vec<Item>> {
        let mut queue = lock(&self.queue);
        queue.moved_at = Instant::now();
        let mut batch = Vec::new();
        let mut ids = HashSet::new();
        while batch.len() < BATCH
            && let Some(item) = queue.waiting.pop_front_if(|item| ids.insert(item.id.clone()))
        {
            // A refill that has given up counts as failed, so its grant would be lost.
            if !item.result.is_closed() {
                item.progress.sent_at.get_or_init(|| queue.moved_at);
                batch.push(item);
            }
        }
        if ids.is_empty() {
            queue.busy -= 1;
            return None;
        }
        // Replicas that lock rows in the same order can't deadlock.
        batch.sort_by(|one, other| one.id.cmp(&other.id));
        Some(batch)
    }

    /// Runs the orders, and removes each from the batch when it has its result.
    async fn run(&self, batch: &mut Vec<Item>) -> db::Result<()> {
        let table = self.table().await?;
        while !batch.is_empty() {
            let levels = levels(table, batch).await?;
            // An order that doesn't change its bucket needs no write.
            send_grants(batch, &levels, &|item| item.grant(&levels).amount == 0);

            // One statement inserts the missing rows, and another updates the existing ones.
            for exists in [false, true] {
                let is_in_statement = |item: &Item| levels.contains_key(&item.id) == exists;
                let changes: Vec<_> = batch
                    .iter()
                    .filter(|item| is_in_statement(item))
                    .map(|item| item.extension(&levels))
                    .collect();
                if changes.is_empty() {
                    continue;
                }
                let written = if exists {
                    table.extend_all_if(&changes).await
                } else {
                    table.insert_all(KIND, &changes).await.map(|()| true)
                };
                match written {
                    Ok(true) => send_grants(batch, &levels, &is_in_statement),
                    // Another replica has changed a row. These orders stay for the next round.
                    Ok(false) | Err(db::Error::Duplicate(_) | db::Error::Deadlock) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }
}

/// Removes the orders that satisfy `is_done` from the batch, and sends each its grant.
fn send_grants(batch: &mut Vec<Item>, levels: &Levels, is_done: &dyn Fn(&Item) -> bool) {
    for item in batch.extract_if(.., |item| is_done(item)) {
        let grant = item.grant(levels);
        let _ = item.result.send(Ok(grant));
    }
}

/// Reads the levels of the buckets that exist.
///
/// The server subtracts the time at which the query began, from a row that may be newer. Such a level
/// is too high by at most the query's duration. Where that matters, a second query has a later clock.
async fn levels(table: &Table, batch: &[Item]) -> db::Result<Levels> {
    let start = Instant::now();
    let mut levels = table.remaining(batch.iter().map(|item| &*item.id)).await?;
    let max_error = start.elapsed() + CLOCK_PRECISION;
    let is_doubtful = |item: &&Item| {
        levels.get(&item.id).is_some_and(|level| item.order.misses_narrowly(*level, max_error))
    };
    let doubtful: Vec<_> = batch.iter().filter(is_doubtful).map(|item| &*item.id).collect();
    if !doubtful.is_empty() {
        levels.extend(table.remaining(doubtful.into_iter()).await?);
    }
    Ok(levels)
}
