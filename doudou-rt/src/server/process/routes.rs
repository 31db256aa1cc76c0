//! The rows of the route table at startup, with the callers that each route admits.

use std::borrow::Cow;
use std::sync::atomic::Ordering::Relaxed;

use crate::config::process::USES_SESSIONS;
use crate::manage::{self, Access, Endpoints};
use crate::path::RootPath;
use crate::server::services::Services;
use crate::{KeyPlace, Route, Scheme};

/// The name, the method, the full path and the access of a route.
pub(super) type Row = [Cow<'static, str>; 4];

const PUBLIC: &str = "public";

/// Lists all that the server answers. With several services, names are qualified.
pub(super) fn rows(
    services: &Services,
    endpoints: Option<&Endpoints>,
    has_fallback: bool,
    root: &RootPath,
) -> Vec<Row> {
    let row = |name: Cow<'static, str>, route: &Route, access: Cow<'static, str>| -> Row {
        [name, Cow::Borrowed(route.method), root.join(route.path), access]
    };
    let mut rows = Vec::new();

    for service in &services.descriptions {
        for route in service.routes {
            let name = if services.descriptions.len() > 1 {
                Cow::Owned(format!("{}.{}", service.name, route.name))
            } else {
                Cow::Borrowed(route.name)
            };
            rows.push(row(name, route, access(route, USES_SESSIONS.load(Relaxed)).into()));
        }
    }
    if let Some(route) = services.tool_route() {
        rows.push(row(route.name.into(), route, "that of each tool".into()));
    }
    if let Some(endpoints) = endpoints {
        for page in manage::routes(&services.descriptions) {
            if endpoints.serves(page.path) {
                rows.push(row(page.name.into(), page, page_access(page, endpoints).into()));
            }
        }
    }
    if has_fallback {
        let fallback = ["fallback", "any", "any other", "public, unless the fallback checks"];
        rows.push(fallback.map(Cow::Borrowed));
    }
    rows
}

/// Describes the callers that a management route admits.
fn page_access(page: &Route, endpoints: &Endpoints) -> &'static str {
    if Endpoints::is_health(page.path) {
        return PUBLIC;
    }
    match endpoints.pages.as_ref().map(|pages| &pages.access) {
        Some(Access::Closed) => "closed without GDD_MANAGE_PASS",
        Some(Access::Loopback) => "this machine",
        Some(Access::Basic(_)) => "GDD_MANAGE_PASS",
        None => PUBLIC,
    }
}

/// Describes the callers that a route admits.
fn access(route: &Route, has_sessions: bool) -> String {
    let mut parts = Vec::new();

    let callers: Vec<_> = route.callers().collect();
    if !callers.is_empty() {
        parts.push(format!("service {}", callers.join(" or ")));
    }

    let mut schemes = Vec::new();
    if callers.is_empty() && (route.anonymous || route.security.is_empty()) {
        schemes.push(PUBLIC.to_owned());
    }
    schemes.extend(route.security.iter().map(|scheme| scheme.describe()));
    if !schemes.is_empty() {
        parts.push(schemes.join(" or "));
    }

    if !route.roles.is_empty() {
        parts.push(format!("role {}", route.roles.join(" or ")));
    }

    if !route.scopes.is_empty() {
        let admits_sessions = has_sessions && route.security.iter().any(can_carry_session);
        let note = if admits_sessions { " (any session passes)" } else { "" };
        parts.push(format!("scope {}{note}", route.scopes.join(" and ")));
    } else if has_sessions && route.security.iter().any(can_carry_key) {
        parts.push("no key with scopes".to_owned());
    }
    parts.join("; ")
}

/// Whether a client can send an API key with this scheme.
fn can_carry_key(scheme: &Scheme) -> bool {
    matches!(scheme, Scheme::ApiKey { place, .. } if *place != KeyPlace::Cookie)
}

/// Whether a client can send the token of a session with this scheme.
fn can_carry_session(scheme: &Scheme) -> bool {
    match scheme {
        Scheme::ApiKey { place, .. } => *place == KeyPlace::Cookie,
        other => *other != Scheme::Basic,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_access_of_a_route_names_each_guard() {
        const KEY: Scheme = Scheme::ApiKey { place: KeyPlace::Header, name: "X-Key" };
        let open = Route::new("a", "GET", "/a");
        let admin = open.secured(&[Scheme::Bearer, KEY], &["A", "B"]).scoped(&["r", "w"]);
        let guards = "bearer or header X-Key; role A or B; scope r and w";
        for (route, has_sessions, expected) in [
            (open, true, "public"),
            (open.secured(&[Scheme::Basic], &[]).or_anonymous(), true, "public or basic"),
            (open.annotated(&[("#[callers]", "orders")]), true, "service orders"),
            (admin, false, guards),
            (admin, true, &format!("{guards} (any session passes)")),
            (open.secured(&[KEY], &[]).scoped(&["r"]), true, "header X-Key; scope r"),
            (open.secured(&[KEY], &[]), true, "header X-Key; no key with scopes"),
        ] {
            assert_eq!(access(&route, has_sessions), expected);
        }
    }
}
