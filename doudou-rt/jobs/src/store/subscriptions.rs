//! The statements on the table of subscriptions.
//!
//! One process holds a subscription, so that the others don't fetch the same events. The lease is
//! not needed for correctness: a batch counts only if it follows the `last_event` on record.

use doudou_db::{Bound, Error, Result};
use doudou_schema::declared::names::SUBSCRIPTIONS;

use super::{New, Store};

/// The start of an event id that stands for a time, which follows in milliseconds since 1970.
pub(crate) const SINCE: &str = "since-";
/// Like [`SINCE`], for a reader that accepts that some of those events have expired.
pub(crate) const KEPT: &str = "kept-";

/// The state of a subscription, for the management page and the metrics.
#[derive(Debug)]
pub struct Standing {
    /// The name of the subscription.
    pub name: String,
    /// The milliseconds since the time up to which it has stored all events as jobs.
    pub lag: i64,
    /// The reason why it doesn't advance.
    pub problem: Option<String>,
    /// Whether its next events no longer exist.
    pub is_gone: bool,
}

/// The row of a subscription, for one process.
pub(crate) struct Holder<'a> {
    pub(crate) store: &'a Store,
    pub(crate) name: &'a str,
    /// Identifies the process.
    pub(crate) token: i64,
    /// In milliseconds.
    pub(crate) lease: i64,
}

impl Holder<'_> {
    /// Records a new subscription, whose first event is the next one or the oldest.
    pub(crate) async fn register(&self, is_from_oldest: bool) -> Result<()> {
        // An insert would wait for a paused process that has the row.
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

    /// Changes the row if a condition holds. The arguments of the condition come last.
    async fn update(&self, set: &str, condition: &str, mut arguments: Vec<Bound>) -> Result<bool> {
        let table = self.store.table(SUBSCRIPTIONS);
        let sql = format!("UPDATE {table} SET {set} WHERE {condition} AND id = ?");
        arguments.push(self.name.into());
        Ok(self.store.db.execute(&sql, arguments).await? > 0)
    }

    /// Takes the subscription if it is free. Returns the id of its last event, and its problem.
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

    /// Stores the jobs of the events after one id and up to another, and renews the lease. Returns
    /// `false`, and stores nothing, if another process has taken over.
    pub(crate) async fn advance(
        &self,
        [from, to]: [&str; 2],
        jobs: &[New],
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
        // The row is locked last, so that a paused process doesn't prevent a takeover.
        let work = |store: Store| async move {
            store.tune(false).await?;
            store.insert(jobs).await?;
            let is_held =
                Holder { store: &store, ..*self }.update(&set, condition, arguments).await?;
            if is_held { Ok(()) } else { Err(None) }
        };
        match self.store.transaction::<_, Option<Error>, _>(work).await {
            Ok(()) => Ok(true),
            Err(None) => Ok(false),
            Err(Some(error)) => Err(error),
        }
    }

    /// Records a problem, and lets any process try again after `pause` milliseconds.
    pub(crate) async fn halt(&self, problem: &str, is_gone: bool, pause: i64) -> Result<()> {
        let set = format!("problem = ?, is_gone = ?, held_until = {} + ?", self.store.now());
        let arguments =
            vec![problem.into(), i64::from(is_gone).into(), pause.into(), self.token.into()];
        self.update(&set, "holder = ?", arguments).await.map(drop)
    }

    /// Lets another process take over at once.
    pub(crate) async fn release(&self) -> Result<()> {
        self.update("held_until = 0", "holder = ?", vec![self.token.into()]).await.map(drop)
    }
}

impl Store {
    /// Returns the state of a subscription.
    pub async fn standing(&self, name: &str) -> Result<Option<Standing>> {
        let sql = format!(
            "SELECT {} - complete_at, problem, is_gone FROM {} WHERE id = ?",
            self.now(),
            self.table(SUBSCRIPTIONS)
        );
        let row: Option<(i64, Option<String>, i64)> = self.db.query(&sql, (name,)).await?.pop();
        Ok(row.map(|(lag, problem, is_gone)| Standing {
            name: name.to_owned(),
            lag: lag.max(0),
            problem,
            is_gone: is_gone != 0,
        }))
    }

    /// Lets a subscription whose next events are gone continue with those that exist. Returns
    /// `false` for any other subscription.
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
