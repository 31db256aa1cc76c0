//! Enqueues a job for each tick of the cron schedules declared in code, once per tick and without a
//! leader.
//!
//! A schedule's row in `doudou_schedules` has the time up to which its ticks have been enqueued. A
//! process advances that time with a compare-and-set, in the same transaction that inserts the
//! jobs.
//!
//! The row also has a *rule* (cron expression and time zone), by which the next startup catches up
//! on missed ticks. The last tick or startup writes that rule. A running worker also replaces it
//! with its own once it sees that no process enqueues that rule's ticks any more.
//!
//! A second row stores the current rule. With it, a restart of the current version ignores an old
//! rule that an outgoing instance has written during a rolling deployment.
//!
//! A third row lists the *siblings* of a scheduled method: the other methods of its trait. A worker
//! that has a sibling but lacks the method shows that the method was removed. Any other worker may
//! just run other traits, while the workers of this one are down.

use doudou_db::Result;

use super::format::NORMAL;
use super::{Due, Durability, JOBS, NewJob, SCHEDULES, Store, digest};
use crate::context::Context;
use crate::cron::{Missed, Rule, Ticks};

/// How long a tick of the stored cron rule must be overdue, in milliseconds, before a worker
/// concludes that no process uses that rule any more.
const RETIRED: i64 = 1500;

/// A row of `doudou_schedules`: a schedule's rule and the time up to which its ticks are enqueued,
/// with the time at which it was read.
struct Progress {
    rule: Rule,
    stored_until: i64,
    now: i64,
}

impl Store {
    /// Reads a schedule's row. If there is none, inserts one that starts at the current time.
    async fn progress(&self, kind: &str, rule: &Rule) -> Result<Progress> {
        let table = self.table(SCHEDULES);
        let now = self.now();
        let query = format!("SELECT cron, zone, stored_until, {now} FROM {table} WHERE kind = ?");
        loop {
            if let Some((cron, zone, stored_until, now)) =
                self.db.query(&query, (kind,)).await?.pop()
            {
                return Ok(Progress { rule: Rule { cron, zone }, stored_until, now });
            }
            let (insert, end) = self.dialect.insert_or_ignore;
            let sql = format!(
                "{insert} INTO {table} (kind, cron, zone, stored_until) VALUES (?, ?, ?, {now}){end}"
            );
            self.db.execute(&sql, (kind, &rule.cron, &rule.zone)).await?;
        }
    }

    /// Enqueues a job for each of `ticks`, and updates the schedule's rule and progress, in one
    /// transaction.
    ///
    /// Returns `false`, and does nothing, if the row is locked or has changed since it was read as
    /// `seen`.
    async fn advance(
        &self,
        kind: &str,
        seen: &Progress,
        rule: &Rule,
        until: i64,
        ticks: &[i64],
        missed: Missed,
    ) -> Result<bool> {
        self.repeated(|store| async move {
            store.tune(Durability::Normal).await?;
            let table = store.table(SCHEDULES);
            let sql = format!(
                "SELECT 1 FROM {table} WHERE kind = ? AND cron = ? AND zone = ? AND stored_until = ?{}",
                store.dialect.skip_locked
            );
            let arguments = (kind, &seen.rule.cron, &seen.rule.zone, seen.stored_until);
            if store.db.query::<i64>(&sql, arguments).await?.is_empty() {
                return Ok(false);
            }
            let sql = format!("UPDATE {table} SET cron = ?, zone = ?, stored_until = ? WHERE kind = ?");
            store.db.execute(&sql, (&rule.cron, &rule.zone, until, kind)).await?;
            if !ticks.is_empty() {
                store.drop_waiting_ticks(kind, missed, ticks.len()).await?;
            }
            let job =
                |tick: &i64| NewJob::of(kind, "{}".into(), Context::of_tick(*tick), Due::At(*tick));
            let jobs: Vec<_> = ticks.iter().map(job).collect();
            store.insert(&jobs).await?;
            Ok(true)
        })
        .await
    }

    /// Deletes the oldest of a schedule's jobs that haven't started, so that together with the
    /// `new` ones they stay within the limit for missed ticks.
    async fn drop_waiting_ticks(&self, kind: &str, missed: Missed, new: usize) -> Result<()> {
        let sql = format!(
            "SELECT id, context, due_at FROM {} AND attempts = 0 AND context LIKE '%tick%' \
             ORDER BY due_at{}",
            self.due_rows(NORMAL),
            self.dialect.skip_locked
        );
        let mut rows: Vec<(String, String, i64)> = self.db.query(&sql, (kind,)).await?;
        // `LIKE` also matches other jobs, such as those of schedules created at run time.
        rows.retain(|(_, context, due)| *context == Context::of_tick(*due).write());
        let excess = (rows.len() + new).saturating_sub(missed.most());
        rows.truncate(excess);
        if missed == Missed::All && !rows.is_empty() {
            tracing::warn!(kind, "{} ticks are waiting, so the oldest is dropped", missed.most());
        }
        let ids: Vec<_> = rows.into_iter().map(|(id, ..)| id).collect();
        self.delete_rows(JOBS, &ids).await.map(drop)
    }

