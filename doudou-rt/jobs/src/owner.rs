//! Decides which tenant a new job or schedule belongs to.

use std::sync::Once;

use doudou_db::Db;
use serde_json::{Map, Value};

use crate::store::{LONGEST_NAME, digest};

tokio::task_local! {
    /// The tenant of the running job. Its handles are plain, whether a parameter or its own.
    pub(crate) static JOB_TENANT: Option<String>;
}

/// The tenant of a handle, or else that of the running job.
#[derive(Debug)]
pub(crate) struct Owner {
    pub(crate) tenant: Option<String>,
    /// Whether the tenant is the running job's. Version 0.1.8 stored such names without a tenant.
    pub(crate) is_inherited: bool,
}

impl Owner {
    pub(crate) fn of(db: &Db) -> Self {
        let inherits = db.tenant_id().is_none() && db.has_tenants() && !db.has_all_tenants();
        let inherited = inherits.then(|| JOB_TENANT.try_get().ok().flatten()).flatten();
        Self {
            is_inherited: inherited.is_some(),
            tenant: inherited.or(db.tenant_id().map(str::to_owned)),
        }
    }

    /// Returns the stored form of a unique key, or of a schedule's name.
    pub(crate) fn qualify(&self, name: &str) -> String {
        qualified(self.tenant.as_deref(), name.to_owned())
    }

    /// Whether a job or schedule that has `name` without a tenant is this tenant's: it has the same
    /// arguments, or the tenant's id in its name and in the same argument.
    pub(crate) fn recognises(&self, name: &str, [stored, payload]: [&str; 2]) -> bool {
        let Some(tenant) = &self.tenant else { return false };
        let words = |text: &str| {
            format!(" {} ", text.replace(|letter: char| !letter.is_alphanumeric(), " "))
        };
        let [old, new] = [stored, payload]
            .map(|json| serde_json::from_str::<Map<String, Value>>(json).unwrap_or_default());
        let is_id = |value: &Value| value.to_string().trim_matches('"') == tenant;
        let is_named = words(name).contains(&words(tenant));
        stored == payload && (is_named || !new.is_empty())
            || is_named
                && new
                    .iter()
                    .any(|(argument, value)| is_id(value) && old.get(argument) == Some(value))
    }

    /// Warns once of a plain handle, which doesn't find the schedules that a tenant's job has stored.
    pub(crate) fn warn_if_unstated(&self, db: &Db, kind: &str) {
        static WARNING: Once = Once::new();
        if self.tenant.is_none() && db.has_tenants() && !db.has_all_tenants() {
            WARNING.call_once(|| tracing::warn!(kind, "a plain handle doesn't find the schedules of tenants or of their jobs; use `db.tenant(id)`, or `db.all_tenants()`"));
        }
    }
}

/// Returns the stored form of a key, which differs between the tenants of handles.
pub(crate) fn within_tenant(db: &Db, key: String) -> String {
    qualified(db.tenant_id(), key)
}

/// Returns the stored form of a key or name that belongs to `tenant`.
pub fn qualified(tenant: Option<&str>, name: String) -> String {
    let Some(tenant) = tenant else { return name };
    let name = format!("tenant {}: {name}", Value::from(tenant));
    if name.chars().count() > LONGEST_NAME { digest(&[&name]) } else { name }
}
