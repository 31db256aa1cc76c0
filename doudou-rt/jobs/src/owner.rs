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
        let inherited = if inherits { JOB_TENANT.try_get().ok().flatten() } else { None };
        Self {
            is_inherited: inherited.is_some(),
            tenant: inherited.or(db.tenant_id().map(str::to_owned)),
        }
    }

    /// Returns the stored form of a unique key, or of a schedule's name.
    pub(crate) fn qualify(&self, name: &str) -> String {
        qualified(self.tenant.as_deref(), name.to_owned())
    }

    /// Whether a job or schedule that was stored under `name` without a tenant belongs to this
    /// tenant. `stored` is its payload, and `payload` that of the new call.
    ///
    /// It does if the payloads are equal, and either have arguments or the name contains the
    /// tenant's id. It also does if that id is in the name and in the same argument of both.
    pub(crate) fn recognises(&self, name: &str, stored: &str, payload: &str) -> bool {
        let Some(tenant) = &self.tenant else { return false };
        let name_has_tenant = spaced_words(name).contains(&spaced_words(tenant));
        let arguments = parse_arguments(payload);
        if stored == payload && (name_has_tenant || !arguments.is_empty()) {
            return true;
        }
        if !name_has_tenant {
            return false;
        }

        let stored_arguments = parse_arguments(stored);
        arguments.iter().any(|(argument, value)| {
            let is_tenant_id = value.to_string().trim_matches('"') == tenant;
            is_tenant_id && stored_arguments.get(argument) == Some(value)
        })
    }

    /// Warns once of a plain handle, which doesn't find the schedules that a tenant's job has stored.
    pub(crate) fn warn_if_unstated(&self, db: &Db, kind: &str) {
        static WARNING: Once = Once::new();
        if self.tenant.is_none() && db.has_tenants() && !db.has_all_tenants() {
            WARNING.call_once(|| tracing::warn!(kind, "a plain handle doesn't find the schedules of tenants or of their jobs; use `db.tenant(id)`, or `db.all_tenants()`"));
        }
    }
}

/// Returns `text` with a space for each separator and at both ends, so that `contains` matches only
/// whole words.
fn spaced_words(text: &str) -> String {
    format!(" {} ", text.replace(|letter: char| !letter.is_alphanumeric(), " "))
}

/// Returns the arguments in a payload by name, or none if it isn't a JSON object.
fn parse_arguments(payload: &str) -> Map<String, Value> {
    serde_json::from_str(payload).unwrap_or_default()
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
