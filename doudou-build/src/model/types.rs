//! Request and response types, as serde serializes them.

use std::collections::BTreeSet;

use serde_json::Number;

use super::{ExternType, TypeDef, TypeKind};
use crate::diagnostics::Span;

/// An index into [`Service::types`](super::Service::types).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TypeId(pub(crate) usize);

/// A use of a type in a method signature or field.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct TypeRef {
    /// The wire representation.
    pub ty: Type,
    /// The type as written in generated code.
    pub rust: String,
    /// Span of the type.
    pub span: Span,
    /// The Rust containers around the innermost type, outermost first, with aliases expanded.
    pub(crate) wrappers: Vec<Wrapper>,
    /// The only direction in which the server uses `ty`, if a custom format covers just one.
    pub(crate) only_in: Option<Direction>,
    /// The JSON types of a custom format and of serde's own, if they are known to differ.
    pub(crate) changes_type: Option<[&'static str; 2]>,
    /// Whether `ty` comes from `#[schema]`, so that the deserializer may accept other values too.
    pub(crate) is_declared: bool,
    /// Whether an `Option` field has `#[schema(nullable = false)]`: `None` is only ever absent.
    pub(crate) never_null: bool,
}

impl TypeRef {
    pub(crate) fn new(ty: Type, rust: String, span: Span) -> Self {
        Self {
            ty,
            rust,
            span,
            wrappers: Vec::new(),
            only_in: None,
            changes_type: None,
            is_declared: false,
            never_null: false,
        }
    }

    /// Whether the type is `doudou_rt::Maybe`, whose wire type is that of an `Option`.
    pub(crate) fn is_maybe(&self) -> bool {
        self.wrappers.first() == Some(&Wrapper::Maybe)
    }

    /// Records that the type is `outer` around a type with the wrappers `inner`.
    pub(crate) fn wrapping(self, outer: Wrapper, mut inner: Vec<Wrapper>) -> Self {
        inner.insert(0, outer);
        Self { wrappers: inner, ..self }
    }
}

/// A Rust container. Generated code must distinguish containers that look alike on the wire.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Wrapper {
    Option,
    Maybe,
    Vec,
    /// A set, queue or linked list.
    Collection(Family),
    Array,
    /// A map; the following wrappers are those of its values.
    Map(Family),
    Box,
    Rc,
    Arc,
    Cow,
    /// `&'static`, which can be serialized but not deserialized.
    Reference,
    /// `[T]` behind a pointer.
    Slice,
    /// `str` behind a pointer.
    Str,
    /// An `EventStream`, with its event type as generated code spells it.
    Events(String),
}

/// The traits that a collection has when its items do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    /// `Hash`, `Ord` and garde's traits.
    Comparable,
    /// Only garde's traits.
    Incomparable,
    /// None of them, as for `IndexMap` and `IndexSet`.
    Indexed,
}

impl Wrapper {
    pub(crate) fn is_pointer(&self) -> bool {
        matches!(self, Self::Box | Self::Rc | Self::Arc | Self::Cow)
    }

    /// Returns the family of a set, queue or map.
    pub(crate) fn family(&self) -> Option<Family> {
        match self {
            Self::Collection(family) | Self::Map(family) => Some(*family),
            _ => None,
        }
    }
}

/// The kind of message that carries a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    Request,
    Response,
}

/// The wire representation of a value.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Type {
    /// A boolean.
    Bool,
    /// An integer.
    Integer(Integer),
    /// A floating-point number with its width in bits.
    Float(u16),
    /// One character.
    Char,
    /// A string.
    String,
    /// A value that may be `null` or absent.
    Option(Box<Self>),
    /// A list with its item type, and its length if that is fixed.
    List(Box<Self>, Option<usize>),
    /// A map with its key and value types.
    Map(Box<Self>, Box<Self>),
    /// One of the service's own types.
    Named(TypeId),
    /// A type of another crate.
    Extern(ExternType),
    /// A binary request body.
    Bytes,
    /// A file in a multipart form.
    Upload,
    /// A file response.
    Download,
    /// A stream of server-sent events with its event type.
    Events(Box<Self>),
}

impl Type {
    pub(crate) const BYTE: Self = Self::Integer(Integer { bits: 8, signed: false, nonzero: false });

