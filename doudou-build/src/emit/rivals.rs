//! Finds the methods whose path parameters could select another route, as the user `all` does with
//! `/users/{name}` and `/users/all`. The clients look up their paths before they send them.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use super::code::{Code, lines};
use crate::model::{Method, Service, Verb};

/// One segment of a route, as an edge in the tree of all routes.
struct Branch {
    /// The verb and the segments before this one.
    prefix: String,
    segment: String,
}

/// A method whose route competes with another one.
pub(super) struct Competitor<'a> {
    pub(super) method: &'a Method,
    /// Whether it has a parameter where the routes fork, so that a value may select another route.
    pub(super) may_lose: bool,
}

/// The kinds of segments, in the order in which the server prefers them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum SegmentKind {
    Literal,
    Parameter,
    Rest,
    /// The end of the route. After a rest parameter, a further segment wins over it.
    End,
}

fn has_parameter(segment: &str) -> bool {
    segment.contains('{')
}

/// Splits a route into its branches. A rest parameter counts as one segment with all that follows
/// it.
fn branches(method: &Method) -> Vec<Branch> {
    let verb = if method.verb == Verb::Head { Verb::Get } else { method.verb };
    let route = [verb.as_str(), &method.path.unnamed()].concat();
    let mut branches = Vec::new();
    for (slash, _) in route.match_indices('/') {
        let (prefix, rest) = route.split_at(slash + 1);
        let segment = match rest.split_once('/') {
            Some((segment, _)) if !rest.starts_with("{*}") => segment,
            _ => rest,
        };
        branches.push(Branch { prefix: prefix.to_owned(), segment: segment.to_owned() });
    }
    branches
}

/// Lists the methods whose routes compete.
pub(super) fn competing(service: &Service) -> Vec<Competitor<'_>> {
    // A fork is a prefix that is followed by different segments, at least one with a parameter.
    let mut forks: HashMap<String, BTreeSet<String>> = HashMap::new();
    for Branch { prefix, segment } in service.methods.iter().flat_map(branches) {
        forks.entry(prefix).or_default().insert(segment);
    }
    forks.retain(|_, segments| {
        segments.len() > 1 && segments.iter().any(|segment| has_parameter(segment))
    });

    let mut competitors = Vec::new();
    for method in &service.methods {
        let mut at_forks = branches(method);
        at_forks.retain(|branch| forks.contains_key(&branch.prefix));
        if !at_forks.is_empty() {
            let may_lose = at_forks.iter().any(|branch| has_parameter(&branch.segment));
            competitors.push(Competitor { method, may_lose });
        }
    }
    competitors
}

/// Returns a key that is smaller for the route that the server prefers, of two that match a path.
pub(super) fn precedence(method: &Method) -> impl Ord + use<> {
    let route = method.path.unnamed();
    let mut segments: Vec<_> = route.split('/').collect();
    // The segments after a rest parameter are compared from the end of the route.
    if let Some(at) = segments.iter().position(|segment| *segment == "{*}") {
        segments[at + 1..].reverse();
    }

    let mut ranks = Vec::new();
    for segment in segments {
        let kind = match segment {
            "{*}" => SegmentKind::Rest,
            _ if has_parameter(segment) => SegmentKind::Parameter,
            _ => SegmentKind::Literal,
        };
        let literal_length = segment.replace("{}", "").len();
        ranks.push((kind, Reverse(literal_length), segment.to_owned()));
    }
    ranks.push((SegmentKind::End, Reverse(0), String::new()));
    ranks
}

/// Emits the table of the routes that compete, and returns the names of the methods that may lose.
pub(super) fn emit<'s>(service: &'s Service, code: &mut Code) -> BTreeSet<&'s str> {
    let competitors = competing(service);
    if !competitors.is_empty() {
        code.push("\n/// The routes among which the value of a path parameter decides.");
        code.push(
            "static RIVAL_ROUTES: ::doudou_rt::codec::Lookup = ::doudou_rt::codec::Lookup::new(&[",
        );
        for competitor in &competitors {
            let Method { name, verb, path, .. } = competitor.method;
            let verb = verb.as_str();
            let path = path.to_string();
            lines!(code, "::doudou_rt::Route::new({name:?}, {verb:?}, {path:?}),");
        }
        code.push("]);");
    }

    let losers = competitors.into_iter().filter(|competitor| competitor.may_lose);
    losers.map(|competitor| &*competitor.method.name).collect()
}
