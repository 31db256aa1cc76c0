//! The shared buckets of one quota, and the health of their database.

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use doudou_jobs::Store;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::{Instant, sleep, timeout};

use super::lock;
use super::share::{Grant, Order};
use crate::db::{self, Db};
use crate::logins::table::{New, Table, digest};

const KIND: &str = "quota";

const CONNECTIONS: u32 = 3;

/// Number of timeouts after which requests stop waiting for a slow database. After only one, a
/// brief delay would let each replica admit a whole burst.
pub(super) const PATIENCE: u32 = 3;

/// Time for which a late refill continues in the background.
const GRACE: Duration = Duration::from_secs(10);

/// Time after an error or a timeout before the next refill.
const BACKOFF: Duration = Duration::from_secs(1);

/// Time that a probe adds to the row which all probes share.
const PROBE_LIFETIME: Duration = Duration::from_mins(5);

/// Minimum time between two warnings.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

pub(super) struct Buckets {
    pub(super) name: String,
    /// The table in a pool of its own. In the service's pool, a flood would delay its own limit.
    table: OnceCell<Table>,
    db: Db,
    has_one_writer: bool,
    permits: Semaphore,
    health: Mutex<Health>,
}

#[derive(Default)]
struct Health {
    /// The earliest time of the next refill while the database is unresponsive.
    retry_at: Option<Instant>,
    /// The time at which requests stop waiting, unless a refill succeeds in time before.
    give_up_at: Option<Instant>,
    warned_at: Option<Instant>,
    is_probing: bool,
}

impl Health {
    fn is_responsive(&self) -> bool {
        self.give_up_at.is_none_or(|time| Instant::now() < time)
    }
}

impl Buckets {
    pub(super) fn new(db: &Db, name: &str) -> Self {
        let db = db.pool().internal();
        let has_one_writer = Store::of(&db).has_one_writer();
        Self {
            name: name.to_owned(),
            // A second pool would only bypass the queue of the single writer.
            table: OnceCell::new_with(has_one_writer.then(|| Table(db.clone()))),
            db,
            has_one_writer,
            permits: Semaphore::new(CONNECTIONS as usize),
            health: Mutex::default(),
        }
    }

    /// Whether a refill may start. Once requests have stopped waiting, refills don't queue.
    pub(super) fn accepts_orders(&self) -> bool {
        let is_ready = |time| Instant::now() >= time && self.permits.available_permits() > 0;
        let health = lock(&self.health);
        health.is_responsive() || health.retry_at.is_none_or(is_ready)
    }

    /// Whether a refill should end in time. The caller's own transaction blocks a single writer.
    pub(super) fn is_responsive(&self) -> bool {
        let is_blocked = self.has_one_writer && self.db.encloses_caller();
        !is_blocked && lock(&self.health).is_responsive()
    }

    /// Takes credit from a bucket. The database is healthy if that succeeds within `limit`.
    pub(super) async fn refill(&self, id: &str, order: Order, limit: Duration) -> Option<Grant> {
        let mut work = pin!(self.take(id, order));
        let result = if let Ok(result) = timeout(limit, &mut work).await {
            result.inspect(|_| lock(&self.health).give_up_at = None)
        } else {
            self.fall_back(&format!("no response within {limit:?}"), limit * (PATIENCE - 1));
            timeout(GRACE, work).await.ok()?
        };
        if let Err(error) = &result {
            self.fall_back(&error.to_string(), Duration::ZERO);
        }
        result.ok()
    }

    /// Tries a write until one succeeds within `limit`, unless another task does so. Otherwise the
    /// first burst after an outage would pass before any refill could show the recovery.
    pub(super) async fn probe(self: Arc<Self>, limit: Duration) {
        if std::mem::replace(&mut lock(&self.health).is_probing, true) {
            return;
        }
        // The last reference means that the quota has been dropped.
        while Arc::strong_count(&self) > 1 && self.keeps_probing() {
            let start = Instant::now();
            let id = digest(&["probe"]);
            let write = async { self.table().await?.extend(&id, KIND, PROBE_LIFETIME).await };
            match timeout(GRACE, write).await {
                Ok(Ok(())) if start.elapsed() <= limit => lock(&self.health).give_up_at = None,
                _ => sleep(BACKOFF).await,
            }
        }
    }

    fn keeps_probing(&self) -> bool {
        let mut health = lock(&self.health);
        health.is_probing = health.give_up_at.is_some();
        health.is_probing
    }

    /// Opens the pool before the first request needs it. After a failure, that request tries again.
    pub(super) async fn connect(self: Arc<Self>) {
        let _ = timeout(GRACE, self.table()).await;
    }

    async fn table(&self) -> db::Result<&Table> {
        let open = || async { self.db.side_pool(CONNECTIONS).await.map(Table) };
        self.table.get_or_try_init(open).await
    }

    async fn take(&self, id: &str, order: Order) -> db::Result<Grant> {
        let _permit = self.permits.acquire().await;
        let table = self.table().await?;
        loop {
            let level = table.remaining(id).await?;
            let grant = order.grant(level.unwrap_or_default());
            let new = New { id, kind: KIND, lifetime: grant.amount, ..New::default() };
            let written = match level {
                _ if grant.amount.is_zero() => Ok(true),
                Some(_) => table.extend_if(id, grant.amount, grant.max_level).await,
                None => table.insert(new).await.map(|()| true),
            };
            match written {
                Ok(true) => return Ok(grant),
                // Another replica has changed the row.
                Ok(false) | Err(db::Error::Duplicate(_) | db::Error::Deadlock) => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Records a failure. Requests stop waiting after `delay` at the latest.
    fn fall_back(&self, reason: &str, delay: Duration) {
        let mut health = lock(&self.health);
        let now = Instant::now();
        health.retry_at = Some(now + BACKOFF);
        health.give_up_at = health.give_up_at.into_iter().chain([now + delay]).min();
        if health.warned_at.is_none_or(|time| time.elapsed() >= WARNING_INTERVAL) {
            health.warned_at = Some(now);
            drop(health);
            tracing::warn!(
                "the quota `{}` applies to each replica separately until the table doudou_logins \
                 is available: {reason}",
                self.name
            );
        }
    }
}
