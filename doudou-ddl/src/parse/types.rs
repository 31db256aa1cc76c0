//! Maps Rust types to column types.

use doudou_build::syntax::{ModuleId, hold, ident_text, segments_of};
use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::{GenericArgument, ItemEnum, ItemStruct, Meta, PathArguments, Type};

use super::problem::{Problem, SourceSpan};
use super::sqlx;
use super::syntax::{metas, split};
use crate::model::{ColumnType, IntegerKind, Mapping};

/// The column type and nullability of a Rust type.
#[derive(Debug, Clone)]
pub(super) struct RustType {
    /// Whether the type is an `Option`.
    pub(super) nullable: bool,
    /// The column's type, or why there is none.
    pub(super) column: Result<ColumnType, Box<Problem>>,
}

/// Supported type names, used for suggestions.
pub(super) const KNOWN: &[&str] = &[
    "bool",
    "i8",
    "i16",
    "i32",
    "i64",
    "u8",
    "u16",
    "u32",
    "u64",
    "f32",
    "f64",
    "char",
    "String",
    "Vec",
    "Option",
    "Decimal",
    "NaiveDate",
    "NaiveTime",
    "NaiveDateTime",
    "DateTime",
    "Date",
    "Time",
    "PrimitiveDateTime",
    "OffsetDateTime",
    "TimeDelta",
    "Duration",
    "MySqlTime",
    "Uuid",
    "Value",
    "Json",
];

/// A Rust type, mapped as far as that is possible without resolving names.
#[derive(Debug, Clone)]
pub(super) enum TypeSyntax {
    Known(RustType),
    Option(Box<Self>, SourceSpan),
    Path(TypePath),
}

#[derive(Debug, Clone)]
pub(super) struct TypePath {
    pub(super) segments: Vec<String>,
    pub(super) place: SourceSpan,
    pub(super) has_argument: bool,
    /// Whether the type argument is `Utc` or `Local`.
    has_known_zone: bool,
}

impl TypeSyntax {
    pub(super) fn read(module: ModuleId, ty: &Type) -> Self {
        let path = match ty {
            Type::Paren(inner) => return Self::read(module, &inner.elem),
            Type::Group(inner) => return Self::read(module, &inner.elem),
            Type::Path(path) if path.qself.is_none() => &path.path,
            _ => return Self::Known(unsupported(place_of(module, ty))),
        };
        let segments = segments_of(path);
        let name = segments.last().map_or("", |name| &**name);
        let argument = argument(path);
        if let (1, Some(column), None) = (segments.len(), primitive(name), argument) {
            return Self::Known(plain(column));
        }
        let place = place_of(module, ty);
        match (name, argument) {
            ("Option", Some(inner)) => match Self::read(module, inner) {
                Self::Known(inner) => Self::Known(optional(inner, place)),
                inner => Self::Option(Box::new(inner), place),
            },
            ("Box", Some(inner)) if is_named(inner, "str") => {
                Self::Known(plain(ColumnType::Varchar(255)))
            }
            ("Box", Some(inner)) => Self::read(module, inner),
            ("Vec", Some(inner)) if is_named(inner, "u8") => Self::Known(plain(BLOB)),
            _ => Self::Path(TypePath {
                segments,
                place,
                has_argument: argument.is_some(),
                has_known_zone: argument
                    .is_some_and(|it| is_last(it, "Utc") || is_last(it, "Local")),
            }),
        }
    }
}

/// Maps an `Option` of `inner`.
pub(super) fn optional(inner: RustType, place: SourceSpan) -> RustType {
    match inner.nullable {
        true => {
            refused(place, "an `Option` in an `Option` can't be a column", "write one `Option`")
        }
        false => RustType { nullable: true, ..inner },
    }
}

pub(super) fn unsupported(place: SourceSpan) -> RustType {
    refused(place, "this type can't be a column", "declare the column type: `#[dd(type = \"…\")]`")
}

/// Returns the span of a type. Plain paths take a fast path that avoids printing their tokens.
pub(super) fn place_of(module: ModuleId, ty: &Type) -> SourceSpan {
    let plain = match ty {
        Type::Path(path) if path.qself.is_none() => {
            path.path.segments.first().zip(path.path.segments.last())
        }
        _ => None,
    };
    let Some((first, last)) = plain else { return SourceSpan::new(module, ty.span()) };
    let end = match &last.arguments {
        PathArguments::AngleBracketed(arguments) => arguments.gt_token.span,
        _ => last.ident.span(),
    };
    let start = first.ident.span();
    SourceSpan::new(module, start.join(end).unwrap_or(start))
}

const BLOB: ColumnType = ColumnType::Blob(crate::model::Size::Normal);

pub(super) fn plain(column: ColumnType) -> RustType {
    RustType { nullable: false, column: Ok(column) }
}

pub(super) fn refused(
    place: SourceSpan,
    message: impl Into<String>,
    help: impl Into<String>,
) -> RustType {
    RustType { nullable: false, column: Err(Box::new(Problem::error(place, message).help(help))) }
}

/// Returns the first generic type argument of a path: `T` in `Vec<T>`.
fn argument(path: &syn::Path) -> Option<&Type> {
    let PathArguments::AngleBracketed(arguments) = &path.segments.last()?.arguments else {
        return None;
    };
    arguments.args.iter().find_map(|argument| match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    })
}

