//! The features that identify a variant of a union.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value;

use super::document::Document;
use super::normal::{Alternative, common_constraints, value_text};

#[derive(Clone)]
pub(super) struct Variant<'a> {
    pub(super) alternative: Rc<Alternative<'a>>,
    /// The fields that list their values, with the values by their JSON text.
    pub(super) enums: BTreeMap<&'a str, BTreeMap<String, Value>>,
}

/// The likeness of two variants. Greater is more similar, and earlier fields are more significant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Similarity {
    pub(super) shared: SharedFields,
    /// Whether the types are equal, and both variants or neither list their values.
    same_types: bool,
    same_field_count: bool,
    same_name: bool,
    same_required_and_enums: bool,
    same_formats_and_patterns: bool,
    same_limits: bool,
}

/// The numbers of fields that two variants both have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SharedFields {
    /// Only the fields that list their values.
    enums: usize,
    all: usize,
}

impl<'a> Variant<'a> {
    /// Returns the alternatives of a schema as variants, each with one JSON type.
    pub(super) fn all(document: &Document<'a>, alternatives: &[Rc<Alternative<'a>>]) -> Vec<Self> {
        alternatives
            .iter()
            .flat_map(Alternative::by_type)
            .flat_map(Alternative::by_pattern)
            .map(|alternative| Self::new(document, alternative))
            .collect()
    }

    fn new(document: &Document<'a>, alternative: Rc<Alternative<'a>>) -> Self {
        let mut enums = BTreeMap::new();
        for (&name, nodes) in &alternative.fields {
            if let Some(values) = common_constraints(document, nodes).values
                && !values.is_empty()
            {
                enums.insert(name, values);
            }
        }
        // The values that a discriminator assigns replace those that its field lists.
        for (&name, values) in &alternative.tags {
            let by_text = values.iter().map(|value| (value_text(value), value.clone()));
            enums.insert(name, by_text.collect());
        }
        Self { alternative, enums }
    }

    /// Returns one variant for each value of a field.
    pub(super) fn split(mut self, tag: &'a str) -> Vec<Self> {
        let mut variants = Vec::new();
        for (text, value) in self.enums.remove(tag).unwrap_or_default() {
            let mut variant = self.clone();
            Rc::make_mut(&mut variant.alternative).tags.insert(tag, vec![value.clone()]);
            variant.enums.insert(tag, [(text, value)].into());
            variants.push(variant);
        }
        variants
    }

    /// Returns the values of the union's tag, or in a union without a tag the only field.
    pub(super) fn keys(&self, tag: Option<&str>) -> Vec<&str> {
        let Some(tag) = tag else { return self.only_field().into_iter().collect() };
        let Some(values) = self.enums.get(tag) else { return Vec::new() };
        values.keys().map(String::as_str).collect()
    }

    /// Returns the variant's only field, if that is required and there is no discriminator.
    fn only_field(&self) -> Option<&'a str> {
        let Alternative { fields, required, tags, .. } = &*self.alternative;
        if fields.len() != 1 || !tags.is_empty() {
            return None;
        }
        fields.keys().next().copied().filter(|name| required.contains(name))
    }

    /// Returns the name of the schema that declares the variant.
    fn name(&self) -> Option<&str> {
        self.alternative.variant.as_ref()?.declared_at.schema_name()
    }

    /// Returns `None` if no value can belong to both variants.
    pub(super) fn similarity(&self, other: &Self) -> Option<Similarity> {
        if self.excludes(other) {
            return None;
        }

        let a = &self.alternative;
        let b = &other.alternative;
        let shared = SharedFields {
            enums: self.enums.keys().filter(|name| other.enums.contains_key(*name)).count(),
            all: a.fields.keys().filter(|name| b.fields.contains_key(*name)).count(),
        };
        Some(Similarity {
            shared,
            same_types: a.types == b.types && a.values.is_some() == b.values.is_some(),
            same_field_count: a.fields.len() == b.fields.len(),
            same_name: self.name() == other.name(),
            same_required_and_enums: a.required == b.required && self.enums == other.enums,
            same_formats_and_patterns: a.formats == b.formats
                && a.patterns.keys().eq(b.patterns.keys()),
            same_limits: a.limits.differences(&b.limits, a.types).is_empty(),
        })
    }

    /// Whether no value can belong to both variants.
    fn excludes(&self, other: &Self) -> bool {
        if !self.alternative.types.has(other.alternative.types) {
            return true;
        }
        for (name, values) in &self.enums {
            if let Some(other_values) = other.enums.get(name)
                && are_disjoint(values, other_values)
            {
                return true;
            }
        }
        if let Some(values) = &self.alternative.values
            && let Some(other_values) = &other.alternative.values
            && are_disjoint(values, other_values)
        {
            return true;
        }
        match (self.only_field(), other.only_field()) {
            (Some(field), Some(other_field)) => field != other_field,
            _ => false,
        }
    }

    /// Returns the variant's name as shown in messages.
    pub(super) fn words(&self, tag: Option<&str>) -> String {
        let list = |values: &BTreeMap<String, Value>| {
            values.keys().map(|value| value.trim_matches('"')).collect::<Vec<_>>().join("`, `")
        };
        // If the variant lacks the union's tag, any field with a single value identifies it.
        let tag = tag.and_then(|tag| self.enums.get_key_value(tag));
        let tag = tag.or_else(|| self.enums.iter().find(|(_, values)| values.len() == 1));
        if let Some((field, values)) = tag {
            format!("`{}` of `{field}`", list(values))
        } else if let Some(values) = &self.alternative.values {
            format!("the value `{}`", list(values))
        } else if let Some(field) = self.only_field() {
            format!("the field `{field}`")
        } else if let Some(name) = self.name() {
            format!("`{name}`")
        } else {
            self.alternative.types.words()
        }
    }
}

/// Whether two enums have no value in common.
fn are_disjoint(values: &BTreeMap<String, Value>, others: &BTreeMap<String, Value>) -> bool {
    !values.keys().any(|value| others.contains_key(value))
}
