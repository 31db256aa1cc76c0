//! Compares responses: statuses, headers and bodies.

use std::collections::{BTreeMap, BTreeSet};

use super::document::{Document, Node};
use super::endpoint::Operation;
use super::pair::Medium;
use super::{ChangeKind, Comparison, Direction, Impact, breaking_if, content};

/// Success statuses that a client gets only if it sends `range` or `if-none-match`.
const OPT_IN_STATUSES: [&str; 2] = ["206", "304"];

/// Headers that follow from the body, whether or not a document lists them.
const FRAMING_HEADERS: [&str; 3] = ["content-length", "content-type", "transfer-encoding"];

/// The responses of an operation by status, range or `default`.
type Responses<'a> = BTreeMap<String, Node<'a>>;

/// Compares the responses of two operations.
pub(super) fn compare<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
) {
    let mut was = responses(&comparison.old, old);
    let is = responses(&comparison.new, new);
    let has_success = |all: &Responses<'_>| all.keys().any(|status| is_success(status));
    if !has_success(&was)
        && has_success(&is)
        && let Some(default) = was.remove("default")
    {
        // Without another success, `default` describes it.
        was.insert("2XX".into(), default);
    }
    let name = new.name();
    let mut gone: Vec<&String> = was.keys().filter(|status| !is.contains_key(*status)).collect();
    let mut added: Vec<&String> = is.keys().filter(|status| !was.contains_key(*status)).collect();
    let widened: BTreeSet<_> =
        gone.iter().filter_map(|status| Some(covering(&is, status)?.0)).collect();
    added.retain(|range| !widened.contains(range));
    let find_success = |statuses: &[&String], others| {
        statuses.iter().position(|status| {
            is_success(status)
                && !OPT_IN_STATUSES.contains(&status.as_str())
                && covering(others, status).is_none()
        })
    };
    if let Some((a, b)) = find_success(&gone, &is).zip(find_success(&added, &was)) {
        let gone = gone.remove(a);
        let come = added.remove(b);
        let message = format!("{name} now returns {come} instead of {gone}");
        let at = (&was[gone].at, &is[come].at);
        comparison.push(ChangeKind::SuccessChanged, Impact::Breaking, at, come, message);
        compare_responses(comparison, new, come, [&was[gone], &is[come]]);
    }
    for (status, a) in &was {
        if let Some(b) = is.get(status) {
            compare_responses(comparison, new, status, [a, b]);
        }
    }
    let mut narrowed = BTreeSet::new();
    for status in added {
        let b = &is[status];
        let mut message = format!("{name} can now return {status}");
        let breaks = match covering(&was, status) {
            _ if OPT_IN_STATUSES.contains(&&**status) => false,
            Some((range, a)) => {
                narrowed.insert(range);
                let compare = |comparison: &mut Comparison<'a>| {
                    compare_responses(comparison, new, status, [a, b]);
                };
                if range != "default" {
                    compare(comparison);
                    continue;
                }
                let breaks = comparison.would_break(compare);
                message += if breaks { ", which doesn't fit its `default` response" } else { "" };
                breaks
            }
            None => is_success(status) && has_success(&was),
        };
        let at = (&old.node.at, &b.at);
        comparison.push(ChangeKind::StatusAdded, breaking_if(breaks), at, status, message);
    }
    for status in gone {
        let a = &was[status];
        if let Some((range, b)) = covering(&is, status) {
            let compare = |comparison: &mut Comparison<'a>| {
                compare_responses(comparison, new, status, [a, b]);
            };
            if range != "default" || status.ends_with("XX") || !comparison.would_break(compare) {
                compare(comparison);
                continue;
            }
        }
        if !narrowed.contains(status) {
            let message = format!("{name} no longer returns {status}");
            let at = (&a.at, &new.node.at);
            comparison.push(ChangeKind::StatusRemoved, Impact::Breaking, at, status, message);
        }
    }
}

/// Returns the range that includes a status, or for an error `default`.
fn covering<'r, 'a>(all: &'r Responses<'a>, status: &str) -> Option<(&'r String, &'r Node<'a>)> {
    let range = all.get_key_value(&format!("{}XX", status.get(..1)?));
    range.or_else(|| all.get_key_value("default").filter(|_| !is_success(status)))
}

fn compare_responses<'a>(
    comparison: &mut Comparison<'a>,
    operation: &Operation<'a>,
    status: &str,
    [old, new]: [&Node<'a>; 2],
) {
    let owner = match new.at.component("responses") {
        Some(name) => format!("the shared response `{name}`"),
        None => format!("the {status} response of {}", operation.name()),
    };
    headers(comparison, old, new, &owner);
    // These responses have no body, whatever the document says.
    if operation.verb != "head" && !["204", "205", "304"].contains(&status) {
        content::compare(comparison, old, new, Direction::Response, &owner);
    }
}

/// Returns the responses of an operation by status.
fn responses<'a>(document: &Document<'a>, operation: &Operation<'a>) -> Responses<'a> {
    let responses = operation.node.members_of("responses");
    let responses = responses.filter(|(status, _)| !status.starts_with("x-"));
    responses
        .filter_map(|(status, node)| Some((status.to_uppercase(), document.resolve(node)?)))
        .map(|(status, node)| (if status == "DEFAULT" { "default".into() } else { status }, node))
        .collect()
}

fn is_success(status: &str) -> bool {
    status.starts_with(['1', '2', '3'])
}

fn headers<'a>(comparison: &mut Comparison<'a>, old: &Node<'a>, new: &Node<'a>, owner: &str) {
    let read = |document: &Document<'a>, answer: &Node<'a>| -> BTreeMap<String, Node<'a>> {
        let headers = answer.members_of("headers");
        let headers = headers.filter(|(name, _)| !FRAMING_HEADERS.contains(&&*name.to_lowercase()));
        headers
            .filter_map(|(name, node)| Some((name.to_lowercase(), document.resolve(node)?)))
            .collect()
    };
    let old_headers = read(&comparison.old, old);
    let new_headers = read(&comparison.new, new);
    for (name, a) in &old_headers {
        let Some(b) = new_headers.get(name) else {
            let message = format!("{owner} no longer has the header `{name}`");
            let at = (&a.at, &new.at);
            comparison.push(ChangeKind::HeaderRemoved, Impact::Breaking, at, name, message);
            continue;
        };
        let at = (&a.at, &b.at);
        if a.flag("required") != b.flag("required") {
            let (impact, now) = if b.flag("required") {
                (Impact::Compatible, "is now always present")
            } else {
                (Impact::Breaking, "is now optional")
            };
            let message = format!("the header `{name}` of {owner} {now}");
            comparison.push(ChangeKind::HeaderRequired, impact, at, name, message);
        }
        if let Some((a, b)) = a.get("schema").zip(b.get("schema")) {
            comparison.enqueue([a, b], Direction::Response, Medium::Text);
        }
    }
    for (name, b) in new_headers.iter().filter(|(name, _)| !old_headers.contains_key(*name)) {
        let message = format!("{owner} has the header `{name}` now");
        comparison.push(
            ChangeKind::HeaderAdded,
            Impact::Compatible,
            (&old.at, &b.at),
            name,
            message,
        );
    }
}
