//! Expands the unions of a schema into a flat list of alternatives.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value;

use super::alternative::{Alternative, Unknown, VariantLocation, value_text};
use super::flatten::{Flattening, common_constraints};
use super::types::Types;
use super::wrappers::unwrap;
use crate::compat::document::{Document, Node};

/// Maximum number of combinations of several unions in one schema. Beyond it, the unions are
/// compared one by one.
const MAX_COMBINATIONS: usize = 256;

/// A `oneOf` or an `anyOf`.
pub(super) struct Union<'a> {
    list: Node<'a>,
    variants: Vec<Node<'a>>,
    /// Whether an enclosing schema allows `null`.
    nullable: bool,
    /// The name of the discriminator field.
    discriminator: Option<&'a str>,
    /// The discriminator's values for each schema name or reference.
    mapping: BTreeMap<&'a str, Vec<&'a str>>,
}

impl<'a> Union<'a> {
    /// Creates the union that the schema `owner` declares in `list`.
    pub(super) fn new(
        owner: &Node<'a>,
        list: &Node<'a>,
        variants: Vec<Node<'a>>,
        nullable: bool,
    ) -> Self {
        let declared = &owner.value["discriminator"];
        let mut mapping: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (value, target) in declared["mapping"].as_object().into_iter().flatten() {
            mapping.entry(target.as_str().unwrap_or_default()).or_default().push(&**value);
        }
        let discriminator = declared["propertyName"].as_str();
        Self { list: list.clone(), variants, nullable, discriminator, mapping }
    }

    /// Narrows an alternative to one variant.
    fn choose(&self, document: &Document<'a>, variant: &Node<'a>, chosen: &mut Flattening<'a>) {
        chosen.merge(document, variant, self.nullable);
        let declared_at = unwrap(document, variant).node.at;
        chosen.alternative.variant =
            Some(VariantLocation { listed_at: variant.at.clone(), declared_at });

        let Some(field) = self.discriminator else { return };
        let field_schemas = chosen.alternative.fields.get(field).map_or(&[][..], Vec::as_slice);
        let values = self.tag_values(document, variant, field_schemas);
        if !values.is_empty() {
            chosen.alternative.tags.insert(field, values);
        }
    }

    /// Returns the values of the discriminator that select a variant. `field_schemas` describe the
    /// discriminator's field in that variant, and take precedence over the mapping.
    fn tag_values(
        &self,
        document: &Document<'a>,
        variant: &Node<'a>,
        field_schemas: &[Node<'a>],
    ) -> Vec<Value> {
        let field = common_constraints(document, field_schemas);
        let mapped = self.mapped_values(document, variant);
        let mut values: Vec<Value> = mapped.into_iter().map(Value::from).collect();
        if let Some(allowed) = field.values {
            values.retain(|value| allowed.contains_key(&value_text(value)));
            if values.is_empty() {
                values.extend(allowed.into_values());
            }
        } else if !field.types.has(Types::STRING) || field.keywords.contains_key("not") {
            return Vec::new();
        }
        values
    }

    /// Returns the values that the discriminator's mapping assigns to a variant.
    fn mapped_values(&self, document: &Document<'a>, variant: &Node<'a>) -> Vec<&'a str> {
        let name = variant.text("$ref").and_then(|target| target.rsplit('/').next());
        let mut by_name: Vec<&'a str> = Vec::new();
        for (target, values) in &self.mapping {
            if target.rsplit('/').next() == name {
                by_name.extend_from_slice(values);
            }
        }
        if !by_name.is_empty() {
            return by_name;
        }

        // A mapping may also reach the schema through another reference.
        if let Some(declaration) = document.resolve(variant.clone()) {
            for (target, values) in &self.mapping {
                let resolved = document.find(target).and_then(|node| document.resolve(node));
                if resolved.is_some_and(|node| node.at == declaration.at) {
                    return values.clone();
                }
            }
        }

        // Without a mapping, the name of the schema is the value.
        name.into_iter().collect()
    }

    /// Returns the variants that an alternative can still be narrowed to.
    fn possible_variants(&self, document: &Document<'a>, merged: &Flattening<'a>) -> &[Node<'a>] {
        // A subtype may include its base type, which lists all subtypes. Only that subtype applies.
        let is_merged =
            |variant: &&Node<'a>| merged.seen.contains(&unwrap(document, variant).node.id());
        if self.discriminator.is_some()
            && let Some(subtype) = self.variants.iter().find(is_merged)
        {
            return std::slice::from_ref(subtype);
        }
        &self.variants
    }
}

