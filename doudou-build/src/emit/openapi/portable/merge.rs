//! Merges several schemas into one that a generator can express as a plain type.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::components::Components;
use crate::emit::openapi::node::{Node, object};

/// Maximum nesting depth of the schemas that are merged.
const MAX_DEPTH: usize = 64;

/// An object schema without references and combinators at its top level.
#[derive(Clone, Default)]
pub(super) struct Object {
    pub(super) properties: Vec<(String, Node)>,
    pub(super) required: BTreeSet<String>,
    /// The value of `additionalProperties`.
    pub(super) rest: Option<Node>,
    /// Whether a union was merged, so that the object allows more than its source.
    pub(super) has_union: bool,
}

/// A variant that has members beside its properties.
struct MapVariant {
    property_names: BTreeSet<String>,
    /// The schema of the other members.
    values: Node,
}

impl Object {
    /// Returns an object that holds a value of any of the variants.
    pub(super) fn any_of(components: &Components, variants: Vec<Self>) -> Self {
        let required = variants.first().map_or_default(|first| first.required.clone());
        let mut merged = Self { required, has_union: true, ..Self::default() };

        // Collect the schemas of each property, in the order in which the names first appear.
        let mut properties: Vec<(String, Vec<Node>)> = Vec::new();
        let mut positions = BTreeMap::new();
        let mut maps = Vec::new();
        for variant in variants {
            merged.required.retain(|name| variant.required.contains(name));
            if variant.is_map()
                && let Some(values) = variant.rest
            {
                merged.rest = Some(object());
                let property_names =
                    variant.properties.iter().map(|(name, _)| name.clone()).collect();
                maps.push(MapVariant { property_names, values });
            }
            for (name, schema) in variant.properties {
                let position = *positions.entry(name.clone()).or_insert_with(|| {
                    properties.push((name, Vec::new()));
                    properties.len() - 1
                });
                properties[position].1.push(schema);
            }
        }

        for (name, mut schemas) in properties {
            // A map may use the name of another variant's property as a key.
            for map in maps.iter().filter(|map| !map.property_names.contains(&name)) {
                schemas.push(map.values.clone());
            }
            let mut schema = common_or_null(components, schemas);
            // A client would send the default with every variant.
            schema.extract("default");
            merged.properties.push((name, schema));
        }
        merged
    }

    /// Whether the object has members beside its properties.
    pub(super) fn is_map(&self) -> bool {
        self.rest.as_ref().is_some_and(|rest| *rest != false.into())
    }

    /// Adds another part of the same object.
    fn extend(&mut self, mut other: Self) {
        let known: HashSet<&String> = self.properties.iter().map(|(name, _)| name).collect();
        other.properties.retain(|(name, _)| !known.contains(name));
        self.properties.extend(other.properties);
        self.required.extend(other.required);
        self.rest = self.rest.take().or(other.rest);
        self.has_union |= other.has_union;
    }

    pub(super) fn into_schema(self) -> Node {
        let names = self.properties.iter().map(|(name, _)| name);
        let required = names.filter(|name| self.required.contains(*name)).map(Node::from);
        let required: Vec<Node> = required.collect();
        let mut schema = object().with("type", "object");
        if !self.properties.is_empty() {
            schema.set("properties", Node::Object(self.properties));
        }
        if !required.is_empty() {
            schema.set("required", Node::List(required));
        }
        if let Some(rest) = self.rest {
            schema.set("additionalProperties", rest);
        }
        schema
    }
}

/// Reads schemas as [`Object`]s, from a copy of the components that later edits don't affect.
pub(super) struct Objects<'a> {
    pub(super) components: &'a Components,
    /// The components that have been read, by name.
    known: HashMap<String, Object>,
    /// The JSON types of the components, by name, as far as they have been needed.
    types: HashMap<String, BTreeSet<&'a str>>,
    /// The number of components that are being read inside one another.
    depth: usize,
}

impl<'a> Objects<'a> {
    pub(super) fn new(components: &'a Components) -> Self {
        Self { components, known: HashMap::new(), types: HashMap::new(), depth: 0 }
    }

