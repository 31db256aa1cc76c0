//! Rate limits that all instances share. `share` has the algorithm, `ledger` the queue of
//! statements, and `buckets` the reaction to an outage.

mod buckets;
mod ledger;
mod share;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use std::{fmt, mem};

use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use self::buckets::{Buckets, TIMEOUTS_BEFORE_GIVING_UP};
use self::ledger::{Ledger, Placed, Progress};
use self::share::Share;
use crate::context::charges;
use crate::db::Db;
use crate::layer::rate::{Rate, refusal};
use crate::login_table::digest;
use crate::service::admission::RECHECK;
use crate::service::auth::authorize;
use crate::{Authenticate, Caller, Credentials, KeyPlace, Result, Scheme};

/// Number of keys in one generation of [`Entries`].
const GENERATION: usize = 25_000;

/// Time for which refunded tokens stay in this process. A flood would otherwise write for each.
const REFUND_DELAY: Duration = Duration::from_millis(200);

/// A rate limit per user, API key or tenant, which all instances share through the database.
///
/// Create a quota once. It keeps at most 50,000 keys in memory, which its clones share. All quotas of
/// a [`Db`] together open up to three connections beyond `DB_POOL_SIZE`, so that a flood can't
/// crowd them out.
///
/// ```
/// use doudou_rt::{Authenticate, db::Db, layer::Quota, layer::Rate};
///
/// fn limited(db: &Db, users: impl Authenticate<Principal = u64>) -> impl Authenticate {
///     let quota = Quota::new(db, "user", Rate::per_minute(600).burst(100));
///     users.and_then(async move |user| quota.check(user).await.map(|()| user))
/// }
/// ```
///
/// # Batches
///
/// Each key has a token bucket in one row of `doudou_logins`. An instance takes tokens from it in
/// batches, and spends them in memory. A batch starts at one token, and grows with the key's
/// traffic to about 3% of the burst, or up to 10% if the burst refills within two seconds. When the
/// bucket is empty, the instance rejects requests, and reads the row again at most every two seconds.
/// The row expires when the bucket is full again.
///
/// A key's first ten requests on an instance need a write each, unless they arrive together. So does
/// every admitted request under a low rate with a burst below 64. An unspent token expires when the
/// bucket has regained it, so a key that stays far below its rate also needs a write per request.
/// Keys that wait at the same time share their statements.
///
/// On SQLite, a quota uses the service's pool. There, [`check`](Self::check) inside a transaction
/// doesn't wait for a batch, which that transaction would block.
///
/// # Database outages
///
/// A request waits for its turn for as long as the database responds. If the database doesn't respond
/// within [the timeout](Self::with_timeout), the instance admits the request, logs a warning, and
/// counts it in `quota_fallback_requests_total`. After an error, or three times the timeout without a
/// timely response, requests stop waiting until the database responds in time again, which the instance
/// tests every second. Meanwhile, each instance allows the whole rate by itself. It reports those
/// requests with the key's next batch, so a caller who has exceeded the quota waits longer
/// afterwards.
///
/// # Accuracy
///
/// A caller can spend the whole burst at once, and then goes on at the rate. So 600 per minute with
/// a burst of 600 admits almost 1,200 requests in the first minute.
///
/// Because an unspent token expires, the instances together never exceed the burst and the rate.
/// The clocks of that limit are exact to a round trip and 50 ms. Together, the instances allow a
/// burst of at least a quarter of a second's requests.
///
/// A quota can admit fewer requests than it allows. One instance may reject a request while another
/// instance still holds a part of a batch, and a restart loses that part.
///
/// # Rejected requests
///
/// A rejected gRPC call gets `RESOURCE_EXHAUSTED`, and an MCP tool call gets an error that names
/// the wait. If one quota rejects a request, the other quotas get their tokens back, so their order
/// doesn't matter. `Sessions` still runs its own two queries for a request that the quota then
/// rejects.
///
/// # Event streams and MCP
///
/// A hook counts each connection of an event stream, and a client reconnects whenever the server
/// interrupts the stream to authorise it again. A secured topic's stream is interrupted every 45 to
/// 60 seconds. If a reconnection gets a 429, doudou's clients try again. A browser's `EventSource`
/// gives up.
///
/// If all MCP tools need credentials, a hook also counts messages such as `tools/list`.
///
/// # Tables
///
/// The feature `quotas` needs `doudou_logins` and the four tables of jobs.
#[derive(Clone)]
#[non_exhaustive]
#[doc(alias("rate limit", "throttle"))]
pub struct Quota {
    rate: Rate,
    timeout: Duration,
    start: Instant,
    buckets: Arc<Buckets>,
    entries: Arc<Mutex<Entries>>,
}

/// The recently used keys, by the ids of their rows. A forgotten key keeps its row.
#[derive(Default)]
struct Entries {
    young: HashMap<String, Arc<Entry>>,
    old: HashMap<String, Arc<Entry>>,
}

