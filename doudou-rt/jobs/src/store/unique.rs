//! Keeps the locks of a unique key away from other keys.
//!
//! InnoDB locks the gaps on both sides of a key that is taken, or was until recently. Other jobs
//! can't be inserted there until the commit, and two holders of a gap deadlock. So a transaction
//! first locks a row of `doudou_keys` that stands for the key. It then inserts and deletes a fence on
//! each side of the key. Their index entries stay until it ends, and bound the gaps.

use doudou_db::{Error, Result};

use super::format::ENDED;
use super::insert::{COLUMNS, new_id};
use super::{JOBS, KEYS, LONGEST_NAME, Store, Text, digest};
use crate::context::Context;

/// The least time for which the row of an unused key stays: a day.
const KEPT: i64 = 86_400_000;

impl Store {
    /// Returns the payload of the job that has a unique key.
    pub(crate) async fn payload_with(&self, kind: &str, key: &str) -> Result<Option<String>> {
        let sql = format!("SELECT payload FROM {} WHERE unique_key = ? AND kind = ?", self.jobs());
        let rows = self.db.query::<Text>(&sql, (key, kind)).await;
        Ok(rows.map_err(|error| super::insert::explained(kind, error))?.pop().map(|text| text.0))
    }

    /// Returns the payload of the row with a value in a unique column, unless it is meant for all tenants.
    pub(crate) async fn unowned_payload(
        &self,
        kind: &str,
        column: &str,
        value: &str,
    ) -> Result<Option<String>> {
        let sql =
            format!("SELECT payload, context FROM {} WHERE {column} = ? AND kind = ?", self.jobs());
        let row: Option<(Text, Text)> = self.db.query(&sql, (value, kind)).await?.pop();
        Ok(row
            .filter(|(_, context)| !Context::read(&context.0).is_shared)
            .map(|(payload, _)| payload.0))
    }

    /// Prepares the insert of a job with a unique key. Returns `false` if that is known to be taken.
    pub(super) async fn reserve(&self, kind: &str, unique: Option<&str>) -> Result<bool> {
        let (Some(share), Some(key)) = (self.dialect.gap_lock, unique) else { return Ok(true) };
        // Duplicates share a lock on the job, which also shows that the snapshot isn't stale.
        let sql = format!("SELECT id FROM {} WHERE unique_key = ? AND kind = ?", self.jobs());
        let seen: Vec<String> = self.db.query(&sql, (key, kind)).await?;
        let sql = format!(
            "SELECT 1 FROM {} WHERE id IN (IDS) AND unique_key IS NOT NULL{share}",
            self.by_id(JOBS)
        );
        if !self.query_on::<i64>(&sql, &seen).await?.is_empty() {
            return Ok(false);
        }

        // The row changes only once a day.
        let expiry = format!("({} DIV {KEPT} + 2) * {KEPT}", self.now());
        let sql = format!(
            "INSERT INTO {} (id, fingerprint, answer, expires_at) VALUES (?, '', '', {expiry}) \
             {} expires_at = {expiry}",
            self.table(KEYS),
            self.dialect.or_update
        );
        self.db.execute(&sql, (digest(&[kind, key]),)).await?;
        self.expire(KEYS);

        // The collation pads with spaces, so these names sort just before and after the kind.
        let start: String = kind.chars().take(LONGEST_NAME - 17).collect();
        let names =
            ['\u{1}', '!'].map(|side| format!("{start}{side}{:x}", doudou_context::random()));
        let ids = [new_id(), new_id()];
        let fence = format!("(?, ?, {ENDED}, '', '', ?, 0, 0, 0)");
        let sql = format!("INSERT INTO {} {COLUMNS} VALUES {fence}, {fence}", self.jobs());
        self.db.execute(&sql, (&ids[0], &names[0], key, &ids[1], &names[1], key)).await?;
        // One statement for both would lock a gap of the primary key.
        for id in &ids {
            self.delete_rows(JOBS, &[id]).await?;
        }

        // An ignored insert would also lock a gap of the primary key.
        let jobs = self.by(JOBS, "key");
        let sql = format!("SELECT 1 FROM {jobs} WHERE unique_key = ? AND kind = ?{share}");
        Ok(self.db.query::<i64>(&sql, (key, kind)).await?.is_empty())
    }

    /// Gives the failed ones of some jobs their unique keys back, unless other jobs have those now.
    pub(super) async fn restore_unique_keys(&self, ids: &[String]) -> Result<()> {
        let sql = format!(
            "SELECT id, kind, context, due_at FROM {} WHERE id IN (IDS){}",
            self.by_id(JOBS),
            self.dialect.for_update
        );
        let rows: Vec<(String, Text, Text, Option<i64>)> = self.query_on(&sql, ids).await?;
        let mut failed = Vec::from_iter(rows.into_iter().filter_map(|(id, kind, context, due)| {
            Some((Context::read(&context.0).unique.filter(|_| due.is_none())?, kind.0, id))
        }));
        // Inserts take their keys in the same order.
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

    /// Returns those of some locked jobs whose unique keys can't be freed now, because an open
    /// transaction has dropped a duplicate.
    pub(super) async fn pinned(&self, mut ids: Vec<String>) -> Result<Vec<String>> {
        if self.dialect.gap_lock.is_none() {
            return Ok(Vec::new());
        }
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
