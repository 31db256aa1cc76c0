//! The table `doudou_logins`. It holds digests of tokens, never tokens.
//!
//! Rows are written by their ids, and one at a time except by quotas, to avoid deadlocks. Times are
//! milliseconds since 1970 on the database's clock.
#![cfg_attr(not(feature = "logins"), allow(dead_code, reason = "quotas use only a part"))]

use std::collections::HashMap;
use std::time::Duration;

use doudou_jobs::Store;
use doudou_text::hex;
use sha2::{Digest, Sha256};

use crate::db::{self, Db};

const TABLE: &str = "doudou_logins";
const COLUMNS: &str = "(id, kind, holder, parent, account, detail, created_at, expires_at)";

/// The longest lifetime, about 1,000 years. Adding it to a time can't overflow.
pub(crate) const FOREVER: i64 = 32_000_000_000_000;

/// Converts a time to milliseconds, at most [`FOREVER`].
pub(crate) fn millis(time: Duration) -> i64 {
    time.as_millis().try_into().unwrap_or(FOREVER).min(FOREVER)
}

/// Converts milliseconds to a time. A negative number becomes zero.
fn duration(millis: i64) -> Duration {
    Duration::from_millis(millis.try_into().unwrap_or(0))
}

/// Returns 256 bits from the system's random source.
#[cfg(feature = "logins")]
pub(crate) fn new_secret() -> crate::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| error.to_string())?;
    Ok(hex::encode(bytes))
}

/// Returns the SHA-256 digest of a list of texts. Databases hold it, so it must never change.
pub(crate) fn digest(parts: &[&str]) -> String {
    let mut hasher = Sha256::new();
    for part in parts {
        // The length keeps `["ab", "c"]` apart from `["a", "bc"]`.
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hex::encode(hasher.finalize())
}

/// Repeats the last item until the length is a power of two, so that few statements are prepared.
fn padded<T: Clone>(mut items: Vec<T>) -> Vec<T> {
    if let Some(last) = items.last().cloned() {
        items.resize(items.len().next_power_of_two(), last);
    }
    items
}

/// Returns the placeholders for a list of values, as in `?, ?, ?`.
fn placeholders(count: usize) -> String {
    vec!["?"; count].join(", ")
}

/// A conditional change to the lifetime of a row.
#[derive(Clone, Copy)]
pub(crate) struct Extension<'a> {
    pub(crate) id: &'a str,
    /// The milliseconds to add to the lifetime. They may be negative.
    pub(crate) added_millis: i64,
    /// The longest remaining lifetime that the row may have before the change.
    pub(crate) max_remaining: Duration,
}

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

/// The account of a row, as [`Table::all`] returns it.
pub(crate) struct Holding {
    /// The digest by which the rows of the account are found.
    pub(crate) holder: String,
    /// The key of the account, as JSON.
    pub(crate) account: String,
    pub(crate) detail: String,
}

/// The fields of a [`Row`] in order, as [`Table::select_sql`] selects them.
type Selected = (String, String, String, String, i64, i64);

impl Row {
    fn new((id, parent, account, detail, age, remaining): Selected) -> Self {
        Self { id, parent, account, detail, age: duration(age), remaining: duration(remaining) }
    }
}

/// The parts of a statement that depend on the database.
struct Fragments {
    /// SQL for the name of the table.
    table: String,
    /// SQL for the current time.
    now: String,
}

/// The table in one database or transaction.
#[derive(Clone)]
pub(crate) struct Table(pub(crate) Db);

impl Table {
    fn fragments(&self) -> Fragments {
        let store = Store::of(&self.0);
        Fragments { table: store.table(TABLE), now: store.now() }
    }

