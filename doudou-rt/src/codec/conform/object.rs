//! Lists the keys that a shape reads from a JSON object.

use std::borrow::Cow;
use std::{ptr, slice};

use super::tokens::Tokens;
use crate::body::shape::{Member, Shape, find_member};

/// The key of an object's member, and the token of its value.
pub(super) type Entry<'t> = (Cow<'t, [u8]>, usize);

/// The name and aliases of a field, and its shape.
pub(super) type Field<'s> = (&'s [&'static str], &'static Shape);

/// The keys that an object may have: fields, flattened fields, tags, and the fields of tagged variants.
#[derive(Default)]
pub(super) struct Object<'s> {
    pub(super) fields: Vec<Field<'s>>,
    /// The type that takes all other keys.
    pub(super) others: Option<&'s Shape>,
    /// Whether unknown keys are refused.
    pub(super) is_closed: bool,
    /// Whether the object can't match, because the shape takes no object or a tag names no variant.
    pub(super) is_unfit: bool,
}

impl<'s> Object<'s> {
    /// Returns the index of the field with exactly this name.
    pub(super) fn position(&self, key: &[u8]) -> Option<usize> {
        self.fields.iter().position(|(names, _)| names.iter().any(|name| name.as_bytes() == key))
    }

    /// Collects the keys that `shape` reads from an object. Its `entries` select the variants of
    /// tagged enums.
    pub(super) fn of(shape: &'s Shape, tokens: &Tokens<'_>, entries: &[Entry<'_>]) -> Self {
        let mut object = Self::default();
        let mut pending = vec![shape];
        let mut seen: Vec<&Shape> = Vec::new();
        while let Some(shape) = pending.pop() {
            if seen.iter().any(|other| ptr::eq(*other, shape)) {
                continue;
            }
            match shape {
                Shape::Optional(inner)
                | Shape::Newtype(inner)
                | Shape::ObjectOnly(inner)
                | Shape::Closed(inner)
                | Shape::Required(inner)
                | Shape::NotNull(inner) => {
                    object.is_closed |= matches!(shape, Shape::Closed(_));
                    pending.push(inner);
                }
                Shape::Struct(fields, flattened) => {
                    object.fields.extend_from_slice(fields);
                    pending.extend_from_slice(flattened);
                }
                Shape::External(variants) => object.fields.extend_from_slice(variants),
                Shape::Internal(tag, variants) | Shape::Adjacent(tag, _, variants) => {
                    object.fields.push((slice::from_ref(tag), &Shape::Any));
                    match (shape, selected_variant(tag, variants, tokens, entries)) {
                        (_, None) => object.is_unfit = true,
                        (Shape::Adjacent(_, content, _), Some(variant)) => {
                            object.fields.push((slice::from_ref(content), variant));
                        }
                        (_, Some(Shape::Unit)) => {}
                        // The fields of an internally tagged variant are next to the tag.
                        (_, Some(variant)) => pending.push(variant),
                    }
                }
                Shape::Map(_) | Shape::Any | Shape::Untagged(_) => object.others = Some(shape),
                _ => object.is_unfit = true,
            }
            // The last shape can't come up again, so a plain struct needs no allocation here.
            if !pending.is_empty() {
                seen.push(shape);
            }
        }
        object
    }
}

/// Returns the variant that the member `tag` names. The exact key beats one in another letter case.
fn selected_variant(
    tag: &str,
    variants: &[Member],
    tokens: &Tokens<'_>,
    entries: &[Entry<'_>],
) -> Option<&'static Shape> {
    let exact = entries.iter().find(|(key, _)| **key == *tag.as_bytes());
    let (_, value) = exact.or_else(|| entries.iter().find(|(key, _)| has_name(&[tag], key)))?;
    let name = tokens.text(*value)?;
    find_member(variants, &name)
}

/// Whether a key is one of the names in any letter case.
pub(super) fn has_name(names: &[&str], key: &[u8]) -> bool {
    fn lower(text: &str) -> impl Iterator<Item = char> {
        text.chars().flat_map(char::to_lowercase)
    }
    str::from_utf8(key).is_ok_and(|key| names.iter().any(|name| lower(name).eq(lower(key))))
}
