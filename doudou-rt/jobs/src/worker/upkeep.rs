//! Maintenance for one kind of job: stores the jobs of cron ticks, admits the next jobs of keys,
//! and deletes expired rows.

use std::time::Instant;

use doudou_db::Result;

use super::Prepared;
use crate::store::AdmissionState;

/// The delay in milliseconds before work that met a locked row is tried again.
const RETRY: i64 = 200;

/// The progress of one kind's upkeep.
#[derive(Default)]
pub(crate) struct Upkeep {
    pub(crate) lines: AdmissionState,
    /// The next tick of the declared schedule, if it is known and exists.
    tick: Option<i64>,
    /// The earliest time of the next search for delayed jobs behind a flood.
    next_search: Option<Instant>,
}

impl Prepared {
    /// Does a batch of each due task. Returns the time at which more is due.
    pub(crate) async fn keep_up(&self, at: usize, upkeep: &mut Upkeep) -> Result<Option<i64>> {
        let kind = &self.kinds()[at];
        let store = self.own();
        let outlook = self.outlook(at).await?;
        let now = outlook.now;

        // Each result is `true` if its task has more to do. A failed task doesn't stop the others.
        let mut results = Vec::new();
        if let (Some(schedule), Some(ticks)) = (&kind.schedule, &self.ticks[at])
            && (outlook.has_other_rule || upkeep.tick.is_none_or(|tick| tick <= now))
        {
            match Box::pin(store.tick(&kind.name, schedule, ticks)).await {
                Ok(until) => upkeep.tick = ticks.after(until),
                Err(error) => results.push(Err(error)),
            }
        }
        if outlook.is_due(outlook.schedule) {
            results.push(Box::pin(store.tick_stored(&kind.name)).await);
        }
        if outlook.is_due(outlook.joining) {
            results.push(Box::pin(store.join_lines(&kind.name, &mut upkeep.next_search)).await);
        }
        if outlook.is_due(outlook.ended) {
            results.push(Box::pin(store.expire_ended(&kind.name)).await);
        }
        if outlook.has_lines || !upkeep.lines.is_empty() {
            results.push(
                Box::pin(store.admit(&kind.name, kind.per_key, &mut upkeep.lines, now)).await,
            );
        }

        let mut has_more = false;
        for result in results {
            has_more |= result?;
        }
        if has_more {
            return Ok(Some(now));
        }

        let admission = if upkeep.lines.is_empty() { None } else { Some(now) };
        let due_times = [upkeep.tick, outlook.upkeep(), admission].into_iter().flatten();
        // Work that is still due may have met a locked row, so it is tried again after a delay.
        Ok(due_times.map(|time| if time > now { time } else { now + RETRY }).min())
    }
}
