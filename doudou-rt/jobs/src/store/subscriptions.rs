//! The SQL for the table of subscriptions, which turn a topic's events into jobs.
//!
//! One process at a time holds a lease on a subscription, so that the others don't fetch the same
//! events. Correctness doesn't depend on the lease: a batch of jobs is stored only if it continues
//! from the recorded `last_event`.

use doudou_db::{Bound, Error, Result};
use doudou_model::declared::names::SUBSCRIPTIONS;

use super::{Durability, NewJob, Store};

/// The prefix of an event id that means "all events since a time". The time follows, in
/// milliseconds since 1970.
pub(crate) const SINCE: &str = "since-";
/// Like [`SINCE`], the prefix of an event id that names a time. With this one, events that have
/// already expired are skipped without an error.
pub(crate) const KEPT: &str = "kept-";

/// The state of a subscription, for the management page and the metrics.
#[derive(Debug)]
pub struct SubscriptionStatus {
    /// The name of the subscription.
    pub name: String,
    /// The subscription's lag in milliseconds: the age of the point up to which all events have
    /// been turned into jobs.
    pub lag: i64,
    /// The error that keeps the subscription from advancing, if any.
    pub problem: Option<String>,
    /// Whether events that the subscription hasn't processed yet no longer exist.
    pub is_gone: bool,
}

/// One process's access to a subscription's row, through which it takes, renews and releases the
/// lease.
pub(crate) struct Holder<'a> {
    pub(crate) store: &'a Store,
    pub(crate) name: &'a str,
    /// The number that identifies this process as the holder of the lease.
    pub(crate) token: i64,
    /// The duration of the lease, in milliseconds.
    pub(crate) lease: i64,
}

impl Holder<'_> {
    /// Records the subscription if it is new. It starts with the oldest stored event if
    /// `is_from_oldest` is set, and otherwise with the next event that is published.
    pub(crate) async fn register(&self, is_from_oldest: bool) -> Result<()> {
        // Check for the row before inserting, because an insert would block while a suspended
        // process has the row locked.
        if self.store.standing(self.name).await?.is_some() {
            return Ok(());
        }
        let now = self.store.time().await?;
        let (insert, end) = self.store.dialect.insert_or_ignore;
        let sql = format!(
            "{insert} INTO {} (id, last_event, complete_at, holder, held_until, is_gone) \
             VALUES (?, ?, ?, 0, 0, 0){end}",
            self.store.table(SUBSCRIPTIONS)
        );
        let start = format!("{SINCE}{}", if is_from_oldest { 0 } else { now });
        self.store.db.execute(&sql, (self.name, start, now)).await.map(drop)
    }

    /// Updates the subscription's row if `condition` holds, and returns whether it did. `arguments`
    /// has the parameters of `set`, followed by those of `condition`.
    async fn update(&self, set: &str, condition: &str, mut arguments: Vec<Bound>) -> Result<bool> {
        let table = self.store.table(SUBSCRIPTIONS);
        let sql = format!("UPDATE {table} SET {set} WHERE {condition} AND id = ?");
        arguments.push(self.name.into());
        Ok(self.store.db.execute(&sql, arguments).await? > 0)
    }

    /// Takes the subscription's lease if no process holds it. Returns the id of the last processed
    /// event and the recorded error, or `None` if the lease is held.
    pub(crate) async fn take(&self) -> Result<Option<(String, Option<String>)>> {
        let now = self.store.now();
        let set = format!("holder = ?, held_until = {now} + ?");
        let arguments = vec![self.token.into(), self.lease.into()];
        if !self.update(&set, &format!("held_until <= {now}"), arguments).await? {
            return Ok(None);
        }
        let table = self.store.table(SUBSCRIPTIONS);
        let sql = format!("SELECT last_event, problem FROM {table} WHERE id = ?");
        Ok(self.store.db.query(&sql, (self.name,)).await?.pop())
    }

    /// Enqueues the jobs for the events after `from` and up to `to`, saves `to` as the
    /// subscription's position, and renews the lease.
    ///
    /// Returns `false`, and stores nothing, if another process has taken over.
    pub(crate) async fn advance(
        &self,
        from: &str,
        to: &str,
        jobs: &[NewJob],
        complete_at: Option<i64>,
    ) -> Result<bool> {
        let mut set = format!("last_event = ?, held_until = {} + ?", self.store.now());
        let mut arguments = vec![to.into(), self.lease.into()];
        if let Some(time) = complete_at {
            set += ", complete_at = ?, problem = NULL, is_gone = 0";
            arguments.push(time.into());
        }
        arguments.extend([self.token.into(), from.into()]);
        let condition = "holder = ? AND last_event = ?";
        if jobs.is_empty() {
            return self.update(&set, condition, arguments).await;
        }

        // Update the subscription's row last, so that a process which is suspended during the
        // inserts holds no lock on it, and another process can take over.
        let work = |store: Store| async move {
            store.tune(Durability::Normal).await?;
            store.insert(jobs).await?;
            let is_held =
                Holder { store: &store, ..*self }.update(&set, condition, arguments).await?;
            // `Err(None)` rolls the jobs back although no statement has failed.
            if is_held { Ok(()) } else { Err(None) }
        };
        match self.store.transaction::<_, Option<Error>, _>(work).await {
            Ok(()) => Ok(true),
            Err(None) => Ok(false),
            Err(Some(error)) => Err(error),
        }
    }

    /// Records the error that stopped the subscription. Any process may try again after `pause`
    /// milliseconds.
    pub(crate) async fn halt(&self, problem: &str, is_gone: bool, pause: i64) -> Result<()> {
        let set = format!("problem = ?, is_gone = ?, held_until = {} + ?", self.store.now());
        let arguments =
            vec![problem.into(), i64::from(is_gone).into(), pause.into(), self.token.into()];
        self.update(&set, "holder = ?", arguments).await.map(drop)
    }

    /// Releases the subscription's lease, so that another process can take over immediately.
    pub(crate) async fn release(&self) -> Result<()> {
        self.update("held_until = 0", "holder = ?", vec![self.token.into()]).await.map(drop)
    }
}