    /// Like [`Components::json_types`], but reads a union once for all its uses.
    pub(super) fn json_types<'b>(&mut self, schema: &'b Node) -> BTreeSet<&'b str>
    where
        'a: 'b,
    {
        let components = self.components;
        let inner = match schema.items_of("allOf") {
            [only] if !schema.has("type") => only,
            _ => schema,
        };
        if let Some(name) = inner.target()
            && let Some(named) = components.get(name)
        {
            let known = self.types.entry(name.to_owned());
            return known.or_insert_with(|| components.json_types(named)).clone();
        }
        components.json_types(schema)
    }

    /// Merges a schema with all that it refers to or combines at its top level.
    pub(super) fn read(&mut self, schema: &Node) -> Object {
        if let Some(name) = schema.target() {
            return self.read_component(name);
        }
        let required = schema.items_of("required").iter().filter_map(Node::string);
        let mut whole = Object {
            properties: schema.members_of("properties").to_vec(),
            required: required.map(str::to_owned).collect(),
            rest: schema.get("additionalProperties").cloned(),
            has_union: false,
        };
        for part in schema.items_of("allOf") {
            whole.extend(self.read(part));
        }
        if !schema.variants().is_empty() {
            let variants = schema.variants().iter().map(|variant| self.read(variant)).collect();
            whole.extend(Object::any_of(self.components, variants));
        }
        whole
    }

    fn read_component(&mut self, name: &str) -> Object {
        if let Some(known) = self.known.get(name) {
            return known.clone();
        }
        let any = Object { rest: Some(object()), has_union: true, ..Object::default() };
        if self.depth >= MAX_DEPTH {
            return any;
        }
        let Some(schema) = self.components.get(name) else { return any };

        // A schema that includes itself finds this entry.
        self.known.insert(name.to_owned(), any);
        self.depth += 1;
        let read = self.read(schema);
        self.depth -= 1;
        self.known.insert(name.to_owned(), read.clone());
        read
    }
}

/// Like [`common`], but keeps the type of a property that is `null` in some variants, as the data
/// of an envelope is beside an error.
fn common_or_null(components: &Components, schemas: Vec<Node>) -> Node {
    let (mut nulls, values): (Vec<_>, Vec<_>) = schemas.into_iter().partition(Node::is_null_schema);
    if values.is_empty() {
        return common(components, &nulls);
    }
    let value = common(components, &values);
    let allows_null = value == object()
        || value.has_nullable_type()
        || value.items_of("anyOf").iter().any(Node::is_null_schema);
    match nulls.pop() {
        Some(null) if !allows_null => object().with("anyOf", Node::list([value, null])),
        _ => value,
    }
}

/// Returns a schema without a union that allows the values of all the schemas.
pub(super) fn common(components: &Components, schemas: &[Node]) -> Node {
    let Some((first, others)) = schemas.split_first() else { return object() };
    if others.iter().all(|other| without_annotations(other) == without_annotations(first)) {
        return first.clone();
    }

    let kinds: BTreeSet<&str> =
        schemas.iter().flat_map(|schema| components.json_types(schema)).collect();
    let mut merged = match kinds.into_iter().collect::<Vec<_>>()[..] {
        ["array"] => object().with("type", "array").with("items", object()),
        ["integer"] => object().with("type", "integer").with("format", "int64"),
        ["number"] => object().with("type", "number").with("format", "double"),
        [kind @ ("boolean" | "string")] => object().with("type", kind),
        _ => return object(),
    };

    // If each schema lists its values, the merged one lists them all.
    let lists = schemas.iter().map(|schema| components.resolve(schema).listed_values());
    if lists.clone().all(|values| !values.is_empty()) {
        let mut seen = BTreeSet::new();
        let values = lists.flatten().filter(|value| seen.insert(value.to_text()));
        merged.set("enum", Node::list(values.cloned()));
    }
    merged
}

fn without_annotations(schema: &Node) -> Node {
    let mut schema = schema.clone();
    schema.extract_annotations();
    schema
}

/// Replaces a schema with a simpler one. Generators ignore `not` and validators don't, so a double
/// negation keeps the original in force.
pub(super) fn simplify(schema: &mut Node, simple: Node) {
    let annotations = schema.extract_annotations();
    *schema = simple.with("not", object().with("not", schema.take())).merged(annotations);
}

/// Hides one keyword of a schema from generators; see [`simplify`].
pub(super) fn without(schema: &mut Node, keyword: &str) {
    let mut simple = schema.clone();
    simple.extract(keyword);
    simplify(schema, simple);
}
