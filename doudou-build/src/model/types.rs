//! Request and response types, as serde serializes them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use serde_json::{Number, Value};

use super::{Reply, Rules, ident_text};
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
    Collection(Comparable),
    Array,
    /// A map; the following wrappers are those of its values.
    Map(Comparable),
    Box,
    Rc,
    Arc,
    Cow,
    /// `[T]` behind a pointer.
    Slice,
    /// `str` behind a pointer.
    Str,
    /// An `EventStream`, with its event type as generated code spells it.
    Events(String),
}

/// Whether a collection implements `Hash` and `Ord` when its items do.
pub(crate) type Comparable = bool;

impl Wrapper {
    pub(crate) fn is_pointer(&self) -> bool {
        matches!(self, Self::Box | Self::Rc | Self::Arc | Self::Cow)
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
            TypeKind::Struct(_) | TypeKind::Reply(_) => false,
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
            matches!(&defs[id.0].kind, TypeKind::Newtype(it, _) if is_json_number(&it.ty, defs))
        }
        ty => ty.is_built_in("Number"),
    }
}

/// Returns the declared types that `roots` contain at any depth.
pub(crate) fn reachable<'a>(
    roots: impl Iterator<Item = &'a Type>,
    defs: &'a [TypeDef],
) -> BTreeSet<TypeId> {
    let (mut found, mut pending) = (BTreeSet::new(), roots.collect::<Vec<_>>());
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
            (128, false) => 0..=i128::MAX,
            (bits, false) => 0..=(1 << bits) - 1,
            (bits, true) => i128::MIN >> (128 - bits)..=i128::MAX >> (128 - bits),
        };
        number
            .as_i128()
            .is_some_and(|value| range.contains(&value) && (value != 0 || !self.nonzero))
    }
}

/// The schema of a type that is declared in another crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExternType {
    /// The type's name without its path, used in the schema names of generics.
    pub(crate) name: String,
    /// The JSON type: `string`, `integer`, `number`, `boolean`, `array` or `object`. `None` allows
    /// any value.
    pub(crate) kind: Option<&'static str>,
    /// OpenAPI's `format`: `date-time`, `uuid`, …
    pub(crate) format: Option<String>,
    /// A regular expression that every value matches.
    pub(crate) pattern: Option<String>,
    /// A complete schema that replaces the fields above, or the reason it is invalid.
    pub(crate) schema: Option<Box<Result<Value, String>>>,
    /// Whether the generator knows the type without `extern_type`.
    pub(crate) built_in: bool,
}

impl ExternType {
    /// The JSON Schema type names.
    pub(crate) const KINDS: [&'static str; 6] =
        ["string", "integer", "number", "boolean", "array", "object"];

    pub(crate) const fn of(kind: Option<&'static str>) -> Self {
        Self {
            name: String::new(),
            kind,
            format: None,
            pattern: None,
            schema: None,
            built_in: false,
        }
    }

    /// Describes a type that can be serialized as any JSON value.
    #[must_use]
    pub const fn any() -> Self {
        Self::of(None)
    }

    /// Describes a type that is serialized as a JSON string.
    #[must_use]
    pub const fn string() -> Self {
        Self::of(Some("string"))
    }

    /// Describes a type that is serialized as a JSON integer.
    #[must_use]
    pub const fn integer() -> Self {
        Self::of(Some("integer"))
    }

    /// Describes a type that is serialized as a JSON number.
    #[must_use]
    pub const fn number() -> Self {
        Self::of(Some("number"))
    }

    /// Describes a type that is serialized as a JSON boolean.
    #[must_use]
    pub const fn boolean() -> Self {
        Self::of(Some("boolean"))
    }

    /// Describes a type that is serialized as a JSON object with arbitrary keys.
    #[must_use]
    pub const fn object() -> Self {
        Self::of(Some("object"))
    }

    /// A complete schema, given as JSON. It is not converted between the OpenAPI versions.
    ///
    /// An invalid schema is reported where the type is used.
    #[must_use]
    pub fn schema(json: &str) -> Self {
        let schema = match serde_json::from_str(json) {
            Ok(schema @ Value::Object(_)) => Ok(schema),
            Ok(_) => Err("it must be an object".to_owned()),
            Err(error) => Err(error.to_string()),
        };
        let kind = schema.as_ref().ok().and_then(|schema| schema["type"].as_str());
        let kind = Self::KINDS.into_iter().find(|known| kind == Some(known));
        Self { schema: Some(Box::new(schema)), ..Self::of(kind) }
    }

    /// Adds a format, such as `date-time`.
    #[must_use]
    pub fn with_format(self, format: impl Into<String>) -> Self {
        Self { format: Some(format.into()), ..self }
    }

    /// Adds a regular expression (ECMA-262) that every value matches.
    #[must_use]
    pub fn with_pattern(self, pattern: impl Into<String>) -> Self {
        Self { pattern: Some(pattern.into()), ..self }
    }
}

/// A type that the user declares.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct TypeDef {
    /// The name of the type's OpenAPI schema.
    pub name: String,
    /// The path of the type in the user's crate, such as `crate::svc::vo::User`.
    pub rust: String,
    /// The doc comment.
    pub docs: String,
    /// Span of the name.
    pub span: Span,
    /// Whether the type has `#[deprecated]`.
    pub deprecated: bool,
    /// The value of `#[example]`.
    pub example: Option<Value>,
    /// Whether the type derives garde's `Validate`.
    pub validates: bool,
    /// Whether the type, or a type nested in it, has validation rules.
    pub ruled: bool,
    /// The type's structure.
    pub kind: TypeKind,
    pub(crate) garde: GardeOptions,
    /// The serde traits that the type is known to lack.
    pub(crate) missing_derives: Vec<&'static str>,
    /// The type of a field that serde skips and that holds an `Rc`.
    pub(crate) skipped_rc: Option<Span>,
    /// Whether serde's traits aren't derived, so that the wire format may differ from `kind`.
    pub(crate) is_opaque: bool,
    /// Set for a request type that can violate any number of rules.
    pub(crate) openings: Option<Openings>,
}

