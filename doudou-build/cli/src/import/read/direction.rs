//! Finds the schemas that need one type for requests and another for responses.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;

use crate::import::document::{find, items, members, text};
use crate::import::model::reachable;

/// The references to schemas that have a required `readOnly` or `writeOnly` property at any depth.
pub(super) struct OneWay<'a> {
    document: &'a Value,
    references: BTreeSet<&'a str>,
}

impl<'a> OneWay<'a> {
    pub(super) fn new(document: &'a Value) -> Self {
        let mut all_references = BTreeSet::new();
        scan(document, document, &mut all_references);

        // Start at the schemas that have such a property themselves, and go on to their users.
        let mut roots = Vec::new();
        let mut users: HashMap<&str, Vec<&str>> = HashMap::new();
        for reference in all_references {
            let Some(target) = find(document, reference) else { continue };
            let mut parts = BTreeSet::new();
            if scan(document, target, &mut parts) {
                roots.push(reference);
            }
            for part in parts {
                users.entry(part).or_default().push(reference);
            }
        }
        let references = reachable(roots, |part| users.get(part).into_iter().flatten().copied());
        Self { document, references }
    }

    pub(super) fn applies_to(&self, schema: &Value) -> bool {
        let mut references = BTreeSet::new();
        scan(self.document, schema, &mut references)
            || references.iter().any(|reference| self.references.contains(reference))
    }
}

/// Collects the references in a value. Returns whether it has a required one-way property itself.
fn scan<'a>(document: &Value, value: &'a Value, references: &mut BTreeSet<&'a str>) -> bool {
    references.extend(value["$ref"].as_str());
    let mut is_one_way = requires_one_way(document, value);
    for part in members(value).map(|(_, member)| member).chain(items(value)) {
        is_one_way |= scan(document, part, references);
    }
    is_one_way
}

fn requires_one_way(document: &Value, schema: &Value) -> bool {
    if !schema["required"].is_array() && !schema["allOf"].is_array() {
        return false;
    }
    let objects = layers(document, schema);
    let required = objects.iter().flat_map(|object| items(&object["required"]));
    required
        .flat_map(|name| objects.iter().filter_map(|object| object["properties"].get(text(name))))
        .flat_map(|property| layers(document, property))
        .any(|layer| layer["readOnly"] == true || layer["writeOnly"] == true)
}

/// Returns a schema and those that it includes through `$ref`, `allOf` or a union with `null`.
fn layers<'a>(document: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    let mut pending = vec![schema];
    let mut followed = BTreeSet::new();
    let mut layers = Vec::new();
    while let Some(layer) = pending.pop() {
        if let Some(reference) = layer["$ref"].as_str()
            && followed.insert(reference)
        {
            pending.extend(find(document, reference));
        }
        pending.extend(items(&layer["allOf"]));
        for variants in [items(&layer["anyOf"]), items(&layer["oneOf"])] {
            if variants.iter().filter(|variant| variant["type"] != "null").count() == 1 {
                pending.extend(variants);
            }
        }
        layers.push(layer);
    }
    layers
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_one_way_property_is_found_through_references() {
        let id = json!({ "$ref": "#/Id" });
        let document = json!({
            "Id": { "type": "integer", "readOnly": true },
            "Base": { "properties": { "id": id } },
            "Loop": { "$ref": "#/Loop" },
        });
        let requiring = |property| json!({ "required": ["id"], "properties": { "id": property } });
        for (schema, expected) in [
            (requiring(id.clone()), true),
            (requiring(json!({ "allOf": [id] })), true),
            (requiring(json!({ "anyOf": [id, { "type": "null" }] })), true),
            (json!({ "allOf": [{ "$ref": "#/Base" }, { "required": ["id"] }] }), true),
            (json!({ "$ref": "#/Base" }), false),
            (requiring(json!({ "$ref": "#/Loop" })), false),
        ] {
            assert_eq!(OneWay::new(&document).applies_to(&schema), expected, "{schema}");
        }
    }
}