    /// Returns the type `()`, which is `null` in JSON.
    pub(crate) fn unit() -> Self {
        let null = ExternType::schema(r#"{"enum": [null]}"#);
        Self::Extern(ExternType { name: "Unit".to_owned(), built_in: true, ..null })
    }

    /// Whether this is the external type with this name that the generator knows by itself.
    pub(crate) fn is_built_in(&self, name: &str) -> bool {
        matches!(self, Self::Extern(ty) if ty.built_in && ty.name == name)
    }

    /// Returns the type inside any `Option`s.
    pub(crate) fn without_option(&self) -> &Self {
        match self {
            Self::Option(inner) => inner.without_option(),
            ty => ty,
        }
    }

    /// Returns the type that garde's `inner` rule applies to: one `Option` or list is removed.
    pub(crate) fn item(&self) -> &Self {
        match self {
            Self::Option(item) | Self::List(item, _) => item,
            ty => ty,
        }
    }

    /// Calls `found` for each declared type in this type, including map keys.
    pub fn each_named(&self, found: &mut impl FnMut(TypeId)) {
        match self {
            Self::Option(inner) | Self::List(inner, _) | Self::Events(inner) => {
                inner.each_named(found);
            }
            Self::Map(key, value) => {
                key.each_named(found);
                value.each_named(found);
            }
            Self::Named(id) => found(*id),
            _ => {}
        }
    }
}

/// Whether the type is a scalar that can be parsed from a single string.
pub(crate) fn is_text(ty: &Type, defs: &[TypeDef]) -> bool {
    match ty {
        Type::Bool | Type::Integer(_) | Type::Float(_) | Type::Char | Type::String => true,
        // `serde_json::Number` cannot be deserialized from a string.
        Type::Extern(ty) if ty.built_in && ty.name == "Number" => false,
        Type::Extern(_) if is_decimal(ty, defs) => true,
        Type::Extern(ty) => !matches!(ty.kind, Some("object" | "array") | None),
        Type::Named(id) => match &defs[id.0].kind {
            TypeKind::Enum(item) => item.is_text(),
            TypeKind::Newtype(inner, _) => is_text(&inner.ty, defs),
            TypeKind::Struct(_) | TypeKind::Tuple(_) | TypeKind::Reply(_) => false,
        },
        _ => false,
    }
}

/// Whether every value of the type is a string in JSON. It is `false` for untagged enums.
pub(crate) fn is_string(ty: &Type, defs: &[TypeDef]) -> bool {
    match ty {
        Type::Char | Type::String => true,
        Type::Extern(ty) => ty.kind == Some("string"),
        Type::Named(id) => match &defs[id.0].kind {
            TypeKind::Enum(item) => item.is_text() && item.repr.is_none(),
            TypeKind::Newtype(inner, _) => is_string(&inner.ty, defs),
            _ => false,
        },
        _ => false,
    }
}

/// Whether the type is a `Decimal` or a newtype of one: a scalar that is sent as JSON where a
/// location allows both.
pub(crate) fn is_decimal(ty: &Type, defs: &[TypeDef]) -> bool {
    match ty {
        Type::Named(id) => {
            matches!(&defs[id.0].kind, TypeKind::Newtype(inner, _) if is_decimal(&inner.ty, defs))
        }
        ty => ty.is_built_in("Decimal"),
    }
}

/// Whether the type is a `serde_json::Number` or a newtype of one, which can be written as text but
/// not read from it.
pub(crate) fn is_json_number(ty: &Type, defs: &[TypeDef]) -> bool {
    match ty {
        Type::Named(id) => {
            matches!(&defs[id.0].kind, TypeKind::Newtype(inner, _) if is_json_number(&inner.ty, defs))
        }
        ty => ty.is_built_in("Number"),
    }
}

/// Returns the declared types that `roots` contain at any depth.
pub(crate) fn reachable<'a>(
    roots: impl Iterator<Item = &'a Type>,
    defs: &'a [TypeDef],
) -> BTreeSet<TypeId> {
    let mut found = BTreeSet::new();
    let mut pending = roots.collect::<Vec<_>>();
    while let Some(ty) = pending.pop() {
        ty.each_named(&mut |id| {
            if found.insert(id) {
                pending.extend(defs[id.0].kind.parts().into_iter().map(|part| &part.ty));
            }
        });
    }
    found
}

/// An integer type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Integer {
    /// The width in bits: 8, 16, 32, 64 or 128.
    pub bits: u16,
    /// Whether the type has negative values.
    pub signed: bool,
    /// Whether the type excludes zero, as `NonZeroU32` does.
    pub nonzero: bool,
}

impl Integer {
    /// Whether the number is a value of this type.
    pub(crate) fn contains(self, number: &Number) -> bool {
        let range = match (self.bits, self.signed) {
            // The number is compared as an `i128`, which can't hold `u128::MAX`.
            (128, false) => 0..=i128::MAX,
            (bits, false) => 0..=(1 << bits) - 1,
            (bits, true) => i128::MIN >> (128 - bits)..=i128::MAX >> (128 - bits),
        };
        let Some(value) = number.as_i128() else { return false };
        range.contains(&value) && (value != 0 || !self.nonzero)
    }
}
