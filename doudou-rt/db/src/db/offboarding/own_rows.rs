//! Deletes a tenant's rows in doudou's own tables.
//!
//! Each such row has `"tenant":"ID"` in its JSON. A column would be faster to search, but the rows
//! of earlier versions would lack it.

use doudou_schema::declared::names::{EVENTS, JOBS, KEYS, LOGINS};
use doudou_schema::jobs::{ERASED_LINE, ascii_json};

use super::BATCH;
use crate::db::handle::Db;
use crate::error::{Error, Result};
use crate::value::{Bound, Read};

impl Db {
    /// Deletes the tenant's schedules, and its jobs that no worker holds.
    pub(super) async fn delete_waiting_jobs(&self) -> Result<()> {
        self.sweep::<String>(JOBS, "CASE WHEN lease IS NULL THEN context END", None).await
    }

    pub(super) async fn delete_own_rows(&self) -> Result<()> {
        // An event keeps its empty row, because readers of other tenants may hold its position.
        let empty = format!("line = '{ERASED_LINE}', payload = '', context = '{{}}'");
        // Subscriptions turn events into jobs, and jobs publish events.
        self.sweep::<i64>(EVENTS, "context", Some(&empty)).await?;
        self.sweep::<String>(KEYS, "answer", None).await?;
        self.sweep::<String>(LOGINS, "detail", None).await?;
        self.sweep::<String>(JOBS, "context", None).await?;
        self.sweep::<i64>(EVENTS, "context", Some(&empty)).await
    }

    /// Deletes the rows whose `json` names the tenant, or else applies `assignments` to them.
    async fn sweep<Id>(&self, table: &str, json: &str, assignments: Option<&str>) -> Result<()>
    where
        Id: Read + Into<Bound> + Clone + Default + PartialEq,
    {
        let db = self.internal();
        let table = self.0.shared.pool.source.builder().own_table(table);
        let member = format!("\"tenant\":{}", serde_json::Value::from(self.tenant_id()));
        // Unlike `LIKE`, `replace` respects letter case on every database.
        let query = format!(
            "SELECT id, coalesce(length({json}) - length(replace(replace({json}, ?, ''), ?, '')), 0) \
             FROM {table} WHERE id > ? ORDER BY id LIMIT {}",
            5 * BATCH
        );
        let change = match assignments {
            Some(assignments) => format!("UPDATE {table} SET {assignments}"),
            None => format!("DELETE FROM {table}"),
        };
        let mut after = Id::default();
        loop {
            let rows: Vec<(Id, i64)> =
                match db.query(&query, (&member, ascii_json(&member), after.clone())).await {
                    // No program on this database has the feature.
                    Err(Error::Schema(_)) if after == Id::default() => return Ok(()),
                    other => other?,
                };
            let Some((last, _)) = rows.last() else { return Ok(()) };
            let last = last.clone();
            let ids: Vec<Bound> =
                rows.into_iter().filter(|(_, found)| *found > 0).map(|(id, _)| id.into()).collect();
            if !ids.is_empty() {
                let sql = format!("{change} WHERE id IN (?{})", ", ?".repeat(ids.len() - 1));
                match db.execute(&sql, ids).await {
                    // A worker has locked the rows in another order.
                    Err(Error::Deadlock) => continue,
                    other => other?,
                };
            }
            after = last;
        }
    }
}