#[derive(Default)]
struct Entry {
    state: Mutex<State>,
    refilled: Notify,
}

#[derive(Default)]
struct State {
    share: Share,
    /// The progress of the share's running refill, if it has one.
    refill: Option<Progress>,
}

/// The result of one attempt to admit a request.
enum Decision {
    Admit,
    /// Wait at most this long for a refill, and then try again.
    WaitForRefill(Duration),
    /// Reject the request. It would be admitted after this time.
    Reject(Duration),
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Entries {
    fn get(&mut self, id: &str) -> Arc<Entry> {
        if let Some(entry) = self.young.get(id) {
            return entry.clone();
        }
        let entry = self.old.remove(id).unwrap_or_default();
        if self.young.len() >= GENERATION {
            self.old = mem::take(&mut self.young);
        }
        self.young.insert(id.to_owned(), entry.clone());
        entry
    }
}

impl Quota {
    /// Allows each key this rate. Quotas with the same database, name and rate count together.
    pub fn new(db: &Db, name: &str, rate: Rate) -> Self {
        Self {
            rate,
            timeout: Duration::from_millis(500),
            start: Instant::now(),
            buckets: Arc::new(Buckets::new(db, name)),
            entries: Arc::default(),
        }
    }

    /// Sets the longest time that a request waits for a response of the database. The default is
    /// 500 ms, and a time above 10 seconds counts as 10 seconds.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Counts a request for `key`. Call it in a hook of [`Authenticate::and_then`], or in a method.
    /// A rollback doesn't undo it. If another quota rejects the same request, and the response is
    /// that 429, the count is undone. So check all quotas before the work that they limit.
    ///
    /// # Errors
    ///
    /// 429 with `Retry-After` if the key has exceeded the rate. A database failure is only logged.
    pub async fn check(&self, key: impl fmt::Display) -> Result<()> {
        self.admit(key.to_string()).await
    }

    /// Gives `key` its whole burst again. Other instances follow within two seconds.
    ///
    /// # Errors
    ///
    /// The database has failed.
    pub async fn reset(&self, key: impl fmt::Display) -> Result<()> {
        let id = self.id(&key.to_string());
        self.buckets.ledger.table().await?.delete(&id).await?;
        let entry = lock(&self.entries).get(&id);
        lock(&entry.state).share = Share::default();
        Ok(())
    }

    /// Counts each API key that `auth` accepts from a header or the query. Other credentials
    /// aren't limited.
    pub fn per_api_key<A: Authenticate>(self, auth: A) -> PerApiKey<A> {
        PerApiKey { quota: self, auth }
    }

    fn now(&self) -> u64 {
        self.clock(Instant::now())
    }

    /// Converts a time to nanoseconds since the quota was created.
    fn clock(&self, time: Instant) -> u64 {
        (time - self.start).as_nanos().try_into().unwrap_or(u64::MAX)
    }

    /// Returns the id of a key's row.
    fn id(&self, key: &str) -> String {
        // The id includes the rate, because a bucket's level is a time. At another rate, the same
        // level would mean another number of requests.
        let rate = format!("{} {}", self.rate.interval, self.rate.burst);
        digest(&["quota", &self.buckets.name, &rate, key])
    }

    async fn admit(&self, key: String) -> Result<()> {
        if RECHECK.try_get().is_ok() {
            return Ok(());
        }
        let id = self.id(&key);
        let entry = lock(&self.entries).get(&id);
        let arrival = Instant::now();
        let address = Arc::as_ptr(&self.buckets).addr();
        loop {
            let refilled = entry.refilled.notified();
            match self.try_admit(&id, &entry, arrival) {
                Decision::Admit => break,
                Decision::WaitForRefill(wait) => _ = timeout(wait, refilled).await,
                Decision::Reject(wait) => {
                    charges::note(address, None);
                    return Err(refusal(wait).into());
                }
            }
        }
        charges::note(address, Some(Box::new(self.refund(id, &entry))));
        Ok(())
    }

