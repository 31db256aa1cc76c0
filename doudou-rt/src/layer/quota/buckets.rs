//! The shared buckets of one quota, and the health of their database.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `quota_fallback_requests_total` | counter | `quota` | Requests that a quota has admitted without its database. While it grows, each instance allows the whole rate. |

use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use prometheus::{IntCounter, IntCounterVec, Opts};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::ledger::{BATCH_TIMEOUT, KIND, Ledger, Placed};
use super::lock;
use super::share::Grant;
use crate::db::Db;
use crate::login_table::digest;

/// Number of timeouts after which requests stop waiting for a slow database. After only one, a
/// brief delay would let each instance admit a whole burst.
pub(super) const TIMEOUTS_BEFORE_GIVING_UP: u32 = 3;

/// Time after an error or a timeout before the next refill.
const REFILL_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time that a probe adds to the row which all probes share.
const PROBE_LIFETIME: Duration = Duration::from_mins(5);

/// Minimum time between two warnings.
const WARNING_INTERVAL: Duration = Duration::from_mins(1);

static FALLBACKS: LazyLock<prometheus::Result<IntCounterVec>> = LazyLock::new(|| {
    let help = "Requests that a quota admitted without its database.";
    let counters =
        IntCounterVec::new(Opts::new("quota_fallback_requests_total", help), &["quota"])?;
    crate::metrics::shared().register(Box::new(counters.clone())).map(|()| counters)
});

pub(super) struct Buckets {
    pub(super) name: String,
    pub(super) ledger: Arc<Ledger>,
    pub(super) fallbacks: Option<IntCounter>,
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
        Self {
            name: name.to_owned(),
            ledger: Ledger::of(db),
            fallbacks: FALLBACKS.as_ref().ok().map(|counters| counters.with_label_values(&[name])),
            health: Mutex::default(),
        }
    }

    /// Whether a refill may start. Once requests have stopped waiting, it may start only after the
    /// retry delay, and only if it needn't queue for a connection.
    pub(super) fn accepts_orders(&self) -> bool {
        let is_ready = |time| Instant::now() >= time && self.ledger.has_idle_connection();
        let health = lock(&self.health);
        health.is_responsive() || health.retry_at.is_none_or(is_ready)
    }

    /// Whether a refill should end in time.
    pub(super) fn is_responsive(&self) -> bool {
        !self.ledger.is_blocked() && lock(&self.health).is_responsive()
    }

    /// Awaits the grant of an order. The database is healthy if it responds within `limit`.
    pub(super) async fn receive(
        &self,
        Placed { progress, mut receiver }: Placed,
        limit: Duration,
    ) -> Option<Grant> {
        let limit = limit.min(BATCH_TIMEOUT);
        let result = loop {
            let since = self.ledger.owed_since(&progress);
            if let Ok(received) = timeout_at(since + limit, &mut receiver).await {
                let result = received.ok()?;
                if result.is_ok() {
                    lock(&self.health).give_up_at = None;
                }
                break result;
            }

            // If the queue has moved meanwhile, the database isn't late, and the wait starts again.
            if self.ledger.owed_since(&progress) == since {
                let delay = limit * (TIMEOUTS_BEFORE_GIVING_UP - 1);
                self.fall_back(&format!("no response within {limit:?}"), delay);
                // A late grant is still used, but doesn't show that the database is healthy.
                let Ok(Ok(result)) = timeout(BATCH_TIMEOUT, receiver).await else { return None };
                break result;
            }
        };

        match result {
            Ok(grant) => Some(grant),
            Err(error) => {
                self.fall_back(&error, Duration::ZERO);
                None
            }
        }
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
            let write =
                async { self.ledger.table().await?.extend(&id, KIND, PROBE_LIFETIME).await };
            match timeout(BATCH_TIMEOUT, write).await {
                Ok(Ok(())) if start.elapsed() <= limit => lock(&self.health).give_up_at = None,
                _ => sleep(REFILL_RETRY_DELAY).await,
            }
        }
    }

    /// Whether the database has yet to recover. If it has recovered, this also clears `is_probing`,
    /// so that a later failure starts a new probe.
    fn keeps_probing(&self) -> bool {
        let mut health = lock(&self.health);
        health.is_probing = health.give_up_at.is_some();
        health.is_probing
    }

    /// Records a failure. Requests stop waiting after `delay` at the latest.
    fn fall_back(&self, reason: &str, delay: Duration) {
        let mut health = lock(&self.health);
        let now = Instant::now();
        health.retry_at = Some(now + REFILL_RETRY_DELAY);
        let deadline = now + delay;
        if health.give_up_at.is_none_or(|time| deadline < time) {
            health.give_up_at = Some(deadline);
        }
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
