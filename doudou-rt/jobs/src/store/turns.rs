//! Enforces concurrency keys: jobs with the same key start in order, and only a limited number run
//! at once.
//!
//! The jobs of one kind and key form a queue, called a *line*. Each has a row, its *turn*, in
//! `doudou_turns`. Enqueueing a job only inserts rows, so callers never wait for each other.
//!
//! A worker *admits* the first jobs of a line: it gives each a *slot*, and makes it an ordinary job
//! that is due now, behind the due jobs of other keys. The slot's number is part of its row's
//! primary key, so the database itself enforces the limit.
//!
//! A line with waiting jobs always has a slot or a row that is marked as new. Workers look for new
//! rows, and for slots whose job has ended. So a line never gets stuck, even after a crash or if a
//! job is deleted by hand.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use doudou_db::{Bound, Error, Result};

use super::batch::{CHUNK, array, runs};
use super::format::{self, IN_LINE, READY};
use super::id::new_id;
use super::{Durability, JOBS, Store, TURNS, digest, may_be_one_row};
use crate::context::Context;

/// The `state` of a row whose job waits in its key's queue.
const WAITING: i64 = 0;
/// The `state` of a waiting row that no worker has seen yet. It tells workers to check that key's
/// queue.
const NEW: i64 = 1;
/// The `state` of a row whose job has been admitted, and holds one of its key's concurrency slots.
const SLOT: i64 = 2;

/// The `place` of every slot row. It sorts them before the waiting rows of the same key.
const FRONT: i64 = -1;

/// The batch size: the maximum number of keys' queues per transaction, and of cancelled jobs' rows
/// that it removes from one queue.
pub(super) const BATCH: usize = 1024;
/// The interval between two scans for slots whose job has ended, in milliseconds.
const SWEEP: i64 = 5000;

/// A row of `doudou_turns`: one job's entry in the queue of its concurrency key.
pub(super) struct Turn {
    id: String,
    kind: String,
    pub(super) line: String,
    pub(super) job: String,
    /// The `format` that the job gets when it is admitted, which encodes its priority.
    format: i64,
    state: i64,
}

impl Turn {
    pub(super) fn new(kind: &str, job: &str, context: &Context) -> Self {
        let line = digest(&[kind, context.key.as_deref().unwrap_or_default()]);
        Self { job: job.into(), format: format::of(context.priority), ..Self::reminder(kind, line) }
    }

    /// Creates a row without a job. Its only purpose is to make a worker check the key's queue
    /// `line`.
    pub(super) fn reminder(kind: &str, line: String) -> Self {
        Self { id: new_id(), kind: kind.into(), line, job: String::new(), format: 0, state: NEW }
    }
}

/// The first rows of one key's queue, slots first.
type Front = Vec<FrontRow>;

struct FrontRow {
    turn: Turn,
    /// Whether the row's job is still waiting or running. If not, the row can be deleted.
    is_alive: bool,
}

/// A worker's state for admitting jobs of one kind: which keys' queues (lines) it has to check
/// next.
#[derive(Default)]
pub(crate) struct AdmissionState {
    /// The keys' queues to check for jobs that can be admitted, by digest.
    pending: BTreeSet<String>,
    /// The digest of the queue after which the next scan for new rows starts, so that one key with
    /// very many new rows doesn't delay the others.
    after: String,
    swept_at: Option<i64>,
    /// The queues to retry in a transaction each, to find the one whose row made a batch fail.
    singles: Vec<String>,
    /// The queues with a row that can't be written. They are skipped until the next periodic scan
    /// of the slots.
    refused: HashSet<String>,
}

impl AdmissionState {
    /// Marks a key's queue for checking, because one of its jobs has ended and may have freed a
    /// slot.
    pub(crate) fn add(&mut self, kind: &str, key: &str) {
        self.pending.insert(digest(&[kind, key]));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.pending.is_empty() && self.singles.is_empty()
    }

    /// Takes the queues that the next transaction checks: one of `singles`, or else a batch of the
    /// pending queues and those of the `new` rows.
    fn take_batch(&mut self, new: &[(String, String)]) -> BTreeSet<String> {
        let mut batch = BTreeSet::new();
        if let Some(line) = self.singles.pop() {
            batch.insert(line);
            return batch;
        }
        batch.extend((0..BATCH).map_while(|_| self.pending.pop_first()));
        batch.extend(new.iter().map(|(line, _)| line.clone()));
        batch.retain(|line| !self.refused.contains(line));
        batch
    }

