//! API keys, with which programs authenticate as an account.

use std::time::{Duration, SystemTime};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::sessions::Sessions;
use super::table::{New, Row};
use crate::db::{self, Db, Keyed};
use crate::{Error, Result};

pub(super) const KIND: &str = "api-key";

/// The description of an API key, without the key itself.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ApiKey {
    /// The argument for [`Sessions::revoke_key`]. It is no secret.
    pub id: String,
    /// The name that the key was created with.
    pub name: String,
    /// The scopes that the key has for `#[scopes]`.
    pub scopes: Vec<String>,
    /// The time of its creation.
    pub created_at: SystemTime,
    /// The time of its expiry.
    pub expires_at: SystemTime,
}

/// The content of the column `detail`.
#[derive(Serialize, Deserialize)]
struct Detail {
    name: String,
    scopes: Vec<String>,
    /// The account's tenant at the key's creation, by which `Db::delete_tenant` finds the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    tenant: Option<String>,
}

pub(super) fn read(row: &Row) -> Result<ApiKey> {
    let Detail { name, scopes, .. } = serde_json::from_str(&row.detail)?;
    let now = SystemTime::now();
    let id = row.id.clone();
    Ok(ApiKey { id, name, scopes, created_at: now - row.age, expires_at: now + row.remaining })
}

/// Returns the account's tenant at the creation of a key. Other tokens have none.
pub(super) fn tenant(row: &Row) -> Option<String> {
    serde_json::from_str::<Detail>(&row.detail).ok()?.tenant
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Returns a new key for `#[security(api_key(header = …))]`. Only its digest is stored, so it
    /// can't be shown again. It has the account's roles and these scopes.
    ///
    /// The longest lifetime, as with [`Duration::MAX`], is about 1,000 years.
    pub async fn create_key(
        &self,
        account: T::Key,
        name: &str,
        scopes: &[&str],
        lifetime: Duration,
    ) -> Result<String> {
        let key = serde_json::to_string(&account)?;
        let mut tenant = self.nearby(&key).await?.as_ref().and_then(Db::tenant_of);
        if T::HAS_TENANT && tenant.is_none() {
            tenant = match self.table.0.all_tenants().get::<T>(account).await {
                Err(db::Error::NotFound { .. }) => None,
                found => Db::tenant_of(&found?),
            };
        }
        let account = &key;
        let scopes = scopes.iter().copied().map(str::to_owned).collect();
        let content = Detail { name: name.to_owned(), scopes, tenant };
        let detail = &serde_json::to_string(&content)?;
        let new = New { kind: KIND, account, detail, lifetime, ..New::default() };
        self.issue(new, content.tenant.as_deref()).await
    }

    /// Returns the valid keys of an account, the newest first.
    pub async fn keys(&self, account: T::Key) -> Result<Vec<ApiKey>> {
        let account = serde_json::to_string(&account)?;
        let mut rows = self.list(KIND, &account).await?;
        rows.sort_by_key(|row| row.age);
        rows.iter().map(read).collect()
    }

    /// Invalidates the key with this [`id`](ApiKey::id).
    ///
    /// # Errors
    ///
    /// 404 if the account has no such key.
    pub async fn revoke_key(&self, account: T::Key, id: &str) -> Result<()> {
        if !self.keys(account).await?.iter().any(|key| key.id == id) {
            return Err(Error::not_found("there is no such key"));
        }
        self.table.delete(id).await?;
        self.delete_note(id).await
    }
}
