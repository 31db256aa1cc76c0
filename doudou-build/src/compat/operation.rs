//! Matches old and new operations and compares each pair.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::document::{Document, Node, Pointer};
use super::endpoint::{Operation, base_path};
use super::{ChangeKind, Comparison, Direction, Impact, content, parameters, responses, security};

const VERBS: [&str; 8] = ["get", "put", "post", "delete", "options", "head", "patch", "trace"];

/// For each old operation, the position of the new one that corresponds to it, if there is one.
type Matches = Vec<Option<usize>>;

/// Compares all operations and queues their schemas.
pub(super) fn compare(comparison: &mut Comparison<'_>) {
    let mut old = operations(&comparison.old);
    let mut new = operations(&comparison.new);
    // The base path is a matter of deployment, unless it moved into or out of the paths.
    let old_without_base = without_base_paths(&old);
    let new_without_base = without_base_paths(&new);
    if count_same_routes(&old_without_base, &new_without_base) >= count_same_routes(&old, &new) {
        old = old_without_base;
        new = new_without_base;
    }

    let mut matches = match_by_route(&old, &new);
    match_rest_by_id(&old, &new, &mut matches);

    report_removed(comparison, &old, &new, &matches);
    for (old_operation, position) in old.iter().zip(&matches) {
        if let Some(position) = *position {
            compare_operations(comparison, old_operation, &new[position]);
        }
    }
    report_added(comparison, &old, &new, &matches);
}

/// Returns copies of operations whose routes lack the path of the server's URL.
fn without_base_paths<'a>(operations: &[Operation<'a>]) -> Vec<Operation<'a>> {
    let mut copies = operations.to_vec();
    for operation in &mut copies {
        operation.base.clear();
    }
    copies
}

/// Counts the old operations whose route still exists.
fn count_same_routes(old: &[Operation<'_>], new: &[Operation<'_>]) -> usize {
    match_by_route(old, new).into_iter().flatten().count()
}

/// Matches each old operation with the first new one that has the same route on the wire.
fn match_by_route(old: &[Operation<'_>], new: &[Operation<'_>]) -> Matches {
    // Some documents have paths that differ only in the names of their parameters, so an operation
    // whose path is also spelled the same is preferred.
    let mut by_route_and_spelling = HashMap::new();
    let mut by_route = HashMap::new();
    for (position, operation) in new.iter().enumerate() {
        by_route_and_spelling.entry((operation.wire(), operation.path)).or_insert(position);
        by_route.entry(operation.wire()).or_insert(position);
    }

    let mut matches = Vec::new();
    for operation in old {
        let exact = by_route_and_spelling.get(&(operation.wire(), operation.path));
        matches.push(exact.or_else(|| by_route.get(&operation.wire())).copied());
    }
    matches
}

/// Matches operations by their `operationId`, but only those without a matching route.
fn match_rest_by_id(old: &[Operation<'_>], new: &[Operation<'_>], matches: &mut [Option<usize>]) {
    let mut by_id = HashMap::new();
    for position in unmatched_positions(new, matches) {
        if let Some(id) = new[position].id {
            by_id.entry(id).or_insert(position);
        }
    }

    for (operation, position) in old.iter().zip(matches) {
        if position.is_none()
            && let Some(id) = operation.id
        {
            *position = by_id.get(id).copied();
        }
    }
}

