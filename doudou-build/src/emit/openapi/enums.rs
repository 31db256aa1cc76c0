//! The schemas of enums, in each of serde's four taggings.

use super::node::{Node, object};
use super::schema::{Metadata, Schemas, component_key, reference};
use crate::model::{Data, Enum, Tagging, Type, TypeKind, Variant};

/// Returns the JSON type of the variants if they all have the same one.
pub(super) fn kind(item: &Enum) -> Option<&'static str> {
    match item.tagging {
        _ if item.repr.is_some() => Some("integer"),
        Tagging::External if item.is_text() => Some("string"),
        Tagging::External if item.units > 0 => None,
        Tagging::External | Tagging::Internal { .. } | Tagging::Adjacent { .. } => Some("object"),
        Tagging::Untagged => None,
    }
}

/// Returns a schema that accepts only `null`.
pub(super) fn null(schemas: Schemas<'_>) -> Node {
    if schemas.is_3_1() {
        object().with("type", "null")
    } else {
        // OpenAPI 3.0 has no null type, but allows `null` in a schema without a type.
        object().with("enum", Node::list([Node::Value(serde_json::Value::Null)]))
    }
}

/// Returns a `oneOf` with a discriminator property.
pub(super) fn one_of<'a>(
    property: &str,
    named: impl Iterator<Item = (&'a str, &'a str)> + Clone,
) -> Node {
    let mapping = named.clone().map(|(value, schema)| {
        (value.to_owned(), Node::from(format!("#/components/schemas/{}", component_key(schema))))
    });
    let discriminator =
        object().with("propertyName", property).with("mapping", Node::Object(mapping.collect()));
    let any = Node::list(named.map(|(_, schema)| reference(schema)));
    object().with("oneOf", any).with("discriminator", discriminator)
}

