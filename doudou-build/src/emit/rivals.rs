//! Finds the methods whose path parameters could select another route, as the user `all` does with
//! `/users/{name}` and `/users/all`. The clients look up their paths before they send them.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use super::code::{Code, lines};
use crate::model::{Method, Service, Verb};

/// Returns each segment of a route, after its verb and the segments before it. A rest parameter
/// counts as one segment with all that follows it.
fn branches(method: &Method) -> Vec<(String, String)> {
    let verb = if method.verb == Verb::Head { Verb::Get } else { method.verb };
    let route = [verb.as_str(), &method.path.unnamed()].concat();
    let branches = route.match_indices('/').map(|(at, _)| {
        let (before, rest) = route.split_at(at + 1);
        let end = rest.find('/').filter(|_| !rest.starts_with("{*}")).unwrap_or(rest.len());
        (before.to_owned(), rest[..end].to_owned())
    });
    branches.collect()
}

/// Lists the methods whose routes compete, each with whether it may lose.
pub(super) fn competing(service: &Service) -> Vec<(&Method, bool)> {
    let mut forks: HashMap<String, BTreeSet<String>> = HashMap::new();
    for (before, segment) in service.methods.iter().flat_map(branches) {
        forks.entry(before).or_default().insert(segment);
    }
    forks
        .retain(|_, segments| segments.len() > 1 && segments.iter().any(|text| text.contains('{')));
    let found = service.methods.iter().filter_map(|method| {
        let mut own = branches(method);
        own.retain(|(before, _)| forks.contains_key(before));
        (!own.is_empty()).then(|| (method, own.iter().any(|(_, segment)| segment.contains('{'))))
    });
    found.collect()
}

/// Returns a key that is smaller for the route that the server prefers, of two that match a path.
pub(super) fn precedence(method: &Method) -> impl Ord + use<> {
    let route = method.path.unnamed();
    let mut segments: Vec<_> = route.split('/').collect();
    if let Some(at) = segments.iter().position(|segment| *segment == "{*}") {
        segments[at + 1..].reverse();
    }
    let ranks = segments.into_iter().map(|segment| {
        let kind = u8::from(segment.contains('{')) + u8::from(segment == "{*}");
        (kind, Reverse(segment.replace("{}", "").len()), segment.to_owned())
    });
    // After a rest parameter, a further segment wins over the end of the route.
    ranks.chain([(3, Reverse(0), String::new())]).collect::<Vec<_>>()
}

/// Emits the table of the routes that compete, and returns the names of the methods that may lose.
pub(super) fn emit<'s>(service: &'s Service, code: &mut Code) -> BTreeSet<&'s str> {
    let methods = competing(service);
    if !methods.is_empty() {
        code.push("\n/// The routes among which the value of a path parameter decides.");
        code.push(
            "static RIVAL_ROUTES: ::doudou_rt::codec::Lookup = ::doudou_rt::codec::Lookup::new(&[",
        );
        for (Method { name, verb, path, .. }, _) in &methods {
            let verb = verb.as_str();
            let path = path.to_string();
            lines!(code, "::doudou_rt::Route::new({name:?}, {verb:?}, {path:?}),");
        }
        code.push("]);");
    }
    methods.into_iter().filter(|(_, may_lose)| *may_lose).map(|(method, _)| &*method.name).collect()
}
