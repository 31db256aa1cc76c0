//! Matches old and new operations and compares each pair.

use std::collections::{BTreeMap, HashMap};

use super::document::{Document, Node};
use super::endpoint::{Operation, base_path};
use super::{ChangeKind, Comparison, Direction, Impact, content, parameters, responses, security};

const VERBS: [&str; 8] = ["get", "put", "post", "delete", "options", "head", "patch", "trace"];

/// Compares all operations and queues their schemas.
pub(super) fn compare(comparison: &mut Comparison<'_>) {
    let mut old = operations(&comparison.old);
    let mut new = operations(&comparison.new);
    // The base path is a matter of deployment, unless it moved into or out of the paths.
    let mut bare = [old.clone(), new.clone()];
    bare.iter_mut().flatten().for_each(|operation| operation.base.clear());
    let count = |old, new| match_routes(old, new).into_iter().flatten().count();
    if count(&bare[0], &bare[1]) >= count(&old, &new) {
        [old, new] = bare;
    }
    let mut partner = match_routes(&old, &new);
    let mut is_free = vec![true; new.len()];
    partner.iter().flatten().for_each(|number| is_free[*number] = false);
    // Only operations without a matching route are matched by id.
    let by_id = new.iter().enumerate().rev().filter(|(number, _)| is_free[*number]);
    let by_id: HashMap<_, _> =
        by_id.filter_map(|(number, operation)| Some((operation.id?, number))).collect();
    for (operation, partner) in old.iter().zip(&mut partner).filter(|(_, known)| known.is_none()) {
        *partner = operation.id.and_then(|id| by_id.get(id)).copied();
        partner.iter().for_each(|number| is_free[*number] = false);
    }
    removed(comparison, &old, &partner, &new);
    for (old, new) in old.iter().zip(&partner).filter_map(|(old, at)| Some((old, &new[(*at)?]))) {
        compare_operations(comparison, old, new);
    }
    let has_guards = old.iter().any(|operation| !security::is_public(&comparison.old, operation));
    for (operation, _) in new.iter().zip(is_free).filter(|(_, free)| *free) {
        let at = (&paths(&comparison.old), &operation.node.at);
        let message = format!("{} is new: {}", operation.name(), operation.route());
        comparison.operation = operation.id;
        comparison.push(
            ChangeKind::OperationAdded,
            Impact::Compatible,
            at,
            operation.path,
            message,
        );
        if has_guards && security::is_public(&comparison.new, operation) {
            let message = format!("{} is new, and requires no credentials", operation.name());
            comparison.push_widening(at, message);
        }
    }
}

/// Returns the position of the new operation with the same route for each old one.
fn match_routes(old: &[Operation<'_>], new: &[Operation<'_>]) -> Vec<Option<usize>> {
    let mut positions = HashMap::new();
    for (number, operation) in new.iter().enumerate().rev() {
        // Some documents have paths that differ only in the names of their parameters.
        positions
            .extend([Some(operation.path), None].map(|path| ((operation.wire(), path), number)));
    }
    let find = |old: &Operation<'_>| {
        [Some(old.path), None]
            .into_iter()
            .find_map(|path| positions.get(&(old.wire(), path)).copied())
    };
    old.iter().map(find).collect()
}

/// Reports removed operations. A path with no remaining operation is reported once.
fn removed<'a>(
    comparison: &mut Comparison<'a>,
    old: &[Operation<'a>],
    partner: &[Option<usize>],
    new: &[Operation<'a>],
) {
    let kept = old.iter().zip(partner).filter(|(_, partner)| partner.is_some());
    let kept = kept.map(|(operation, _)| operation.wire().1);
    let there = new.iter().map(|operation| operation.wire().1);
    let there: std::collections::HashSet<String> = kept.chain(there).collect();
    let mut paths_gone: BTreeMap<&str, Vec<&Operation<'a>>> = BTreeMap::new();
    let to = paths(&comparison.new);
    for (operation, _) in old.iter().zip(partner).filter(|(_, partner)| partner.is_none()) {
        if !there.contains(&operation.wire().1) {
            paths_gone.entry(operation.path).or_default().push(operation);
            continue;
        }
        let message = format!("{} was removed: {}", operation.name(), operation.route());
        let at = (&operation.node.at, &to);
        comparison.operation = operation.id;
        comparison.push(
            ChangeKind::OperationRemoved,
            Impact::Breaking,
            at,
            operation.path,
            message,
        );
    }
    for (path, operations) in paths_gone {
        let [first, others @ ..] = &operations[..] else { continue };
        let names: Vec<String> = operations.iter().map(|operation| operation.name()).collect();
        let message = format!("the path `{path}` was removed, including {}", names.join(", "));
        comparison.operation = first.id.filter(|_| others.is_empty());
        let at = (&first.item.at, &to);
        comparison.push(ChangeKind::PathRemoved, Impact::Breaking, at, path, message);
    }
}

fn paths(document: &Document<'_>) -> super::document::Pointer {
    document.root.at.join("paths")
}

fn operations<'a>(document: &Document<'a>) -> Vec<Operation<'a>> {
    let mut operations = Vec::new();
    for (path, item) in document.root.members_of("paths") {
        let Some(item) = document.resolve(item) else { continue };
        for verb in VERBS {
            let Some(node) = item.get(verb).filter(|node| node.value.is_object()) else { continue };
            let id = node.text("operationId");
            let server = [&node, &item, &document.root]
                .iter()
                .find_map(|owner| owner.items_of("servers").next());
            let base = server.as_ref().map(base_path).unwrap_or_default();
            operations.push(Operation { path, base, verb, item: item.clone(), node, id });
        }
    }
    operations
}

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
    body(comparison, old, new);
    super::tools::compare(comparison, old, new);
    super::envelope::compare(comparison, old, new);
    responses::compare(comparison, old, new);
    security::compare(comparison, old, new);
}

fn body<'a>(comparison: &mut Comparison<'a>, old: &Operation<'a>, new: &Operation<'a>) {
    let bodies = (
        comparison.old.member(&old.node, "requestBody"),
        comparison.new.member(&new.node, "requestBody"),
    );
    let is_required = |body: &Node<'a>| body.flag("required");
    let name = new.name();
    match bodies {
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
        (Some(a), Some(b)) => {
            if is_required(&a) != is_required(&b) {
                let impact = super::breaking_if(is_required(&b));
                let now = if is_required(&b) { "is now required" } else { "is now optional" };
                let message = format!("the body of {name} {now}");
                comparison.push(ChangeKind::BodyRequired, impact, (&a.at, &b.at), "body", message);
            }
            let owner = format!("the body of {name}");
            content::compare(comparison, &a, &b, Direction::Request, &owner);
        }
    }
}
