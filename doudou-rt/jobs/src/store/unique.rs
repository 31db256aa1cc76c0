//! Enforces the unique keys of jobs on InnoDB without blocking jobs that have other keys.
//!
//! If a key exists, or did until recently, InnoDB locks the index gaps on both sides of it. No
//! other job can be inserted into those gaps until the commit, and two transactions that hold the
//! same gap deadlock.
//!
//! So a transaction first locks a row of `doudou_keys` that represents the key. It then inserts and
//! deletes a dummy row, a *fence*, on each side of the key. The fences' index entries remain until
//! the transaction ends, and confine the gap locks to the space between them.

use doudou_db::{Error, Result};

use super::format::ENDED;
use super::id::new_id;
use super::insert::COLUMNS;
use super::{JOBS, KEYS, LONGEST_NAME, Store, Text, digest};
use crate::context::Context;

/// The minimum time for which a unique key's lock row in `doudou_keys` is kept after its last use:
/// one day, in milliseconds.
const KEPT: i64 = 86_400_000;

impl Store {
    /// Returns the payload of the job of this kind that holds the unique key `key`.
    pub(crate) async fn payload_with(&self, kind: &str, key: &str) -> Result<Option<String>> {
        let sql = format!("SELECT payload FROM {} WHERE unique_key = ? AND kind = ?", self.jobs());
        let rows = self.db.query::<Text>(&sql, (key, kind)).await;
        Ok(rows.map_err(|error| super::insert::explained(kind, error))?.pop().map(|text| text.0))
    }

    /// Returns the payload of the row whose unique `column` equals `value`. Returns `None` if there
    /// is none, or if it was stored for all tenants.
    pub(crate) async fn unowned_payload(
        &self,
        kind: &str,
        column: &str,
        value: &str,
    ) -> Result<Option<String>> {
        let sql =
            format!("SELECT payload, context FROM {} WHERE {column} = ? AND kind = ?", self.jobs());
        let row: Option<(Text, Text)> = self.db.query(&sql, (value, kind)).await?.pop();
        let Some((Text(payload), Text(context))) = row else { return Ok(None) };
        if Context::read(&context).is_shared {
            return Ok(None);
        }
        Ok(Some(payload))
    }

    /// Takes the locks for inserting a job with a unique key, on databases with gap locks. Returns
    /// `false` if another job is known to hold the key.
    pub(super) async fn reserve(&self, kind: &str, unique: Option<&str>) -> Result<bool> {
        let (Some(share), Some(key)) = (self.dialect.gap_lock, unique) else { return Ok(true) };
        // If a job seems to hold the key, confirm that with a shared lock on its row. Concurrent
        // duplicates don't block each other, and a locking read can't be misled by an old snapshot.
        let holders = self.holders(kind, key).await?;
        let sql = format!(
            "SELECT 1 FROM {} WHERE id IN (IDS) AND unique_key IS NOT NULL{share}",
            self.by_id(JOBS)
        );
        if !self.query_on::<i64>(&sql, &holders).await?.is_empty() {
            return Ok(false);
        }

        self.fence(kind, key).await?;

        // Check for a duplicate with a locking read. Leaving that to `INSERT IGNORE` would lock a
        // gap of the primary key if the insert is ignored.
        let jobs = self.by(JOBS, "key");
        let sql = format!("SELECT 1 FROM {jobs} WHERE unique_key = ? AND kind = ?{share}");
        Ok(self.db.query::<i64>(&sql, (key, kind)).await?.is_empty())
    }

    /// Locks the job that holds a unique key, and frees the key if that job is running. Returns
    /// `false` if it is waiting. Workers then skip it until this transaction ends.
    pub(super) async fn take_from_running(&self, kind: &str, key: &str) -> Result<bool> {
        let lock = self.dialect.for_update;
        if self.dialect.gap_lock.is_some() {
            self.fence(kind, key).await?;
            // Lock the row before its index entry, as the completion of the job does.
            let sql = format!("SELECT attempts FROM {} WHERE id IN (IDS){lock}", self.by_id(JOBS));
            let holders = self.holders(kind, key).await?;
            self.query_on::<i64>(&sql, &holders).await?;
        }
        let jobs = self.by(JOBS, "key");
        let sql = format!("SELECT id, lease FROM {jobs} WHERE unique_key = ? AND kind = ?{lock}");
        let holder: Option<(String, Option<i64>)> = self.db.query(&sql, (key, kind)).await?.pop();
        let Some((id, lease)) = holder else { return Ok(true) };
        if lease.is_some() {
            self.update_rows(JOBS, "unique_key = NULL", &[], &[id]).await?;
        }
        Ok(lease.is_some())
    }

