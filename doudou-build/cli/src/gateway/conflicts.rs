//! Refuses routes that a proxy couldn't keep apart.
//!
//! The Gateway API has no rule that denies, and leaves the order of regular expressions to the
//! controller. So the table must be right as a plain list, in which only exact paths come first.

use super::Route;
use crate::outcome::{Result, failure};
use crate::output;

/// The verb of a route that answers every method.
pub(super) const ANY: &str = "*";

/// The reason why two routes can't coexist, and the advice for it.
struct Conflict {
    problem: &'static str,
    help: &'static str,
}

/// Prints the first conflict of each public route, and fails if there is any.
pub(super) fn check(routes: &[Route]) -> Result<()> {
    let mut count = 0;
    for public in routes.iter().filter(|route| route.is_public) {
        let first = routes.iter().find_map(|other| Some((other, conflict(public, other)?)));
        if let Some((other, Conflict { problem, help })) = first {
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

fn conflict(public: &Route, other: &Route) -> Option<Conflict> {
    if other.is_public {
        conflict_with_public(public, other)
    } else {
        conflict_with_private(public, other)
    }
}

/// Finds the conflict between public routes of two packages. Each pair is reported only once, for
/// the package whose name sorts first.
fn conflict_with_public(public: &Route, other: &Route) -> Option<Conflict> {
    // An exact path comes before one with parameters, so that pair has a defined order.
    let is_tie = public.path.is_literal() == other.path.is_literal();
    if public.package >= other.package || !is_tie || !overlap(public, other) {
        return None;
    }
    let help = if public.is_rpc && other.is_rpc {
        "give each .proto file its own `package`"
    } else {
        "change a path, or give each service a prefix in its .env: GDD_ROUTE_ROOT_PATH=/name"
    };
    Some(Conflict { problem: "two services expose one route", help })
}

/// Finds the conflict in which a request for a public route could reach a private one.
fn conflict_with_private(public: &Route, private: &Route) -> Option<Conflict> {
    if public.package != private.package || !overlap(public, private) {
        return None;
    }
    if private.verb == ANY {
        return Some(Conflict {
            problem: "a public route also matches a private path of the server",
            help: "begin the public path with a fixed segment of its own, as in `/pages/{name}`",
        });
    }
    // Traits are asked in an order that only main.rs knows, but none may hide a route entirely.
    let is_ordered = public.service == private.service
        || public.path.is_literal() && public.verb == private.verb;
    if is_ordered && public.path.precedes(&private.path) {
        return None;
    }
    Some(Conflict {
        problem: "a public route also matches a private one",
        help: "move the private method to another path, such as `/internal/…`, or expose it too",
    })
}

/// Whether some request matches both routes.
fn overlap(public: &Route, other: &Route) -> bool {
    let shares_verb = other.verb == ANY
        || public.methods().contains(&other.verb)
        || other.methods().contains(&public.verb);
    shares_verb && public.path.overlaps(&other.path)
}
