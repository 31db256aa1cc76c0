//! Deletes expired rows.

use std::time::{Duration, Instant};

use doudou_db::__private::in_background;
use doudou_db::{Bound, Result};

use super::format::ENDED;
use super::{Durability, JOBS, Store, lock};

const EXPIRY_INTERVAL: Duration = Duration::from_mins(1);
const BATCH: usize = 1024;

impl Store {
    /// Deletes the rows of a table whose `expires_at` has passed, by their `id`. That happens in
    /// the background, and at most once a minute.
    pub fn expire(&self, table: &'static str) {
        self.expire_with(table, move |store| async move { store.expire_now(table).await });
    }

    /// Starts `delete` in the background, unless a deletion for this table was started within the
    /// last minute.
    pub(super) fn expire_with<F>(&self, table: &'static str, delete: impl FnOnce(Self) -> F)
    where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let mut expired = lock(&self.shared.expired);
        if expired.get(table).is_some_and(|last| last.elapsed() < EXPIRY_INTERVAL) {
            return;
        }
        expired.insert(table, Instant::now());
        let deletion = delete(Self::of(&self.db.pool()));
        tokio::spawn(in_background(async move {
            if let Err(error) = deletion.await {
                tracing::warn!("cannot delete the expired rows of `{table}`: {error}");
            }
        }));
    }

    /// Deletes the expired rows of a table and waits until that is done. Unlike
    /// [`expire`](Self::expire), it isn't limited to once a minute.
    pub async fn expire_now(&self, table: &str) -> Result<()> {
        let rows = format!("{} WHERE expires_at < {}", self.by(table, "expiry"), self.now());
        while self.delete_some(table, &rows, &[]).await? {}
        Ok(())
    }

    /// Deletes a batch of ended jobs whose retention time has passed. Returns whether more may be
    /// left.
    pub(crate) async fn expire_ended(&self, kind: &str) -> Result<bool> {
        self.delete_some(JOBS, &self.due_rows(ENDED), &[kind.into()]).await
    }

    /// Deletes a batch of the rows that `rows`, the SQL after `FROM`, selects. Returns whether more
    /// may be left.
    async fn delete_some(&self, table: &str, rows: &str, arguments: &[Bound]) -> Result<bool> {
        self.repeated(|store| async move {
            store.tune(Durability::MayBeLost).await?;
            let sql = format!("SELECT id FROM {rows} LIMIT {BATCH}{}", store.dialect.skip_locked);
            let ids: Vec<String> = store.db.query(&sql, arguments.to_vec()).await?;
            store.delete_rows(table, &ids).await?;
            Ok(ids.len() == BATCH)
        })
        .await
    }
}
