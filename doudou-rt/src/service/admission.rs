//! Facts about the credentials of a request that their principal doesn't hold.
//!
//! They are task-local, so that they pass through an `Authenticate` that wraps another one.

use std::cell::RefCell;
use std::num::NonZeroU64;
use std::time::SystemTime;

use crate::Route;

tokio::task_local! {
    pub(crate) static ADMISSION: RefCell<Admission>;
    /// Set while the credentials of an open stream are verified again, which is not a request.
    pub(crate) static RECHECK: ();
}

/// The findings of one call of `Authenticate::authenticate`.
pub(crate) struct Admission {
    route: &'static Route,
    /// `None` before the first [`grant`](Self::grant), and for a route without roles and scopes.
    granted: Option<Box<Grants>>,
    pub(crate) validity: Validity,
    /// Whether a refusal counts as absent credentials, where a login is optional.
    pub(crate) is_ignorable: bool,
    /// Logs the roles of a token that has none of the route's. It is called if the caller is refused.
    pub(crate) explain_roles: Option<Box<dyn FnOnce() + Send>>,
}

/// The roles and the scopes of a route that all verified credentials grant.
struct Grants {
    roles: Vec<&'static str>,
    scopes: Vec<&'static str>,
}

/// The time for which accepted credentials stay valid.
#[derive(Debug, Clone, Copy, Default)]
pub struct Validity {
    pub(crate) end: Option<SystemTime>,
    /// Whether they may be revoked earlier, and can safely be verified again.
    pub(crate) is_revocable: bool,
    /// A hash of the principal's tenant, if that is known.
    pub(crate) tenant: Option<NonZeroU64>,
}

impl Admission {
    pub(crate) fn new(route: &'static Route) -> RefCell<Self> {
        let validity = Validity::default();
        RefCell::new(Self {
            route,
            granted: None,
            validity,
            is_ignorable: false,
            explain_roles: None,
        })
    }

    /// Runs `work` on the current admission. Returns the default outside of an authentication.
    pub(crate) fn with<T: Default>(work: impl FnOnce(&mut Self) -> T) -> T {
        ADMISSION.try_with(|admission| work(&mut admission.borrow_mut())).unwrap_or_default()
    }

    /// Records the expiry of credentials. The earliest one counts.
    pub(crate) fn expire_at(end: SystemTime) {
        Self::with(|Self { validity, .. }| {
            validity.end = Some(validity.end.map_or(end, |known| known.min(end)));
        });
    }

    /// Records the roles and scopes of verified credentials.
    #[cfg_attr(not(any(feature = "jwt", feature = "logins")), allow(dead_code))]
    pub(crate) fn grant(has_role: impl Fn(&str) -> bool, has_scope: impl Fn(&str) -> bool) {
        Self::with(|admission| {
            let route = admission.route;
            if route.roles.is_empty() && route.scopes.is_empty() {
                return;
            }
            // Start with all of the route's. Each call removes those that its credentials lack.
            let granted = admission.granted.get_or_insert_with(|| {
                Box::new(Grants { roles: route.roles.to_vec(), scopes: route.scopes.to_vec() })
            });
            granted.roles.retain(|role| has_role(role));
            granted.scopes.retain(|scope| has_scope(scope));
        });
    }

    pub(crate) fn has_role(&self, role: &str) -> bool {
        self.granted.as_deref().is_some_and(|granted| granted.roles.contains(&role))
    }

    pub(crate) fn has_scope(&self, scope: &str) -> bool {
        self.granted.as_deref().is_some_and(|granted| granted.scopes.contains(&scope))
    }
}
