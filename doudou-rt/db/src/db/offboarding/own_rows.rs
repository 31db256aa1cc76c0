//! Deletes a tenant's rows in doudou's own tables.
//!
//! Each such row has `"tenant":"ID"` in its JSON. A column would be faster to search, but the rows
//! of earlier versions would lack it.

use doudou_model::declared::names::{EVENTS, JOBS, KEYS, LOGINS};
use doudou_model::own_tables::{ERASED_LINE, Feature, ascii_json};

use super::BATCH;
use crate::db::handle::Db;
use crate::error::{Error, Result};
use crate::table::Tables;
use crate::value::{Bound, Read};

impl Db {
    /// Returns those of doudou's tables that must be searched.
    pub(super) async fn own_tables(&self, tables: Tables) -> Result<Vec<&'static str>> {
        let mut found = Vec::new();
        for (table, feature) in [
            (JOBS, Feature::Jobs),
            (KEYS, Feature::Jobs),
            (EVENTS, Feature::Topics),
            (LOGINS, Feature::Logins),
        ] {
            let is_used = tables.features().any(|own| own == feature);
            let name = self.0.shared.pool.source.builder().own_table(table);
            match self
                .internal()
                .query::<i64>(&format!("SELECT 1 FROM {name} WHERE 1 = 0"), ())
                .await
            {
                Ok(_) => found.push(table),
                // A program can start without the tables of jobs.
                Err(Error::Schema(_)) if feature == Feature::Jobs => {}
                // The table is missing, or belongs to another service.
                Err(Error::Schema(_) | Error::Other(_)) if !is_used => {}
                Err(error) => return Err(error),
            }
        }
        // Logins then go with their accounts, which may have changed their tenant.
        if tables
            .shapes
            .iter()
            .any(|shape| shape.tenant().is_some() && self.0.shared.accounts.has(shape))
        {
            found.retain(|table| *table != LOGINS);
        }
        Ok(found)
    }

    /// Deletes the tenant's schedules, and its jobs that no worker holds.
    pub(super) async fn delete_waiting_jobs(&self, tables: &[&str]) -> Result<()> {
        if tables.contains(&JOBS) {
            self.sweep::<String>(JOBS, "CASE WHEN lease IS NULL THEN context END", None).await?;
        }
        Ok(())
    }

    pub(super) async fn delete_own_rows(&self, tables: &[&str]) -> Result<()> {
        // An event keeps its empty row, because readers of other tenants may hold its position.
        let empty = format!("line = '{ERASED_LINE}', payload = '', context = '{{}}'");
        // Subscriptions turn events into jobs, and jobs publish events.
        let events = (EVENTS, "context");
        for (table, json) in
            [events, (KEYS, "answer"), (LOGINS, "detail"), (JOBS, "context"), events]
        {
            match table {
                _ if !tables.contains(&table) => {}
                EVENTS => self.sweep::<i64>(table, json, Some(&empty)).await?,
                _ => self.sweep::<String>(table, json, None).await?,
            }
        }
        Ok(())
    }

    /// Removes the words of deleted rows from the full-text indexes that a dump would include.
    pub(super) async fn purge_words(&self) -> Result<()> {
        let Some(query) = self.0.shared.pool.source.builder().word_purges() else { return Ok(()) };
        let db = self.internal();
        for sql in db.query::<String>(query, ()).await? {
            db.execute(&sql, ()).await?;
        }
        Ok(())
    }

    /// Deletes the rows whose `json` names the tenant, or else applies `assignments` to them.
    async fn sweep<Id>(&self, table: &str, json: &str, assignments: Option<&str>) -> Result<()>
    where
        Id: Read + Into<Bound> + Clone + Default,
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
                db.query(&query, (&member, ascii_json(&member), after.clone())).await?;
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
