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

pub(in crate::compat) fn unwrap<'a>(document: &Document<'a>, node: &Node<'a>) -> Unwrapped<'a> {
    let mut found = Unwrapped {
        node: node.clone(),
        null: false,
        read_only: false,
        write_only: false,
        default: None,
    };
    for _ in 0..LONGEST_CHAIN {
        found.read_only |= found.node.flag("readOnly");
        found.write_only |= found.node.flag("writeOnly");
        found.default = found.default.or(found.node.value.get("default"));
        let Some(inner) = wrapped(document, &found.node) else { break };
        found.null |= adds_null(found.node.value);
        found.node = inner;
    }
    found
}

fn wrapped<'a>(document: &Document<'a>, node: &Node<'a>) -> Option<Node<'a>> {
    let members = node.value.as_object().filter(|_| exact(node).is_none())?;
    let mut constraints = members.keys().filter(|name| !is_annotation(name) && *name != "type");
    let (Some(keyword), None) = (constraints.next(), constraints.next()) else { return None };
    let inner = match &**keyword {
        "$ref" => document.find(node.text("$ref")?)?,
        "allOf" | "anyOf" | "oneOf" => {
            let mut parts = node.items_of(keyword).filter(|part| !is_null_variant(part.value));
            parts.next().filter(|_| parts.next().is_none())?
        }
        _ => return None,
    };
    // OpenAPI 3.0 repeats the type of a nullable reference. A union has its type in the variants.
    let repeats = |own: &Value| {
        let target = document.resolve(inner.clone()).map(|target| target.value.get("type"));
        target.is_some_and(|target| target.map_or(node.flag("nullable"), |target| target == own))
    };
    members.get("type").is_none_or(repeats).then_some(inner)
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
    is_null(schema) || schema["nullable"] == true && keywords.all(|(name, _)| is_annotation(name))
}
