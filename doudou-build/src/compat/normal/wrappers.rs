//! Follows the schemas that only refer to another one, or add `null` or documentation to it.

use serde_json::Value;

use super::keywords::is_annotation;
use crate::compat::document::{Document, LONGEST_CHAIN, Node};

/// A schema without its wrappers.
pub(in crate::compat) struct Unwrapped<'a> {
    pub(in crate::compat) node: Node<'a>,
    /// Whether a wrapper allows `null`.
    pub(in crate::compat) null: bool,
    pub(in crate::compat) read_only: bool,
    pub(in crate::compat) write_only: bool,
    pub(in crate::compat) default: Option<&'a Value>,
}

/// Follows the wrappers around a schema, and collects what they add. The outermost `default` wins.
pub(in crate::compat) fn unwrap<'a>(document: &Document<'a>, node: &Node<'a>) -> Unwrapped<'a> {
    let mut schema = Unwrapped {
        node: node.clone(),
        null: false,
        read_only: false,
        write_only: false,
        default: None,
    };
    for _ in 0..LONGEST_CHAIN {
        schema.read_only |= schema.node.flag("readOnly");
        schema.write_only |= schema.node.flag("writeOnly");
        schema.default = schema.default.or(schema.node.value.get("default"));
        let Some(inner) = wrapped(document, &schema.node) else { break };
        schema.null |= adds_null(schema.node.value);
        schema.node = inner;
    }
    schema
}

/// Returns the schema that `node` wraps, or `None` if it has constraints of its own.
fn wrapped<'a>(document: &Document<'a>, node: &Node<'a>) -> Option<Node<'a>> {
    if exact(node).is_some() {
        return None;
    }
    let members = node.value.as_object()?;
    let mut constraints = members.keys().filter(|name| !is_annotation(name) && *name != "type");
    let (Some(keyword), None) = (constraints.next(), constraints.next()) else { return None };
    let inner = match &**keyword {
        "$ref" => document.find(node.text("$ref")?)?,
        "allOf" | "anyOf" | "oneOf" => {
            let mut parts = node.items_of(keyword).filter(|part| !is_null_variant(part.value));
            let (Some(only), None) = (parts.next(), parts.next()) else { return None };
            only
        }
        _ => return None,
    };
    let Some(wrapper_type) = members.get("type") else { return Some(inner) };

    // OpenAPI 3.0 repeats the type of a nullable reference. A union has its type in the variants.
    let target = document.resolve(inner.clone())?;
    let repeats_type = match target.value.get("type") {
        Some(target_type) => target_type == wrapper_type,
        None => node.flag("nullable"),
    };
    if repeats_type { Some(inner) } else { None }
}

/// Returns the original of a schema that doudou simplified for client generators.
pub(super) fn exact<'a>(node: &Node<'a>) -> Option<Node<'a>> {
    node.get("x-exact-schema").or_else(|| node.get("not")?.get("not"))
}

/// Whether a schema states that `null` is allowed, whatever its other keywords say. Strictly,
/// `allOf` and `enum` could still forbid it, but documents don't mean that.
pub(super) fn adds_null(schema: &Value) -> bool {
    let items = |keyword: &str| schema[keyword].as_array().into_iter().flatten();
    schema["nullable"] == true
        || schema["type"] == "null"
        || items("type").any(|name| name == "null")
        || items("oneOf").chain(items("anyOf")).any(is_null_variant)
}

/// Whether a schema allows `null` and nothing else.
pub(in crate::compat) fn is_null(schema: &Value) -> bool {
    schema["type"] == "null"
        || schema.get("const").is_some_and(Value::is_null)
        || schema["enum"].as_array().is_some_and(|values| matches!(&values[..], [Value::Null]))
}

/// Whether a member of a union stands for `null`. schemars writes it as `{"nullable": true}`.
pub(super) fn is_null_variant(schema: &Value) -> bool {
    let mut keywords = schema.as_object().into_iter().flatten();
    is_null(schema) || (schema["nullable"] == true && keywords.all(|(name, _)| is_annotation(name)))
}
