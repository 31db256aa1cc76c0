//! Compares the fields of two objects.

use std::collections::BTreeSet;

use super::constraints::Alternatives;
use super::document::{Document, Node, Pointer};
use super::normal::{Alternative, STRING, Unknown, is_null, unwrap};
use super::pair::{Medium, Usage};
use super::{ChangeKind, Direction, Effect};

impl<'a> Alternatives<'_, 'a> {
    pub(super) fn objects(&mut self) {
        let mut names: BTreeSet<&str> = BTreeSet::new();
        for alternative in [self.old, self.new] {
            names.extend(alternative.fields.keys().copied());
            names.extend(alternative.required.iter().copied());
            names.extend(alternative.tags.keys().copied());
        }
        for name in names {
            self.field(name);
        }
        self.unknown_fields();
        self.keys();
    }

    fn field(&mut self, name: &str) {
        let Self { old, new, context, .. } = *self;
        let direction = context.direction;
        let is_form = context.medium == Medium::Form;
        let medium = if is_form { Medium::Text } else { Medium::Json };
        let [old_at, new_at] = &context.at;
        let was = Field::of(&self.graph.old, old, name, direction, old_at);
        let is = Field::of(&self.graph.new, new, name, direction, new_at);
        let is_closed =
            |alternative: &Alternative<'_>| matches!(alternative.unknown, Unknown::Closed);
        let is_request = direction == Direction::Request;

        let (kind, effect, text) = match (was.usage, is.usage) {
            (Some(usage), None) => {
                // The field is undeclared now, so the schema of undeclared fields applies to it.
                if let Unknown::Like(nodes) = &new.unknown {
                    self.nested([usage, nodes[..].into()], medium);
                }
                let effect = Effect { narrower: is_closed(new) || is_form, wider: true };
                (ChangeKind::FieldRemoved, effect, "field removed")
            }
            (None, Some(usage)) => {
                if let Unknown::Like(nodes) = &old.unknown {
                    self.nested([nodes[..].into(), usage], medium);
                }
                let effect =
                    Effect { narrower: is.required && !was.required, wider: is_closed(old) };
                let text = if is_request && is.required {
                    "added as a required field"
                } else {
                    "field added"
                };
                (ChangeKind::FieldAdded, effect, text)
            }
            (old_usage, new_usage) => {
                if let (Some(old_usage), Some(new_usage)) = (old_usage, new_usage) {
                    self.nested([old_usage, new_usage], medium);
                }
                let (effect, text) = match (was.required, is.required) {
                    (false, true) if is_request => (Effect::NARROWER, "it is now required"),
                    (false, true) => (Effect::NARROWER, "it is now always present"),
                    (true, false) => (Effect::WIDER, "it is now optional"),
                    _ => return,
                };
                (ChangeKind::FieldRequired, effect, text)
            }
        };
        self.outcome.findings.push(context.moved([was.at, is.at]).finding(kind, effect, text));
    }

    fn unknown_fields(&mut self) {
        let (effect, text) = match [&self.old.unknown, &self.new.unknown] {
            [Unknown::Closed, Unknown::Closed] | [Unknown::Open, Unknown::Open] => return,
            [_, Unknown::Closed] => (Effect::NARROWER, "unknown fields are refused now"),
            [Unknown::Closed, _] => (Effect::WIDER, "unknown fields are now allowed"),
            [old, new] => {
                return self.nested([unknown_usage(old), unknown_usage(new)], Medium::Json);
            }
        };
        self.report(ChangeKind::UnknownFields, effect, text);
    }

    /// Compares `propertyNames`, which OpenAPI 3.0 can't express.
    fn keys(&mut self) {
        let Self { old, new, context, .. } = *self;
        let is_comparable = match (old.keys.is_empty(), new.keys.is_empty()) {
            (true, true) => false,
            (false, false) => true,
            _ => self.same_version(),
        };
        if is_comparable {
            let [old_at, new_at] = &context.at;
            self.nested([key_usage(old, old_at), key_usage(new, new_at)], Medium::Text);
        }
    }
}

/// Returns the schemas that the values of undeclared fields must match, if there are any.
fn unknown_usage<'a>(unknown: &Unknown<'a>) -> Usage<'a> {
    let nodes = match unknown {
        Unknown::Like(nodes) => nodes.clone(),
        Unknown::Open | Unknown::Closed => Vec::new(),
    };
    Usage { nodes, values: Vec::new() }
}

/// Returns the schemas of an object's keys: they are strings, and match its `propertyNames`.
fn key_usage<'a>(object: &Alternative<'a>, object_at: &Pointer) -> Usage<'a> {
    let mut nodes: Vec<Node<'a>> =
        vec![Node { value: &STRING, at: object_at.join("propertyNames") }];
    nodes.extend_from_slice(&object.keys);
    Usage { nodes, values: Vec::new() }
}

/// An object's field as it appears in one direction: in requests or in responses.
struct Field<'a> {
    /// The field's schema. `None` if it is undeclared or carries no data in this direction.
    usage: Option<Usage<'a>>,
    required: bool,
    at: Pointer,
}

impl<'a> Field<'a> {
    fn of(
        document: &Document<'a>,
        alternative: &Alternative<'a>,
        name: &str,
        direction: Direction,
        object: &Pointer,
    ) -> Self {
        let nodes = alternative.fields.get(name).cloned().unwrap_or_default();
        let values = alternative.tags.get(name).cloned().unwrap_or_default();
        let required = alternative.required.contains(name) || !values.is_empty();
        let carries_no_data = |node| {
            let schema = unwrap(document, node);
            let is_excluded = match direction {
                Direction::Request => schema.read_only,
                Direction::Response => schema.write_only,
            };
            is_excluded || (!required && is_null(schema.node.value))
        };
        if values.is_empty() && nodes.iter().any(carries_no_data) {
            return Self { usage: None, required: false, at: object.clone() };
        }
        let at = nodes.first().map_or(object, |node| &node.at).clone();
        let is_declared = !nodes.is_empty() || !values.is_empty();
        let usage = if is_declared { Some(Usage { nodes, values }) } else { None };
        Self { usage, required, at }
    }
}
