//! The rows of the route table at startup, with the callers that each route admits.

use std::borrow::Cow;
use std::sync::atomic::Ordering::Relaxed;

use crate::config::process::USES_SESSIONS;
use crate::manage::{self, Endpoints};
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
    let row = |route: &Route, access| {
        [Cow::Borrowed(route.name), Cow::Borrowed(route.method), root.join(route.path), access]
    };
    let mut rows = Vec::new();
    for service in &services.descriptions {
        rows.extend(service.routes.iter().map(|route| {
            let mut row = row(route, access(route, USES_SESSIONS.load(Relaxed)).into());
            if services.descriptions.len() > 1 {
                row[0] = format!("{}.{}", service.name, route.name).into();
            }
            row
        }));
    }
    rows.extend(services.tool_route().map(|route| row(route, "that of each tool".into())));
    let pages = manage::routes(&services.descriptions).iter();
    for page in pages.filter(|page| endpoints.is_some_and(|endpoints| endpoints.serves(page.path)))
    {
        let access = match endpoints.and_then(|endpoints| endpoints.pages.as_ref()) {
            Some(pages) if !Endpoints::is_health(page.path) => {
                if pages.is_open() {
                    "this machine"
                } else {
                    "GDD_MANAGE_USER"
                }
            }
            _ => PUBLIC,
        };
        rows.push(row(page, access.into()));
    }
    let fallback = ["fallback", "any", "any other", "public, unless the fallback checks"];
    rows.extend(has_fallback.then(|| fallback.map(Cow::Borrowed)));
    rows
}

/// Describes the callers that a route admits.
fn access(route: &Route, has_sessions: bool) -> String {
    let list = |label: &str, names: &[&str], separator| {
        (!names.is_empty()).then(|| format!("{label} {}", names.join(separator)))
    };
    let carries_session = |scheme: &Scheme| match scheme {
        Scheme::ApiKey { place, .. } => *place == KeyPlace::Cookie,
        other => *other != Scheme::Basic,
    };
    let mut scopes = list("scope", route.scopes, " and ");
    if has_sessions && route.security.iter().any(carries_session) {
        scopes = scopes.map(|scopes| scopes + " (any session passes)");
    }
    if has_sessions && route.refuses_scoped_keys {
        scopes = scopes.or_else(|| Some("no key with scopes".to_owned()));
    }
    let callers = list("service", &route.callers().collect::<Vec<_>>(), " or ");
    let is_public = callers.is_none() && (route.anonymous || route.security.is_empty());
    let schemes = route.security.iter().map(|scheme| scheme.describe());
    let schemes: Vec<_> = is_public.then(|| PUBLIC.to_owned()).into_iter().chain(schemes).collect();
    let schemes = (!schemes.is_empty()).then(|| schemes.join(" or "));
    let parts = [callers, schemes, list("role", route.roles, " or "), scopes];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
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
            (
                open.secured(&[KEY], &[]).refusing_scoped_keys(),
                true,
                "header X-Key; no key with scopes",
            ),
        ] {
            assert_eq!(access(&route, has_sessions), expected);
        }
    }
}
