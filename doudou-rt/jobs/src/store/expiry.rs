//! Deletes expired rows, without a worker.

use std::time::{Duration, Instant};

use doudou_db::__private::in_background;
use doudou_db::Result;

use super::{Store, lock};

const INTERVAL: Duration = Duration::from_mins(1);
const BATCH: usize = 1024;

impl Store {
    /// Deletes the rows of a table whose `expires_at` has passed, by their `id`. That happens in
    /// the background, and at most once a minute.
    pub fn expire(&self, table: &'static str) {
        let mut expired = lock(&self.shared.expired);
        if expired.get(table).is_some_and(|last| last.elapsed() < INTERVAL) {
            return;
        }
        expired.insert(table, Instant::now());
        let store = Self::of(&self.db.pool());
        tokio::spawn(in_background(async move {
            if let Err(error) = store.expire_now(table).await {
                tracing::warn!("cannot delete the expired rows of `{table}`: {error}");
            }
        }));
    }

    /// Like [`expire`](Self::expire), but waits, and has no limit on its frequency.
    pub async fn expire_now(&self, table: &str) -> Result<()> {
        let (table, is_expired) = (self.table(table), format!("expires_at < {}", self.now()));
        let query = format!("SELECT id FROM {table} WHERE {is_expired} LIMIT {BATCH}");
        loop {
            let ids: Vec<String> = self.db.query(&query, ()).await?;
            self.delete_from(&table, &ids, &is_expired).await?;
            if ids.len() < BATCH {
                return Ok(());
            }
        }
    }
}
