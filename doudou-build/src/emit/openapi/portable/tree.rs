//! Reads, edits and traverses the nodes of a document.

use serde_json::Value;

use crate::emit::openapi::node::{Node, object};

/// Keywords that describe a schema without constraining its values.
const ANNOTATIONS: [&str; 8] = [
    "title",
    "description",
    "default",
    "example",
    "examples",
    "deprecated",
    "readOnly",
    "writeOnly",
];

impl Node {
    /// Returns the node and leaves an empty object in its place.
    pub(in crate::emit::openapi) fn take(&mut self) -> Self {
        std::mem::replace(self, object())
    }

    /// Removes a member of an object and returns it.
    pub(in crate::emit::openapi) fn extract(&mut self, name: &str) -> Option<Self> {
        let Self::Object(members) = self else { return None };
        let position = members.iter().position(|(key, _)| key == name)?;
        let (_, value) = members.remove(position);
        Some(value)
    }

    /// Removes the annotations of a schema and returns them.
    pub(in crate::emit::openapi) fn extract_annotations(&mut self) -> Self {
        let mut annotations = Vec::new();
        for name in ANNOTATIONS {
            if let Some(value) = self.extract(name) {
                annotations.push((name.to_owned(), value));
            }
        }
        Self::Object(annotations)
    }

    pub(in crate::emit::openapi) fn string(&self) -> Option<&str> {
        match self {
            Self::Value(Value::String(text)) => Some(text),
            _ => None,
        }
    }

    pub(in crate::emit::openapi) fn string_of(&self, name: &str) -> Option<&str> {
        self.get(name)?.string()
    }

    /// Returns the items of a member; none if it is absent or not a list.
    pub(super) fn items_of(&self, name: &str) -> &[Self] {
        match self.get(name) {
            Some(Self::List(items)) => items,
            _ => &[],
        }
    }

    pub(super) fn items_of_mut(&mut self, name: &str) -> &mut [Self] {
        match self.get_mut(name) {
            Some(Self::List(items)) => items,
            _ => &mut [],
        }
    }

    /// Returns the members of a member; none if it is absent or not an object.
    pub(super) fn members_of(&self, name: &str) -> &[(String, Self)] {
        match self.get(name) {
            Some(Self::Object(members)) => members,
            _ => &[],
        }
    }

    pub(super) fn members_of_mut(&mut self, name: &str) -> &mut [(String, Self)] {
        match self.get_mut(name) {
            Some(Self::Object(members)) => members,
            _ => &mut [],
        }
    }

    /// Returns the name of the component that a `$ref` points to.
    pub(in crate::emit::openapi) fn target(&self) -> Option<&str> {
        self.string_of("$ref")?.strip_prefix("#/components/schemas/")
    }

    /// Returns the `type` of a schema. In a list of types, `null` comes last.
    pub(in crate::emit::openapi) fn json_type(&self) -> Option<&str> {
        self.string_of("type").or_else(|| self.items_of("type").first()?.string())
    }

    /// Returns the members of `oneOf` or `anyOf`.
    pub(super) fn variants(&self) -> &[Self] {
        self.items_of(if self.has("oneOf") { "oneOf" } else { "anyOf" })
    }

    /// Returns the values of `const` or `enum`.
    pub(super) fn listed_values(&self) -> &[Self] {
        self.get("const").map_or_else(|| self.items_of("enum"), std::slice::from_ref)
    }

    /// Whether a schema allows only `null`.
    pub(super) fn is_null_schema(&self) -> bool {
        self.json_type() == Some("null") || self.listed_values() == [Self::Value(Value::Null)]
    }

    /// Whether a schema allows `null` beside its `type`.
    pub(super) fn has_nullable_type(&self) -> bool {
        self.has("nullable") || self.items_of("type").contains(&"null".into())
    }
}

pub(super) fn each_operation(document: &mut Node, mut visit: impl FnMut(&mut Node)) {
    for (_, path) in document.members_of_mut("paths") {
        let Node::Object(operations) = path else { continue };
        operations.iter_mut().for_each(|(_, operation)| visit(operation));
    }
}

/// Visits the schemas of parameters, headers and bodies, with their subschemas.
pub(super) fn each_inline_schema(node: &mut Node, visit: &mut dyn FnMut(&mut Node)) {
    match node {
        Node::Value(_) => {}
        Node::List(items) => items.iter_mut().for_each(|item| each_inline_schema(item, visit)),
        Node::Object(members) => {
            for (name, member) in members {
                match &**name {
                    "example" => {}
                    // A response header may be called `schema`.
                    "schema" if !member.has("schema") => each_subschema(member, visit),
                    _ => each_inline_schema(member, visit),
                }
            }
        }
    }
}

/// Visits a schema after its subschemas. The originals of simplified schemas are skipped.
pub(in crate::emit::openapi) fn each_subschema(
    schema: &mut Node,
    visit: &mut dyn FnMut(&mut Node),
) {
    let Node::Object(members) = schema else { return };
    for (keyword, member) in members {
        match (&**keyword, member) {
            ("properties", Node::Object(properties)) => {
                properties.iter_mut().for_each(|(_, property)| each_subschema(property, visit));
            }
            ("allOf" | "anyOf" | "oneOf" | "prefixItems" | "x-prefixItems", Node::List(parts)) => {
                parts.iter_mut().for_each(|part| each_subschema(part, visit));
            }
            ("items" | "additionalProperties", part) => each_subschema(part, visit),
            _ => {}
        }
    }
    visit(schema);
}
