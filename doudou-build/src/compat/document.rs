//! Navigation in an OpenAPI document: nodes, pointers and references.

use std::cell::Cell;
use std::fmt;
use std::rc::Rc;

use serde_json::Value;

use crate::document::percent_decoded;

/// Maximum length of a chain of references. Longer chains count as unresolved.
pub(super) const LONGEST_CHAIN: usize = 64;

/// A JSON pointer (RFC 6901).
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Pointer(Rc<str>);

impl Pointer {
    /// Appends a segment.
    pub(super) fn join(&self, step: &str) -> Self {
        let is_plain = !step.as_bytes().contains(&b'~') && !step.as_bytes().contains(&b'/');
        let step = if is_plain { step } else { &step.replace('~', "~0").replace('/', "~1") };
        Self([&self.0, "/", step].concat().into())
    }

    /// Returns the schema's name if this points to an entry of `components/schemas`.
    pub(super) fn schema_name(&self) -> Option<&str> {
        self.component("schemas")
    }

    /// Returns the name if this points to an entry of a section of `components`.
    pub(super) fn component(&self, section: &str) -> Option<&str> {
        let (actual_section, name) = self.0.strip_prefix("/components/")?.split_once('/')?;
        if actual_section == section && !name.contains('/') { Some(name) } else { None }
    }

    pub(super) fn is_inside(&self, outer: &Self) -> bool {
        self.0.strip_prefix(&*outer.0).is_some_and(|rest| rest.starts_with('/'))
    }

    pub(super) fn steps(&self) -> Vec<String> {
        steps(&self.0)
    }
}

impl fmt::Display for Pointer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Splits a pointer into unescaped segments.
pub(super) fn steps(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~")).collect()
}

/// A JSON value and its location in the document.
#[derive(Debug, Clone)]
pub(super) struct Node<'a> {
    pub(super) value: &'a Value,
    pub(super) at: Pointer,
}

impl<'a> Node<'a> {
    /// Returns an id that is unique across both documents.
    pub(super) fn id(&self) -> usize {
        std::ptr::from_ref(self.value).addr()
    }

    pub(super) fn get(&self, name: &str) -> Option<Self> {
        let value = self.value.get(name)?;
        Some(Self { value, at: self.at.join(name) })
    }

    pub(super) fn text(&self, name: &str) -> Option<&'a str> {
        self.value.get(name)?.as_str()
    }

    pub(super) fn flag(&self, name: &str) -> bool {
        self.value.get(name).and_then(Value::as_bool).unwrap_or(false)
    }

    /// Lists the members of an object. Other values have none.
    pub(super) fn members(&self) -> impl Iterator<Item = (&'a str, Self)> + use<'a> {
        let at = self.at.clone();
        let members = self.value.as_object().into_iter().flatten();
        members.map(move |(name, value)| (name.as_str(), Self { value, at: at.join(name) }))
    }

    /// Lists the items of an array. Other values have none.
    pub(super) fn items(&self) -> impl Iterator<Item = Self> + use<'a> {
        let at = self.at.clone();
        let items = self.value.as_array().into_iter().flatten().enumerate();
        items.map(move |(number, value)| Self { value, at: at.join(&number.to_string()) })
    }

    /// Lists the members of the object under `name`.
    pub(super) fn members_of(&self, name: &str) -> impl Iterator<Item = (&'a str, Self)> + use<'a> {
        self.get(name).into_iter().flat_map(|node| node.members())
    }

    /// Lists the items of the array under `name`.
    pub(super) fn items_of(&self, name: &str) -> impl Iterator<Item = Self> + use<'a> {
        self.get(name).into_iter().flat_map(|node| node.items())
    }
}

#[derive(Debug, Clone)]
pub(super) struct Document<'a> {
    pub(super) root: Node<'a>,
    /// Whether schemas can have lists of types and keywords next to `$ref`, as in OpenAPI 3.1.
    pub(super) lists_types: bool,
    /// The remaining work steps, which both documents share.
    budget: &'a Cell<usize>,
}

impl<'a> Document<'a> {
    pub(super) fn new(value: &'a Value, budget: &'a Cell<usize>) -> Self {
        let lists_types =
            value["openapi"].as_str().is_some_and(|version| !version.starts_with("3.0"));
        Self { root: Node { value, at: Pointer("".into()) }, lists_types, budget }
    }

    /// Counts work steps. Returns `false` once the limit is reached.
    pub(super) fn spend(&self, steps: usize) -> bool {
        self.budget.update(|left| left.saturating_sub(steps));
        self.budget.get() > 0
    }

    pub(super) fn node(&self, at: &Pointer) -> Option<Node<'a>> {
        Some(Node { value: self.root.value.pointer(&at.0)?, at: at.clone() })
    }

    /// Returns the target of a reference within the document.
    pub(super) fn find(&self, reference: &str) -> Option<Node<'a>> {
        self.node(&Pointer(percent_decoded(reference.strip_prefix('#')?).into()))
    }

    /// Follows a node's references. Returns `None` if one of them is unresolved.
    pub(super) fn resolve(&self, node: Node<'a>) -> Option<Node<'a>> {
        let mut node = node;
        for _ in 0..LONGEST_CHAIN {
            let Some(reference) = node.text("$ref") else { return Some(node) };
            node = self.find(reference)?;
        }
        None
    }

    /// Returns a member of an object, with its `$ref` resolved.
    pub(super) fn member(&self, node: &Node<'a>, name: &str) -> Option<Node<'a>> {
        self.resolve(node.get(name)?)
    }
}

/// Whether a schema has no constraints: `{}` or `true`.
pub(super) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Object(keywords) => keywords.is_empty(),
        Value::Bool(allows_all) => *allows_all,
        _ => false,
    }
}