    /// Removes the plans that `can_apply` rejects, and marks their queues for another check.
    fn defer_unless(
        &mut self,
        plans: &mut BTreeMap<String, Plan>,
        can_apply: &dyn Fn(&Plan) -> bool,
    ) {
        let deferred = plans.extract_if(.., |_, plan| !can_apply(plan));
        self.pending.extend(deferred.map(|(line, _)| line));
    }
}

/// The planned changes to one key's queue: the rows to delete and the jobs to admit.
#[derive(Default)]
struct Plan {
    /// The rows to delete, each as its own id and its job's id.
    removed: Vec<(String, String)>,
    /// The slot rows to insert for the admitted jobs.
    admitted: Vec<Turn>,
    /// Whether slots are still free after all rows that were read, so that further rows of the
    /// queue must be read.
    is_cut: bool,
}

impl Plan {
    /// Plans which jobs to admit from the first rows of a queue, so that at most `limit` hold a
    /// slot. `window` is the number of rows that the query asked for.
    fn new(front: Front, window: usize, limit: usize) -> Self {
        let is_full = front.len() == window;
        let mut plan = Self::default();
        let mut slots = HashSet::new();
        let mut number = 0;
        for FrontRow { turn, is_alive } in front {
            if !is_alive {
                plan.removed.push((turn.id, turn.job));
            } else if turn.state == SLOT {
                slots.insert(turn.id);
            } else if slots.len() < limit {
                // Replace the waiting row by a slot with the lowest free number.
                while !slots.insert(format!("{}/{number}", turn.line)) {
                    number += 1;
                }
                plan.removed.push((turn.id.clone(), turn.job.clone()));
                plan.admitted.push(Turn {
                    id: format!("{}/{number}", turn.line),
                    state: SLOT,
                    ..turn
                });
            }
        }
        Self { is_cut: is_full && slots.len() < limit, ..plan }
    }
}

impl Store {
    /// Fails if the table `doudou_turns` is missing, so that no job with a concurrency key is
    /// stored that could never enter its queue.
    pub(super) async fn require_turns(&self) -> Result<()> {
        let sql = format!("SELECT 1 FROM {} WHERE 1 = 0", self.table(TURNS));
        self.db.query::<i64>(&sql, ()).await.map(drop)
    }

    /// Appends rows to their keys' queues. The first row for each queue is marked as new, so that a
    /// worker checks it.
    pub(super) async fn line_up(&self, mut turns: Vec<Turn>) -> Result<()> {
        let mut lines = HashSet::new();
        for turn in &mut turns {
            turn.state = if lines.insert(turn.line.clone()) { NEW } else { WAITING };
        }
        self.insert_turns(&turns, None).await
    }

    async fn insert_slots(&self, kind: &str, slots: &[Turn]) -> Result<()> {
        if !self.dialect.has_arrays || slots.is_empty() {
            return self.insert_turns(slots, Some(FRONT)).await;
        }
        let sql = format!(
            "INSERT INTO {} (kind, state, place, id, line, job, format) SELECT ?, {SLOT}, {FRONT}, * \
             FROM unnest(?::text[], ?::text[], ?::text[], ?::integer[])",
            self.table(TURNS)
        );
        let arguments = vec![
            kind.into(),
            array(slots.iter().map(|slot| &slot.id)),
            array(slots.iter().map(|slot| &slot.line)),
            array(slots.iter().map(|slot| &slot.job)),
            slots.iter().map(|slot| slot.format).collect::<Vec<_>>().into(),
        ];
        self.db.execute_then(&sql, arguments, self.announcement(kind, 0)).await.map(drop)
    }

    /// Inserts queue rows with the given `place` or, if that is `None`, at the ends of their
    /// queues.
    async fn insert_turns(&self, turns: &[Turn], place: Option<i64>) -> Result<()> {
        let table = self.table(TURNS);
        for turns in runs(turns, CHUNK) {
            let mut arguments: Vec<Bound> = Vec::new();
            let mut rows = Vec::new();
            for (at, Turn { id, kind, line, job, format, state }) in turns.iter().enumerate() {
                arguments.extend([id, kind, line, job].map(Into::into));
                arguments.extend([*format, *state].map(Into::into));
                let place = match place {
                    Some(place) => place.to_string(),
                    None if self.dialect.has_counter => "DEFAULT".to_owned(),
                    None => {
                        arguments.push(line.into());
                        format!(
                            "(SELECT coalesce(max(place), 0) + 1 + {at} FROM {table} WHERE line = ?)"
                        )
                    }
                };
                rows.push(format!("(?, ?, ?, ?, ?, ?, {place})"));
            }
            let sql = format!(
                "INSERT INTO {table} (id, kind, line, job, format, state, place) VALUES {}",
                rows.join(", ")
            );
            self.db.execute_then(&sql, arguments, self.announcement(&turns[0].kind, 0)).await?;
        }
        Ok(())
    }