    /// Decides on a request, and counts it if it is admitted. Starts a refill if one is needed.
    fn try_admit(&self, id: &str, entry: &Arc<Entry>, arrival: Instant) -> Decision {
        let Buckets { ledger, fallbacks, .. } = &*self.buckets;
        let State { share, refill } = &mut *lock(&entry.state);
        let now = self.now();
        // The credit must not leak during a refill, whose grant is computed from it.
        if refill.is_none() {
            share.leak(self.clock(arrival));
        }

        let coverage = share.covers(self.rate, now);
        let needs_refill = match coverage {
            Ok(is_covered) => !is_covered,
            Err(wait) => share.is_stale(wait, now),
        };
        if needs_refill {
            if refill.is_none() && self.buckets.accepts_orders() {
                // The map holds one reference, and each waiting request another.
                let waiting = Arc::strong_count(entry) - 1;
                let placed = ledger.place(id, share.order(self.rate, waiting, now));
                *refill = Some(placed.progress.clone());
                tokio::spawn(self.clone().refill(entry.clone(), placed));
            }
            if let Some(progress) = refill.as_ref() {
                let wait = self.remaining_wait(arrival, ledger.owed_since(progress));
                if !wait.is_zero() && self.buckets.is_responsive() {
                    return Decision::WaitForRefill(wait);
                }
            }
        }

        let is_covered = match coverage {
            Ok(is_covered) => is_covered,
            Err(wait) => return Decision::Reject(wait),
        };
        // A request that can't wait for the database is admitted without credit.
        if !is_covered && let Some(fallbacks) = fallbacks {
            fallbacks.inc();
        }
        share.spend(self.rate, now);
        Decision::Admit
    }

    /// Returns how much longer a request may wait for a refill. Each request waits for one timeout,
    /// but none waits once the response has been owed for [`TIMEOUTS_BEFORE_GIVING_UP`] timeouts.
    fn remaining_wait(&self, arrival: Instant, owed_since: Instant) -> Duration {
        let waiting_since = arrival.max(owed_since);
        let until_timeout = self.timeout.saturating_sub(waiting_since.elapsed());
        let give_up_after = self.timeout.saturating_mul(TIMEOUTS_BEFORE_GIVING_UP);
        let until_giving_up = give_up_after.saturating_sub(owed_since.elapsed());
        until_timeout.min(until_giving_up)
    }

    /// Awaits an order's grant, adds it to the share, and wakes the waiting requests.
    async fn refill(self, entry: Arc<Entry>, placed: Placed) {
        let grant = self.buckets.receive(placed, self.timeout).await;
        {
            let State { share, refill } = &mut *lock(&entry.state);
            share.receive(grant.as_ref(), self.now());
            *refill = None;
        }
        entry.refilled.notify_waiters();
        // A reference would count as a waiting request.
        drop(entry);
        self.buckets.probe(self.timeout).await;
    }

    /// Returns the function that undoes the count of a request. It keeps nothing alive.
    fn refund(&self, id: String, entry: &Arc<Entry>) -> impl FnOnce() + use<> {
        let rate = self.rate;
        let entry = Arc::downgrade(entry);
        let ledger = Arc::downgrade(&self.buckets.ledger);
        move || {
            let is_first_refund =
                entry.upgrade().is_some_and(|entry| lock(&entry.state).share.refund(rate));
            if is_first_refund {
                tokio::spawn(give_back(entry, ledger, id, rate));
            }
        }
    }
}

/// Waits for [`REFUND_DELAY`], and then returns a key's unspent refunds to its shared bucket.
async fn give_back(entry: Weak<Entry>, ledger: Weak<Ledger>, id: String, rate: Rate) {
    sleep(REFUND_DELAY).await;
    let order = entry.upgrade().and_then(|entry| lock(&entry.state).share.give_back(rate));
    if let Some(order) = order
        && let Some(ledger) = ledger.upgrade()
    {
        // The result isn't needed, but the ledger skips an order whose receiver has been dropped.
        let _ = ledger.place(&id, order).receiver.await;
    }
}

impl fmt::Debug for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.buckets.name;
        f.debug_struct("Quota")
            .field("name", name)
            .field("rate", &self.rate)
            .finish_non_exhaustive()
    }
}

/// The result of [`Quota::per_api_key`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct PerApiKey<A> {
    quota: Quota,
    auth: A,
}

impl<A: Authenticate> Authenticate for PerApiKey<A> {
    type Principal = A::Principal;

    const CHECKS_GRANTS: bool = true;

    async fn authenticate(
        &self,
        credentials: Credentials<'_>,
        caller: &Caller<'_>,
    ) -> Result<A::Principal> {
        let is_cookie = matches!(caller.scheme, Scheme::ApiKey { place: KeyPlace::Cookie, .. });
        let key = match &credentials {
            Credentials::ApiKey(key) if !is_cookie => Some(key.clone().into_owned()),
            _ => None,
        };
        let principal = self.auth.authenticate(credentials, caller).await?;
        authorize(&self.auth, &principal, caller.route())?;
        if let Some(key) = key {
            self.quota.admit(key).await?;
        }
        Ok(principal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_keys_take_bounded_memory_and_displace_no_active_key() {
        let mut entries = Entries::default();
        let active = entries.get("active");
        for key in 0..3 * GENERATION {
            entries.get(&key.to_string());
            assert!(key % 1000 > 0 || Arc::ptr_eq(&entries.get("active"), &active));
        }
        assert!(entries.young.len() + entries.old.len() <= 2 * GENERATION);
    }
}
