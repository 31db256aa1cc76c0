//! Counts the findings by route and field. Its size doesn't grow with the number of requests.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use super::difference::Difference;
use super::input::Omission;
use super::request::Request;
use super::routes::Route;
use super::secrets::Secrets;

/// Maximum number of routes, and of fields of one route. The others share one entry.
const MAX_ROUTES: usize = 2000;
const MAX_FIELDS: usize = 100;

/// The result for one request.
pub(super) struct Compared {
    pub(super) differences: Vec<Difference>,
    pub(super) noise: Vec<Difference>,
    pub(super) proof: Proof,
}

/// The evidence that two equal answers give about their route.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Proof {
    /// They are successes, and all their parts were compared.
    Full,
    /// They are errors, or noise has kept a part from being compared.
    Partial,
    /// The old service has refused the caller.
    Refused,
}

#[derive(Default)]
pub(super) struct Tally {
    /// The number of requests that were sent, with their preflights.
    pub(super) compared: usize,
    pub(super) different: usize,
    /// The numbers of requests whose caller was refused, and of the others, without preflights.
    pub(super) refused: usize,
    pub(super) admitted: usize,
    pub(super) omitted: BTreeMap<Omission, usize>,
    pub(super) routes: BTreeMap<Route, RouteTally>,
}

#[derive(Default)]
pub(super) struct RouteTally {
    pub(super) compared: usize,
    pub(super) different: usize,
    /// Whether a request that is no preflight had [`Proof::Full`].
    pub(super) has_proof: bool,
    pub(super) differences: Findings,
    pub(super) noise: Findings,
}

/// The findings of a route, by the name of their field.
pub(super) type Findings = BTreeMap<String, Finding>;

/// The number of requests in which a field has differed, and the first of them.
pub(super) struct Finding {
    pub(super) count: usize,
    pub(super) request: String,
    pub(super) old: String,
    pub(super) new: String,
}

impl Tally {
    pub(super) fn omit(&mut self, reason: Omission) {
        *self.omitted.entry(reason).or_default() += 1;
    }

    pub(super) fn add(&mut self, route: &Route, request: &Request, compared: Compared) {
        let is_different = !compared.differences.is_empty();
        self.compared += 1;
        self.different += usize::from(is_different);

        let route = if self.routes.len() < MAX_ROUTES || self.routes.contains_key(route) {
            route.clone()
        } else {
            Route { path: "(other routes)".to_owned(), method: route.method.clone() }
        };
        let route_tally = self.routes.entry(route).or_default();
        route_tally.compared += 1;
        route_tally.different += usize::from(is_different);
        if !request.is_preflight() {
            route_tally.has_proof |= compared.proof == Proof::Full;
            if compared.proof == Proof::Refused {
                self.refused += 1;
            } else {
                self.admitted += 1;
            }
        }
        record(&mut route_tally.differences, request, compared.differences);
        record(&mut route_tally.noise, request, compared.noise);
    }

    pub(super) fn has_findings(&self) -> bool {
        self.different > 0
    }
}

fn record(findings: &mut Findings, request: &Request, differences: Vec<Difference>) {
    // A field of a list's items may differ many times in one answer.
    let mut counted = BTreeSet::new();
    let secrets = LazyCell::new(|| Secrets::of(request));
    for Difference { field, old, new, .. } in differences {
        // A service has chosen the keys in a field's name.
        let field = secrets.shown(&field);
        let has_room = findings.len() < MAX_FIELDS || findings.contains_key(&field);
        let field = if has_room { field } else { "(other fields)".to_owned() };
        if !counted.insert(field.clone()) {
            continue;
        }
        let finding = findings.entry(field).or_insert_with(|| Finding {
            count: 0,
            request: secrets.shown(&format!("{} {}", request.method, request.target)),
            old: secrets.shown(&old),
            new: secrets.shown(&new),
        });
        finding.count += 1;
    }
}
