//! The table `doudou_logins`. It holds digests of tokens, never tokens.
//!
//! Rows are written one at a time and by their ids, so that no two statements can deadlock. Times
//! are milliseconds since 1970 on the database's clock.

use std::time::Duration;

use doudou_jobs::Store;
use sha2::{Digest, Sha256};

use crate::Result;
use crate::db::{self, Db};

const TABLE: &str = "doudou_logins";

/// The longest lifetime, about 1,000 years. Adding it to a time can't overflow.
const FOREVER: i64 = 32_000_000_000_000;

pub(super) fn millis(time: Duration) -> i64 {
    time.as_millis().try_into().unwrap_or(FOREVER).min(FOREVER)
}

fn duration(millis: i64) -> Duration {
    Duration::from_millis(millis.try_into().unwrap_or(0))
}

fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

/// Returns 256 bits from the system's random source.
pub(super) fn new_secret() -> Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| error.to_string())?;
    Ok(hex(&bytes))
}

/// Returns the SHA-256 digest of a list of texts. Databases hold it, so it must never change.
pub(super) fn digest(parts: &[&str]) -> String {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hex(&hasher.finalize())
}

/// A row to insert.
#[derive(Default)]
pub(super) struct New<'a> {
    pub(super) id: &'a str,
    pub(super) kind: &'a str,
    /// The digest by which the rows of an account are found.
    pub(super) holder: &'a str,
    /// The id of a row without which this one is invalid.
    pub(super) parent: &'a str,
    /// The key of the account, as JSON.
    pub(super) account: &'a str,
    pub(super) detail: &'a str,
    pub(super) lifetime: Duration,
}

/// A row that has not expired.
pub(super) struct Row {
    pub(super) id: String,
    pub(super) parent: String,
    pub(super) account: String,
    pub(super) detail: String,
    pub(super) age: Duration,
    pub(super) remaining: Duration,
}

#[derive(Clone)]
pub(super) struct Table(pub(super) Db);

impl Table {
    /// Returns SQL for the name of the table and for the current time.
    fn sql(&self) -> (String, String) {
        let store = Store::of(&self.0);
        (store.table(TABLE), store.now())
    }

    /// Inserts a row. Also deletes expired rows in the background, at most once a minute.
    pub(super) async fn insert(&self, new: New<'_>) -> db::Result<()> {
        let (table, now) = self.sql();
        let sql = format!(
            "INSERT INTO {table} (id, kind, holder, parent, account, detail, created_at, \
             expires_at) VALUES (?, ?, ?, ?, ?, ?, {now}, {now} + ?)"
        );
        let New { id, kind, holder, parent, account, detail, lifetime } = new;
        self.0
            .internal()
            .execute(&sql, (id, kind, holder, parent, account, detail, millis(lifetime)))
            .await?;
        Store::of(&self.0).expire(TABLE);
        Ok(())
    }

    pub(super) async fn find(&self, id: &str) -> db::Result<Option<Row>> {
        Ok(self.find_all(&[id]).await?.pop())
    }

    pub(super) async fn find_all(&self, ids: &[&str]) -> db::Result<Vec<Row>> {
        self.select(&format!("own.id IN ({})", vec!["?"; ids.len()].join(", ")), ids).await
    }

    pub(super) async fn list(&self, holder: &str, kind: &str) -> db::Result<Vec<Row>> {
        self.select("own.holder = ? AND own.kind = ?", &[holder, kind]).await
    }

    async fn select(&self, condition: &str, values: &[&str]) -> db::Result<Vec<Row>> {
        let (table, now) = self.sql();
        let sql = format!(
            "SELECT own.id, own.parent, own.account, own.detail, {now} - own.created_at, \
             own.expires_at - {now} FROM {table} own LEFT JOIN {table} up ON up.id = own.parent \
             WHERE {condition} AND own.expires_at > {now} AND (own.parent = '' OR up.id IS NOT NULL)"
        );
        let values: Vec<db::Bound> = values.iter().copied().map(Into::into).collect();
        let row = |(id, parent, account, detail, age, remaining)| Row {
            id,
            parent,
            account,
            detail,
            age: duration(age),
            remaining: duration(remaining),
        };
        Ok(self.0.internal().query(&sql, values).await?.into_iter().map(row).collect())
    }

    /// Replaces the detail and the lifetime of a row, if its detail is `old`.
    pub(super) async fn swap(
        &self,
        id: &str,
        old: &str,
        new: &str,
        lifetime: Duration,
    ) -> db::Result<bool> {
        let (table, now) = self.sql();
        let sql = format!(
            "UPDATE {table} SET detail = ?, expires_at = {now} + ? WHERE id = ? AND detail = ?"
        );
        Ok(self.0.internal().execute(&sql, (new, millis(lifetime), id, old)).await? > 0)
    }

    /// Returns the remaining lifetime of a row, which is zero after its expiry.
    pub(super) async fn remaining(&self, id: &str) -> db::Result<Option<Duration>> {
        let (table, now) = self.sql();
        let sql = format!("SELECT expires_at - {now} FROM {table} WHERE id = ?");
        Ok(self.0.internal().query(&sql, (id,)).await?.pop().map(duration))
    }

    /// Adds to the remaining lifetime of a row, if that is at most `most`.
    pub(super) async fn extend_if(
        &self,
        id: &str,
        time: Duration,
        most: Duration,
    ) -> db::Result<bool> {
        let (table, now) = self.sql();
        let start = Store::of(&self.0).not_before_now("expires_at");
        let sql = format!(
            "UPDATE {table} SET expires_at = {start} + ? WHERE id = ? AND expires_at - {now} <= ?"
        );
        Ok(self.0.internal().execute(&sql, (millis(time), id, millis(most))).await? > 0)
    }

    /// Adds to the remaining lifetime of a row, and creates a missing one.
    pub(super) async fn extend(&self, id: &str, kind: &str, time: Duration) -> db::Result<()> {
        while !self.extend_if(id, time, Duration::MAX).await? {
            match self.insert(New { id, kind, lifetime: time, ..New::default() }).await {
                // Another request is inserting the same row.
                Err(db::Error::Duplicate(_) | db::Error::Deadlock) => {}
                result => return result,
            }
        }
        Ok(())
    }

    /// Returns whether this call has deleted the row.
    pub(super) async fn delete(&self, id: &str) -> db::Result<bool> {
        let (table, _) = self.sql();
        Ok(self.0.internal().execute(&format!("DELETE FROM {table} WHERE id = ?"), (id,)).await?
            > 0)
    }
}
