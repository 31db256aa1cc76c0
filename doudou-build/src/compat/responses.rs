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
    if !has_success(&was)
        && has_success(&is)
        && let Some(default) = was.remove("default")
    {
        // Without another success, `default` describes it.
        was.insert("2XX".into(), default);
    }
    Statuses { old, new, was: &was, is: &is }.compare(comparison);
}

/// An old and a new operation, with their responses.
struct Statuses<'s, 'a> {
    old: &'s Operation<'a>,
    new: &'s Operation<'a>,
    was: &'s Responses<'a>,
    is: &'s Responses<'a>,
}

impl<'s, 'a> Statuses<'s, 'a> {
    fn compare(&self, comparison: &mut Comparison<'a>) {
        let Self { new, was, is, .. } = *self;
        let mut removed: Vec<&String> =
            was.keys().filter(|status| !is.contains_key(*status)).collect();
        let mut added: Vec<&String> =
            is.keys().filter(|status| !was.contains_key(*status)).collect();

        // A new range that covers a removed status replaces it, and doesn't count as added.
        let mut widened_ranges = BTreeSet::new();
        for status in &removed {
            if let Some((range, _)) = covering(is, status) {
                widened_ranges.insert(range);
            }
        }
        added.retain(|status| !widened_ranges.contains(status));

        // A removed success and an added one are reported as one change.
        if let Some(removed_at) = find_uncovered_success(&removed, is)
            && let Some(added_at) = find_uncovered_success(&added, was)
        {
            self.report_changed_success(
                comparison,
                removed.remove(removed_at),
                added.remove(added_at),
            );
        }

        for (status, old_response) in was {
            if let Some(new_response) = is.get(status) {
                compare_responses(comparison, new, status, [old_response, new_response]);
            }
        }
        let narrowed_ranges = self.compare_added(comparison, &added);
        self.compare_removed(comparison, &removed, &narrowed_ranges);
    }

    fn report_changed_success(
        &self,
        comparison: &mut Comparison<'a>,
        old_status: &str,
        new_status: &str,
    ) {
        let old_response = &self.was[old_status];
        let new_response = &self.is[new_status];
        let message =
            format!("{} now returns {new_status} instead of {old_status}", self.new.name());
        let at = (&old_response.at, &new_response.at);
        comparison.push(ChangeKind::SuccessChanged, Impact::Breaking, at, new_status, message);
        compare_responses(comparison, self.new, new_status, [old_response, new_response]);
    }

    /// Reports the added statuses, or compares them with the old ranges that covered them. Returns
    /// those ranges, which may include `default`.
    fn compare_added(
        &self,
        comparison: &mut Comparison<'a>,
        added: &[&String],
    ) -> BTreeSet<&'s String> {
        let Self { old, new, was, is } = *self;
        let mut narrowed_ranges = BTreeSet::new();
        for &status in added {
            let new_response = &is[status];
            let mut message = format!("{} can now return {status}", new.name());
            let breaks = if OPT_IN_STATUSES.contains(&status.as_str()) {
                false
            } else if let Some((range, old_response)) = covering(was, status) {
                narrowed_ranges.insert(range);
                let compare = |comparison: &mut Comparison<'a>| {
                    compare_responses(comparison, new, status, [old_response, new_response]);
                };
                if range != "default" {
                    compare(comparison);
                    continue;
                }
                let differs_from_default = comparison.would_break(compare);
                if differs_from_default {
                    message += ", which doesn't fit its `default` response";
                }
                differs_from_default
            } else {
                is_success(status) && has_success(was)
            };
            let at = (&old.node.at, &new_response.at);
            comparison.push(ChangeKind::StatusAdded, breaking_if(breaks), at, status, message);
        }
        narrowed_ranges
    }

    /// Reports the removed statuses, or compares them with the new ranges that cover them. The
    /// `narrowed_ranges` don't count as removed, because added statuses replace them.
    fn compare_removed(
        &self,
        comparison: &mut Comparison<'a>,
        removed: &[&String],
        narrowed_ranges: &BTreeSet<&String>,
    ) {
        let Self { new, was, is, .. } = *self;
        for &status in removed {
            let old_response = &was[status];
            if let Some((range, new_response)) = covering(is, status) {
                let compare = |comparison: &mut Comparison<'a>| {
                    compare_responses(comparison, new, status, [old_response, new_response]);
                };
                // `default` replaces a single status only if that breaks nothing.
                let needs_trial = range == "default" && !status.ends_with("XX");
                if !needs_trial || !comparison.would_break(compare) {
                    compare(comparison);
                    continue;
                }
            }
            if !narrowed_ranges.contains(status) {
                let message = format!("{} no longer returns {status}", new.name());
                let at = (&old_response.at, &new.node.at);
                comparison.push(ChangeKind::StatusRemoved, Impact::Breaking, at, status, message);
            }
        }
    }
}