/// The normal form of a schema.
#[derive(Debug)]
pub(in crate::compat) struct Normal<'a> {
    pub(in crate::compat) null: bool,
    /// The alternatives beside `null`. There is at least one, which may allow nothing.
    pub(in crate::compat) alternatives: Vec<Rc<Alternative<'a>>>,
}

impl<'a> Normal<'a> {
    /// Normalises the intersection of schemas. Unless `values` is empty, only they are allowed.
    pub(in crate::compat) fn of(
        document: &Document<'a>,
        nodes: &[Node<'a>],
        values: &[Value],
    ) -> Self {
        let mut first = Flattening::of(document, nodes);
        if !values.is_empty() {
            first.forbids_null |= first.add_values(values);
        }

        // Each round takes one union of an alternative, and queues a copy for each of its variants.
        let mut pending = vec![first];
        let mut alternatives = Vec::new();
        let mut null = false;
        while let Some(mut next) = pending.pop() {
            let counts = next.unions.iter().map(|union| union.variants.len());
            let combinations = counts.fold(1, usize::saturating_mul);
            if next.unions.len() > 1 && combinations > MAX_COMBINATIONS {
                next.alternative.unions =
                    next.unions.drain(..).map(|union| union.list.clone()).collect();
            }
            let Some(union) = next.unions.pop_front() else {
                null |= !next.forbids_null;
                expand(with_listed_keys(document, next.finish()), &mut alternatives);
                continue;
            };
            // `pending` is a stack, so the first variant is pushed last.
            for variant in union.possible_variants(document, &next).iter().rev() {
                if document.spend(next.seen.len() + next.alternative.size()) {
                    let mut chosen = next.clone();
                    union.choose(document, variant, &mut chosen);
                    pending.push(chosen);
                }
            }
        }
        document.spend(alternatives.iter().map(Alternative::size).sum());
        Self { null, alternatives: merge_enums(alternatives).into_iter().map(Rc::new).collect() }
    }

    pub(in crate::compat) fn types(&self) -> Types {
        self.alternatives.iter().map(|alternative| alternative.types).fold(Types::NONE, Types::or)
    }

    /// Whether every value is allowed.
    pub(in crate::compat) fn is_any(&self) -> bool {
        self.alternatives.iter().any(|alternative| alternative.is_any())
    }
}

/// Turns a map whose keys are an enum into an object with one field for each key.
fn with_listed_keys<'a>(
    document: &Document<'a>,
    mut alternative: Alternative<'a>,
) -> Alternative<'a> {
    if let ([keys], Unknown::Like(values)) = (&alternative.keys[..], &alternative.unknown)
        && let Some(names) = unwrap(document, keys).node.value["enum"].as_array()
    {
        for name in names.iter().filter_map(Value::as_str) {
            alternative.fields.entry(name).or_insert_with(|| values.clone());
        }
        alternative.keys = Vec::new();
        alternative.unknown = Unknown::Closed;
    }
    alternative
}

/// Adds an alternative, unless it allows nothing. Two kinds are unions without `oneOf`, and are
/// added in parts: a closed object that has exactly one of its fields, and the format `ip`.
fn expand<'a>(mut alternative: Alternative<'a>, alternatives: &mut Vec<Alternative<'a>>) {
    let is_choice =
        matches!(alternative.unknown, Unknown::Closed) && alternative.required.is_empty();
    if is_choice && alternative.limits.remove_exactly_one_field() {
        for (name, nodes) in std::mem::take(&mut alternative.fields) {
            let fields = [(name, nodes)].into();
            let required = [name].into();
            alternatives.push(Alternative { fields, required, ..alternative.clone() });
        }
    } else if alternative.formats.contains("ip") {
        alternatives.extend(
            ["ipv4", "ipv6"]
                .map(|format| Alternative { formats: [format].into(), ..alternative.clone() }),
        );
    } else if alternative.types != Types::NONE {
        alternatives.push(alternative);
    }
}

/// Merges the alternatives that list their values into one enum. If there are several, only their
/// values are kept. The result is never empty.
fn merge_enums(alternatives: Vec<Alternative<'_>>) -> Vec<Alternative<'_>> {
    let (enums, mut alternatives): (Vec<_>, Vec<_>) =
        alternatives.into_iter().partition(|alternative| alternative.values.is_some());
    let merged = enums.into_iter().reduce(|mut all, one| {
        all.values.get_or_insert_default().extend(one.values.into_iter().flatten());
        Alternative { values: all.values, ..Alternative::default() }
    });
    if let Some(mut merged) = merged {
        merged.settle_values();
        alternatives.push(merged);
    }
    if alternatives.is_empty() {
        alternatives.push(Alternative { types: Types::NONE, ..Alternative::default() });
    }
    alternatives
}