impl Store {
    /// Returns the names of the subscriptions that were up to date within the last day. The
    /// row of a subscription stays when the program no longer has it.
    pub async fn recent_subscriptions(&self) -> Result<Vec<String>> {
        if !self.has_table(SUBSCRIPTIONS).await? {
            return Ok(Vec::new());
        }
        let sql = format!(
            "SELECT id FROM {} WHERE complete_at > {} - 86400000",
            self.table(SUBSCRIPTIONS),
            self.now()
        );
        Ok(self.db.query::<(String,)>(&sql, ()).await?.into_iter().map(|(name,)| name).collect())
    }

    /// Returns the state of a subscription.
    pub async fn standing(&self, name: &str) -> Result<Option<SubscriptionStatus>> {
        let sql = format!(
            "SELECT {} - complete_at, problem, is_gone FROM {} WHERE id = ?",
            self.now(),
            self.table(SUBSCRIPTIONS)
        );
        let row: Option<(i64, Option<String>, i64)> = self.db.query(&sql, (name,)).await?.pop();
        Ok(row.map(|(lag, problem, is_gone)| SubscriptionStatus {
            name: name.to_owned(),
            lag: lag.max(0),
            problem,
            is_gone: is_gone != 0,
        }))
    }

    /// Resumes a subscription that stopped because its next events no longer exist, by skipping to
    /// the remaining events. Returns `false`, and does nothing, if it didn't stop for that reason.
    pub async fn skip_gone(&self, name: &str) -> Result<bool> {
        let table = self.table(SUBSCRIPTIONS);
        let sql = format!("SELECT complete_at FROM {table} WHERE id = ?");
        let Some(time) = self.db.query::<i64>(&sql, (name,)).await?.pop() else { return Ok(false) };
        let sql = format!(
            "UPDATE {table} SET last_event = ?, problem = NULL, is_gone = 0, holder = 0, \
             held_until = 0 WHERE id = ? AND is_gone = 1 AND complete_at = ?"
        );
        Ok(self.db.execute(&sql, (format!("{KEPT}{}", time + 1), name, time)).await? > 0)
    }
}
