//! The named schemas of a document while it is rewritten.

use std::collections::{BTreeSet, HashMap};

use super::tree;
use crate::emit::openapi::node::Node;
use crate::emit::openapi::schema::{component_key, reference, referenced};

/// Maximum length of a chain of references. It ends cycles in hand-written schemas.
const MAX_REFERENCES: usize = 32;

/// The members of `components/schemas`.
#[derive(Clone, Default)]
pub(super) struct Components {
    all: Vec<(String, Node)>,
    positions: HashMap<String, usize>,
    /// The [`folded`] names in use.
    taken: BTreeSet<String>,
}

/// Removes case and punctuation from a name, which generators change as their language requires.
pub(super) fn folded(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

impl Components {
    pub(super) fn new(schemas: Node) -> Self {
        let mut components = Self::default();
        if let Node::Object(all) = schemas {
            all.into_iter().for_each(|(name, schema)| components.set(&name, schema));
        }
        components
    }

    pub(super) fn get(&self, name: &str) -> Option<&Node> {
        Some(&self.all[*self.positions.get(name)?].1)
    }

    /// Adds or replaces a schema.
    pub(super) fn set(&mut self, name: &str, schema: Node) {
        if let Some(position) = self.positions.get(name) {
            self.all[*position].1 = schema;
            return;
        }
        self.taken.insert(folded(name));
        self.positions.insert(name.to_owned(), self.all.len());
        self.all.push((name.to_owned(), schema));
    }

    pub(super) fn is_taken(&self, name: &str) -> bool {
        self.taken.contains(&folded(name))
    }

    /// Returns `name` as a component key, with a number if it is taken.
    pub(super) fn free_name(&self, name: &str) -> String {
        let mut name = component_key(name);
        name.retain(|c| c.is_ascii_alphanumeric() || c == '_');
        let mut free = name.clone();
        let mut number = 1;
        while self.is_taken(&free) {
            number += 1;
            free = format!("{name}{number}");
        }
        free
    }

    /// Adds a schema under a free name, and returns a reference to it.
    pub(super) fn add(&mut self, name: &str, schema: Node) -> Node {
        let name = self.free_name(name);
        self.set(&name, schema);
        reference(&name)
    }

    /// Follows references, including those that are wrapped to carry annotations.
    pub(super) fn resolve<'a>(&'a self, mut schema: &'a Node) -> &'a Node {
        for _ in 0..MAX_REFERENCES {
            let Some(next) = self.follow(schema) else { break };
            schema = next;
        }
        schema
    }

    /// Returns the schema that this one only wraps or refers to, if there is one.
    fn follow<'a>(&'a self, schema: &'a Node) -> Option<&'a Node> {
        if schema.has("type") || schema.has("discriminator") {
            return None;
        }
        match (schema.items_of("allOf"), schema.variants()) {
            ([only], []) | ([], [only]) => Some(only),
            _ => self.get(schema.target()?),
        }
    }

    /// Returns the JSON types of a schema's values. `any` stands for a schema without a type.
    pub(super) fn json_types<'a>(&'a self, schema: &'a Node) -> BTreeSet<&'a str> {
        let mut types = BTreeSet::new();
        let mut seen = BTreeSet::new();
        let mut pending = vec![schema];
        while let Some(schema) = pending.pop() {
            let schema = self.resolve(schema);
            if !seen.insert(std::ptr::from_ref(schema)) {
                continue;
            }
            if schema.is_null_schema() {
                types.insert("null");
            } else if let Some(kind) = schema.json_type() {
                types.insert(kind);
                if schema.has_nullable_type() {
                    types.insert("null");
                }
            } else if !schema.variants().is_empty() {
                pending.extend(schema.variants());
            } else if let Some(first_part) = schema.items_of("allOf").first() {
                pending.push(first_part);
            } else {
                types.insert("any");
            }
        }
        types
    }

    /// Edits each component, including those that `edit` adds.
    pub(super) fn each_component(&mut self, mut edit: impl FnMut(&mut Self, &str, &mut Node)) {
        let mut position = 0;
        while let Some((name, mut schema)) = self.all.get(position).cloned() {
            edit(self, &name, &mut schema);
            self.all[position].1 = schema;
            position += 1;
        }
    }

    /// Edits each schema and subschema of the components and of the rest of the document.
    pub(super) fn each_schema(&mut self, rest: &mut Node, edit: &mut dyn FnMut(&Self, &mut Node)) {
        tree::each_inline_schema(rest, &mut |schema| edit(self, schema));
        self.each_component(|components, _, schema| {
            tree::each_subschema(schema, &mut |schema| edit(components, schema));
        });
    }

    /// Returns the components that the rest of the document still needs.
    pub(super) fn into_used(self, rest: &Node) -> Node {
        referenced(self.all, &[rest])
    }
}