/// Lists the positions of the new operations that correspond to no old one.
fn unmatched_positions(new: &[Operation<'_>], matches: &[Option<usize>]) -> Vec<usize> {
    let matched: HashSet<usize> = matches.iter().flatten().copied().collect();
    (0..new.len()).filter(|position| !matched.contains(position)).collect()
}

/// Reports removed operations. A path with no remaining operation is reported once.
fn report_removed<'a>(
    comparison: &mut Comparison<'a>,
    old: &[Operation<'a>],
    new: &[Operation<'a>],
    matches: &[Option<usize>],
) {
    // A path also counts as remaining if one of its operations has moved to another one.
    let mut remaining_paths: HashSet<String> = new.iter().map(wire_path).collect();
    let mut removed = Vec::new();
    for (operation, position) in old.iter().zip(matches) {
        if position.is_some() {
            remaining_paths.insert(wire_path(operation));
        } else {
            removed.push(operation);
        }
    }

    let new_paths = paths_pointer(&comparison.new);
    let mut removed_paths: BTreeMap<&str, Vec<&Operation<'a>>> = BTreeMap::new();
    for operation in removed {
        if !remaining_paths.contains(&wire_path(operation)) {
            removed_paths.entry(operation.path).or_default().push(operation);
            continue;
        }
        let message = format!("{} was removed: {}", operation.name(), operation.route());
        let at = (&operation.node.at, &new_paths);
        comparison.operation = operation.id;
        comparison.push(
            ChangeKind::OperationRemoved,
            Impact::Breaking,
            at,
            operation.path,
            message,
        );
    }

    for (path, operations) in removed_paths {
        let [first, others @ ..] = &operations[..] else { continue };
        let names: Vec<String> = operations.iter().map(|operation| operation.name()).collect();
        let message = format!("the path `{path}` was removed, including {}", names.join(", "));
        // A change can name only one operation.
        comparison.operation = if others.is_empty() { first.id } else { None };
        let at = (&first.item.at, &new_paths);
        comparison.push(ChangeKind::PathRemoved, Impact::Breaking, at, path, message);
    }
}

/// Reports added operations. If the old API required credentials anywhere, a new operation without
/// them also counts as wider access.
fn report_added<'a>(
    comparison: &mut Comparison<'a>,
    old: &[Operation<'a>],
    new: &[Operation<'a>],
    matches: &[Option<usize>],
) {
    let was_secured = old.iter().any(|operation| !security::is_public(&comparison.old, operation));
    let old_paths = paths_pointer(&comparison.old);
    for position in unmatched_positions(new, matches) {
        let operation = &new[position];
        let at = (&old_paths, &operation.node.at);
        let message = format!("{} is new: {}", operation.name(), operation.route());
        comparison.operation = operation.id;
        comparison.push(
            ChangeKind::OperationAdded,
            Impact::Compatible,
            at,
            operation.path,
            message,
        );

        if was_secured && security::is_public(&comparison.new, operation) {
            let message = format!("{} is new, and requires no credentials", operation.name());
            comparison.push_widening(at, message);
        }
    }
}

/// Returns an operation's path as it is on the wire, without the names of its parameters.
fn wire_path(operation: &Operation<'_>) -> String {
    let (_verb, path) = operation.wire();
    path
}

/// Returns the location of a document's `paths`, which stands in for an operation that it lacks.
fn paths_pointer(document: &Document<'_>) -> Pointer {
    document.root.at.join("paths")
}

/// Lists the operations of a document. A path item whose reference is unresolved is skipped.
fn operations<'a>(document: &Document<'a>) -> Vec<Operation<'a>> {
    let mut operations = Vec::new();
    for (path, item) in document.root.members_of("paths") {
        let Some(item) = document.resolve(item) else { continue };
        for verb in VERBS {
            let Some(node) = item.get(verb).filter(|node| node.value.is_object()) else { continue };
            let id = node.text("operationId");
            // The `servers` of an operation override those of its path, and those the document's.
            let server = [&node, &item, &document.root]
                .iter()
                .find_map(|owner| owner.items_of("servers").next());
            let base = server.as_ref().map_or_default(base_path);
            operations.push(Operation { path, base, verb, item: item.clone(), node, id });
        }
    }
    operations
}

/// Reports the changes between an old operation and the new one that corresponds to it.
fn compare_operations<'a>(
    comparison: &mut Comparison<'a>,
    old: &Operation<'a>,
    new: &Operation<'a>,
) {
    comparison.operation = new.id.or(old.id);
    let same_route = old.wire() == new.wire();
    if !same_route {
        let message = format!("{} is {} now, it was {}", new.name(), new.route(), old.route());
        let at = (&old.node.at, &new.node.at);
        comparison.push(ChangeKind::RouteChanged, Impact::Breaking, at, new.path, message);
    }

    parameters::compare(comparison, old, new, same_route);
    compare_bodies(comparison, old, new);
    super::tools::compare(comparison, old, new);
    super::envelope::compare(comparison, old, new);
    responses::compare(comparison, old, new);
    security::compare(comparison, old, new);
}

/// Reports a request body that was added, removed, or made required or optional, and compares the
/// contents if both operations have one.
fn compare_bodies<'a>(comparison: &mut Comparison<'a>, old: &Operation<'a>, new: &Operation<'a>) {
    let old_body = comparison.old.member(&old.node, "requestBody");
    let new_body = comparison.new.member(&new.node, "requestBody");
    let is_required = |body: &Node<'a>| body.flag("required");
    let name = new.name();

    match (old_body, new_body) {
        (None, None) => {}
        (None, Some(body)) => {
            let impact = super::breaking_if(is_required(&body));
            let message = format!("requests of {name} have a body now");
            let at = (&old.node.at, &body.at);
            comparison.push(ChangeKind::BodyAdded, impact, at, "body", message);
        }
        (Some(body), None) => {
            let message = format!("requests of {name} no longer have a body");
            let at = (&body.at, &new.node.at);
            comparison.push(ChangeKind::BodyRemoved, Impact::Breaking, at, "body", message);
        }
        (Some(old_body), Some(new_body)) => {
            if is_required(&old_body) != is_required(&new_body) {
                let impact = super::breaking_if(is_required(&new_body));
                let now =
                    if is_required(&new_body) { "is now required" } else { "is now optional" };
                let message = format!("the body of {name} {now}");
                let at = (&old_body.at, &new_body.at);
                comparison.push(ChangeKind::BodyRequired, impact, at, "body", message);
            }
            let owner = format!("the body of {name}");
            content::compare(comparison, &old_body, &new_body, Direction::Request, &owner);
        }
    }
}