    /// Records `rule` as the schedule's current cron rule. Returns whether it already was the
    /// current one.
    async fn make_current(&self, kind: &str, rule: &Rule) -> Result<bool> {
        self.put(&format!("current {}", digest(&[kind])), rule).await
    }

    /// Records the kinds that are declared together with a scheduled one. The row has their digests
    /// in the column `cron`, and the scheduled kind in `zone`.
    pub(crate) async fn record_siblings(&self, kind: &str, siblings: &[&str]) -> Result<()> {
        let digests: Vec<_> = siblings.iter().map(|&sibling| digest(&[sibling])).collect();
        let row = Rule { cron: digests.join(" "), zone: kind.to_owned() };
        self.put(&format!("siblings {}", digest(&[kind])), &row).await.map(drop)
    }

    /// Returns the scheduled kinds that are missing from `kinds`, although a sibling is there.
    pub(crate) async fn removed_from(&self, kinds: &[&str]) -> Result<Vec<String>> {
        let table = self.table(SCHEDULES);
        let sql = format!("SELECT zone, cron FROM {table} WHERE kind LIKE 'siblings %'");
        let mut rows: Vec<(String, String)> = self.db.query(&sql, ()).await?;
        rows.retain(|(kind, siblings)| {
            !kinds.contains(&kind.as_str())
                && kinds.iter().any(|&declared| siblings.contains(&digest(&[declared])))
        });
        Ok(rows.into_iter().map(|(kind, _)| kind).collect())
    }

    /// Stores `rule` in the row `name`. Returns whether the row already had it.
    async fn put(&self, name: &str, rule: &Rule) -> Result<bool> {
        let none = Rule { cron: String::new(), zone: String::new() };
        if self.progress(name, &none).await?.rule == *rule {
            return Ok(true);
        }
        let sql = format!("UPDATE {} SET cron = ?, zone = ? WHERE kind = ?", self.table(SCHEDULES));
        self.db.execute(&sql, (&rule.cron, &rule.zone, name)).await.map(|_| false)
    }

    /// Records a cron schedule at startup. A changed rule applies from now on; ticks that were
    /// missed before are enqueued according to the old rule.
    pub(crate) async fn register(&self, kind: &str, rule: &Rule, missed: Missed) -> Result<()> {
        let is_restart = self.make_current(kind, rule).await?;
        let now = loop {
            let seen = self.progress(kind, rule).await?;
            if seen.rule == *rule {
                break seen.now;
            }

            // At a restart, the other rule is from an outgoing instance, and is ignored. A retired
            // schedule keeps its empty expression, which gives no missed ticks.
            let is_retired = seen.rule.cron.is_empty();
            let former = if is_restart && !is_retired { rule } else { &seen.rule };
            let due = match former.ticks() {
                Ok(ticks) => seen.due(kind, &ticks, missed),
                Err(_) => Vec::new(),
            };
            if self.advance(kind, &seen, rule, seen.end(), &due, missed).await? {
                break seen.now;
            }
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        };
        rule.warn(kind, now);
        Ok(())
    }

    /// Erases the stored cron expression of job kinds that no longer declare a schedule, so that no
    /// missed ticks are enqueued for them later.
    pub(crate) async fn retire(&self, kinds: &[&str]) -> Result<()> {
        let table = self.table(SCHEDULES);
        let sql = format!("SELECT kind FROM {table} WHERE cron <> '' AND kind IN (IDS)");
        for kind in self.query_on::<String>(&sql, kinds).await? {
            self.db
                .execute(&format!("UPDATE {table} SET cron = '' WHERE kind = ?"), (kind,))
                .await?;
        }
        Ok(())
    }

    /// Enqueues the due ticks of a declared schedule. Returns the time up to which all its ticks
    /// are enqueued.
    pub(crate) async fn tick(
        &self,
        kind: &str,
        (rule, missed): &(Rule, Missed),
        ticks: &Ticks,
    ) -> Result<i64> {
        let seen = self.progress(kind, rule).await?;
        let due = seen.due(kind, ticks, *missed);
        let replaces_rule = seen.rule != *rule && seen.is_abandoned();
        if replaces_rule {
            self.make_current(kind, rule).await?;
        } else if due.is_empty() {
            return Ok(seen.end());
        }

        // If no tick is due, don't advance the stored time. A replica with another rule that was
        // only suspended can then still enqueue the ticks that it missed.
        let until = if due.is_empty() { seen.stored_until } else { seen.end() };
        let is_stored = self.advance(kind, &seen, rule, until, &due, *missed).await?;
        Ok(if is_stored { seen.end() } else { seen.stored_until })
    }
}

impl Progress {
    fn end(&self) -> i64 {
        self.now.max(self.stored_until)
    }

    fn due(&self, kind: &str, ticks: &Ticks, missed: Missed) -> Vec<i64> {
        ticks.due(kind, self.stored_until, self.now, missed)
    }

    /// Whether the next tick of the stored rule is overdue, which shows that no running process
    /// uses that rule.
    fn is_abandoned(&self) -> bool {
        let next = self.rule.ticks().ok().and_then(|ticks| ticks.after(self.stored_until));
        next.is_some_and(|tick| tick + RETIRED < self.now)
    }
}
