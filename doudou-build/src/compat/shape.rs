//! The normal form of a schema, common to both OpenAPI versions.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::document::{Node, Pointer};
use super::limits::{Limits, Number};
use super::union::Union;

/// A bit set of JSON types, excluding `null`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Types(u8);

const NAMES: [(&str, u8); 6] = [
    ("boolean", 1),
    ("integer", 2),
    // Every integer is a number.
    ("number", 2 | 4),
    ("string", 8),
    ("array", 16),
    ("object", 32),
];

impl Types {
    pub(super) const ALL: Self = Self(63);
    pub(super) const NONE: Self = Self(0);

    /// Parses a type name. Returns `None` for `null` and for unknown names.
    pub(super) fn named(name: &str) -> Option<Self> {
        NAMES.iter().find(|(known, _)| *known == name).map(|(_, bits)| Self(*bits))
    }

    /// Returns the JSON type of a value.
    pub(super) fn of(value: &Value) -> Self {
        Self(match value {
            Value::Null => 0,
            Value::Bool(_) => 1,
            Value::Number(number) if number.is_f64() => 6,
            Value::Number(_) => 2,
            Value::String(_) => 8,
            Value::Array(_) => 16,
            Value::Object(_) => 32,
        })
    }

    pub(super) fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(super) fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Whether `other` has a type that `self` lacks.
    pub(super) fn lacks(self, other: Self) -> bool {
        other.0 & !self.0 != 0
    }

    pub(super) fn words(self) -> String {
        if self == Self::ALL {
            return "any value".to_owned();
        }
        let mut left = self.0;
        let mut names = Vec::new();
        // Widest first, because `number` includes `integer`.
        for (name, bits) in NAMES.iter().rev() {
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
#[derive(Debug, Clone)]
pub(super) enum Unknown<'a> {
    /// Undeclared fields are allowed.
    Open,
    /// Undeclared fields are rejected.
    Closed,
    /// The values of undeclared fields must match these schemas.
    Like(Vec<Node<'a>>),
}

/// A schema with its references resolved and its `allOf` merged.
#[derive(Debug, Clone)]
pub(super) struct Shape<'a> {
    /// The location of the schema's use.
    pub(super) outer: Pointer,
    /// The location of the schema's declaration, found by following `$ref` and single-member
    /// `allOf`, `anyOf` or `oneOf`.
    pub(super) home: Pointer,
    /// The name in `components/schemas`, if any.
    pub(super) name: Option<String>,
    pub(super) null: bool,
    pub(super) types: Types,
    /// Enum values except `null`, keyed by their text.
    pub(super) values: Option<BTreeMap<String, &'a Value>>,
    pub(super) limits: Limits,
    pub(super) steps: Option<Number>,
    pub(super) patterns: BTreeSet<&'a str>,
    pub(super) formats: BTreeSet<String>,
    /// Whether the items must be unique.
    pub(super) unique: bool,
    /// The schemas of `prefixItems`.
    pub(super) first_items: Vec<Node<'a>>,
    pub(super) items: Vec<Node<'a>>,
    pub(super) fields: BTreeMap<&'a str, Vec<Node<'a>>>,
    pub(super) required: BTreeSet<&'a str>,
    pub(super) unknown: Unknown<'a>,
    pub(super) unions: Vec<Union<'a>>,
    pub(super) read_only: bool,
    pub(super) write_only: bool,
    /// Number of document nodes read to build this shape.
    pub(super) cost: usize,
    /// Keywords that are compared only for equality.
    pub(super) keywords: BTreeMap<&'static str, &'a Value>,
}
