//! Refuses routes that a proxy couldn't keep apart.
//!
//! The Gateway API has no rule that denies, and leaves the order of regular expressions to the
//! controller. So the table must be right as a plain list, in which only exact paths come first.

use super::Route;
use crate::outcome::{Result, failure};
use crate::output;

/// The verb of a route that answers every method.
pub(super) const ANY: &str = "*";

pub(super) fn check(routes: &[Route]) -> Result<()> {
    let mut count = 0;
    for public in routes.iter().filter(|route| route.is_public) {
        let found = routes.iter().find_map(|other| Some((other, conflict(public, other)?)));
        if let Some((other, (problem, help))) = found {
            output::failure(&failure!("{problem}\n{}\n{}", line(public), line(other)).help(help));
            count += 1;
        }
    }
    if count > 0 {
        return Err(failure!("the public routes have {}", output::count(count, "conflict")));
    }
    Ok(())
}

fn line(route: &Route) -> String {
    format!("  {}: {} {} ({})", route.location, route.verb, route.path.text, route.name)
}

/// Returns the problem and the advice if two routes conflict.
fn conflict(public: &Route, other: &Route) -> Option<(&'static str, &'static str)> {
    let shares_verb = other.verb == ANY
        || public.methods().contains(&other.verb)
        || other.methods().contains(&public.verb);
    let overlaps = || shares_verb && public.path.overlaps(&other.path);
    if other.is_public {
        let is_tie = public.path.is_literal() == other.path.is_literal();
        let help = if public.is_rpc && other.is_rpc {
            "give each .proto file its own `package`"
        } else {
            "change a path, or give each service a prefix in its .env: GDD_ROUTE_ROOT_PATH=/name"
        };
        return (public.package < other.package && is_tie && overlaps())
            .then_some(("two services expose one route", help));
    }
    if public.package != other.package || !overlaps() {
        return None;
    }
    if other.verb == ANY {
        return Some((
            "a public route also matches a private path of the server",
            "begin the public path with a fixed segment of its own, as in `/pages/{name}`",
        ));
    }
    // Traits are asked in an order that only main.rs knows, but none may hide a route entirely.
    let is_ordered =
        public.service == other.service || public.path.is_literal() && public.verb == other.verb;
    (!is_ordered || !public.path.precedes(&other.path)).then_some((
        "a public route also matches a private one",
        "move the private method to another path, such as `/internal/…`, or expose it too",
    ))
}
