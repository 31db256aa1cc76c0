//! Rewrites the keywords of one schema: numbers, defaults and free-form values.

use super::components::Components;
use super::merge::without;
use crate::emit::openapi::node::{Node, object};
use crate::emit::openapi::schema::LARGEST_F32;

/// Describes a decimal as a string. Clients would send the number variant as a float.
pub(super) fn decimal(schema: &mut Node) {
    let [text, other] = schema.items_of("anyOf") else { return };
    if text.string_of("format") != Some("decimal") {
        return;
    }
    let text = match other.json_type() {
        Some("number") if !other.has("format") => text.clone(),
        Some("null") => text.clone().with("type", Node::list(["string".into(), "null".into()])),
        None if other.is_null_schema() => text.clone().with("nullable", true),
        _ => return,
    };
    schema.extract("anyOf");
    *schema = text.merged(schema.take());
}

pub(super) fn rewrite(components: &Components, schema: &mut Node) {
    match schema.json_type() {
        Some("integer") => integer(schema),
        Some("number") if schema.string_of("format") == Some("float") => {
            remove_bounds(schema, -LARGEST_F32, LARGEST_F32);
        }
        // Generators recognise a file only by the keyword of OpenAPI 3.0.
        Some("string") if is_file(schema) => schema.set("format", "binary"),
        // A string in one of several formats, such as an IP address.
        Some("string") if schema.has("anyOf") => without(schema, "anyOf"),
        // ogen can't merge several patterns.
        Some("string") if schema.has("pattern") && schema.has("allOf") => without(schema, "allOf"),
        Some("array") if !schema.has("items") && !schema.has("allOf") => {
            schema.set("items", object());
        }
        Some("object") if !schema.has("additionalProperties") => remove_null_properties(schema),
        _ => {}
    }
    if schema.has("default") && !takes_default(components, schema) {
        schema.extract("default");
    }
}

fn is_file(schema: &Node) -> bool {
    schema.string_of("contentMediaType") == Some("application/octet-stream")
        && !schema.has("contentEncoding")
}

/// Uses the two integer formats that OpenAPI defines. Java, Kotlin and C# generators read any other
/// as 32 bits, and Go sends a list of `uint8` as base64.
fn integer(schema: &mut Node) {
    let has_maximum = |maximum: f64| schema.get("maximum") == Some(&maximum.into());
    match schema.string_of("format") {
        Some("int8" | "int16" | "uint8" | "uint16") if schema.has("maximum") => {
            schema.set("format", "int32");
        }
        Some("uint32") if schema.has("maximum") => schema.set("format", "int64"),
        Some("int32") => remove_bounds(schema, i32::MIN, i32::MAX),
        Some("int64") => remove_bounds(schema, i64::MIN, i64::MAX),
        Some("uint64") => {
            // ogen refuses a document with a bound that doesn't fit an `int64`.
            remove_bounds(schema, i64::MIN, u64::MAX);
            schema.set("format", "int64");
            schema.set("x-go-type", "uint64");
            if !schema.has("minimum") {
                schema.set("minimum", 0);
            }
            if !schema.has("maximum") {
                schema.set("x-maximum", u64::MAX);
            }
        }
        // The exact schema of a 128-bit integer has bounds, but no format.
        None if has_maximum(u128::MAX as f64) => {
            schema.extract("maximum");
            schema.set("format", "uint128");
        }
        None if has_maximum(i128::MAX as f64)
            || schema.get("minimum") == Some(&(i128::MIN as f64).into()) =>
        {
            remove_bounds(schema, i128::MIN as f64, i128::MAX as f64);
            schema.set("format", "int128");
        }
        _ => {}
    }
}

/// Removes the bounds that only repeat the range of the format.
fn remove_bounds(schema: &mut Node, minimum: impl Into<Node>, maximum: impl Into<Node>) {
    for (keyword, bound) in [("minimum", minimum.into()), ("maximum", maximum.into())] {
        if schema.get(keyword) == Some(&bound) {
            schema.extract(keyword);
        }
    }
}

/// Removes the optional properties of an open object that can only be `null`. Java has no type for them.
fn remove_null_properties(schema: &mut Node) {
    let required = schema.items_of("required").to_vec();
    if let Some(Node::Object(properties)) = schema.get_mut("properties") {
        properties.retain(|(name, property)| {
            !property.is_null_schema() || required.contains(&name.into())
        });
    }
}

/// Whether generators can write a default of this schema: a scalar or a list of scalars.
fn takes_default(components: &Components, schema: &Node) -> bool {
    let mut schema = components.resolve(schema);
    if let Some(items) = schema.get("items") {
        schema = components.resolve(items);
    }
    matches!(schema.json_type(), Some("boolean" | "integer" | "number" | "string"))
        && !schema.items_of("allOf").iter().any(|part| part.has("$ref"))
}
