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

/// The likeness of two variants. Greater is more similar.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Similarity {
    /// The numbers of enum fields and of all fields that both have.
    pub(super) shared: (usize, usize),
    /// The other features that are equal, the most significant first.
    equal: [bool; 6],
}

impl<'a> Variant<'a> {
    /// Returns the alternatives of a schema as variants, each with one JSON type.
    pub(super) fn all(document: &Document<'a>, alternatives: &[Rc<Alternative<'a>>]) -> Vec<Self> {
        let variant = |own: Rc<Alternative<'a>>| {
            let fields = own.fields.iter();
            let listed = fields.filter_map(|(name, nodes)| {
                Some((*name, common_constraints(document, nodes).values?))
            });
            let tags = own.tags.iter().map(|(name, values)| {
                (*name, values.iter().map(|value| (value_text(value), value.clone())).collect())
            });
            let enums = listed.filter(|(_, values)| !values.is_empty()).chain(tags).collect();
            Self { enums, alternative: own }
        };
        alternatives
            .iter()
            .flat_map(Alternative::by_type)
            .flat_map(Alternative::by_pattern)
            .map(variant)
            .collect()
    }

    /// Returns one variant for each value of a field.
    pub(super) fn split(mut self, tag: &'a str) -> Vec<Self> {
        let values = self.enums.remove(tag).into_iter().flatten();
        let narrowed = |(text, value): (String, Value)| {
            let mut variant = self.clone();
            Rc::make_mut(&mut variant.alternative).tags.insert(tag, vec![value.clone()]);
            variant.enums.insert(tag, [(text, value)].into());
            variant
        };
        values.map(narrowed).collect()
    }

    /// Returns the values of the union's tag, or in a union without a tag the only field.
    pub(super) fn keys(&self, tag: Option<&str>) -> Vec<&str> {
        match tag {
            Some(tag) => {
                self.enums.get(tag).into_iter().flatten().map(|entry| &**entry.0).collect()
            }
            None => self.only_field().into_iter().collect(),
        }
    }

    fn only_field(&self) -> Option<&'a str> {
        let Alternative { fields, required, tags, .. } = &*self.alternative;
        let first = fields.keys().next().copied();
        first.filter(|name| fields.len() == 1 && tags.is_empty() && required.contains(name))
    }

    fn name(&self) -> Option<&str> {
        self.alternative.variant.as_ref()?.1.schema_name()
    }

    /// Returns `None` if no value can belong to both variants.
    pub(super) fn similarity(&self, other: &Self) -> Option<Similarity> {
        let a = &self.alternative;
        let b = &other.alternative;
        let enums =
            self.enums.iter().filter_map(|(name, values)| Some((values, other.enums.get(name)?)));
        let mut lists = enums.clone().chain(a.values.as_ref().zip(b.values.as_ref()));
        if !a.types.has(b.types)
            || lists.any(|(a, b)| !a.keys().any(|value| b.contains_key(value)))
            || self.only_field().zip(other.only_field()).is_some_and(|(a, b)| a != b)
        {
            return None;
        }
        let fields = a.fields.keys().filter(|name| b.fields.contains_key(*name));
        let equal = [
            a.types == b.types && a.values.is_some() == b.values.is_some(),
            a.fields.len() == b.fields.len(),
            self.name() == other.name(),
            a.required == b.required && self.enums == other.enums,
            a.formats == b.formats && a.patterns.keys().eq(b.patterns.keys()),
            a.limits.differences(&b.limits, a.types).is_empty(),
        ];
        Some(Similarity { shared: (enums.count(), fields.count()), equal })
    }

    /// Returns the variant's name as shown in messages.
    pub(super) fn words(&self, tag: Option<&str>) -> String {
        let list = |values: &BTreeMap<String, Value>| {
            values.keys().map(|value| value.trim_matches('"')).collect::<Vec<_>>().join("`, `")
        };
        let tag = tag.and_then(|tag| self.enums.get_key_value(tag));
        let tag = tag.or_else(|| self.enums.iter().find(|(_, values)| values.len() == 1));
        match (tag, &self.alternative.values, self.only_field(), self.name()) {
            (Some((field, values)), ..) => format!("`{}` of `{field}`", list(values)),
            (_, Some(values), ..) => format!("the value `{}`", list(values)),
            (_, _, Some(field), _) => format!("the field `{field}`"),
            (.., Some(name)) => format!("`{name}`"),
            _ => self.alternative.types.words(),
        }
    }
}