/// The validated fields of a type that generated code can read.
#[derive(Debug, Clone)]
pub(crate) struct Openings {
    /// The path of the type, unless it is generic.
    pub(crate) path: Option<String>,
    pub(crate) fields: Vec<OpenField>,
    /// Whether the pattern of a variant may fail to match.
    pub(crate) is_refutable: bool,
}

/// A validated field that generated code can read.
#[derive(Debug, Clone)]
pub(crate) struct OpenField {
    /// The path of the variant that has the field.
    pub(crate) variant: Option<String>,
    /// The identifier or index of the field.
    pub(crate) member: String,
    /// The field's segment in garde's paths; a transparent type adds none.
    pub(crate) key: Option<String>,
    pub(crate) ty: TypeRef,
    pub(crate) rules: Rules,
}

/// The effect of the `#[garde(…)]` attributes on a type itself.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct GardeOptions {
    /// Whether garde omits the type's only field from error paths.
    pub(crate) transparent: bool,
    /// Whether the type has rules that are not on a serialized field.
    pub(crate) has_rules: bool,
}

/// The structure of a declared type.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum TypeKind {
    /// A struct that is serialized as a JSON object.
    Struct(Fields),
    /// A type that is serialized as its only field, with that field's rules.
    Newtype(TypeRef, Rules),
    /// An enum.
    Enum(Enum),
    /// A result made of response headers and at most one body, or an enum of such responses.
    Reply(Box<Reply>),
}

impl TypeKind {
    /// Returns all named fields, including those of enum variants.
    #[must_use]
    pub fn fields(&self) -> Vec<&Field> {
        match self {
            Self::Struct(fields) => fields.fields.iter().collect(),
            Self::Newtype(..) => Vec::new(),
            Self::Enum(item) => {
                let fields = item.variants.iter().filter_map(|variant| match &variant.data {
                    Data::Fields(fields) => Some(&fields.fields),
                    Data::None | Data::Value(_) => None,
                });
                fields.flatten().collect()
            }
            Self::Reply(reply) => reply.fields(),
        }
    }

    /// Returns the types of all fields and variant values, in declaration order.
    #[must_use]
    pub fn parts(&self) -> Vec<&TypeRef> {
        match self {
            Self::Struct(fields) => fields.parts(),
            Self::Newtype(inner, _) => vec![inner],
            Self::Enum(item) => {
                let parts = item.variants.iter().flat_map(|variant| match &variant.data {
                    Data::None => Vec::new(),
                    Data::Value(value) => vec![value],
                    Data::Fields(fields) => fields.parts(),
                });
                parts.collect()
            }
            Self::Reply(reply) => reply.fields().into_iter().map(|field| &field.ty).collect(),
        }
    }
}

/// The fields of a struct or of a variant.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Fields {
    /// The fields that serde does not skip, in declaration order.
    pub fields: Vec<Field>,
    /// Whether unknown fields are refused.
    pub closed: bool,
    /// Key and value of a struct's `#[serde(tag)]`. Serde writes it and ignores it when reading.
    pub tag: Option<(String, String)>,
}

impl Fields {
    fn parts(&self) -> Vec<&TypeRef> {
        self.fields.iter().map(|field| &field.ty).collect()
    }
}

/// A serialized field.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Field {
    /// The name in Rust, without `r#`.
    pub name: String,
    /// The name as a Rust identifier, including any `r#`.
    pub ident: String,
    /// The name on the wire.
    pub wire: String,
    /// The doc comment.
    pub docs: String,
    /// Span of the name.
    pub span: Span,
    /// The field's type.
    pub ty: TypeRef,
    /// Whether the field must be present.
    pub required: bool,
    /// Whether serde writes the field whatever its value is.
    pub always_written: bool,
    /// Whether the field has `#[serde(skip_serializing)]`.
    pub write_only: bool,
    /// Whether the field has `#[serde(skip_deserializing)]`.
    pub read_only: bool,
    /// Whether the field has `#[serde(flatten)]`.
    pub flatten: bool,
    /// Alternative names accepted when deserializing.
    pub aliases: Vec<String>,
    /// The default value, if it is known at build time.
    pub default: Option<Value>,
    /// The value of `#[example]`.
    pub example: Option<Value>,
    /// Whether the field has `#[deprecated]`.
    pub deprecated: bool,
    /// The validation rules.
    pub rules: Rules,
}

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
        Self { tagging, variants, closed, repr, units, index: OnceLock::new() }
    }

    fn index(&self) -> &VariantIndex {
        self.index.get_or_init(|| {
            let mut index = VariantIndex::default();
            for (position, variant) in self.variants.iter().enumerate() {
                index.by_ident.entry(ident_text(&variant.ident)).or_insert(position);
                index.by_wire.entry(variant.wire.clone()).or_insert(position);
                index.other = index.other.or(variant.other.then_some(position));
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
        let VariantIndex { by_wire, other, .. } = self.index();
        self.variants.get(*by_wire.get(name).into_iter().chain(other).min()?)
    }

    /// Returns the string or number that identifies a variant.
    #[must_use]
    pub fn value(&self, variant: &Variant) -> Value {
        let number = self.repr.and_then(|_| variant.wire.parse().ok());
        number.map_or_else(|| Value::from(&*variant.wire), Value::Number)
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
