//! Decides which tenant a new job or schedule belongs to.

use doudou_db::Db;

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
    /// arguments, or its name has the tenant's id.
    pub(crate) fn recognises(&self, name: &str, [stored, payload]: [&str; 2]) -> bool {
        let words = |text: &str| {
            format!(" {} ", text.replace(|letter: char| !letter.is_alphanumeric(), " "))
        };
        stored == payload && !matches!(payload, "{}" | "null")
            || self.tenant.as_ref().is_some_and(|tenant| words(name).contains(&words(tenant)))
    }
}

/// Returns the stored form of a key, which differs between the tenants of handles.
pub(crate) fn within_tenant(db: &Db, key: String) -> String {
    qualified(db.tenant_id(), key)
}

fn qualified(tenant: Option<&str>, name: String) -> String {
    let Some(tenant) = tenant else { return name };
    let name = format!("tenant {}: {name}", serde_json::Value::from(tenant));
    if name.chars().count() > LONGEST_NAME { digest(&[&name]) } else { name }
}
