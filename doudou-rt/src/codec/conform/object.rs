//! Lists the keys that a shape reads from a JSON object.

use std::borrow::Cow;
use std::{ptr, slice};

use super::tokens::Tokens;
use crate::body::shape::{Shape, find_member};

/// The key of an object's member, and the token of its value.
pub(super) type Entry<'t> = (Cow<'t, [u8]>, usize);

/// The keys that an object may have: fields, flattened fields, tags, and the fields of tagged variants.
#[derive(Default)]
pub(super) struct Object<'s> {
    pub(super) fields: Vec<(&'s [&'static str], &'static Shape)>,
    /// The type that takes all other keys.
    pub(super) others: Option<&'s Shape>,
    pub(super) is_closed: bool,
    pub(super) is_unfit: bool,
}

impl<'s> Object<'s> {
    /// Returns the index of the field with exactly this name.
    pub(super) fn position(&self, key: &[u8]) -> Option<usize> {
        self.fields.iter().position(|(names, _)| names.iter().any(|name| name.as_bytes() == key))
    }

    pub(super) fn of(shape: &'s Shape, tokens: &Tokens<'_>, entries: &[Entry<'_>]) -> Self {
        let mut object = Self::default();
        let mut pending = vec![shape];
        let mut seen: Vec<&Shape> = Vec::new();
        while let Some(shape) = pending.pop() {
            match shape {
                _ if seen.iter().any(|other| ptr::eq(*other, shape)) => continue,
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
                    let names = slice::from_ref(tag);
                    let exact = entries.iter().find(|(key, _)| **key == *tag.as_bytes());
                    let sent =
                        exact.or_else(|| entries.iter().find(|(key, _)| has_name(names, key)));
                    let variant =
                        sent.and_then(|(_, at)| find_member(variants, &tokens.text(*at)?));
                    object.is_unfit |= variant.is_none();
                    object.fields.push((names, &Shape::Any));
                    if let Shape::Adjacent(_, content, _) = shape {
                        object
                            .fields
                            .extend(variant.map(|shape| (slice::from_ref(content), shape)));
                    } else {
                        pending.extend(variant.filter(|shape| !matches!(shape, Shape::Unit)));
                    }
                }
                Shape::Map(_) | Shape::Any | Shape::Untagged(_) => object.others = Some(shape),
                _ => object.is_unfit = true,
            }
            seen.extend((!pending.is_empty()).then_some(shape));
        }
        object
    }
}

/// Whether a key is one of the names in any letter case.
pub(super) fn has_name(names: &[&str], key: &[u8]) -> bool {
    fn lower(text: &str) -> impl Iterator<Item = char> {
        text.chars().flat_map(char::to_lowercase)
    }
    str::from_utf8(key).is_ok_and(|key| names.iter().any(|name| lower(name).eq(lower(key))))
}
