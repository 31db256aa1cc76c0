//! The claims of a login, and their check.

use doudou_rt::idempotency::{CallerId, CallerTenant};
use doudou_rt::{Authenticate, Error, Jwt, db::Db};
use serde::{Deserialize, Serialize};

use crate::{dao::member, domain::Role};

/// The claims of a token. `notify` gets this type with its client.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Me {
    pub org: u64,
    pub id: u64,
    #[serde(rename = "roles")]
    pub role: Role,
}

impl CallerId for Me {
    fn caller_id(&self) -> String {
        self.id.to_string()
    }

    fn caller_tenant(&self) -> CallerTenant {
        CallerTenant::Id(self.org.to_string())
    }
}

/// Looks for the member with each request, so that a removal counts at once.
pub fn members(db: Db, tokens: Jwt<Me>) -> impl Authenticate<Principal = Me> {
    tokens.and_then(async move |me| {
        let exists = db.tenant(me.org).exists(member::ID.eq(me.id)).await?;
        exists.then_some(me).ok_or_else(|| Error::unauthorized("the login has ended"))
    })
}
