//! Stores the cron schedules that are created at run time, and enqueues a job for each tick (each
//! time that one fires).
//!
//! Such a schedule is a row of `doudou_jobs` whose `due_at` is its next tick. One transaction locks
//! the row, enqueues the jobs and advances `due_at`.

use doudou_db::Result;

use super::format::SCHEDULE;
use super::{Due, Durability, FOREVER, JOBS, NewJob, Store, Text, digest, may_be_one_row};
use crate::context::{Context, Recurrence};
use crate::cron::Missed;

/// The maximum number of due schedules that one transaction processes.
const BATCH: usize = 64;
/// The delay, in milliseconds, before a stored schedule that this version can't parse is tried
/// again.
const RETRY: i64 = 10_000;

fn id_of(kind: &str, name: &str) -> String {
    format!("schedule-{}", digest(&[kind, name]))
}

impl Store {
    /// Locks a schedule's row, and returns its payload, its context and the current time. A missing
    /// row is inserted first, because a locking read of a missing row would take a gap lock.
    async fn lock_schedule(&self, id: &str, kind: &str) -> Result<(String, Context, i64)> {
        self.occupy(id, kind, SCHEDULE).await?;
        let sql = format!(
            "SELECT payload, context, {} FROM {} WHERE id = ?{}",
            self.now(),
            self.jobs(),
            self.dialect.for_update
        );
        let row: Option<(String, String, i64)> = self.db.query(&sql, (id,)).await?.pop();
        let (payload, context, now) = row.unwrap_or_default();
        Ok((payload, Context::read(&context), now))
    }

    /// Returns the payload of a stored schedule. Returns `None` if it doesn't exist, or was stored
    /// for all tenants.
    pub(crate) async fn scheduled_payload(&self, kind: &str, name: &str) -> Result<Option<String>> {
        self.unowned_payload(kind, "id", &id_of(kind, name)).await
    }

    /// Creates or replaces a stored schedule.
    ///
    /// Ticks that were due before the change are enqueued according to the old schedule. A schedule
    /// called `former_name` is removed, after its due ticks are enqueued too.
    pub(crate) async fn schedule(
        &self,
        kind: &str,
        payload: &str,
        mut context: Context,
        mut new: Recurrence,
        former_name: Option<&str>,
    ) -> Result<()> {
        self.atomically(|store| async move {
            if context.key.is_some() {
                store.require_turns().await?;
            }

            if let Some(name) = former_name {
                let id = id_of(kind, name);
                let (payload, mut former, now) = store.lock_schedule(&id, kind).await?;
                store.store_ticks(kind, &payload, &mut former, now).await?;
                store.delete_rows(JOBS, &[id]).await?;
            }

            let id = id_of(kind, &new.name);
            let (former_payload, mut former, now) = store.lock_schedule(&id, kind).await?;
            new.rule.warn(kind, now);
            new.stored_until = now;
            store.store_ticks(kind, &former_payload, &mut former, now).await?;
            if let Some(former) = former.schedule {
                new.stored_until = former.stored_until.max(now);
                new.latest = former.latest;
            }

            context.schedule = Some(Box::new(new));
            store.update_rows(JOBS, "payload = ?", &[payload.into()], &[&id]).await?;
            store.await_tick(&id, &context, now).await
        })
        .await
    }

    /// Removes a schedule. Returns whether it existed.
    pub(crate) async fn unschedule(&self, kind: &str, name: &str) -> Result<bool> {
        self.atomically(|store| async move {
            let id = id_of(kind, name);
            let (_, context, _) = store.lock_schedule(&id, kind).await?;
            store.delete_rows(JOBS, &[id]).await?;
            // If the schedule didn't exist, the row was the placeholder of `lock_schedule`.
            Ok(context.schedule.is_some())
        })
        .await
    }

    /// Enqueues the due ticks of a batch of stored schedules. Returns whether any schedule was
    /// processed.
    pub(crate) async fn tick_stored(&self, kind: &str) -> Result<bool> {
        let mut result = self.tick_some(kind, 0, BATCH).await;
        if result.as_ref().is_err_and(may_be_one_row) {
            // Process the schedules one by one, so that a bad row doesn't block the others. Go
            // backwards, because a processed schedule is no longer due, which shifts later offsets.
            for skipped in (0..BATCH).rev() {
                if matches!(self.tick_some(kind, skipped, 1).await, Ok(true)) {
                    result = Ok(true);
                }
            }
        }
        result
    }