    /// Returns a subquery that is 1 if the queue row with the alias `turn` is still in use, and
    /// otherwise `NULL`.
    ///
    /// A slot is in use while its job is running or will run, and any other row while its job waits
    /// to be admitted.
    fn is_alive(&self) -> String {
        format!(
            "(SELECT 1 FROM {} WHERE id = turn.job AND CASE WHEN turn.state = {SLOT} \
             THEN lease IS NOT NULL OR {} AND due_at IS NOT NULL ELSE format = {IN_LINE} END)",
            self.by_id(JOBS),
            format::is_ready()
        )
    }

    /// Reads the first `window` rows of each of the given keys' queues.
    async fn fronts(
        &self,
        kind: &str,
        lines: &[&str],
        window: usize,
    ) -> Result<BTreeMap<String, Front>> {
        type Row = (i64, String, String, String, i64, i64, Option<i64>);
        let query = |each: &str, line: &str| {
            format!(
                "SELECT place, id, turn.line, job, format, state, {} FROM {each} \
                 (SELECT * FROM {} WHERE line = {line} ORDER BY place LIMIT {window}) turn",
                self.is_alive(),
                self.by(TURNS, "line")
            )
        };
        let mut rows: Vec<Row> = Vec::new();
        if self.dialect.has_arrays && !lines.is_empty() {
            let each = "unnest(?::text[]) AS wanted (line), LATERAL";
            rows = self.db.query(&query(each, "wanted.line"), vec![array(lines)]).await?;
        } else {
            for lines in runs(lines, 16) {
                let sql = vec![query("", "?"); lines.len()].join(" UNION ALL ");
                let arguments: Vec<Bound> = lines.iter().map(|line| (*line).into()).collect();
                rows.extend(self.db.query::<Row>(&sql, arguments).await?);
            }
        }

        // Sort by the first column, `place`.
        rows.sort_unstable();
        let mut fronts = BTreeMap::<_, Front>::new();
        for (_, id, line, job, format, state, alive) in rows {
            let turn = Turn { id, kind: kind.into(), line: line.clone(), job, format, state };
            fronts.entry(line).or_default().push(FrontRow { turn, is_alive: alive.is_some() });
        }
        Ok(fronts)
    }

    /// Returns the queue digest and the id of a batch of rows that no worker has seen yet. Every
    /// `SWEEP` milliseconds, it also marks for checking the queues that have a slot whose job has
    /// ended.
    async fn find_lines(
        &self,
        kind: &str,
        lines: &mut AdmissionState,
        now: i64,
    ) -> Result<Vec<(String, String)>> {
        let turns = format!("{} turn{}", self.table(TURNS), self.hint(TURNS, Some("state")));
        if lines.swept_at.is_none_or(|time| (now - time).abs() >= SWEEP) {
            lines.swept_at = Some(now);
            lines.singles.extend(lines.refused.drain());
            let sql = format!(
                "SELECT line FROM {turns} WHERE state = {SLOT} AND kind = ? AND {} IS NULL",
                self.is_alive()
            );
            lines.pending.extend(self.db.query::<String>(&sql, (kind,)).await?);
        }

        let sql = format!(
            "SELECT line, id FROM {turns} WHERE state = {NEW} AND kind = ? AND line > ? \
             ORDER BY line LIMIT {BATCH}"
        );
        let new: Vec<(String, String)> = self.db.query(&sql, (kind, &lines.after)).await?;
        // Unless the batch is full, the next scan starts from the beginning.
        lines.after = new.get(BATCH - 1).map_or_default(|(line, _)| line.clone());
        Ok(new)
    }

