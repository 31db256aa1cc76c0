//! `--only`: reduces a document to some of its operations.

use std::collections::BTreeSet;

use serde_json::Value;

use super::document::{items, members, members_mut, resolve, text};
use super::names::snake;
use super::read::{VERBS, method_name};
use crate::outcome::{Result, failure};
use crate::output;

/// Maximum number of tags that an error lists.
const MAX_LISTED: usize = 30;

/// Keeps the operations that have one of these tags, ids or method names. No names keep all.
pub(super) fn select(document: &mut Value, wanted: &[String]) -> Result<()> {
    if wanted.is_empty() {
        return Ok(());
    }

    let mut paths = serde_json::Map::new();
    let mut matched = BTreeSet::new();
    let mut tags = BTreeSet::new();
    for (path, item) in members(&document["paths"]) {
        let Ok(Value::Object(item)) = resolve(document, item) else { continue };
        let mut item = item.clone();
        item.retain(|verb, operation| {
            if !VERBS.contains(&&**verb) {
                return true;
            }
            tags.extend(items(&operation["tags"]).iter().map(|tag| text(tag).to_owned()));
            let names = operation_names(operation, verb, path);
            let matching: Vec<_> =
                wanted.iter().filter(|name| names.contains(&snake(name))).collect();
            matched.extend(matching.iter().copied());
            !matching.is_empty()
        });
        if VERBS.iter().any(|verb| item.contains_key(*verb)) {
            paths.insert(path.clone(), item.into());
        }
    }

    if let Some(name) = wanted.iter().find(|name| !matched.contains(name)) {
        let help = if tags.is_empty() {
            "give an `operationId`; the document has no tags".to_owned()
        } else {
            let listed = output::list(tags.iter().take(MAX_LISTED).map(|tag| format!("`{tag}`")));
            format!("give an `operationId`, or a tag such as {listed}")
        };
        return Err(failure!("the document has no tag or operation `{name}`")
            .help(super::report::one_line(&help)));
    }
    document["paths"] = paths.into();
    Ok(())
}

/// Lists the names that select an operation, in snake case: its tags, its id and its method name.
fn operation_names(operation: &Value, verb: &str, path: &str) -> Vec<String> {
    let id = text(&operation["operationId"]);
    let mut names: Vec<_> = items(&operation["tags"]).iter().map(text).map(snake).collect();
    names.push(snake(id));
    names.push(method_name(id, verb, path));
    names
}

/// Removes the operations whose routes the document `served` has, and counts them.
pub(super) fn remove_served(document: &mut Value, served: &Value) -> usize {
    let mut routes = BTreeSet::new();
    for (path, item) in members(&served["paths"]) {
        routes.extend(members(item).map(|(verb, _)| (verb.clone(), without_names(path))));
    }
    let mut count = 0;
    for (path, item) in members_mut(document, "paths") {
        let Some(item) = item.as_object_mut() else { continue };
        for verb in VERBS {
            let is_served = routes.contains(&(verb.to_owned(), without_names(path)));
            if is_served && item.remove(verb).is_some() {
                count += 1;
            }
        }
    }
    count
}

/// Returns a path without the names of its parameters: `/pets/{}` for `/pets/{id}`.
fn without_names(path: &str) -> String {
    let literals =
        path.split('{').map(|piece| piece.split_once('}').map_or(piece, |(_, rest)| rest));
    literals.collect::<Vec<_>>().join("{}")
}
