//! Finds the account of a token in one shard.
//!
//! The key of a sharded account doesn't show its tenant, and two tenants can have the same key. So
//! each token has a note: a further row, whose `parent` is the token's row and whose `detail` is the
//! tenant. The token's own row keeps the format that all versions read. A token from before the
//! sharding, or from a version that writes no notes, gets its note when it is first used.

use std::time::Duration;

use doudou_context::Current;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Sessions, invalid};
use crate::Result;
use crate::db::{self, Db, Keyed};
use crate::login_table::{New, Row, digest};
use crate::logins::api_keys;

const KIND: &str = "tenant";

/// Returns the id of the note for the token with this id.
fn note_of(id: &str) -> String {
    digest(&[KIND, id])
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Whether tokens need notes.
    pub(super) fn is_sharded(&self) -> bool {
        T::HAS_TENANT && self.table.0.key_omits_shard::<T>()
    }

    /// Notes the tenant of the token with the id `parent`.
    pub(super) async fn note(
        &self,
        parent: &str,
        account: &str,
        tenant: &str,
        lifetime: Duration,
    ) -> db::Result<()> {
        let id = &note_of(parent);
        let holder = &self.holder(account);
        self.table
            .insert(New { id, kind: KIND, holder, parent, account, detail: tenant, lifetime })
            .await
    }

    /// Deletes the note of a token that would otherwise stay for long.
    pub(in crate::logins) async fn delete_note(&self, parent: &str) -> Result<()> {
        if self.is_sharded() {
            self.table.delete(&note_of(parent)).await?;
        }
        Ok(())
    }

    /// Returns the account of a token, whose row lives for at most `lifetime`.
    pub(super) async fn sharded_account(&self, row: &Row, lifetime: Duration) -> Result<T> {
        if let Some(note) = self.table.find(&note_of(&row.id)).await? {
            return self.read(&row.account, Some(&note.detail)).await?.ok_or_else(invalid);
        }

        // The token has no note yet. Find its account, and then write the note.
        let tenant_at_creation = api_keys::tenant(row);
        let mut account = self.read(&row.account, tenant_at_creation.as_deref()).await?;
        if account.is_none() && tenant_at_creation.is_some() {
            // Before the sharding, an account could move to another tenant.
            account = self.read(&row.account, None).await?;
        }
        let account = account.ok_or_else(invalid)?;
        let tenant = Db::tenant_of(&account).unwrap_or_default();
        match self.note(&row.id, &row.account, &tenant, lifetime).await {
            // A concurrent request has written the note.
            Ok(()) | Err(db::Error::Duplicate(_)) => Ok(account),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the tenant of the handle, or else of the current request, if accounts are sharded.
    fn current_tenant(&self) -> Option<String> {
        if !self.is_sharded() {
            return None;
        }
        self.table.0.tenant_id().or(Current::get().tenant.as_deref()).map(str::to_owned)
    }

    /// Returns the current tenant's account with this key, if accounts are sharded.
    pub(in crate::logins) async fn read_in_current_tenant(
        &self,
        account: &str,
    ) -> Result<Option<T>> {
        let Some(tenant) = self.current_tenant() else { return Ok(None) };
        Box::pin(self.read(account, Some(&tenant))).await
    }

    /// Removes the tokens of other tenants, if the current tenant has an account with the same key.
    pub(super) async fn omit_foreign(&self, account: &str, rows: &mut Vec<Row>) -> Result<()> {
        let Some(tenant) = self.current_tenant() else { return Ok(()) };
        let mut foreign = self.table.list(&self.holder(account), KIND).await?;
        foreign.retain(|note| note.detail != tenant);
        if !foreign.is_empty() && self.read_in_current_tenant(account).await?.is_some() {
            rows.retain(|row| foreign.iter().all(|note| note.parent != row.id));
        }
        Ok(())
    }
}