    /// Returns the ids of the jobs that hold a unique key in this transaction's snapshot.
    async fn holders(&self, kind: &str, key: &str) -> Result<Vec<String>> {
        let sql = format!("SELECT id FROM {} WHERE unique_key = ? AND kind = ?", self.jobs());
        self.db.query(&sql, (key, kind)).await
    }

    /// Locks a unique key's row in `doudou_keys`, and puts a fence on each side of the key.
    async fn fence(&self, kind: &str, key: &str) -> Result<()> {
        // Round the expiry to whole days, so that the upsert changes the row at most once a day.
        let expiry = format!("({} DIV {KEPT} + 2) * {KEPT}", self.now());
        let sql = format!(
            "INSERT INTO {} (id, fingerprint, answer, expires_at) VALUES (?, '', '', {expiry}) \
             {} expires_at = {expiry}",
            self.table(KEYS),
            self.dialect.or_update
        );
        self.db.execute(&sql, (digest(&[kind, key]),)).await?;
        self.expire(KEYS);

        // The collation pads strings with spaces when comparing. A name that continues with `\u{1}`
        // therefore sorts just before the kind's name, and one with `!` just after it.
        // Each name needs room for that character and for 16 hex digits.
        let start: String = kind.chars().take(LONGEST_NAME - 17).collect();
        let names =
            ['\u{1}', '!'].map(|side| format!("{start}{side}{:x}", doudou_context::random()));
        let ids = [new_id(), new_id()];
        let fence = format!("(?, ?, {ENDED}, '', '', ?, 0, 0, 0)");
        let sql = format!("INSERT INTO {} {COLUMNS} VALUES {fence}, {fence}", self.jobs());
        self.db.execute(&sql, (&ids[0], &names[0], key, &ids[1], &names[1], key)).await?;
        // Delete the two dummy rows separately, because one statement for both would lock a gap of
        // the primary key.
        for id in &ids {
            self.delete_rows(JOBS, &[id]).await?;
        }
        Ok(())
    }

    /// Gives each failed job among `ids` its unique key back, unless another job now holds that
    /// key.
    pub(super) async fn restore_unique_keys(&self, ids: &[String]) -> Result<()> {
        let sql = format!(
            "SELECT id, kind, context, due_at FROM {} WHERE id IN (IDS){}",
            self.by_id(JOBS),
            self.dialect.for_update
        );
        let rows: Vec<(String, Text, Text, Option<i64>)> = self.query_on(&sql, ids).await?;
        let mut failed = Vec::new();
        for (id, Text(kind), Text(context), due_at) in rows {
            let has_failed = due_at.is_none();
            if has_failed && let Some(key) = Context::read(&context).unique {
                failed.push((key, kind, id));
            }
        }

        // Lock the unique keys in the same order as inserts do, to avoid deadlocks.
        failed.sort_unstable();
        for (key, kind, id) in failed {
            if self.reserve(&kind, Some(&key)).await? {
                match self.update_rows(JOBS, "unique_key = ?", &[key.into()], &[id]).await {
                    Ok(_) | Err(Error::Duplicate(_)) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Returns those of the locked jobs `ids` whose unique keys can't be released without waiting.
    /// An open transaction that skipped a duplicate of such a job still holds a lock on its key.
    pub(super) async fn pinned(&self, mut ids: Vec<String>) -> Result<Vec<String>> {
        if self.dialect.gap_lock.is_none() {
            return Ok(Vec::new());
        }
        // Try to lock each job's entry in the index of unique keys, which `b` is read through.
        let sql = format!(
            "SELECT b.id FROM {0} a{1} STRAIGHT_JOIN {0} b{2} \
             ON b.unique_key = a.unique_key AND b.kind = a.kind WHERE a.id IN (IDS){3}",
            self.jobs(),
            self.hint(JOBS, None),
            self.hint(JOBS, Some("key")),
            self.dialect.skip_locked
        );
        let mut free: Vec<String> = self.query_on(&sql, &ids).await?;
        free.sort_unstable();
        ids.retain(|id| free.binary_search(id).is_err());
        Ok(ids)
    }
}
