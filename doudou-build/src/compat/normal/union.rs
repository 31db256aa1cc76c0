//! Expands the unions of a schema into a flat list of alternatives.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::Value;

use super::flatten::{Flattening, shape};
use super::shape::{Shape, Types, Unknown, value_text};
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
    /// The discriminator's values for each schema name.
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
            let name = target.as_str().and_then(|target| target.rsplit('/').next());
            mapping.entry(name.unwrap_or_default()).or_default().push(&**value);
        }
        let discriminator = declared["propertyName"].as_str();
        Self { list: list.clone(), variants, nullable, discriminator, mapping }
    }

    /// Narrows a shape to one variant.
    fn choose(&self, document: &Document<'a>, variant: &Node<'a>, chosen: &mut Flattening<'a>) {
        chosen.merge(document, variant, self.nullable);
        let declaration = unwrap(document, variant).node.at;
        chosen.shape.variant = Some((variant.at.clone(), declaration));
        let Some(field) = self.discriminator else { return };
        let own = shape(document, chosen.shape.fields.get(field).map_or(&[], Vec::as_slice));
        // Without a mapping, the name of the schema is the value.
        let name = variant.text("$ref").and_then(|target| target.rsplit('/').next());
        let mapped = name.and_then(|name| self.mapping.get(name));
        let values = mapped.map_or(name.as_slice(), Vec::as_slice).iter();
        let mut values: Vec<Value> = values.map(|value| (*value).into()).collect();
        if let Some(own) = own.values {
            values.retain(|value| own.contains_key(&value_text(value)));
            if values.is_empty() {
                values.extend(own.into_values());
            }
        } else if !own.types.has(Types::STRING) || own.keywords.contains_key("not") {
            return;
        }
        if !values.is_empty() {
            chosen.shape.tags.insert(field, values);
        }
    }
}

/// The normal form of a schema.
#[derive(Debug)]
pub(in crate::compat) struct Normal<'a> {
    pub(in crate::compat) null: bool,
    /// The alternatives beside `null`. There is at least one, which may allow nothing.
    pub(in crate::compat) shapes: Vec<Rc<Shape<'a>>>,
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
        let (mut pending, mut shapes, mut null) = (vec![first], Vec::new(), false);
        while let Some(mut next) = pending.pop() {
            let counts = next.unions.iter().map(|union| union.variants.len());
            if counts.len() > 1 && counts.fold(1, usize::saturating_mul) > MAX_COMBINATIONS {
                next.shape.unions = next.unions.drain(..).map(|it| it.list.clone()).collect();
            }
            let Some(union) = next.unions.pop_front() else {
                null |= !next.forbids_null;
                expand(with_listed_keys(document, next.finish()), &mut shapes);
                continue;
            };
            // A subtype may include its base type, which lists all subtypes.
            let is_merged = |it: &&Node<'a>| next.seen.contains(&unwrap(document, it).node.id());
            let subtype = union.discriminator.and_then(|_| union.variants.iter().find(is_merged));
            for variant in subtype.map_or(&*union.variants, std::slice::from_ref).iter().rev() {
                if document.spend(next.seen.len() + next.shape.size()) {
                    let mut chosen = next.clone();
                    union.choose(document, variant, &mut chosen);
                    pending.push(chosen);
                }
            }
        }
        document.spend(shapes.iter().map(Shape::size).sum());
        Self { null, shapes: merge_enums(shapes).into_iter().map(Rc::new).collect() }
    }

    pub(in crate::compat) fn types(&self) -> Types {
        self.shapes.iter().map(|shape| shape.types).fold(Types::NONE, Types::or)
    }

    /// Whether every value is allowed.
    pub(in crate::compat) fn is_any(&self) -> bool {
        self.shapes.iter().any(|shape| shape.is_any())
    }
}

/// Turns a map whose keys are an enum into an object with one field for each key.
fn with_listed_keys<'a>(document: &Document<'a>, mut shape: Shape<'a>) -> Shape<'a> {
    if let ([keys], Unknown::Like(values)) = (&shape.keys[..], &shape.unknown)
        && let Some(names) = unwrap(document, keys).node.value["enum"].as_array()
    {
        for name in names.iter().filter_map(Value::as_str) {
            shape.fields.entry(name).or_insert_with(|| values.clone());
        }
        (shape.keys, shape.unknown) = (Vec::new(), Unknown::Closed);
    }
    shape
}

/// Adds a shape, or its alternatives if it is a union without `oneOf`.
fn expand<'a>(mut shape: Shape<'a>, shapes: &mut Vec<Shape<'a>>) {
    let is_choice = matches!(shape.unknown, Unknown::Closed) && shape.required.is_empty();
    if is_choice && shape.limits.remove_exactly_one_field() {
        for (name, nodes) in std::mem::take(&mut shape.fields) {
            let (fields, required) = ([(name, nodes)].into(), [name].into());
            shapes.push(Shape { fields, required, ..shape.clone() });
        }
    } else if shape.formats.contains("ip") {
        shapes.extend(["ipv4", "ipv6"].map(|it| Shape { formats: [it].into(), ..shape.clone() }));
    } else if shape.types != Types::NONE {
        shapes.push(shape);
    }
}

/// Merges the alternatives that list their values into one enum.
fn merge_enums(shapes: Vec<Shape<'_>>) -> Vec<Shape<'_>> {
    let (enums, mut shapes): (Vec<_>, Vec<_>) =
        shapes.into_iter().partition(|it| it.values.is_some());
    let merged = enums.into_iter().reduce(|mut all, one| {
        all.values.get_or_insert_default().extend(one.values.into_iter().flatten());
        Shape { values: all.values, ..Shape::default() }
    });
    if let Some(mut merged) = merged {
        merged.settle_values();
        shapes.push(merged);
    }
    if shapes.is_empty() {
        shapes.push(Shape { types: Types::NONE, ..Shape::default() });
    }
    shapes
}
