//! Finds the API keys whose account has been deleted outside the ORM. A row that gets the same id
//! would inherit them, and nothing could tell that row from the old one.

use std::collections::{BTreeSet, HashSet};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Sessions;
use crate::db::{self, Db, Keyed};
use crate::login_table::{Holding, Table};
use crate::logins::api_keys;

/// Maximum number of accounts in one query.
const BATCH: usize = 256;

/// Maximum number of accounts in the warning.
const SHOWN: usize = 10;

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Starts the search in the background.
    pub(super) fn warn_of_orphans(&self) {
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        // The key of a sharded account doesn't identify its row.
        if self.is_sharded() {
            return;
        }
        let db = (*self.table.0.pool().all_tenants()).clone();
        let sessions = Self { table: Table(db), ..self.clone() };
        runtime.spawn(async move {
            // The tables may not exist yet, and then no key does.
            let orphans = sessions.orphans().await.unwrap_or_default();
            if orphans.is_empty() {
                return;
            }
            let more = if orphans.len() > SHOWN { " and more" } else { "" };
            tracing::warn!(
                "`{}` has no row for the API keys of these accounts: {}{more}. A new row with such \
                 an id would inherit them; revoke them with `Sessions::keys` and `revoke_key`",
                Db::table_names::<T>()[0],
                orphans[..orphans.len().min(SHOWN)].join(", "),
            );
        });
    }

    /// Returns the missing accounts, each as the JSON of its key.
    async fn orphans(&self) -> db::Result<Vec<String>> {
        let mut accounts = BTreeSet::new();
        for Holding { holder, account, detail } in self.table.all(api_keys::KIND).await? {
            let has_own_tag = || api_keys::tag(&detail).is_none_or(|tag| self.has_tag(&tag, false));
            if holder == self.holder(&account) && has_own_tag() {
                accounts.insert((holder, account));
            }
        }
        let accounts: Vec<_> = accounts.into_iter().collect();
        let mut orphans = Vec::new();
        for batch in accounts.chunks(BATCH) {
            let keys = batch.iter().filter_map(|(_, account)| serde_json::from_str(account).ok());
            let existing = self.table.0.holders_of::<T>(keys.collect()).await?;
            let existing: HashSet<_> = existing.into_iter().collect();
            for (holder, account) in batch {
                if !existing.contains(holder) {
                    orphans.push(account.clone());
                }
            }
        }
        // Comparing the lengths first puts `9` before `10`.
        orphans.sort_by_key(|account| (account.len(), account.clone()));
        Ok(orphans)
    }
}
