//! Rewrites nullable and annotated references of OpenAPI 3.0.

use std::collections::BTreeMap;

use serde_json::Value;

use super::components::Components;
use crate::emit::openapi::node::{Node, object};

/// The type of the `null` variant next to each component. Choosing it reads all variants of a union.
pub(super) type NullTypes = BTreeMap<String, &'static str>;

pub(super) fn rewrite(components: &Components, known: &mut NullTypes, schema: &mut Node) {
    unwrap_reference(components, schema);
    add_type_to_null_variant(components, known, schema);
}

/// Replaces an `allOf` around a single reference, where another form is needed or simpler.
fn unwrap_reference(components: &Components, schema: &mut Node) {
    let [reference] = schema.items_of("allOf") else { return };
    if !reference.has("$ref") {
        return;
    }

    let reference = reference.clone();
    if schema.has("nullable") {
        // By OpenAPI 3.0.3, the referenced schema would still reject `null`.
        for keyword in ["type", "nullable", "allOf"] {
            schema.extract(keyword);
        }
        let variants = Node::list([reference, null("object")]);
        *schema = object().with("anyOf", variants).merged(schema.take());
    } else if matches!(schema, Node::Object(members) if members.len() == 1) {
        *schema = reference;
    } else if !schema.has("type") && components.resolve(&reference).has("discriminator") {
        // Generators read `allOf` with a discriminator as inheritance.
        schema.extract("allOf");
        *schema = object().with("oneOf", Node::list([reference])).merged(schema.take());
    }
}

/// Gives the `null` variant of an `anyOf` an [`unused_type`].
fn add_type_to_null_variant(components: &Components, known: &mut NullTypes, schema: &mut Node) {
    let Some(position) = schema.items_of("anyOf").iter().position(Node::is_null_schema) else {
        return;
    };
    // If the schema is only a component or `null`, the type depends on that component alone.
    let component = match schema.variants() {
        [value, _] if position == 1 && !schema.has("type") => value.target(),
        _ => None,
    };
    let kind = match component {
        Some(name) => {
            *known.entry(name.to_owned()).or_insert_with(|| unused_type(components, schema))
        }
        None => unused_type(components, schema),
    };
    let variant = &mut schema.items_of_mut("anyOf")[position];
    *variant = null(kind).merged(variant.extract_annotations());
}

/// Returns a type that no variant has, if possible. ogen needs variants of different types.
fn unused_type(components: &Components, schema: &Node) -> &'static str {
    let used = components.json_types(schema);
    ["object", "string", "boolean"]
        .into_iter()
        .find(|kind| !used.contains(kind))
        .unwrap_or("object")
}

/// Returns a schema that allows only `null`. `nullable` has no effect without a `type`.
fn null(kind: &str) -> Node {
    let values = Node::list([Node::Value(Value::Null)]);
    object().with("type", kind).with("nullable", true).with("enum", values)
}
