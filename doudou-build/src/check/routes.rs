//! Rejects duplicate and ambiguous routes. Routes are grouped by hashing, so that only candidates
//! for a conflict are compared.

use std::collections::{BTreeMap, HashMap};

use crate::diagnostics::Diagnostic;
use crate::model::{Method, Service};

/// A rest parameter without its name.
const REST: &str = "{*}";

#[cfg(test)]
thread_local! {
    /// Number of routes that were visited, plus pairs of routes that were compared.
    static STEPS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

fn count_step() {
    #[cfg(test)]
    STEPS.set(STEPS.get() + 1);
}

/// Returns a method's path without parameter names.
fn unnamed(method: &Method) -> String {
    count_step();
    method.path.unnamed()
}

pub(super) fn check(service: &Service, diagnostics: &mut Vec<Diagnostic>) {
    let mut first_by_route = HashMap::new();
    // The keys are paths as OpenAPI has them, where a rest parameter looks like any other.
    let mut first_by_documented_path = HashMap::new();
    let mut paths = Vec::new();
    for method in &service.methods {
        let path = unnamed(method);
        let first = *first_by_route.entry((method.verb, path.clone())).or_insert(method);
        if !std::ptr::eq(first, method) {
            let has_implicit_path = |method: &Method| method.route_span == method.span;
            let help = if has_implicit_path(first) || has_implicit_path(method) {
                "rename one of them, or give it a path of its own: `#[get(\"/…\")]`"
            } else {
                "change one of the paths: routes aren't tried in order, or told apart by types"
            };
            diagnostics.push(conflict(first, method, "the same route", "again", help));
            continue;
        }

        let first = *first_by_documented_path.entry(path.replace(REST, "{}")).or_insert(method);
        if std::ptr::eq(first, method) {
            paths.push((path, method));
        } else if unnamed(first) != path {
            let help = "OpenAPI can't tell them apart: write the `*` in both, or change a path";
            let what = "paths that differ only in a `*`";
            diagnostics.push(conflict(first, method, what, "second", help));
        }
    }

    let segments: Vec<_> = paths.iter().map(|(path, _)| in_matching_order(path)).collect();
    for (second, first) in ties(&segments) {
        let help = "a request can match both, and neither segment has more text: change a path";
        let (_, first) = paths[first];
        let (_, second) = paths[second];
        diagnostics.push(conflict(first, second, "ambiguous paths", "second", help));
    }
}

fn conflict(first: &Method, second: &Method, what: &str, label: &str, help: &str) -> Diagnostic {
    let route = |method: &Method| format!("`{} {}`", method.verb.as_str(), method.path);
    let message = format!("`{}` and `{}` have {what}", first.name, second.name);
    Diagnostic::error(message, second.route_span, format!("{} {label}", route(second)))
        .with_secondary(first.route_span, format!("{} first", route(first)))
        .with_help(help)
}

/// Returns the segments of a path, with those after a rest parameter reversed.
fn in_matching_order(path: &str) -> Vec<&str> {
    let mut segments: Vec<&str> = path.split('/').collect();
    if let Some(at) = segments.iter().position(|segment| *segment == REST) {
        segments[at + 1..].reverse();
    }
    segments
}

/// Segments with parameters that have the same precedence, each with the indexes of its paths.
type Competitors<'a> = BTreeMap<&'a str, Vec<usize>>;

/// Maps the index of each ambiguous path to that of an earlier path with the same precedence.
fn ties(paths: &[Vec<&str>]) -> BTreeMap<usize, usize> {
    // Segments compete if they follow the same segments and have equally much text.
    let mut groups: BTreeMap<_, Competitors<'_>> = BTreeMap::new();
    for (index, path) in paths.iter().enumerate() {
        for (at, &segment) in path.iter().enumerate() {
            if segment.contains("{}") {
                let preceding = &path[..at];
                let text_length = segment.replace("{}", "").len();
                let group = groups.entry((preceding, text_length)).or_default();
                group.entry(segment).or_default().push(index);
            }
        }
    }

    let mut ties = BTreeMap::new();
    for group in groups.values() {
        add_ties(group, paths, &mut ties);
    }
    ties
}

/// Adds the pairs of paths that have different segments of `group` and may match the same request.
fn add_ties(group: &Competitors<'_>, paths: &[Vec<&str>], ties: &mut BTreeMap<usize, usize>) {
    // Two segments can overlap only if they agree over the length of the group's shortest prefix
    // and shortest suffix. So only those in the same bucket are compared.
    let prefix_length = group.keys().map(|segment| prefix(segment).len()).min().unwrap_or(0);
    let suffix_length = group.keys().map(|segment| suffix(segment).len()).min().unwrap_or(0);
    let mut buckets: HashMap<_, Vec<usize>> = HashMap::new();
    for (segment, indexes) in group {
        let key = (&segment[..prefix_length], &segment[segment.len() - suffix_length..]);
        let bucket = buckets.entry(key).or_default();
        for &index in indexes {
            let rival = bucket.iter().find(|&&other| may_overlap(&paths[other], &paths[index]));
            if let Some(&rival) = rival {
                ties.insert(index.max(rival), index.min(rival));
            }
        }
        bucket.extend(indexes);
    }
}

/// Returns the text before the first parameter of a segment.
fn prefix(segment: &str) -> &str {
    segment.split('{').next().unwrap_or("")
}

/// Returns the text after the last parameter of a segment.
fn suffix(segment: &str) -> &str {
    segment.rsplit('}').next().unwrap_or("")
}

/// Returns `false` if no request can match both paths.
fn may_overlap(first: &[&str], second: &[&str]) -> bool {
    count_step();
    for (&a, &b) in first.iter().zip(second).filter(|(a, b)| a != b) {
        if a == REST || b == REST {
            return true;
        }
        let has_parameter = a.contains('{') || b.contains('{');
        let prefixes_agree = prefix(a).starts_with(prefix(b)) || prefix(b).starts_with(prefix(a));
        let suffixes_agree = suffix(a).ends_with(suffix(b)) || suffix(b).ends_with(suffix(a));
        if !(has_parameter && prefixes_agree && suffixes_agree) {
            return false;
        }
    }
    let shorter = if first.len() < second.len() { first } else { second };
    first.len() == second.len() || shorter.contains(&REST)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_ambiguous_if_they_overlap_and_neither_has_more_text() {
        for (a, b, is_ambiguous) in [
            ("/a{}", "/{}b", true),
            ("/x/{}-{}/y", "/x/{}.{}/{}", true),
            ("/{*}/a{}", "/{*}/x/{}b", true),
            ("/a{}/{*}", "/{}b/x/y", true),
            ("/a{}/x", "/{}b/y", false),
            ("/a{}/x", "/{}b", false),
            ("/{}.json", "/{}.yaml", false),
            ("/{}.gz", "/{}.tar.gz", false),
            ("/x/a{}", "/{}/{}b", false),
        ] {
            assert_eq!(!ties(&[a, b].map(in_matching_order)).is_empty(), is_ambiguous, "{a} {b}");
        }
    }

    #[test]
    fn work_grows_linearly_with_the_routes() {
        let work = |count: usize| {
            let method = |number: usize| {
                let path = ["/a#/{id}", "/{id}:a#", "/bot{id}/a#", "/{*id}/b#"][number % 4];
                let path = path.replace('#', &format!("{number:04}"));
                format!("#[get({path:?})] async fn m{number}(&self, id: u8) -> Result<()>;")
            };
            let methods: String = (0..count).map(method).collect();
            let dir = tempfile::tempdir().unwrap();
            let out = tempfile::tempdir().unwrap();
            let source = format!("#[doudou_rt::service] pub trait T {{ {methods} }}");
            std::fs::write(dir.path().join("svc.rs"), source).unwrap();
            let builder = crate::configure().client(false).root(dir.path()).out_dir(out.path());
            // On Windows, `try_compile` would count the steps on another thread.
            crate::generate::run(&builder.settings, "svc.rs".as_ref(), false).unwrap();
            STEPS.take()
        };
        let small = work(20);
        let large = work(200);
        assert!(small > 0 && large <= 10 * small, "{small}, {large}");
    }
}