impl Schemas<'_> {
    /// Returns an enum's schema and the named schemas of its variants.
    pub(super) fn enum_schemas(self, item: &Enum) -> (Node, Vec<(String, Node)>) {
        if let Some(repr) = item.repr {
            return (self.numeric_enum(item, repr), Vec::new());
        }
        match &item.tagging {
            Tagging::External => (self.external(item), Vec::new()),
            Tagging::Untagged => {
                let variants = item.variants.iter().map(|variant| self.untagged(variant));
                (either("anyOf", variants.collect()), Vec::new())
            }
            Tagging::Internal { tag } => {
                self.tagged(item, tag, |variant, key| self.internal(variant, key))
            }
            Tagging::Adjacent { tag, content } => {
                self.tagged(item, tag, |variant, key| self.adjacent(variant, key, content, item))
            }
        }
    }

    fn external(self, item: &Enum) -> Node {
        let (texts, others): (Vec<&Variant>, Vec<&Variant>) =
            item.variants.iter().partition(|variant| matches!(variant.data, Data::None));
        let mut schemas = Vec::new();
        if !texts.is_empty() {
            let mut node = object().with("type", "string");
            // With `#[serde(other)]`, any string is accepted.
            if !texts.iter().any(|variant| variant.other) {
                node.set("enum", Node::list(texts.iter().map(|one| Node::from(&one.wire))));
            }
            node.add_paragraph(&markdown_list(&texts));
            schemas.push(node);
        }
        for variant in others {
            let data = match &variant.data {
                Data::None => continue,
                Data::Value(value) => self.schema(&value.ty),
                Data::Fields(fields) => self.fields_schema(fields),
            };
            let node = object()
                .with("title", &variant.ident)
                .with("type", "object")
                .with("properties", object().with(&variant.wire, data))
                .with("required", Node::list([Node::from(&variant.wire)]))
                .with("additionalProperties", false);
            schemas.push(self.described(node, variant));
        }
        either("oneOf", schemas)
    }

    fn untagged(self, variant: &Variant) -> Node {
        let node = match &variant.data {
            Data::None => null(self),
            Data::Value(value) => self.schema(&value.ty),
            Data::Fields(fields) => {
                object().with("title", &variant.ident).merged(self.fields_schema(fields))
            }
        };
        self.described(node, variant)
    }

    /// Returns the union of an enum with a tag, and the named schemas of its variants. `schema`
    /// builds one of those from the variant and the name and schema of its tag property.
    fn tagged(
        self,
        item: &Enum,
        tag: &str,
        schema: impl Fn(&Variant, (String, Node)) -> Node,
    ) -> (Node, Vec<(String, Node)>) {
        let known = item.variants.iter().filter(|variant| !variant.other);
        let known: Vec<Node> = known.map(|variant| Node::from(&variant.wire)).collect();
        let mut variants = Vec::new();
        for variant in &item.variants {
            let tag_schema = if variant.other {
                // Matches any tag except those of the other variants.
                object()
                    .with("type", "string")
                    .with("not", object().with("enum", Node::list(known.clone())))
            } else {
                self.constant(&variant.wire)
            };
            let node = schema(variant, (tag.to_owned(), tag_schema));
            variants.push((variant.schema.clone(), self.described(node, variant)));
        }

        let named = item.variants.iter().map(|variant| (&*variant.wire, &*variant.schema));
        (one_of(tag, named), variants)
    }

    /// Returns the schema of an internally tagged variant.
    fn internal(self, variant: &Variant, tag: (String, Node)) -> Node {
        let tag_alone = |tag| self.object_schema(&crate::model::Fields::default(), vec![tag]);
        match &variant.data {
            Data::None => tag_alone(tag),
            Data::Fields(fields) => self.object_schema(fields, vec![tag]),
            Data::Value(value) => match self.without_newtypes(&value.ty) {
                Type::Map(_, value) => {
                    tag_alone(tag).with("additionalProperties", self.schema(value))
                }
                Type::Named(id) => match &self.service.type_def(*id).kind {
                    // Inline the fields: the referenced schema would reject the tag.
                    TypeKind::Struct(fields) if self.restricts_other_keys(fields) => {
                        self.object_schema(fields, vec![tag])
                    }
                    _ => {
                        object().with("allOf", Node::list([self.schema(&value.ty), tag_alone(tag)]))
                    }
                },
                _ => tag_alone(tag),
            },
        }
    }

    /// Whether a struct's schema restricts additional properties.
    fn restricts_other_keys(self, fields: &crate::model::Fields) -> bool {
        self.fields_schema(fields).has("additionalProperties")
    }

    /// Unwraps newtypes.
    fn without_newtypes<'a>(&'a self, ty: &'a Type) -> &'a Type {
        match ty {
            Type::Named(id) => match &self.service.type_def(*id).kind {
                TypeKind::Newtype(inner, _) => self.without_newtypes(&inner.ty),
                _ => ty,
            },
            ty => ty,
        }
    }

    /// Returns the schema of an adjacently tagged variant.
    fn adjacent(self, variant: &Variant, tag: (String, Node), content: &str, item: &Enum) -> Node {
        let mut required = vec![Node::from(&tag.0)];
        let mut properties = vec![tag];
        match &variant.data {
            Data::None => {}
            Data::Value(value) => {
                properties.push((content.to_owned(), self.schema(&value.ty)));
                if !matches!(value.ty, Type::Option(_)) {
                    required.push(Node::from(content));
                }
            }
            Data::Fields(fields) => {
                properties.push((content.to_owned(), self.fields_schema(fields)));
                required.push(Node::from(content));
            }
        }
        let node = object()
            .with("type", "object")
            .with("properties", Node::Object(properties))
            .with("required", Node::list(required));
        if item.closed { node.with("additionalProperties", false) } else { node }
    }

    fn described(self, mut node: Node, variant: &Variant) -> Node {
        let about =
            Metadata { docs: &variant.docs, aliases: &variant.aliases, ..Metadata::default() };
        self.describe(&mut node, &about);
        node
    }
}

/// Combines schemas under `keyword`; a single schema is returned as it is.
fn either(keyword: &str, mut schemas: Vec<Node>) -> Node {
    if schemas.len() == 1 { schemas.remove(0) } else { object().with(keyword, Node::List(schemas)) }
}

/// Formats the docs of unit variants as a Markdown list.
fn markdown_list(variants: &[&Variant]) -> String {
    // The schema of an open enum has no `enum`, so only this list names its values.
    let is_open = variants.iter().any(|variant| variant.other);
    let mut lines = Vec::new();
    for variant in variants {
        let text = one_line_docs(variant);
        if !text.is_empty() {
            lines.push(format!("- `{}`: {text}", variant.wire));
        } else if is_open {
            lines.push(format!("- `{}`", variant.wire));
        }
    }
    lines.join("\n")
}

/// Returns the docs of a variant on one line, with notes on its aliases and `#[serde(other)]`.
fn one_line_docs(variant: &Variant) -> String {
    let mut sentences = Vec::new();
    if !variant.docs.is_empty() {
        sentences.push(variant.docs.replace('\n', " "));
    }
    if !variant.aliases.is_empty() {
        let aliases: Vec<_> = variant.aliases.iter().map(|alias| format!("`{alias}`")).collect();
        sentences.push(format!("Also read as {}.", aliases.join(" or ")));
    }
    if variant.other {
        sentences.push("Used for any unknown value.".to_owned());
    }
    sentences.join(" ")
}