fn is_named(ty: &Type, name: &str) -> bool {
    matches!(ty, Type::Path(path) if path.path.is_ident(name))
}

/// Maps primitive and prelude types.
fn primitive(name: &str) -> Option<ColumnType> {
    Some(match name {
        "bool" => ColumnType::BOOL,
        "f32" | "f64" => ColumnType::Float {
            double: name == "f64",
            digits: None,
            unsigned: false,
            zerofill: false,
        },
        "String" => ColumnType::Varchar(255),
        "char" => ColumnType::Char(1),
        _ => return integer(name),
    })
}

/// Maps an integer type or an enum's `repr`.
fn integer(name: &str) -> Option<ColumnType> {
    let kind = match name.get(1..)? {
        "8" => IntegerKind::Tiny,
        "16" => IntegerKind::Small,
        "32" => IntegerKind::Int,
        "64" => IntegerKind::Big,
        _ => return None,
    };
    match name.get(..1)? {
        "i" => Some(ColumnType::integer(kind, false)),
        "u" => Some(ColumnType::integer(kind, true)),
        _ => None,
    }
}

/// Maps a supported type of another crate by its unqualified name.
pub(super) fn foreign(full: &[String], path: &TypePath, mapping: Mapping) -> Option<RustType> {
    let (name, place) = (full.last()?, path.place);
    Some(plain(match &**name {
        "String" => ColumnType::Varchar(255),
        "Decimal" => mapping.decimal(),
        "NaiveDate" | "Date" => ColumnType::Date,
        "NaiveTime" | "Time" | "TimeDelta" | "Duration" | "MySqlTime" => mapping.time(),
        "NaiveDateTime" | "PrimitiveDateTime" => mapping.date_time(),
        "DateTime" if path.has_argument && !path.has_known_zone => {
            let help = "write `DateTime<Utc>`: the server doesn't store time zones";
            return Some(refused(place, "a `DateTime` of this zone can't be a column", help));
        }
        "DateTime" | "OffsetDateTime" | "UtcDateTime" => mapping.instant(),
        "Uuid" => ColumnType::Binary(16),
        "Value" | "JsonValue" | "RawValue" | "JsonRawValue" | "Json" => ColumnType::Json,
        "BigDecimal" => {
            let message = "a `BigDecimal` needs an explicit precision";
            return Some(refused(place, message, "say it: `#[dd(type = \"decimal(38,10)\")]`"));
        }
        "isize" | "usize" => {
            let fixed = if name == "isize" { "i64" } else { "u64" };
            let message = format!("`{name}` has a platform-dependent size");
            return Some(refused(place, message, format!("write `{fixed}`")));
        }
        _ => return None,
    }))
}

fn is_last(ty: &Type, name: &str) -> bool {
    matches!(ty, Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == name))
}

/// Returns the inner type of a `#[sqlx(transparent)]` struct.
pub(super) fn transparent(item: &ItemStruct) -> Option<&Type> {
    let mut fields = item.fields.iter();
    let (only, None) = (fields.next()?, fields.next()) else { return None };
    sqlx::container(&item.attrs).transparent.then_some(&only.ty)
}

/// The column type of an enum, or an error message and its help.
pub(super) type EnumType = Result<ColumnType, (String, &'static str)>;

pub(super) fn read_enum(item: &ItemEnum) -> EnumType {
    let refuse = |message, help| Err((message, help));
    let name = &item.ident;
    if let Some(repr) = representation(item) {
        let help = "write one of `i8` to `i64`, or `u8` to `u64`";
        return integer(&repr)
            .map_or_else(|| refuse(format!("an enum of `{repr}` can't be a column"), help), Ok);
    }
    let rule = sqlx::container(&item.attrs).rename_all;
    let mut members = Vec::new();
    for variant in item.variants.iter().filter(|variant| hold(&variant.attrs)) {
        if !variant.fields.is_empty() {
            let help = "keep it as JSON with `#[sqlx(json)]`, or remove the fields";
            return refuse(
                format!("`{name}` has variants with fields, so it can't be an `ENUM`"),
                help,
            );
        }
        let own = ident_text(&variant.ident);
        let renamed = sqlx::child(&variant.attrs).rename.map(|(name, _)| name);
        members.push(renamed.unwrap_or_else(|| rule.map_or(own.clone(), |rule| rule.apply(&own))));
    }
    match members.is_empty() {
        true => refuse(
            format!("`{name}` has no variants, so it can't be an `ENUM`"),
            "give it variants",
        ),
        false => Ok(ColumnType::Enum(members)),
    }
}

/// Returns the type named in `#[repr(…)]`.
fn representation(item: &ItemEnum) -> Option<String> {
    metas(&item.attrs).iter().find_map(|meta| match &**meta {
        Meta::List(list) if list.path.is_ident("repr") => first_name(list.tokens.clone()),
        _ => None,
    })
}

fn first_name(tokens: TokenStream) -> Option<String> {
    let names = split(tokens).into_iter().map(|piece| piece.into_iter().collect::<TokenStream>());
    names.map(|name| name.to_string()).find(|name| name != "C")
}
