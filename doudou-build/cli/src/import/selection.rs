//! `--only`: reduces a document to some of its operations.

use std::collections::BTreeSet;

use serde_json::Value;

use super::document::{items, members, resolve, text};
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
    let (mut paths, mut found, mut tags) =
        (serde_json::Map::new(), BTreeSet::new(), BTreeSet::new());
    for (path, item) in members(&document["paths"]) {
        let Ok(Value::Object(item)) = resolve(document, item) else { continue };
        let mut item = item.clone();
        item.retain(|verb, operation| {
            if !VERBS.contains(&&**verb) {
                return true;
            }
            let (id, own) =
                (text(&operation["operationId"]), items(&operation["tags"]).iter().map(text));
            tags.extend(own.clone().map(str::to_owned));
            let names =
                Vec::from_iter(own.chain([id]).map(snake).chain([method_name(id, verb, path)]));
            let matching = Vec::from_iter(wanted.iter().filter(|it| names.contains(&snake(it))));
            found.extend(matching.iter().copied());
            !matching.is_empty()
        });
        if VERBS.iter().any(|verb| item.contains_key(*verb)) {
            paths.insert(path.clone(), item.into());
        }
    }
    if let Some(name) = wanted.iter().find(|it| !found.contains(it)) {
        let help = match output::list(tags.iter().take(MAX_LISTED).map(|it| format!("`{it}`"))) {
            none if none.is_empty() => "give an `operationId`; the document has no tags".to_owned(),
            tags => format!("give an `operationId`, or a tag such as {tags}"),
        };
        return Err(failure!("the document has no tag or operation `{name}`")
            .help(super::report::one_line(&help)));
    }
    document["paths"] = paths.into();
    Ok(())
}
