//! Finds the schemas that need one type for requests and another for responses.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;

use crate::import::document::{find, items, members, text};
use crate::import::model::reachable;

/// The references to schemas that have a required `readOnly` or `writeOnly` property at any depth.
pub(super) struct OneWay<'a>(BTreeSet<&'a str>);

impl<'a> OneWay<'a> {
    pub(super) fn new(document: &'a Value) -> Self {
        let (mut all, mut roots) = (BTreeSet::new(), Vec::new());
        let mut users: HashMap<&str, Vec<&str>> = HashMap::new();
        scan(document, &mut all);
        for reference in all {
            let mut parts = BTreeSet::new();
            if find(document, reference).is_some_and(|target| scan(target, &mut parts)) {
                roots.push(reference);
            }
            parts.into_iter().for_each(|part| users.entry(part).or_default().push(reference));
        }
        Self(reachable(roots, |it| users.get(it).into_iter().flatten().copied()))
    }

    pub(super) fn applies_to(&self, schema: &Value) -> bool {
        let mut references = BTreeSet::new();
        scan(schema, &mut references) || references.iter().any(|it| self.0.contains(it))
    }
}

/// Collects the references in a value. Returns whether it has a required one-way property itself.
fn scan<'a>(value: &'a Value, references: &mut BTreeSet<&'a str>) -> bool {
    references.extend(value["$ref"].as_str());
    let mut required = items(&value["required"]).iter().map(|it| &value["properties"][text(it)]);
    let mut found = required.any(|it| it["readOnly"] == true || it["writeOnly"] == true);
    for part in members(value).map(|it| it.1).chain(items(value)) {
        found |= scan(part, references);
    }
    found
}
