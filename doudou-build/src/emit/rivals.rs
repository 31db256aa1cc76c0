//! Finds the methods whose path parameters could select another route, as the user `all` does with
//! `/users/{name}` and `/users/all`. The client looks up their paths before it sends them.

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

/// Emits the table of the routes that compete, and returns the names of the methods that may lose.
pub(super) fn emit<'s>(service: &'s Service, code: &mut Code) -> BTreeSet<&'s str> {
    let mut forks: HashMap<String, BTreeSet<String>> = HashMap::new();
    for (before, segment) in service.methods.iter().flat_map(branches) {
        forks.entry(before).or_default().insert(segment);
    }
    forks
        .retain(|_, segments| segments.len() > 1 && segments.iter().any(|text| text.contains('{')));
    let mut losers = BTreeSet::new();
    if forks.is_empty() {
        return losers;
    }
    code.push("\n/// The routes among which the value of a path parameter decides.");
    code.push(
        "static RIVAL_ROUTES: ::doudou_rt::codec::Lookup = ::doudou_rt::codec::Lookup::new(&[",
    );
    for method @ Method { name, verb, path, .. } in &service.methods {
        let mut own = branches(method);
        own.retain(|(before, _)| forks.contains_key(before));
        if !own.is_empty() {
            lines!(
                code,
                "::doudou_rt::Route::new({name:?}, {:?}, {:?}),",
                verb.as_str(),
                path.to_string()
            );
        }
        losers.extend(own.iter().any(|(_, segment)| segment.contains('{')).then_some(&**name));
    }
    code.push("]);");
    losers
}
