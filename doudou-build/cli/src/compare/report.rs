//! Prints the result of a comparison, as text or as JSON.

use doudou_text::secret;
use serde_json::{Map, Value, json};

use super::routes::{Route, Routes};
use super::tally::{Finding, Findings, Tally};
use crate::{output, pages};

/// The routes without `#[expose]` that showed no difference, by what their requests prove.
#[derive(Default)]
struct Private {
    /// All answers were equal, and some were successes.
    ready: Vec<Route>,
    /// No request has proved them equal, as happens without a token.
    unproven: Vec<Route>,
}

impl Private {
    fn of(tally: &Tally, routes: &Routes) -> Option<Self> {
        let mut private = Self::default();
        for route in routes.private()? {
            // A write that stores something else shows only in the answer of another route.
            let is_suspect = tally.has_findings() && !["GET", "HEAD"].contains(&&*route.method);
            match tally.routes.get(&route) {
                Some(result) if result.different > 0 => {}
                Some(result) if result.has_proof && !is_suspect => private.ready.push(route),
                _ => private.unproven.push(route),
            }
        }
        Some(private)
    }
}

pub(super) fn print_text(tally: &Tally, routes: &Routes) {
    for (route, result) in tally.routes.iter().filter(|(_, result)| result.different > 0) {
        let requests = output::count(result.compared, "request");
        output::bold(format_args!("{}: {} of {requests} different", name(route), result.different));
        for (field, finding) in &result.differences {
            print_finding(field, finding);
        }
        output::line("");
    }

    let noisy: Vec<_> =
        tally.routes.iter().filter(|(_, result)| !result.noise.is_empty()).collect();
    if !noisy.is_empty() {
        output::bold("Noise, which also differs between two answers of the old service:");
        for (route, result) in noisy {
            output::line(format_args!("{}:", name(route)));
            result.noise.iter().for_each(|(field, finding)| print_finding(field, finding));
        }
        output::line("");
    }

    let requests = output::count(tally.compared, "request");
    let equal = tally.compared - tally.different;
    output::bold(format_args!("Compared {requests}: {equal} equal, {} different", tally.different));
    for (reason, count) in &tally.omitted {
        output::line(format_args!("Left out {count}: {}", reason.explanation()));
    }

    let Some(Private { ready, unproven }) = Private::of(tally, routes) else { return };
    if !unproven.is_empty() {
        output::bold("\nNot exposed, and not proved equal:");
        unproven.iter().for_each(|route| output::line(format_args!("  {route}")));
    }
    if !ready.is_empty() {
        output::bold("\nEqual, and not yet exposed:");
        for route in ready {
            let requests = output::count(tally.routes[&route].compared, "request");
            output::line(format_args!("  {route} ({requests})"));
        }
    }
}

fn print_finding(field: &str, Finding { count, request, old, new }: &Finding) {
    let requests = output::count(*count, "request");
    output::line(format_args!("  {field}, in {requests} such as {request}"));
    output::line(format_args!("    old: {old}\n    new: {new}"));
}

pub(super) fn print_json(tally: &Tally, routes: &Routes) {
    let mut omitted = Map::new();
    for (reason, count) in &tally.omitted {
        omitted.insert(reason.key().to_owned(), json!(count));
    }
    let mut by_route = Vec::new();
    for (route, result) in &tally.routes {
        by_route.push(json!({
            "route": name(route),
            "compared": result.compared,
            "different": result.different,
            "differences": findings_json(&result.differences),
            "noise": findings_json(&result.noise),
        }));
    }
    let mut report = json!({
        "compared": tally.compared,
        "different": tally.different,
        "leftOut": omitted,
        "routes": by_route,
    });
    if let Some(Private { ready, unproven }) = Private::of(tally, routes) {
        report["equalAndNotExposed"] = ready.iter().map(name).collect();
        report["unprovenAndNotExposed"] = unproven.iter().map(name).collect();
    }
    pages::print_json(&report);
}

fn findings_json(findings: &Findings) -> Vec<Value> {
    let mut all = Vec::new();
    for (field, Finding { count, request, old, new }) in findings {
        let example = json!({"request": request, "old": old, "new": new});
        all.push(json!({"field": field, "count": count, "example": example}));
    }
    all
}

fn name(route: &Route) -> String {
    secret::hide(&route.to_string())
}
