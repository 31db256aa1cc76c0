//! Keeps the `Sessions` of a tenant's handle away from the accounts of other tenants.
//!
//! The rows of tokens have no tenant, and are found by their account's key. So that account is read
//! first. One that doesn't exist at all stays within reach, so that its keys can be revoked.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Sessions;
use crate::db::{self, Keyed};
use crate::{Error, Result};

/// Returns the error for an account of another tenant.
pub(in crate::logins) fn no_account() -> Error {
    Error::not_found("there is no such account")
}

impl<T: Keyed<Key: Serialize + DeserializeOwned + Send>> Sessions<T> {
    /// Returns the tenant to whose accounts this handle is confined.
    pub(in crate::logins) fn own_tenant(&self) -> Option<&str> {
        if T::HAS_TENANT { self.table.0.tenant_id() } else { None }
    }

    /// Whether the account whose key has this JSON exists only in other tenants than the handle's.
    pub(in crate::logins) async fn is_foreign(&self, account: &str) -> Result<bool> {
        if self.own_tenant().is_none() || self.read(account, None).await?.is_some() {
            return Ok(false);
        }
        let Ok(key) = serde_json::from_str(account) else { return Ok(false) };
        match self.table.0.all_tenants().get::<T>(key).await {
            Ok(_) => Ok(true),
            Err(db::Error::NotFound { .. }) => Ok(false),
            // Several tenants have a sharded account with this key.
            Err(db::Error::Schema(_)) if self.is_sharded() => Ok(true),
            Err(error) => Err(error.into()),
        }
    }

    /// Whether a row of `tenant` belongs to another one than the handle's. `key` is the JSON of its
    /// key.
    pub(super) async fn is_foreign_row(&self, tenant: Option<&str>, key: &str) -> Result<bool> {
        let Some(own) = self.own_tenant() else { return Ok(false) };
        if tenant == Some(own) {
            return Ok(false);
        }
        // The database may take two spellings of a tenant for equal, so it decides. On shards, the
        // key alone doesn't identify the row.
        Ok(self.is_sharded() || self.is_foreign(key).await?)
    }
}
