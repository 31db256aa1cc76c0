//! Moves delayed and retried jobs into the queues (lines) of their concurrency keys once they are
//! due.
//!
//! Jobs are moved in batches, in the order of their due times, and no index covers their keys. A
//! *hot key* (a flood) with many due jobs could thus fill every batch and delay the other keys. So
//! an occasional extra scan skips all jobs of the hot keys.

use std::collections::{BTreeMap, HashSet};
use std::time::{Duration, Instant};

use doudou_db::{Bound, Result};

use super::format::{IN_LINE, JOINING};
use super::turns::{BATCH, Turn};
use super::{Durability, JOBS, Store, Text, may_be_one_row};
use crate::context::{Context, ascii_json};

/// The number of jobs that one key must have in a full batch to count as a hot key.
const FLOOD: usize = BATCH / 16;
/// A scan skips hot keys, which have many due jobs, to reach the jobs of other keys. It stops once
/// it has skipped this many.
const MOST_FLOODS: usize = 32;
/// The pause before the next scan that skips hot keys, if the last one failed or timed out.
const SCAN_RETRY_DELAY: Duration = Duration::from_mins(5);

/// Returns the hot keys of a batch, which are those with at least `FLOOD` jobs in a full batch.
/// Each is returned as the JSON fragment that appears in the column `context`.
fn floods_in(jobs: &[(String, Context)]) -> Vec<String> {
    if jobs.len() != BATCH {
        return Vec::new();
    }
    let mut counts = BTreeMap::<_, usize>::new();
    for (_, context) in jobs {
        *counts.entry(&context.key).or_default() += 1;
    }
    counts.retain(|_, count| *count >= FLOOD);
    counts.keys().map(|key| format!("\"key\":{}", ascii_json(key))).collect()
}

impl Store {
    /// Moves a batch of due jobs into the queues of their concurrency keys, and returns whether any
    /// were moved. From `next_search` on, it also scans for jobs that wait behind hot keys.
    pub(crate) async fn join_lines(
        &self,
        kind: &str,
        next_search: &mut Option<Instant>,
    ) -> Result<bool> {
        let Some(mut new_floods) = self.join_first(kind, &[]).await? else { return Ok(false) };
        let start = Instant::now();
        if next_search.is_none_or(|time| time <= start) {
            *next_search = Some(start + SCAN_RETRY_DELAY);
            let mut floods = Vec::new();
            while !new_floods.is_empty() && floods.len() < MOST_FLOODS {
                floods.append(&mut new_floods);
                new_floods = self.join_first(kind, &floods).await?.unwrap_or_default();
            }
            // Pause for twice as long as this scan took, so that such scans use at most a third of
            // the time.
            *next_search = Some(start + 3 * start.elapsed());
        }
        Ok(true)
    }

    /// Moves one batch of due jobs into their keys' queues, skipping the hot keys `floods`. Returns
    /// the hot keys found in that batch, or `None` if no job was moved.
    async fn join_first(&self, kind: &str, floods: &[String]) -> Result<Option<Vec<String>>> {
        // Test for the key's text with `replace`, which, unlike `LIKE`, matches exactly on every
        // database.
        let others = &" AND replace(context, ?, '') = context".repeat(floods.len());
        // The keys of which no job could be moved. Their later jobs must not overtake.
        let mut blocked = HashSet::new();
        // The `due_at` and the id of the last job that was read.
        let mut after = (-1, String::new());
        loop {
            let (due, id) = &after;
            let read = |store: Self| async move {
                store.tune(Durability::MayBeLost).await?;
                let sql = format!(
                    "SELECT due_at, id, context FROM {} AND due_at >= ? AND (due_at > ? OR id > ?)\
                     {others} ORDER BY due_at, id LIMIT {BATCH}",
                    store.due_rows(JOINING)
                );
                let mut arguments: Vec<Bound> =
                    vec![kind.into(), (*due).into(), (*due).into(), id.into()];
                arguments.extend(floods.iter().map(Bound::from));
                store.db.query::<(i64, String, Text)>(&sql, arguments).await
            };
            let rows = self.transaction(read).await?;
            let Some((due, id, _)) = rows.last() else { return Ok(None) };
            after = (*due, id.clone());

            let mut jobs: Vec<_> =
                rows.into_iter().map(|(_, id, text)| (id, Context::read(&text.0))).collect();
            jobs.retain(|(_, context)| !blocked.contains(&context.key));
            let mut has_joined = false;
            match self.join(kind, &jobs).await {
                Err(error) if may_be_one_row(&error) => {
                    tracing::warn!(kind, "cannot add a job to the queue of its key: {error}");
                    // Move each key's jobs separately, so that a bad row blocks only its own key.
                    jobs.sort_by(|(_, one), (_, other)| one.key.cmp(&other.key));
                    for line in jobs
                        .chunk_by(|(_, one), (_, other)| one.key == other.key)
                        .collect::<Vec<_>>()
                    {
                        has_joined |= self.join(kind, line).await.unwrap_or(false);
                    }
                }
                result => has_joined = result?,
            }
            if has_joined {
                return Ok(Some(floods_in(&jobs)));
            }
            blocked.extend(jobs.into_iter().map(|(_, context)| context.key));
        }
    }

    /// Moves `jobs` into their keys' queues in one transaction. Returns whether any was moved.
    async fn join(&self, kind: &str, jobs: &[(String, Context)]) -> Result<bool> {
        self.repeated(|store| async move {
            store.tune(Durability::Normal).await?;
            let ids: Vec<&str> = jobs.iter().map(|(id, _)| &**id).collect();
            let columns = "id, CASE WHEN due_at IS NULL THEN 0 ELSE format END";
            let locked: HashSet<(String, i64)> =
                store.lock_rows(JOBS, columns, &ids).await?.into_iter().collect();

            let mut blocked = HashSet::new();
            let mut turns = Vec::new();
            for (id, context) in jobs {
                let turn = Turn::new(kind, id, context);
                // If another worker has locked or changed a job, skip the later jobs of the same
                // key too, so that they don't enter the key's queue ahead of it.
                if !locked.contains(&(id.clone(), JOINING)) {
                    blocked.insert(turn.line);
                } else if !blocked.contains(&turn.line) {
                    turns.push(turn);
                }
            }

            let ids: Vec<&str> = turns.iter().map(|turn| &*turn.job).collect();
            let joined = store.update_rows(JOBS, &format!("format = {IN_LINE}"), &[], &ids).await?;
            store.line_up(turns).await?;
            Ok(joined > 0)
        })
        .await
    }
}
