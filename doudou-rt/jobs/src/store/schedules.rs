//! Turns the ticks of schedules into jobs, once each and without a leader.
//!
//! A schedule's row has the time up to which its ticks are stored. A process moves that time, on
//! condition that it is unchanged, in the transaction that stores the jobs.

use doudou_db::Result;

use super::{Due, New, Store};
use crate::context::Context;
use crate::cron::{MOST_MISSED, Missed, Rule, Ticks};

/// A row of `doudou_schedules`.
struct Progress {
    rule: Rule,
    stored_until: i64,
    now: i64,
}

impl Store {
    /// Reads a schedule's row. A new one begins now.
    async fn progress(&self, kind: &str, rule: &Rule) -> Result<Progress> {
        let (table, now) = (self.table("doudou_schedules"), self.now());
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

    /// Stores jobs for ticks, unless another process has moved on from `seen`. Returns whether it did.
    async fn advance(
        &self,
        kind: &str,
        rule: &Rule,
        seen: &Progress,
        ticks: &[i64],
    ) -> Result<bool> {
        self.transaction(|store| async move {
            store.tune(false).await?;
            let sql = format!(
                "UPDATE {} SET cron = ?, zone = ?, stored_until = ? \
                 WHERE kind = ? AND stored_until = ?",
                store.table("doudou_schedules")
            );
            let until = seen.now.max(seen.stored_until);
            let arguments = (&rule.cron, &rule.zone, until, kind, seen.stored_until);
            if store.db.execute(&sql, arguments).await? == 0 {
                return Ok(false);
            }
            for tick in ticks {
                let (context, due) = (Context::of_tick(*tick), Due::At(*tick));
                store.insert(New { kind, payload: "{}".into(), context, key: None, due }).await?;
            }
            Ok(true)
        })
        .await
    }

    /// Records a schedule at a start. A changed rule applies from now on, so the time before is
    /// settled by the former rule.
    pub(crate) async fn register(&self, kind: &str, rule: &Rule, missed: Missed) -> Result<()> {
        loop {
            let seen = self.progress(kind, rule).await?;
            if seen.rule == *rule {
                return Ok(());
            }
            let ticks = seen.rule.ticks().map(|former| seen.due(kind, &former, missed));
            if self.advance(kind, rule, &seen, &ticks.unwrap_or_default()).await? {
                return Ok(());
            }
        }
    }

    /// Stores the ticks that are due. Returns the time up to which all are stored.
    pub(crate) async fn tick(
        &self,
        kind: &str,
        (rule, missed): &(Rule, Missed),
        ticks: &Ticks,
    ) -> Result<i64> {
        loop {
            let seen = self.progress(kind, rule).await?;
            let due = seen.due(kind, ticks, *missed);
            if due.is_empty() || self.advance(kind, rule, &seen, &due).await? {
                return Ok(seen.now.max(seen.stored_until));
            }
        }
    }
}

impl Progress {
    fn due(&self, kind: &str, ticks: &Ticks, missed: Missed) -> Vec<i64> {
        let most = if missed == Missed::All { MOST_MISSED + 1 } else { 1 };
        let mut due = ticks.between(self.stored_until, self.now, most);
        if due.len() > MOST_MISSED {
            tracing::warn!(
                kind,
                "a schedule has missed so many ticks that only the last {MOST_MISSED} run"
            );
            due.remove(0);
        }
        due
    }
}
