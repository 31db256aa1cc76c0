//! Server-side idempotency keys (`Idempotency-Key`), for methods with `#[idempotency_key]`.
//!
//! Such a method runs in one transaction, which also records the key and the response. The service
//! provides its database with `impl AsRef<Db>`. A method with authentication distinguishes its
//! callers with [`CallerId`]. The manual's guide to idempotency keys has an example.
//!
//! Expired keys are deleted from the table `doudou_keys` while new ones are written.
//!
//! If the method rejected a request, a retry with the same key gets the same error. A retry with
//! the header `Idempotent-Rerun-Refused: N` runs the method again, unless the rejected request had
//! the same or a higher number `N`. The transactional outbox numbers its retries in this way.
//!
#![doc = include_str!("rules.md")]

mod fingerprint;
pub(crate) mod lasting;
mod record;
mod run;

use std::time::Duration;

use http::HeaderName;
use http::request::Parts;

use crate::codec::warnings::KeyedDecoding;
use crate::codec::{ErrorFormat, Rejection};
use crate::context::idempotency_key::{self, IDEMPOTENCY_KEY};
use crate::db::Db;
use crate::{Problem, Route};
#[doc(hidden)]
pub use run::Keyed;

/// Marks a response that was recorded for an earlier request.
pub(crate) const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");

/// Asks for the method to run again if it has refused the earlier request, which undid its work.
/// The value numbers the retries, so that a delayed one can't replace the refusal of a later one.
pub(crate) const RERUN: HeaderName = HeaderName::from_static("idempotent-rerun-refused");

/// A principal with a lasting identity. Each caller has its own idempotency keys.
///
/// ```
/// struct Account {
///     id: u64,
/// }
///
/// impl doudou_rt::idempotency::CallerId for Account {
///     fn caller_id(&self) -> String {
///         self.id.to_string()
///     }
/// }
/// ```
#[diagnostic::on_unimplemented(
    message = "`#[idempotency_key]` can't tell callers of type `{Self}` apart",
    label = "each caller has its own keys, so that none can get another's answer",
    note = "write `impl doudou_rt::idempotency::CallerId for {Self}` with \
            `fn caller_id(&self) -> String`, and return the id of the account"
)]
pub trait CallerId {
    /// Returns a text that is unique to the caller. It must not change when the caller's token or
    /// password does, or a repeat would run again.
    fn caller_id(&self) -> String;

    /// Returns the tenant for which the caller acts, so that it never gets the recorded answer of
    /// another one. If a table has `#[dd(tenant)]`, the default fails each request with a key.
    fn caller_tenant(&self) -> CallerTenant {
        CallerTenant::Unstated
    }
}

/// The tenant of a request with an idempotency key; see [`CallerId::caller_tenant`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum CallerTenant {
    /// The principal has this tenant.
    Id(String),
    /// The caller's id, a parameter or the body decides the tenant. A repeated request runs
    /// `Authenticate` but not the method, so check the caller's membership in `Authenticate`.
    Implied,
    /// The program has no tenants.
    Unstated,
}

impl CallerTenant {
    fn id(&self) -> Option<&String> {
        if let Self::Id(id) = self { Some(id) } else { None }
    }
}

/// Returns the id and the tenant of a principal. For generated code.
#[doc(hidden)]
pub fn identify(caller: &impl CallerId) -> (String, CallerTenant) {
    (caller.caller_id(), caller.caller_tenant())
}

macro_rules! displayed {
    ($($type:ty),*) => {$(
        impl CallerId for $type {
            fn caller_id(&self) -> String {
                self.to_string()
            }
        }
    )*};
}
displayed!(String, &str, i32, i64, u32, u64);

/// All callers are the same.
impl CallerId for () {
    fn caller_id(&self) -> String {
        String::new()
    }

    fn caller_tenant(&self) -> CallerTenant {
        CallerTenant::Implied
    }
}

impl<T: CallerId> CallerId for std::sync::Arc<T> {
    fn caller_id(&self) -> String {
        T::caller_id(self)
    }

    fn caller_tenant(&self) -> CallerTenant {
        T::caller_tenant(self)
    }
}

/// A service with the database that records its keys. A generated mock has none.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    message = "`#[idempotency_key]` needs to know the database of `{Self}`",
    label = "the key is recorded in the method's transaction",
    note = "write `impl AsRef<Db> for {Self} {{ fn as_ref(&self) -> &Db {{ &self.db }} }}`"
)]
pub trait HasDatabase {
    fn database(&self) -> Option<&Db> {
        None
    }
}

#[diagnostic::do_not_recommend]
impl<S: AsRef<Db>> HasDatabase for S {
    fn database(&self) -> Option<&Db> {
        Some(self.as_ref())
    }
}

/// The declaration of a method with `#[idempotency_key]`. For generated code.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Policy {
    pub service: &'static str,
    pub route: &'static Route,
    pub required: bool,
    pub keep: Duration,
    /// The names of the method's header parameters.
    pub headers: &'static [&'static str],
    /// The names of the method's cookie parameters.
    pub cookies: &'static [&'static str],
    pub envelope: Option<ErrorFormat>,
}

impl Policy {
    /// Reads the key of a request. Fails with a 400 if it is invalid, or required and absent.
    pub fn read(
        self,
        caller: Option<(String, CallerTenant)>,
        parts: &Parts,
        body: &[u8],
    ) -> Result<Keyed, Rejection> {
        let mut values = parts.headers.get_all(IDEMPOTENCY_KEY).iter();
        let Some(value) = values.next() else {
            if self.required {
                return Err(invalid("is missing; send a unique text, such as a UUID"));
            }
            return Ok(Keyed { policy: self, key: None, decoding: None });
        };
        if values.next().is_some() {
            return Err(invalid("is given twice"));
        }
        let key = idempotency_key::decode(value).ok_or_else(|| {
            invalid("must have 1 to 255 printable ASCII characters, in quotes if one is a space")
        })?;

        let (caller, tenant) = caller.unzip();
        let calling_service = crate::context::CallingService::of(self.route, parts);
        let key = record::Key {
            tenant: tenant.unwrap_or(CallerTenant::Implied),
            id: fingerprint::of_key(self.service, caller.as_deref(), calling_service, &key),
            fingerprint: fingerprint::of_request(&self, &key, parts, body),
            retry: parts.headers.get(RERUN).and_then(|value| value.to_str().ok()?.parse().ok()),
        };
        Ok(Keyed { policy: self, key: Some(key), decoding: Some(KeyedDecoding::begin()) })
    }
}

fn invalid(reason: &str) -> Rejection {
    let detail = format!("header `Idempotency-Key` {reason}");
    let finding =
        serde_json::json!({"parameter": "Idempotency-Key", "in": "header", "detail": reason});
    Problem::new(400).with_detail(detail).with("errors", [finding]).into()
}

/// Whether a repeat of a request that got this status may succeed. Such a response isn't recorded,
/// and an outbox call is tried again.
pub(crate) fn is_transient(status: http::StatusCode) -> bool {
    matches!(status.as_u16(), 401 | 403 | 408 | 425 | 429 | 500..)
}
