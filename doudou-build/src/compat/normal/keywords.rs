//! Keywords without a normal form: annotations, and those that are compared only for equality.

use std::sync::LazyLock;

use serde_json::{Value, json};

/// The schema that allows every string.
pub(in crate::compat) static STRING: LazyLock<Value> =
    LazyLock::new(|| json!({ "type": "string" }));

/// Keywords that are compared only for equality.
pub(super) const OPAQUE: [&str; 13] = [
    "$dynamicRef",
    "contains",
    "dependencies",
    "dependentRequired",
    "dependentSchemas",
    "else",
    "if",
    "maxContains",
    "minContains",
    "not",
    "patternProperties",
    "then",
    "unevaluatedItems",
];

/// The opaque keywords that exist in both OpenAPI 3.0 and 3.1. `$ref` is opaque if it is unresolved.
pub(in crate::compat) const IN_BOTH_VERSIONS: [&str; 2] = ["not", "$ref"];

/// Whether a keyword excludes no value.
pub(super) fn is_annotation(keyword: &str) -> bool {
    const ALL: [&str; 12] = [
        "$comment",
        "default",
        "deprecated",
        "description",
        "example",
        "examples",
        "externalDocs",
        "nullable",
        "readOnly",
        "title",
        "writeOnly",
        "xml",
    ];
    ALL.contains(&keyword) || keyword.starts_with("x-")
}

/// Returns the value of an opaque keyword without descriptions, with sorted sets, and with `const`
/// as `enum`.
pub(super) fn canonical(value: &Value) -> Value {
    let Value::Object(members) = value else { return value.clone() };
    let members = members.iter().filter_map(|(name, value)| match (&**name, value) {
        ("title" | "description" | "$comment", Value::String(_)) => None,
        ("const", value) => Some(("enum", json!([value]))),
        (name @ ("enum" | "required" | "type"), Value::Array(items)) => {
            let mut items = items.clone();
            items.sort_by_cached_key(Value::to_string);
            Some((name, items.into()))
        }
        (name, Value::Array(items)) => Some((name, items.iter().map(canonical).collect())),
        (name, value) => Some((name, canonical(value))),
    });
    members.collect()
}
