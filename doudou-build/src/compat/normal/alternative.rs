//! One alternative of a schema's normal form.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;

use super::limits::{Limits, Number};
use super::pattern;
use crate::compat::document::{Node, Pointer};

/// A bit set of JSON types, excluding `null`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::compat) struct Types(u8);

const NAMES: [(&str, Types); 6] = [
    ("boolean", Types::BOOLEAN),
    ("integer", Types::INTEGER),
    ("number", Types::NUMBER),
    ("string", Types::STRING),
    ("array", Types::ARRAY),
    ("object", Types::OBJECT),
];

impl Default for Types {
    fn default() -> Self {
        Self::ALL
    }
}

impl Types {
    pub(in crate::compat) const ALL: Self = Self(63);
    pub(in crate::compat) const NONE: Self = Self(0);
    const BOOLEAN: Self = Self(1);
    pub(in crate::compat) const INTEGER: Self = Self(2);
    pub(in crate::compat) const FRACTION: Self = Self(4);
    pub(in crate::compat) const NUMBER: Self = Self(2 | 4);
    pub(in crate::compat) const STRING: Self = Self(8);
    pub(in crate::compat) const ARRAY: Self = Self(16);
    pub(in crate::compat) const OBJECT: Self = Self(32);

    /// Parses a type name. An unknown name allows every type.
    pub(in crate::compat) fn named(name: &str) -> Self {
        let other = if name == "null" { Self::NONE } else { Self::ALL };
        NAMES.iter().find(|(known, _)| *known == name).map_or(other, |(_, types)| *types)
    }

    /// Returns the JSON type of a value.
    fn of(value: &Value) -> Self {
        match value {
            Value::Null => Self::NONE,
            Value::Bool(_) => Self::BOOLEAN,
            Value::Number(_) if matches!(Number::of(value), Some(Number::Whole(_))) => {
                Self::INTEGER
            }
            Value::Number(_) => Self::NUMBER,
            Value::String(_) => Self::STRING,
            Value::Array(_) => Self::ARRAY,
            Value::Object(_) => Self::OBJECT,
        }
    }

    /// Whether the sets have a type in common.
    pub(in crate::compat) fn has(self, other: Self) -> bool {
        self.and(other) != Self::NONE
    }

    pub(in crate::compat) fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(in crate::compat) fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Whether `other` has a type that `self` lacks.
    pub(in crate::compat) fn lacks(self, other: Self) -> bool {
        other.0 & !self.0 != 0
    }

    pub(in crate::compat) fn words(self) -> String {
        if self == Self::ALL {
            return "any value".to_owned();
        }
        let mut left = self.0;
        let mut names = Vec::new();
        // Widest first, because `number` includes `integer`.
        for (name, Self(bits)) in NAMES.iter().rev() {
            if left & bits == *bits {
                left &= !bits;
                names.push(*name);
            }
        }
        names.reverse();
        if names.is_empty() { "nothing".to_owned() } else { names.join(" or ") }
    }
}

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

/// A schema with its references resolved and its `allOf` merged.
#[derive(Debug, Clone, Default)]
pub(in crate::compat) struct Alternative<'a> {
    /// For a variant, its location in the union and that of its declaration.
    pub(in crate::compat) variant: Option<(Pointer, Pointer)>,
    pub(in crate::compat) types: Types,
    /// Enum values except `null`, keyed by their text.
    pub(in crate::compat) values: Option<BTreeMap<String, Value>>,
    pub(in crate::compat) limits: Limits,
    pub(in crate::compat) steps: Option<Number>,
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
        values.retain(|_, value| !self.types.lacks(Types::of(value)) && self.limits.allow(value));
        self.types = values.values().map(Types::of).fold(Types::NONE, Types::or);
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
        let own = all.into_iter().filter(|types| self.types.has(*types));
        if self.types == Types::ALL || own.clone().count() == 1 {
            return vec![Rc::clone(self)];
        }
        let narrowed = |types| {
            let mut alternative = Self { types: self.types.and(types), ..Self::clone(self) };
            alternative.settle_values();
            Rc::new(alternative)
        };
        own.map(narrowed).collect()
    }
}

/// Returns a value as JSON, with `1.0` as `1`.
pub(in crate::compat) fn value_text(value: &Value) -> String {
    Number::of(value).map_or_else(|| value.to_string(), |number| number.to_string())
}
