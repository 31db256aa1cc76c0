//! The shapes that a value in a form may have.

use crate::body::shape::{Member, Shape, find_member};
use crate::codec::fields::names::choose;
use crate::codec::fields::values::{adapt, is_list};
use std::borrow::Cow;

/// Alternative shapes, without wrappers and untagged enums. Treating the variants of a union as one
/// set keeps the work linear.
pub(super) struct Choices(Vec<&'static Shape>);

impl Choices {
    /// Collects the alternatives of some shapes. No shapes stand for any value.
    pub(super) fn of(shapes: impl IntoIterator<Item = &'static Shape>) -> Self {
        let mut pending: Vec<_> = shapes.into_iter().collect();
        let mut seen = Vec::new();
        let mut choices = Vec::new();
        while let Some(shape) = pending.pop() {
            if seen.contains(&std::ptr::from_ref(shape)) {
                continue;
            }
            seen.push(std::ptr::from_ref(shape));
            match *shape {
                Shape::Optional(inner)
                | Shape::Newtype(inner)
                | Shape::ObjectOnly(inner)
                | Shape::Closed(inner)
                | Shape::Required(inner)
                | Shape::NotNull(inner)
                | Shape::Length(_, inner) => pending.push(inner),
                Shape::Untagged(variants) => pending.extend(variants),
                _ => choices.push(shape),
            }
        }
        Self(if choices.is_empty() { vec![&Shape::Any] } else { choices })
    }

    pub(super) fn has(&self, test: impl Fn(&Shape) -> bool) -> bool {
        self.0.iter().any(|shape| test(shape))
    }

    /// Returns the text to decode, or `None` for a blank input. That of a union stays as it is.
    pub(super) fn adapt<'t>(&self, text: &'t str) -> Option<Cow<'t, str>> {
        if let [shape] = self.0[..] {
            return adapt(text.into(), shape);
        }
        let is_value = self.has(|shape| adapt(text.into(), shape).is_some());
        if is_value { Some(text.into()) } else { None }
    }

    /// Returns the choices for the item of a list at `index`.
    pub(super) fn item(&self, index: usize) -> Self {
        Self::of(self.0.iter().filter_map(|shape| match shape {
            Shape::List(item) => Some(*item),
            Shape::Tuple(items) => items.get(index).copied(),
            _ => None,
        }))
    }

    /// Returns the members of an object. `tag` returns the text of a field, which selects the
    /// variant of a tagged enum.
    pub(super) fn members<'a>(&self, tag: impl Fn(&str) -> Option<&'a str>) -> Members {
        let mut pending = self.0.clone();
        let mut members = Members::default();
        let mut seen = Vec::new();
        while let Some(shape) = pending.pop() {
            if seen.contains(&std::ptr::from_ref(shape)) {
                continue;
            }
            seen.push(std::ptr::from_ref(shape));
            match *shape {
                Shape::Struct(fields, flattened) => {
                    members.add(fields);
                    let flattened = flattened.iter().flat_map(|shape| Self::of([*shape]).0);
                    pending.extend(flattened);
                }
                Shape::External(variants) => members.add(variants),
                Shape::Internal(key, variants) => {
                    members.named.push((key, &Shape::Text));
                    for variant in possible_variants(variants, tag(key)) {
                        pending.extend(Self::of([variant]).0);
                    }
                }
                Shape::Adjacent(key, content, variants) => {
                    members.named.push((key, &Shape::Text));
                    for variant in possible_variants(variants, tag(key)) {
                        members.named.push((content, variant));
                    }
                }
                Shape::Map(value) => members.others.push(value),
                Shape::Any => members.others.push(shape),
                _ => {}
            }
        }
        members
    }

    /// Lists the required lists of the only choice, which a form can't send when they are empty.
    pub(super) fn required_lists(&self) -> impl Iterator<Item = &'static str> {
        let fields = if let [Shape::Struct(fields, _)] = self.0[..] { *fields } else { &[] };
        let lists =
            fields.iter().filter(|(_, shape)| matches!(shape, Shape::Required(Shape::List(_))));
        lists.filter_map(|(names, _)| names.first().copied())
    }
}

/// Returns the shape of the variant that a tag names, or those of all variants if no tag was sent.
fn possible_variants(variants: &[Member], tag: Option<&str>) -> Vec<&'static Shape> {
    match tag {
        Some(name) => find_member(variants, name.as_bytes()).into_iter().collect(),
        None => variants.iter().map(|(_, shape)| *shape).collect(),
    }
}

/// The members that an object may have.
#[derive(Default)]
pub(super) struct Members {
    named: Vec<(&'static str, &'static Shape)>,
    /// The shapes of members with any other name.
    others: Vec<&'static Shape>,
}

impl Members {
    fn add(&mut self, members: &[Member]) {
        for (names, shape) in members {
            self.named.extend(names.iter().map(|name| (*name, *shape)));
        }
    }

    pub(super) fn declares(&self, name: &str) -> bool {
        self.named.iter().any(|(declared, _)| *declared == name)
    }

    /// Returns the member that another spelling stands for. A map takes such names by itself.
    pub(super) fn alike(&self, name: &str) -> Result<Option<&'static str>, String> {
        if self.is_open() {
            return Ok(None);
        }
        choose(self.named.iter().map(|(declared, _)| (*declared, *declared)), name)
    }

    /// Whether the object takes members with any name.
    pub(super) fn is_open(&self) -> bool {
        !self.others.is_empty()
    }

    /// Whether the members with other names may have members or items themselves.
    pub(super) fn others_nest(&self) -> bool {
        self.is_open() && Choices::of(self.others.iter().copied()).has(is_container)
    }

    /// Returns the choices for the value of the member `name`.
    pub(super) fn choices(&self, name: &str) -> Choices {
        if self.declares(name) {
            let members = self.named.iter().filter(|(declared, _)| *declared == name);
            Choices::of(members.map(|(_, shape)| *shape))
        } else {
            Choices::of(self.others.iter().copied())
        }
    }
}

/// Whether a value may be a list or an object.
pub(super) fn is_container(shape: &Shape) -> bool {
    is_list(shape)
        || matches!(
            shape,
            Shape::Any
                | Shape::Map(_)
                | Shape::Struct(..)
                | Shape::External(_)
                | Shape::Internal(..)
                | Shape::Adjacent(..)
        )
}

/// Whether a value may be a string.
pub(super) fn is_text(shape: &Shape) -> bool {
    matches!(
        shape,
        Shape::Any
            | Shape::Text
            | Shape::Formatted
            | Shape::Time(_)
            | Shape::Decimal(_)
            | Shape::Scalar
            | Shape::External(_)
    )
}
