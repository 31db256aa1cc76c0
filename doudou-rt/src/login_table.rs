//! The table `doudou_logins`. It holds digests of tokens, never tokens.
//!
//! Rows are written by their ids, and one at a time except by quotas, so that no two statements
//! can deadlock. Times are milliseconds since 1970 on the database's clock.
#![cfg_attr(not(feature = "logins"), allow(dead_code, reason = "quotas use only a part"))]

use std::collections::HashMap;
use std::time::Duration;

use doudou_jobs::Store;
use sha2::{Digest, Sha256};

use crate::db::{self, Db};

const TABLE: &str = "doudou_logins";
const COLUMNS: &str = "(id, kind, holder, parent, account, detail, created_at, expires_at)";

/// The longest lifetime, about 1,000 years. Adding it to a time can't overflow.
pub(crate) const FOREVER: i64 = 32_000_000_000_000;

pub(crate) fn millis(time: Duration) -> i64 {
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
#[cfg(feature = "logins")]
pub(crate) fn new_secret() -> crate::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| error.to_string())?;
    Ok(hex(&bytes))
}

/// Returns the SHA-256 digest of a list of texts. Databases hold it, so it must never change.
pub(crate) fn digest(parts: &[&str]) -> String {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hex(&hasher.finalize())
}

/// Repeats the last item until the length is a power of two, so that few statements are prepared.
fn padded<T: Clone>(mut items: Vec<T>) -> Vec<T> {
    if let Some(last) = items.last().cloned() {
        items.resize(items.len().next_power_of_two(), last);
    }
    items
}

/// The id of a row, the milliseconds to add to its lifetime, and the longest lifetime before that.
pub(crate) type Extension<'a> = (&'a str, i64, Duration);

/// A row to insert.
#[derive(Default)]
pub(crate) struct New<'a> {
    pub(crate) id: &'a str,
    pub(crate) kind: &'a str,
    /// The digest by which the rows of an account are found.
    pub(crate) holder: &'a str,
    /// The id of a row without which this one is invalid.
    pub(crate) parent: &'a str,
    /// The key of the account, as JSON.
    pub(crate) account: &'a str,
    pub(crate) detail: &'a str,
    pub(crate) lifetime: Duration,
}

/// A row that has not expired.
pub(crate) struct Row {
    pub(crate) id: String,
    pub(crate) parent: String,
    pub(crate) account: String,
    pub(crate) detail: String,
    pub(crate) age: Duration,
    pub(crate) remaining: Duration,
}

/// The fields of a [`Row`] in order, as [`Table::select_sql`] selects them.
type Selected = (String, String, String, String, i64, i64);

impl Row {
    fn new((id, parent, account, detail, age, remaining): Selected) -> Self {
        Self { id, parent, account, detail, age: duration(age), remaining: duration(remaining) }
    }
}

#[derive(Clone)]
pub(crate) struct Table(pub(crate) Db);

impl Table {
    /// Returns SQL for the name of the table and for the current time.
    fn sql(&self) -> (String, String) {
        let store = Store::of(&self.0);
        (store.table(TABLE), store.now())
    }

    /// Inserts a row. Also deletes expired rows in the background, at most once a minute.
    pub(crate) async fn insert(&self, new: New<'_>) -> db::Result<()> {
        let (table, now) = self.sql();
        let sql =
            format!("INSERT INTO {table} {COLUMNS} VALUES (?, ?, ?, ?, ?, ?, {now}, {now} + ?)");
        let New { id, kind, holder, parent, account, detail, lifetime } = new;
        self.0
            .internal()
            .execute(&sql, (id, kind, holder, parent, account, detail, millis(lifetime)))
            .await?;
        Store::of(&self.0).expire(TABLE);
        Ok(())
    }

    pub(crate) async fn find(&self, id: &str) -> db::Result<Option<Row>> {
        Ok(self.0.query_by_id(&self.select_sql("own.id = ?"), id).await?.map(Row::new))
    }

    pub(crate) async fn find_all(&self, ids: &[&str]) -> db::Result<Vec<Row>> {
        self.select(&format!("own.id IN ({})", vec!["?"; ids.len()].join(", ")), ids).await
    }

    pub(crate) async fn list(&self, holder: &str, kind: &str) -> db::Result<Vec<Row>> {
        self.select("own.holder = ? AND own.kind = ?", &[holder, kind]).await
    }

    /// Returns the holder, the account and the detail of each valid row of this kind.
    pub(crate) async fn all(&self, kind: &str) -> db::Result<Vec<(String, String, String)>> {
        let (table, now) = self.sql();
        let sql = format!(
            "SELECT holder, account, detail FROM {table} WHERE kind = ? AND expires_at > {now}"
        );
        self.0.internal().query(&sql, (kind,)).await
    }

