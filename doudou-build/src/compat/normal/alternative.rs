//! One alternative of a schema's normal form.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;

use super::limits::{Limits, Number};
use super::pattern;
use super::types::Types;
use crate::compat::document::{Node, Pointer};

/// The rule for undeclared fields.
#[derive(Debug, Clone, Default)]
pub(in crate::compat) enum Unknown<'a> {
    /// Undeclared fields are allowed.
    #[default]
    Open,
    /// Undeclared fields are rejected.
    Closed,
    /// The values of undeclared fields must match these schemas.
    Like(Vec<Node<'a>>),
}

/// The locations of a variant of a union.
#[derive(Debug, Clone)]
pub(in crate::compat) struct VariantLocation {
    /// The entry in the `oneOf` or `anyOf`.
    pub(in crate::compat) listed_at: Pointer,
    /// The schema that this entry is, or refers to.
    pub(in crate::compat) declared_at: Pointer,
}

/// A schema with its references resolved and its `allOf` merged.
#[derive(Debug, Clone, Default)]
pub(in crate::compat) struct Alternative<'a> {
    /// `None` unless a union lists this alternative.
    pub(in crate::compat) variant: Option<VariantLocation>,
    pub(in crate::compat) types: Types,
    /// Enum values except `null`, keyed by their text.
    pub(in crate::compat) values: Option<BTreeMap<String, Value>>,
    pub(in crate::compat) limits: Limits,
    pub(in crate::compat) multiple_of: Option<Number>,
    /// The patterns as written, by their canonical spelling.
    pub(in crate::compat) patterns: BTreeMap<String, &'a str>,
    pub(in crate::compat) formats: BTreeSet<&'a str>,
    /// Whether the items must be unique.
    pub(in crate::compat) unique: bool,
    /// The schemas of `prefixItems`.
    pub(in crate::compat) first_items: Vec<Node<'a>>,
    pub(in crate::compat) items: Vec<Node<'a>>,
    pub(in crate::compat) fields: BTreeMap<&'a str, Vec<Node<'a>>>,
    pub(in crate::compat) required: BTreeSet<&'a str>,
    pub(in crate::compat) unknown: Unknown<'a>,
    /// The schemas of `propertyNames`.
    pub(in crate::compat) keys: Vec<Node<'a>>,
    /// The discriminator fields, with the values that select this variant.
    pub(in crate::compat) tags: BTreeMap<&'a str, Vec<Value>>,
    /// The variant lists of unions that have too many combinations to expand.
    pub(in crate::compat) unions: Vec<Node<'a>>,
    /// Keywords that are compared only for equality.
    pub(in crate::compat) keywords: BTreeMap<&'a str, Value>,
}

impl Alternative<'_> {
    /// Whether the alternative has no type, and no keyword that may imply one.
    pub(in crate::compat) fn is_any(&self) -> bool {
        self.types == Types::ALL && self.values.is_none() && self.unions.is_empty()
    }

    /// Returns the number of fields and values, as a measure of work.
    pub(in crate::compat) fn size(&self) -> usize {
        self.fields.len() + self.values.as_ref().map_or(0, BTreeMap::len)
    }

    /// Makes the enum values and the other constraints agree.
    pub(in crate::compat) fn settle_values(&mut self) {
        let Some(values) = &mut self.values else { return };
        values.retain(|_, value| !self.types.lacks(json_type(value)) && self.limits.allow(value));
        self.types = values.values().map(json_type).fold(Types::NONE, Types::or);
        // An enum of `true` and `false` is a plain boolean.
        if self.types == Types::BOOLEAN && values.len() == 2 {
            self.values = None;
        }
    }

    /// Splits a string with the pattern `a|b` into one alternative for each branch.
    pub(in crate::compat) fn by_pattern(self: Rc<Self>) -> Vec<Rc<Self>> {
        let branches: Vec<_> =
            self.patterns.values().flat_map(|pattern| pattern::branches(pattern)).collect();
        if self.types != Types::STRING || self.patterns.len() != 1 || branches.len() < 2 {
            return vec![self];
        }
        let plain = Self { patterns: BTreeMap::new(), ..Self::clone(&self) };
        let narrowed = |branch| {
            Rc::new(Self { patterns: [(pattern::key(branch), branch)].into(), ..plain.clone() })
        };
        branches.into_iter().map(narrowed).collect()
    }

    /// Splits an alternative with a list of types into one alternative for each type.
    pub(in crate::compat) fn by_type(self: &Rc<Self>) -> Vec<Rc<Self>> {
        let all = [Types::BOOLEAN, Types::NUMBER, Types::STRING, Types::ARRAY, Types::OBJECT];
        let allowed = all.into_iter().filter(|types| self.types.has(*types));
        if self.types == Types::ALL || allowed.clone().count() == 1 {
            return vec![Rc::clone(self)];
        }
        let narrowed = |types| {
            let mut alternative = Self { types: self.types.and(types), ..Self::clone(self) };
            alternative.settle_values();
            Rc::new(alternative)
        };
        allowed.map(narrowed).collect()
    }
}

/// Returns the JSON type of a value.
fn json_type(value: &Value) -> Types {
    match value {
        Value::Null => Types::NONE,
        Value::Bool(_) => Types::BOOLEAN,
        Value::Number(_) if matches!(Number::of(value), Some(Number::Whole(_))) => Types::INTEGER,
        Value::Number(_) => Types::NUMBER,
        Value::String(_) => Types::STRING,
        Value::Array(_) => Types::ARRAY,
        Value::Object(_) => Types::OBJECT,
    }
}

/// Returns a value as JSON, with `1.0` as `1`.
pub(in crate::compat) fn value_text(value: &Value) -> String {
    Number::of(value).map_or_else(|| value.to_string(), |number| number.to_string())
}