    /// Processes up to `limit` due schedules after the first `skipped`, in one transaction. Returns
    /// whether there were any.
    async fn tick_some(&self, kind: &str, skipped: usize, limit: usize) -> Result<bool> {
        self.repeated(|store| async move {
            store.tune(Durability::Normal).await?;
            let sql = format!(
                "SELECT id, payload, context, {} FROM {} ORDER BY due_at LIMIT ? OFFSET ?{}",
                store.now(),
                store.due_rows(SCHEDULE),
                store.dialect.skip_locked
            );
            let rows: Vec<(String, Text, Text, i64)> =
                store.db.query(&sql, (kind, limit as i64, skipped as i64)).await?;
            for (id, payload, context, now) in &rows {
                let mut context = Context::read(&context.0);
                if store.make_room(&context).await? {
                    store.store_ticks(kind, &payload.0, &mut context, *now).await?;
                    store.await_tick(id, &context, *now).await?;
                } else {
                    // The schedule is blocked, because its last job hasn't started. Check again
                    // after a tenth of the time that it has been blocked, but between 1 second and
                    // 10 minutes.
                    let since = context.schedule.map_or(*now, |schedule| schedule.stored_until);
                    let next = now + ((now - since) / 10).clamp(1000, 600_000);
                    store.update_rows(JOBS, "due_at = ?", &[next.into()], &[id]).await?;
                }
            }
            Ok(!rows.is_empty())
        })
        .await
    }

    /// Returns whether a schedule may enqueue further jobs.
    ///
    /// While the job of its latest tick hasn't started, later ticks count as missed. With
    /// `Missed::Last` that job is cancelled in favour of a newer tick; otherwise the later ticks
    /// wait.
    async fn make_room(&self, context: &Context) -> Result<bool> {
        let Some(Recurrence { latest: Some(id), missed, .. }) = context.schedule.as_deref() else {
            return Ok(true);
        };
        let row: Option<(i64, Text)> =
            self.lock_rows(JOBS, "attempts, context", &[id]).await?.pop();
        let Some((attempts, job_context)) = row else { return Ok(true) };

        // `attempts` alone isn't enough: a snooze doesn't count, and a retry by hand resets it.
        let job_context = Context::read(&job_context.0);
        let has_started = attempts != 0 || job_context.failures > 0 || job_context.has_snoozed;
        if has_started {
            return Ok(true);
        }
        Ok(*missed == Missed::Last && self.cancel(id).await?)
    }

    /// Enqueues a job for each due tick of the schedule in `context`, and records the progress in
    /// `context`. Does nothing if that has no schedule which this version can parse.
    async fn store_ticks(
        &self,
        kind: &str,
        payload: &str,
        context: &mut Context,
        now: i64,
    ) -> Result<()> {
        let Some(schedule) = &mut context.schedule else { return Ok(()) };
        let Ok(ticks) = schedule.rule.ticks() else { return Ok(()) };
        for tick in ticks.due(kind, schedule.stored_until, now, schedule.missed) {
            let mut origin = Context::of_tick(tick);
            origin.tick_of = Some(schedule.name.clone());
            origin.key.clone_from(&context.key);
            origin.tenant.clone_from(&context.tenant);
            let job = NewJob::of(kind, payload.to_owned(), origin, Due::At(tick));
            schedule.latest = Some(job.id.clone());
            Box::pin(self.insert(&[job])).await?;
        }
        schedule.stored_until = schedule.stored_until.max(now);
        Ok(())
    }

    /// Saves the time up to which a schedule's jobs have been enqueued, and sets its `due_at` to
    /// the next time that it fires.
    async fn await_tick(&self, id: &str, context: &Context, now: i64) -> Result<()> {
        let ticks = context.schedule.as_ref().and_then(|schedule| schedule.rule.ticks().ok());
        let Some(ticks) = ticks else {
            // Keep the schedule and try again later, because a newer version may know its time
            // zone.
            tracing::warn!(id, "this version can't read a stored schedule");
            return self
                .update_rows(JOBS, "due_at = ?", &[(now + RETRY).into()], &[id])
                .await
                .map(drop);
        };
        let arguments = [context.write().into(), ticks.after(now).unwrap_or(FOREVER).into()];
        self.update_rows(JOBS, "context = ?, due_at = ?", &arguments, &[id]).await.map(drop)
    }
}