    async fn select(&self, condition: &str, values: &[&str]) -> db::Result<Vec<Row>> {
        let values: Vec<db::Bound> = values.iter().copied().map(Into::into).collect();
        let rows = self.0.internal().query(&self.select_sql(condition), values).await?;
        Ok(rows.into_iter().map(Row::new).collect())
    }

    /// Returns the query for the valid rows that meet a condition.
    fn select_sql(&self, condition: &str) -> String {
        let (table, now) = self.sql();
        format!(
            "SELECT own.id, own.parent, own.account, own.detail, {now} - own.created_at, \
             own.expires_at - {now} FROM {table} own LEFT JOIN {table} up ON up.id = own.parent \
             WHERE {condition} AND own.expires_at > {now} AND (own.parent = '' OR up.id IS NOT NULL)"
        )
    }

    /// Replaces the detail and the lifetime of a row, if its detail is `old`.
    pub(crate) async fn swap(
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

    /// Replaces the detail of a row, if it is `old`.
    pub(crate) async fn rewrite(&self, id: &str, old: &str, new: &str) -> db::Result<()> {
        let sql = format!("UPDATE {} SET detail = ? WHERE id = ? AND detail = ?", self.sql().0);
        self.0.internal().execute(&sql, (new, id, old)).await.map(drop)
    }

    /// Returns the remaining lifetimes of the existing rows. That of an expired one is zero.
    pub(crate) async fn remaining(
        &self,
        ids: impl Iterator<Item = &str>,
    ) -> db::Result<HashMap<String, Duration>> {
        let (table, now) = self.sql();
        let ids = padded(ids.map(db::Bound::from).collect::<Vec<_>>());
        let marks = vec!["?"; ids.len()].join(", ");
        let sql = format!("SELECT id, expires_at - {now} FROM {table} WHERE id IN ({marks})");
        let rows = self.0.internal().query::<(String, i64)>(&sql, ids).await?;
        Ok(rows.into_iter().map(|(id, left)| (id, duration(left))).collect())
    }

    /// Inserts rows that have only a lifetime, all or none.
    pub(crate) async fn insert_all(&self, kind: &str, rows: &[Extension<'_>]) -> db::Result<()> {
        let (table, now) = self.sql();
        let row = format!("(?, '{kind}', '', '', '', '', {now}, {now} + ?)");
        let sql =
            format!("INSERT INTO {table} {COLUMNS} VALUES {}", vec![row; rows.len()].join(", "));
        let values = rows.iter().flat_map(|&(id, time, _)| [db::Bound::from(id), time.into()]);
        self.0.internal().execute(&sql, values.collect::<Vec<_>>()).await?;
        Store::of(&self.0).expire(TABLE);
        Ok(())
    }

    /// Extends all rows, or none if one is missing or has too long a lifetime.
    pub(crate) async fn extend_all_if(&self, rows: &[Extension<'_>]) -> db::Result<bool> {
        let store = Store::of(&self.0);
        let all = padded(rows.to_vec());
        // The product makes PostgreSQL take the argument for a number of 64 bits.
        let by_id = format!("CASE id{} END", " WHEN ? THEN 0 * expires_at + ?".repeat(all.len()));
        let sql = format!(
            "UPDATE {} SET expires_at = {} + {by_id} WHERE id IN ({}) AND expires_at - {} <= {by_id}",
            store.by_id(TABLE),
            store.not_before_now("expires_at"),
            vec!["?"; all.len()].join(", "),
            store.now(),
        );
        let times = all.iter().flat_map(|&(id, time, _)| [db::Bound::from(id), time.into()]);
        let limits = all.iter().flat_map(|&(id, _, most)| [id.into(), millis(most).into()]);
        let values: Vec<_> =
            times.chain(all.iter().map(|row| row.0.into())).chain(limits).collect();
        // The error `None` rolls back an update that has missed a row.
        let update = async move |db: Db| match db.execute(&sql, values).await? {
            count if count == rows.len() as u64 => Ok(()),
            _ => Err(None::<db::Error>),
        };
        let db = self.0.internal();
        let result = if rows.len() == 1 { update(db).await } else { db.transaction(update).await };
        result.map_or_else(|error| error.map_or(Ok(false), Err), |()| Ok(true))
    }

    /// Adds to the remaining lifetime of a row, if that is at most `most`.
    pub(crate) async fn extend_if(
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
    pub(crate) async fn extend(&self, id: &str, kind: &str, time: Duration) -> db::Result<()> {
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
    pub(crate) async fn delete(&self, id: &str) -> db::Result<bool> {
        let (table, _) = self.sql();
        Ok(self.0.internal().execute(&format!("DELETE FROM {table} WHERE id = ?"), (id,)).await?
            > 0)
    }
}
