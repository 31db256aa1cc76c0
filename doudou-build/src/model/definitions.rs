//! The structs and enums that the user declares.

use serde_json::Value;

use super::{Data, Direction, Enum, Reply, Rules, TypeRef};
use crate::diagnostics::Span;

/// The way in which a type is written in Rust.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// A struct or an enum.
    Declared,
    /// A tuple, such as `(String, u8)`.
    Tuple,
    /// The fields of a tuple variant, or the tagged variants of an enum that has untagged ones too.
    PartOfEnum,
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
    pub(crate) form: Form,
    /// The only direction for which `kind` holds, if serde converts the type in just that one.
    pub(crate) converted_in: Option<Direction>,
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
    /// Whether the type may lack its derive in a build that compiles the generated code.
    pub(crate) is_uncertain: bool,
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
    /// A struct with several unnamed fields, which is serialized as an array. Their names are indices.
    Tuple(Fields),
}

impl TypeKind {
    /// Returns all named fields, including those of enum variants.
    #[must_use]
    pub fn fields(&self) -> Vec<&Field> {
        match self {
            Self::Reply(reply) => reply.fields(),
            _ => self.groups().into_iter().flat_map(|group| &group.fields).collect(),
        }
    }

    /// Returns the fields of a struct, or those of each variant that has some.
    pub(crate) fn groups(&self) -> Vec<&Fields> {
        match self {
            Self::Struct(fields) | Self::Tuple(fields) => vec![fields],
            Self::Newtype(..) | Self::Reply(_) => Vec::new(),
            Self::Enum(item) => {
                let groups = item.variants.iter().filter_map(|variant| match &variant.data {
                    Data::Fields(fields) => Some(fields),
                    Data::None | Data::Value(_) => None,
                });
                groups.collect()
            }
        }
    }

    /// Returns the types of all fields and variant values, in declaration order.
    #[must_use]
    pub fn parts(&self) -> Vec<&TypeRef> {
        match self {
            Self::Struct(fields) | Self::Tuple(fields) => fields.parts(),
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
    /// Whether the field or its struct has `#[serde(default)]`.
    pub(crate) has_default: bool,
    /// Whether that default is known to be `None`.
    pub(crate) defaults_to_null: bool,
    /// The default value, if it is known at build time.
    pub default: Option<Value>,
    /// The value of `#[example]`.
    pub example: Option<Value>,
    /// Whether the field has `#[deprecated]`.
    pub deprecated: bool,
    /// The validation rules.
    pub rules: Rules,
}
