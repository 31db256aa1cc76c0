//! Enums, their variants and their taggings.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde_json::Value;

use super::{Fields, Form, Integer, Service, Type, TypeKind, TypeRef, ident_text};
use crate::diagnostics::Span;

/// A serialized enum.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Enum {
    /// The serde representation.
    pub tagging: Tagging,
    /// The variants, in order.
    pub variants: Vec<Variant>,
    /// Whether the enum has `#[serde(deny_unknown_fields)]`.
    pub closed: bool,
    /// The integer type, if the variants are serialized as numbers. Each variant's `wire` is then
    /// its number in decimal.
    pub repr: Option<Integer>,
    /// The number of variants without data.
    pub(crate) units: usize,
    /// Whether an empty text can be one of its values, once that is known.
    pub(crate) takes_blank: OnceLock<bool>,
    /// Built at the first search for a variant.
    index: OnceLock<Box<VariantIndex>>,
}

/// The positions of an enum's variants. Of several matches, the first counts.
#[derive(Debug, Clone, Default)]
struct VariantIndex {
    by_ident: BTreeMap<String, usize>,
    by_wire: BTreeMap<String, usize>,
    other: Option<usize>,
}

impl Enum {
    pub(crate) fn new(
        tagging: Tagging,
        variants: Vec<Variant>,
        closed: bool,
        repr: Option<Integer>,
    ) -> Self {
        let units = variants.iter().filter(|variant| matches!(variant.data, Data::None)).count();
        Self {
            tagging,
            variants,
            closed,
            repr,
            units,
            takes_blank: OnceLock::new(),
            index: OnceLock::new(),
        }
    }

    fn index(&self) -> &VariantIndex {
        self.index.get_or_init(|| {
            let mut index = VariantIndex::default();
            for (position, variant) in self.variants.iter().enumerate() {
                index.by_ident.entry(ident_text(&variant.ident)).or_insert(position);
                index.by_wire.entry(variant.wire.clone()).or_insert(position);
                if variant.other && index.other.is_none() {
                    index.other = Some(position);
                }
            }
            Box::new(index)
        })
    }

    /// Returns the variant with this Rust name.
    pub(crate) fn by_ident(&self, ident: &str) -> Option<&Variant> {
        self.variants.get(*self.index().by_ident.get(&ident_text(&ident))?)
    }

    /// Returns the first variant that has this wire name or accepts any name.
    pub(crate) fn by_wire(&self, name: &str) -> Option<&Variant> {
        let index = self.index();
        let named = index.by_wire.get(name).copied();
        let first = [named, index.other].into_iter().flatten().min()?;
        self.variants.get(first)
    }

    /// Returns the string or number that identifies a variant.
    #[must_use]
    pub fn value(&self, variant: &Variant) -> Value {
        if self.repr.is_some()
            && let Ok(number) = variant.wire.parse()
        {
            return Value::Number(number);
        }
        Value::from(&*variant.wire)
    }

    /// Whether the enum is internally or adjacently tagged.
    #[must_use]
    pub fn has_tag(&self) -> bool {
        matches!(self.tagging, Tagging::Internal { .. } | Tagging::Adjacent { .. })
    }

    /// Whether every variant is serialized as a string or a number.
    #[must_use]
    pub fn is_text(&self) -> bool {
        self.tagging == Tagging::External && self.units == self.variants.len()
    }
}

/// An enum representation (<https://serde.rs/enum-representations.html>).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Tagging {
    /// The variant name is the object's only key, or a string for a unit variant.
    External,
    /// The tag is a property next to the variant's fields.
    Internal {
        /// The name of the tag property.
        tag: String,
    },
    /// The tag and the content are two properties of one object.
    Adjacent {
        /// The name of the tag property.
        tag: String,
        /// The name of the content property.
        content: String,
    },
    /// No tag: the first variant that deserializes is used.
    Untagged,
}

/// A variant of an enum.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Variant {
    /// The name as a Rust identifier.
    pub ident: String,
    /// The name on the wire.
    pub wire: String,
    /// Alternative names accepted when deserializing.
    pub aliases: Vec<String>,
    /// The variant's schema name in a tagged enum, such as `ShapeCircle`.
    pub schema: String,
    /// The doc comment.
    pub docs: String,
    /// Span of the name.
    pub span: Span,
    /// Whether serde reads every unknown name as this variant.
    pub other: bool,
    /// The payload.
    pub data: Data,
}

/// The payload of a variant.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Data {
    /// A unit variant.
    None,
    /// A newtype variant.
    Value(TypeRef),
    /// A struct variant.
    Fields(Fields),
}

impl Service {
    /// Lists the variants of an enum as Rust declares them, each with its tagging. The model holds
    /// the tagged variants in a type of their own if others have `#[serde(untagged)]`.
    pub(crate) fn declared_variants<'a>(
        &'a self,
        item: &'a Enum,
    ) -> Vec<(&'a Tagging, &'a Variant)> {
        let mut all = Vec::new();
        for variant in &item.variants {
            if let Some(TypeKind::Enum(part)) = self.enum_part(&variant.data) {
                all.extend(part.variants.iter().map(|variant| (&part.tagging, variant)));
            } else {
                all.push((&item.tagging, variant));
            }
        }
        all
    }

    /// Returns the type that a variant holds, if that is [a part of its enum](Form::PartOfEnum).
    pub(crate) fn enum_part(&self, data: &Data) -> Option<&TypeKind> {
        let Data::Value(TypeRef { ty: Type::Named(id), .. }) = data else { return None };
        let def = self.type_def(*id);
        if def.form == Form::PartOfEnum { Some(&def.kind) } else { None }
    }
}