    /// Makes waiting jobs with a concurrency key claimable, so that up to `limit` per key hold a
    /// slot.
    ///
    /// Returns whether an immediate further call may admit more. Queues with a locked row are left
    /// for a later call.
    pub(crate) async fn admit(
        &self,
        kind: &str,
        limit: usize,
        lines: &mut AdmissionState,
        now: i64,
    ) -> Result<bool> {
        // The transaction only borrows these two, because they are needed again if it fails.
        let mut chosen = BTreeSet::<String>::new();
        let borrowed = (&mut *lines, &mut chosen);
        let admit = self.transaction(|store| async move {
            let (lines, chosen) = borrowed;
            store.tune(Durability::Normal).await?;

            let has_skipped = !lines.after.is_empty();
            let mut new = store.find_lines(kind, lines, now).await?;
            *chosen = lines.take_batch(&new);
            new.retain(|(line, _)| chosen.contains(line));
            let mut has_more = has_skipped || !lines.after.is_empty() || !lines.is_empty();

            let chosen: Vec<&str> = chosen.iter().map(String::as_str).collect();
            // The window has room for a queue's slots, and for as many waiting rows.
            let window = 2 * limit;
            let mut plans = BTreeMap::new();
            for (line, front) in store.fronts(kind, &chosen, window).await? {
                let mut plan = Plan::new(front, window, limit);
                if plan.is_cut {
                    // Rows that are no longer in use have filled the window, so read past them.
                    let wide_window = window + BATCH;
                    let front = store.fronts(kind, &[&line], wide_window).await?.remove(&line);
                    plan = Plan::new(front.unwrap_or_default(), wide_window, limit);
                }
                plans.insert(line, plan);
            }
            store.apply(kind, &mut plans, &new, lines).await?;
            has_more |= plans.values().any(|plan| plan.is_cut);

            // Without progress, an immediate further call could spin on locked rows. But a scan
            // that skipped some queues and found nothing must be repeated from the beginning.
            let has_progressed = !plans.is_empty();
            let must_rescan = has_skipped && chosen.is_empty() && lines.refused.is_empty();
            Ok(has_more && (has_progressed || must_rescan))
        });

        match admit.await {
            // Another worker has taken the same slot first, so check these queues again later.
            Err(Error::Duplicate(_) | Error::Deadlock) => {
                lines.pending.extend(chosen);
                Ok(false)
            }
            Err(error) if may_be_one_row(&error) && !chosen.is_empty() => {
                if chosen.len() == 1 {
                    tracing::warn!(kind, "cannot start the next job of a key: {error}");
                    lines.refused.extend(chosen);
                } else {
                    lines.singles.extend(chosen);
                }
                Ok(true)
            }
            result => result,
        }
    }

    /// Applies each plan whose rows are unchanged and can be locked. The other plans are removed
    /// from `plans`, and their queues are checked again later.
    async fn apply(
        &self,
        kind: &str,
        plans: &mut BTreeMap<String, Plan>,
        new: &[(String, String)],
        lines: &mut AdmissionState,
    ) -> Result<()> {
        let mut ids: Vec<&str> =
            plans.values().flat_map(|plan| &plan.removed).map(|(id, _)| &**id).collect();
        ids.extend(new.iter().map(|(_, id)| &**id));
        let mut turns: BTreeMap<String, String> =
            self.lock_rows(TURNS, "id, job", &ids).await?.into_iter().collect();
        lines.defer_unless(plans, &|plan| {
            plan.removed.iter().all(|(id, job)| turns.get(id) == Some(job))
        });

        let ids: Vec<&str> =
            plans.values().flat_map(|plan| &plan.admitted).map(|turn| &*turn.job).collect();
        let jobs: HashSet<String> = self.lock_rows(JOBS, "id", &ids).await?.into_iter().collect();
        lines
            .defer_unless(plans, &|plan| plan.admitted.iter().all(|turn| jobs.contains(&turn.job)));

        let ids: Vec<&str> =
            plans.values().flat_map(|plan| &plan.removed).map(|(id, _)| &**id).collect();
        self.delete_rows(TURNS, &ids).await?;
        for id in ids {
            turns.remove(id);
        }

        // The remaining new rows of the checked queues no longer need to alert a worker.
        let is_seen =
            |(line, id): &&(String, String)| plans.contains_key(line) && turns.contains_key(id);
        let ids: Vec<&str> = new.iter().filter(is_seen).map(|(_, id)| &**id).collect();
        self.update_rows(TURNS, &format!("state = {WAITING}"), &[], &ids).await?;

        let mut slots = Vec::new();
        let mut reminders = Vec::new();
        for (line, plan) in plans {
            slots.append(&mut plan.admitted);
            if plan.is_cut {
                reminders.push(Turn::reminder(kind, line.clone()));
                lines.pending.insert(line.clone());
            }
        }
        for format in READY {
            let ids: Vec<&str> =
                slots.iter().filter(|turn| turn.format == format).map(|turn| &*turn.job).collect();
            let set = format!("format = {format}, due_at = {}", self.now());
            self.update_rows(JOBS, &set, &[], &ids).await?;
        }
        self.insert_slots(kind, &slots).await?;
        self.line_up(reminders).await
    }
}