    /// Inserts a row. Also deletes expired rows in the background, at most once a minute.
    pub(crate) async fn insert(&self, new: New<'_>) -> db::Result<()> {
        let Fragments { table, now } = self.fragments();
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

    /// Returns the valid row with this id.
    pub(crate) async fn find(&self, id: &str) -> db::Result<Option<Row>> {
        let sql = self.select_sql("own.id = ?");
        let selected = self.0.query_by_id(&sql, id).await?;
        Ok(selected.map(Row::new))
    }

    /// Returns the valid rows with these ids.
    pub(crate) async fn find_all(&self, ids: &[&str]) -> db::Result<Vec<Row>> {
        let condition = format!("own.id IN ({})", placeholders(ids.len()));
        self.select(&condition, ids).await
    }

    /// Returns the valid rows of this kind that belong to an account.
    pub(crate) async fn list(&self, holder: &str, kind: &str) -> db::Result<Vec<Row>> {
        self.select("own.holder = ? AND own.kind = ?", &[holder, kind]).await
    }

    /// Returns the holder, the account and the detail of each valid row of this kind.
    pub(crate) async fn all(&self, kind: &str) -> db::Result<Vec<Holding>> {
        let Fragments { table, now } = self.fragments();
        let sql = format!(
            "SELECT holder, account, detail FROM {table} WHERE kind = ? AND expires_at > {now}"
        );
        let rows = self.0.internal().query::<(String, String, String)>(&sql, (kind,)).await?;
        Ok(rows
            .into_iter()
            .map(|(holder, account, detail)| Holding { holder, account, detail })
            .collect())
    }

    /// Returns the valid rows that meet a condition. `values` fill its placeholders.
    async fn select(&self, condition: &str, values: &[&str]) -> db::Result<Vec<Row>> {
        let values: Vec<db::Bound> = values.iter().copied().map(Into::into).collect();
        let rows = self.0.internal().query(&self.select_sql(condition), values).await?;
        Ok(rows.into_iter().map(Row::new).collect())
    }

    /// Returns the query for the valid rows that meet a condition on `own`. A row is valid if it
    /// hasn't expired, and if its parent, where it has one, still exists.
    fn select_sql(&self, condition: &str) -> String {
        let Fragments { table, now } = self.fragments();
        format!(
            "SELECT own.id, own.parent, own.account, own.detail, {now} - own.created_at, \
             own.expires_at - {now} FROM {table} own LEFT JOIN {table} up ON up.id = own.parent \
             WHERE {condition} AND own.expires_at > {now} AND (own.parent = '' OR up.id IS NOT NULL)"
        )
    }

    /// Replaces the detail and the lifetime of a row, if its detail is `old`. Returns whether it was.
    pub(crate) async fn swap(
        &self,
        id: &str,
        old: &str,
        new: &str,
        lifetime: Duration,
    ) -> db::Result<bool> {
        let Fragments { table, now } = self.fragments();
        let sql = format!(
            "UPDATE {table} SET detail = ?, expires_at = {now} + ? WHERE id = ? AND detail = ?"
        );
        let updated = self.0.internal().execute(&sql, (new, millis(lifetime), id, old)).await?;
        Ok(updated > 0)
    }

    /// Replaces the detail of a row, if it is `old`.
    pub(crate) async fn rewrite(&self, id: &str, old: &str, new: &str) -> db::Result<()> {
        let Fragments { table, .. } = self.fragments();
        let sql = format!("UPDATE {table} SET detail = ? WHERE id = ? AND detail = ?");
        self.0.internal().execute(&sql, (new, id, old)).await?;
        Ok(())
    }

    /// Returns the remaining lifetimes of the existing rows. That of an expired one is zero.
    pub(crate) async fn remaining(
        &self,
        ids: impl Iterator<Item = &str>,
    ) -> db::Result<HashMap<String, Duration>> {
        let Fragments { table, now } = self.fragments();
        let ids = padded(ids.map(db::Bound::from).collect::<Vec<_>>());
        let marks = placeholders(ids.len());
        let sql = format!("SELECT id, expires_at - {now} FROM {table} WHERE id IN ({marks})");
        let rows = self.0.internal().query::<(String, i64)>(&sql, ids).await?;
        Ok(rows.into_iter().map(|(id, left)| (id, duration(left))).collect())
    }

    /// Inserts rows that have only a lifetime, all or none.
    pub(crate) async fn insert_all(&self, kind: &str, rows: &[Extension<'_>]) -> db::Result<()> {
        let Fragments { table, now } = self.fragments();
        let row = format!("(?, '{kind}', '', '', '', '', {now}, {now} + ?)");
        let sql =
            format!("INSERT INTO {table} {COLUMNS} VALUES {}", vec![row; rows.len()].join(", "));

        let mut values: Vec<db::Bound> = Vec::with_capacity(2 * rows.len());
        for extension in rows {
            values.push(extension.id.into());
            values.push(extension.added_millis.into());
        }

        self.0.internal().execute(&sql, values).await?;
        Store::of(&self.0).expire(TABLE);
        Ok(())
    }

    /// Extends all rows, or none if one is missing or has too long a lifetime. Returns whether they
    /// were extended.
    pub(crate) async fn extend_all_if(&self, rows: &[Extension<'_>]) -> db::Result<bool> {
        let store = Store::of(&self.0);
        let padded_rows = padded(rows.to_vec());

        // The product makes PostgreSQL take the argument for a number of 64 bits.
        let by_id =
            format!("CASE id{} END", " WHEN ? THEN 0 * expires_at + ?".repeat(padded_rows.len()));
        let sql = format!(
            "UPDATE {} SET expires_at = {} + {by_id} WHERE id IN ({}) AND expires_at - {} <= {by_id}",
            store.by_id(TABLE),
            store.not_before_now("expires_at"),
            placeholders(padded_rows.len()),
            store.now(),
        );

        // The values of the first `CASE`, of the `IN` and of the second `CASE`.
        let mut values: Vec<db::Bound> = Vec::with_capacity(5 * padded_rows.len());
        for row in &padded_rows {
            values.push(row.id.into());
            values.push(row.added_millis.into());
        }
        for row in &padded_rows {
            values.push(row.id.into());
        }
        for row in &padded_rows {
            values.push(row.id.into());
            values.push(millis(row.max_remaining).into());
        }

        // The error `None` rolls back an update that has missed a row.
        let update = async move |db: Db| match db.execute(&sql, values).await? {
            count if count == rows.len() as u64 => Ok(()),
            _ => Err(None::<db::Error>),
        };
        // An update of one row can't succeed in part, so it needs no transaction.
        let db = self.0.internal();
        let result = if rows.len() == 1 { update(db).await } else { db.transaction(update).await };
        match result {
            Ok(()) => Ok(true),
            Err(None) => Ok(false),
            Err(Some(error)) => Err(error),
        }
    }

    /// Adds to the remaining lifetime of a row, if that is at most `max_remaining`. Returns whether
    /// the row was extended.
    pub(crate) async fn extend_if(
        &self,
        id: &str,
        time: Duration,
        max_remaining: Duration,
    ) -> db::Result<bool> {
        let Fragments { table, now } = self.fragments();
        // The new lifetime of an expired row counts from now.
        let start = Store::of(&self.0).not_before_now("expires_at");
        let sql = format!(
            "UPDATE {table} SET expires_at = {start} + ? WHERE id = ? AND expires_at - {now} <= ?"
        );
        let updated =
            self.0.internal().execute(&sql, (millis(time), id, millis(max_remaining))).await?;
        Ok(updated > 0)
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

    /// Locks a row that has only a lifetime, and inserts a missing one as already expired.
    ///
    /// A transaction does this before it extends the row. On MySQL, an update of a missing row locks
    /// its gap, and two transactions that then insert the row deadlock.
    pub(crate) async fn insert_or_lock(&self, id: &str, kind: &str) -> db::Result<()> {
        let Fragments { table, now } = self.fragments();
        let store = Store::of(&self.0);
        // The assignment changes nothing. It can't extend the row, because Citus rejects the
        // current time there.
        let sql = format!(
            "INSERT INTO {table} {COLUMNS} VALUES (?, ?, '', '', '', '', {now}, {now}) {} detail = ''",
            store.or_update()
        );
        self.0.internal().execute(&sql, (id, kind)).await?;
        store.expire(TABLE);
        Ok(())
    }

    /// Deletes a row. Returns whether this call has deleted it.
    pub(crate) async fn delete(&self, id: &str) -> db::Result<bool> {
        let Fragments { table, .. } = self.fragments();
        let sql = format!("DELETE FROM {table} WHERE id = ?");
        let deleted = self.0.internal().execute(&sql, (id,)).await?;
        Ok(deleted > 0)
    }
}
