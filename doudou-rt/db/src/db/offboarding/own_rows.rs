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
        let mut to_search = Vec::new();
        for (table, feature) in [
            (JOBS, Feature::Jobs),
            (KEYS, Feature::Jobs),
            (EVENTS, Feature::Topics),
            (LOGINS, Feature::Logins),
        ] {
            let is_used = tables.features().any(|used| used == feature);
            let name = self.0.shared.pool.source.builder().own_table(table);
            let probe = format!("SELECT 1 FROM {name} WHERE 1 = 0");
            match self.internal().query::<i64>(&probe, ()).await {
                Ok(_) => to_search.push(table),
                // A program can start without the tables of jobs.
                Err(Error::Schema(_)) if feature == Feature::Jobs => {}
                // The table is missing, or belongs to another service.
                Err(Error::Schema(_) | Error::Other(_)) if !is_used => {}
                Err(error) => return Err(error),
            }
        }

        let accounts = &self.0.shared.accounts;
        let has_accounts_of_tenants =
            tables.shapes.iter().any(|shape| shape.tenant().is_some() && accounts.has(shape));
        if has_accounts_of_tenants {
            // Logins are then deleted with their accounts, which may have changed their tenant.
            to_search.retain(|table| *table != LOGINS);
        }
        Ok(to_search)
    }

    /// Deletes the tenant's schedules, and its jobs that no worker holds.
    pub(super) async fn delete_waiting_jobs(&self, tables: &[&str]) -> Result<()> {
        if tables.contains(&JOBS) {
            self.sweep::<String>(JOBS, "CASE WHEN lease IS NULL THEN context END", None).await?;
        }
        Ok(())
    }

    /// Deletes the tenant's rows in the `tables` that [`Self::own_tables`] has returned.
    pub(super) async fn delete_own_rows(&self, tables: &[&str]) -> Result<()> {
        // An event keeps its empty row, because readers of other tenants may hold its position.
        let empty = format!("line = '{ERASED_LINE}', payload = '', context = '{{}}'");
        // Subscriptions turn events into jobs, and jobs publish events. So the events are erased
        // both before and after the jobs.
        let events = (EVENTS, "context");
        for (table, json) in
            [events, (KEYS, "answer"), (LOGINS, "detail"), (JOBS, "context"), events]
        {
            if !tables.contains(&table) {
                continue;
            }
            if table == EVENTS {
                self.sweep::<i64>(table, json, Some(&empty)).await?;
            } else {
                self.sweep::<String>(table, json, None).await?;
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
        // The query selects each id with the length of the member in its JSON, in either spelling.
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

            let of_tenant = rows.into_iter().filter(|(_, member_length)| *member_length > 0);
            let ids: Vec<Bound> = of_tenant.map(|(id, _)| id.into()).collect();
            if !ids.is_empty() {
                let sql = format!("{change} WHERE id IN (?{})", ", ?".repeat(ids.len() - 1));
                match db.execute(&sql, ids).await {
                    Ok(_) => {}
                    // A worker has locked the rows in another order, so this batch is repeated.
                    Err(Error::Deadlock) => continue,
                    Err(error) => return Err(error),
                }
            }
            after = last;
        }
    }
}