/// Returns the position of the first success among `statuses` that needs no opt-in, and that no
/// range of `others` covers.
fn find_uncovered_success(statuses: &[&String], others: &Responses<'_>) -> Option<usize> {
    statuses.iter().position(|status| {
        is_success(status)
            && !OPT_IN_STATUSES.contains(&status.as_str())
            && covering(others, status).is_none()
    })
}

/// Returns the range that includes a status, or for an error `default`.
fn covering<'r, 'a>(all: &'r Responses<'a>, status: &str) -> Option<(&'r String, &'r Node<'a>)> {
    let first_digit = status.get(..1)?;
    let range = all.get_key_value(&format!("{first_digit}XX"));
    if range.is_some() || is_success(status) {
        return range;
    }
    all.get_key_value("default")
}

/// Compares the headers and bodies of an old and a new response.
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
    compare_headers(comparison, old, new, &owner);
    // These responses have no body, whatever the document says.
    if operation.verb != "head" && !["204", "205", "304"].contains(&status) {
        content::compare(comparison, old, new, Direction::Response, &owner);
    }
}

/// Returns the responses of an operation by status.
fn responses<'a>(document: &Document<'a>, operation: &Operation<'a>) -> Responses<'a> {
    let mut responses = Responses::new();
    for (status, node) in operation.node.members_of("responses") {
        if !status.starts_with("x-")
            && let Some(response) = document.resolve(node)
        {
            let upper = status.to_uppercase();
            let key = if upper == "DEFAULT" { "default".to_owned() } else { upper };
            responses.insert(key, response);
        }
    }
    responses
}

fn has_success(responses: &Responses<'_>) -> bool {
    responses.keys().any(|status| is_success(status))
}

fn is_success(status: &str) -> bool {
    status.starts_with(['1', '2', '3'])
}

/// Returns the headers of a response by their names in lower case, without the framing headers.
fn headers<'a>(document: &Document<'a>, response: &Node<'a>) -> BTreeMap<String, Node<'a>> {
    let mut headers = BTreeMap::new();
    for (name, node) in response.members_of("headers") {
        let name = name.to_lowercase();
        if !FRAMING_HEADERS.contains(&name.as_str())
            && let Some(header) = document.resolve(node)
        {
            headers.insert(name, header);
        }
    }
    headers
}

/// Compares the headers of two responses. `owner` names the new response in messages.
fn compare_headers<'a>(
    comparison: &mut Comparison<'a>,
    old: &Node<'a>,
    new: &Node<'a>,
    owner: &str,
) {
    let old_headers = headers(&comparison.old, old);
    let new_headers = headers(&comparison.new, new);
    for (name, was) in &old_headers {
        let Some(is) = new_headers.get(name) else {
            let message = format!("{owner} no longer has the header `{name}`");
            let at = (&was.at, &new.at);
            comparison.push(ChangeKind::HeaderRemoved, Impact::Breaking, at, name, message);
            continue;
        };
        let at = (&was.at, &is.at);
        if was.flag("required") != is.flag("required") {
            let (impact, now) = if is.flag("required") {
                (Impact::Compatible, "is now always present")
            } else {
                (Impact::Breaking, "is now optional")
            };
            let message = format!("the header `{name}` of {owner} {now}");
            comparison.push(ChangeKind::HeaderRequired, impact, at, name, message);
        }
        if let (Some(old_schema), Some(new_schema)) = (was.get("schema"), is.get("schema")) {
            comparison.enqueue([old_schema, new_schema], Direction::Response, Medium::Text);
        }
    }

    for (name, added) in new_headers.iter().filter(|(name, _)| !old_headers.contains_key(*name)) {
        let message = format!("{owner} has the header `{name}` now");
        let at = (&old.at, &added.at);
        comparison.push(ChangeKind::HeaderAdded, Impact::Compatible, at, name, message);
    }
}
