//! API keys, with which programs authenticate as an account.

use std::time::{Duration, SystemTime};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::sessions::{Sessions, invalid, no_account};
use crate::db::{self, Db, Keyed};
use crate::login_table::{New, Row};
use crate::{Error, Result, Route};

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
    /// The only tenant whose account the key may open. doudou 0.1.13 stored it for an account
    /// that didn't exist yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    only_tenant: Option<String>,
    /// The tag of the account's table; see `owners`.
    table: Option<String>,
    /// Stored as `marks`. doudou 0.1.13 renamed the member to `digests` when an account changed.
    #[serde(
        default,
        rename = "marks",
        alias = "digests",
        skip_serializing_if = "Digests::is_empty"
    )]
    digests: Digests,
}

/// Evidence that a key is for an account whose table has been renamed.
#[derive(Default, Serialize, Deserialize)]
struct Digests {
    /// The digest of the password at the key's last use.
    #[serde(rename = "")]
    password: Option<String>,
}

impl Digests {
    fn is_empty(&self) -> bool {
        self.password.is_none()
    }
}

impl ApiKey {
    /// Refuses a key that has scopes on a route that asks for none.
    pub(super) fn check_reach(&self, route: &Route) -> Result<()> {
        // The endpoint of MCP is exempt, because the tool of a call has a route of its own.
        if !self.scopes.is_empty() && route.scopes.is_empty() && !route.is_mcp {
            return Err(Error::forbidden(
                "the API key has scopes, and this method asks for none; use a key without scopes, \
                 or give the method `#[scopes]`",
            ));
        }
        Ok(())
    }
}

fn read(row: &Row) -> Result<ApiKey> {
    let Detail { name, scopes, .. } = serde_json::from_str(&row.detail)?;
    let now = SystemTime::now();
    let id = row.id.clone();
    Ok(ApiKey { id, name, scopes, created_at: now - row.age, expires_at: now + row.remaining })
}

/// Returns the tag of a key's table, from its detail. Keys of doudou 0.1.10 have none.
pub(super) fn tag(detail: &str) -> Option<String> {
    serde_json::from_str::<Detail>(detail).ok()?.table
}

/// Returns the account's tenant at the creation of a key. Other tokens have none.
pub(super) fn tenant(row: &Row) -> Option<String> {
    serde_json::from_str::<Detail>(&row.detail).ok()?.tenant
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Returns a new key for `#[security(api_key(header = …))]`. Only its digest is stored, so it
    /// can't be shown again. It has the account's roles and these scopes. A key that has scopes
    /// passes only the methods that ask for one of them.
    ///
    /// The longest lifetime, as with [`Duration::MAX`], is about 1,000 years.
    ///
    /// # Errors
    ///
    /// 404 if there is no such account, or if it belongs to another tenant than the handle's. For
    /// an account that a transaction has just inserted, call this [`within`](Self::within) it.
    pub async fn create_key(
        &self,
        account: T::Key,
        name: &str,
        scopes: &[&str],
        lifetime: Duration,
    ) -> Result<String> {
        let key = serde_json::to_string(&account)?;
        // The next account with this id would inherit the key.
        let row = self.owner(account).await?.ok_or_else(no_account)?;
        self.check(&row)?;

        let account = &key;
        let content = Detail {
            name: name.to_owned(),
            scopes: scopes.iter().copied().map(str::to_owned).collect(),
            tenant: Db::tenant_of(&row),
            only_tenant: None,
            table: Some(Self::own_tag()),
            digests: Digests { password: self.password_digest(&row) },
        };
        let detail = &serde_json::to_string(&content)?;
        let new = New { kind: KIND, account, detail, lifetime, ..New::default() };
        self.issue(new, content.tenant.as_deref()).await
    }

    /// Returns the account with this key. Unless the handle has a tenant, it may be of any.
    async fn owner(&self, account: T::Key) -> Result<Option<T>> {
        let key = serde_json::to_string(&account)?;
        if self.own_tenant().is_some() {
            return self.read(&key, None).await;
        }
        if let Some(row) = self.read_in_current_tenant(&key).await? {
            return Ok(Some(row));
        }
        match self.table.0.all_tenants().get::<T>(account).await {
            Err(db::Error::NotFound { .. }) => Ok(None),
            found => Ok(Some(found?)),
        }
    }

    /// Whether a key is for the table `T`. `password` is the digest of its account's password.
    fn owns_key(&self, key: &Detail, password: Option<&String>) -> bool {
        let Some(tag) = &key.table else { return true };
        let is_for_password = password.is_some() && key.digests.password.as_ref() == password;
        self.has_tag(tag, is_for_password)
    }

    /// Fails unless the key of `row` was created for the table of this account.
    pub(super) async fn verify_key(&self, row: &Row, account: &T) -> Result<ApiKey>
    where
        T: Sync,
    {
        let detail: Detail = serde_json::from_str(&row.detail)?;
        let password = self.password_digest(account);
        if !self.owns_key(&detail, password.as_ref()) {
            tracing::info!(account = row.account, "refused an API key of another table");
            return Err(invalid());
        }
        if detail.only_tenant.is_some() && detail.only_tenant != Db::tenant_of(account) {
            tracing::info!(account = row.account, "refused an API key of another tenant");
            return Err(invalid());
        }

        // Keep the tag and the password's digest up to date, so that the key survives a rename of
        // the table.
        if detail.table.is_some() {
            let table = Some(Self::own_tag());
            let digests = Digests { password };
            let current = serde_json::to_string(&Detail { table, digests, ..detail })?;
            if current != row.detail {
                // The stored form works too, so a failure does no harm.
                let _ = self.table.rewrite(&row.id, &row.detail, &current).await;
            }
        }
        read(row)
    }

    /// Returns the valid keys of an account, the newest first.
    pub async fn keys(&self, account: T::Key) -> Result<Vec<ApiKey>> {
        let mut rows = self.reachable(KIND, &serde_json::to_string(&account)?).await?;
        // An error is ignored, because the primary key of a sharded account can be ambiguous.
        let owner = self.owner(account).await.ok().flatten();
        let password = owner.and_then(|row| self.password_digest(&row));
        rows.retain(|row| {
            let detail = serde_json::from_str::<Detail>(&row.detail).ok();
            detail.is_none_or(|key| self.owns_key(&key, password.as_ref()))
        });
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
