//! Compares the fields of two objects.

use std::collections::BTreeSet;

use super::constraints::Alternatives;
use super::document::{Document, Node, Pointer};
use super::normal::{Alternative, STRING, Unknown, is_null, unwrap};
use super::pair::{Medium, Usage};
use super::{ChangeKind, Direction, Effect};

impl<'a> Alternatives<'_, 'a> {
    pub(super) fn objects(&mut self) {
        let names = [self.old, self.new].map(|alternative| {
            alternative.fields.keys().chain(&alternative.required).chain(alternative.tags.keys())
        });
        let names: BTreeSet<&str> = names.into_iter().flatten().copied().collect();
        names.into_iter().for_each(|name| self.field(name));
        self.unknown_fields();
        self.keys();
    }

    fn field(&mut self, name: &str) {
        let Self { old, new, context, .. } = *self;
        let direction = context.direction;
        let is_form = context.medium == Medium::Form;
        let medium = if is_form { Medium::Text } else { Medium::Json };
        let a = Field::of(&self.graph.old, old, name, direction, &context.at[0]);
        let b = Field::of(&self.graph.new, new, name, direction, &context.at[1]);
        let is_closed =
            |alternative: &Alternative<'_>| matches!(alternative.unknown, Unknown::Closed);
        let is_request = direction == Direction::Request;
        let (kind, effect, text) = match (a.usage, b.usage) {
            (Some(usage), None) => {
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
                let effect = Effect { narrower: b.required && !a.required, wider: is_closed(old) };
                let text = if is_request && b.required {
                    "added as a required field"
                } else {
                    "field added"
                };
                (ChangeKind::FieldAdded, effect, text)
            }
            (was, is) => {
                if let Some(usages) = was.zip(is) {
                    self.nested(usages.into(), medium);
                }
                let (effect, text) = match (a.required, b.required) {
                    (false, true) if is_request => (Effect::NARROWER, "it is now required"),
                    (false, true) => (Effect::NARROWER, "it is now always present"),
                    (true, false) => (Effect::WIDER, "it is now optional"),
                    _ => return,
                };
                (ChangeKind::FieldRequired, effect, text)
            }
        };
        self.outcome.findings.push(context.moved([a.at, b.at]).finding(kind, effect, text));
    }

    fn unknown_fields(&mut self) {
        let (effect, text) = match [&self.old.unknown, &self.new.unknown] {
            [Unknown::Closed, Unknown::Closed] | [Unknown::Open, Unknown::Open] => return,
            [_, Unknown::Closed] => (Effect::NARROWER, "unknown fields are refused now"),
            [Unknown::Closed, _] => (Effect::WIDER, "unknown fields are now allowed"),
            both => {
                let nodes = both
                    .map(|unknown| if let Unknown::Like(nodes) = unknown { &**nodes } else { &[] });
                return self.nested(nodes.map(Usage::from), Medium::Json);
            }
        };
        self.report(ChangeKind::UnknownFields, effect, text);
    }

    /// Compares `propertyNames`, which OpenAPI 3.0 can't express.
    fn keys(&mut self) {
        let keys = [&self.old.keys, &self.new.keys];
        let stated = keys.iter().filter(|nodes| !nodes.is_empty()).count();
        if stated == 2 || stated == 1 && self.same_version() {
            let usages = [0, 1].map(|side| {
                let string =
                    Node { value: &STRING, at: self.context.at[side].join("propertyNames") };
                Usage::<'a>::from(&[&[string], &keys[side][..]].concat()[..])
            });
            self.nested(usages, Medium::Text);
        }
    }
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
        let is_hidden = |node| {
            let found = unwrap(document, node);
            let [hidden, _] = direction.order([found.read_only, found.write_only]);
            hidden || !required && is_null(found.node.value)
        };
        if values.is_empty() && nodes.iter().any(is_hidden) {
            return Self { usage: None, required: false, at: object.clone() };
        }
        let at = nodes.first().map_or(object, |node| &node.at).clone();
        let is_declared = !nodes.is_empty() || !values.is_empty();
        Self { usage: is_declared.then_some(Usage { nodes, values }), required, at }
    }
}
