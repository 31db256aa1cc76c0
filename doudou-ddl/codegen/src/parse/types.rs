//! Finds out which values a Rust type holds.

use std::collections::BTreeSet;

use doudou_build::syntax::{ModuleId, hold, ident_text, segments_of};
use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::{GenericArgument, ItemEnum, ItemStruct, Meta, PathArguments, Type, Variant};

use super::names::{RenameRule, snake_case};
use super::problem::{Problem, SourceSpan};
use super::sqlx;
use super::syntax::{Item, items, metas, split};
use doudou_model::declared::{self, TableName};

/// The values of a Rust type.
#[derive(Debug, Clone)]
pub(super) struct RustType {
    /// Whether the type is an `Option`.
    pub(super) nullable: bool,
    /// The other values, or why no column can hold them.
    pub(super) values: Result<declared::Type, Box<Problem>>,
    /// Whether it reads its column's zero, if `values` doesn't show that.
    pub(super) reads_zero: Option<bool>,
    /// See [`declared::Column::renamed_labels`].
    pub(super) renamed_labels: Vec<(String, String)>,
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
    "IpAddr",
    "Value",
    "Json",
];

/// A Rust type, mapped as far as that is possible without resolving names.
#[derive(Debug, Clone)]
pub(super) enum TypeSyntax {
    Known(RustType),
    Option(Box<Self>, SourceSpan),
    /// `Vec<T>`: the element, and the whole path.
    List(Box<Self>, TypePath),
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
        if segments.len() == 1
            && argument.is_none()
            && let Some(column) = primitive(name)
        {
            return Self::Known(plain(column));
        }

        let place = place_of(module, ty);
        match (name, argument) {
            ("Option", Some(inner)) => match Self::read(module, inner) {
                Self::Known(inner) => Self::Known(optional(inner, place)),
                inner => Self::Option(Box::new(inner), place),
            },
            ("Box", Some(inner)) if is_named(inner, "str") => {
                Self::Known(plain(declared::Type::Text))
            }
            ("Box", Some(inner)) => Self::read(module, inner),
            ("Vec", Some(inner)) if is_named(inner, "u8") => {
                Self::Known(plain(declared::Type::Bytes))
            }
            _ => {
                let element = if name == "Vec" { argument } else { None };
                let has_known_zone = argument
                    .is_some_and(|argument| is_last(argument, "Utc") || is_last(argument, "Local"));
                let path =
                    TypePath { segments, place, has_argument: argument.is_some(), has_known_zone };
                match element {
                    Some(element) => Self::List(Box::new(Self::read(module, element)), path),
                    None => Self::Path(path),
                }
            }
        }
    }
}

/// Maps an `Option` of `inner`.
pub(super) fn optional(inner: RustType, place: SourceSpan) -> RustType {
    if inner.nullable {
        refused(place, "an `Option` in an `Option` can't be a column", "write one `Option`")
    } else {
        RustType { nullable: true, ..inner }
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

pub(super) fn plain(values: declared::Type) -> RustType {
    RustType { nullable: false, values: Ok(values), reads_zero: None, renamed_labels: Vec::new() }
}

pub(super) fn refused(
    place: SourceSpan,
    message: impl Into<String>,
    help: impl Into<String>,
) -> RustType {
    let problem = Problem::error(place, message).help(help);
    RustType {
        nullable: false,
        values: Err(Box::new(problem)),
        reads_zero: None,
        renamed_labels: Vec::new(),
    }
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

/// Whether a type is a `Vec` that is stored as a JSON document. `is_json` is true inside `Json<…>`,
/// and for a field with `#[sqlx(json)]`.
pub(super) fn is_json_list(ty: &Type, is_json: bool) -> bool {
    let Type::Path(path) = ty else { return false };
    let Some(inner) = argument(&path.path) else { return false };
    if is_last(ty, "Option") || is_last(ty, "Box") {
        return is_json_list(inner, is_json);
    }
    if is_last(ty, "Json") {
        return is_json_list(inner, true);
    }
    is_json && is_last(ty, "Vec")
}

/// Whether a type is written as the single word `name`.
fn is_named(ty: &Type, name: &str) -> bool {
    matches!(ty, Type::Path(path) if path.path.is_ident(name))
}

/// Maps primitive and prelude types.
fn primitive(name: &str) -> Option<declared::Type> {
    Some(match name {
        "bool" => declared::Type::Bool,
        "f32" => declared::Type::Float,
        "f64" => declared::Type::Double,
        "String" => declared::Type::Text,
        "char" => declared::Type::Char,
        _ => return integer(name),
    })
}

/// Maps an integer type or an enum's `repr`.
pub(super) fn integer(name: &str) -> Option<declared::Type> {
    let (sign @ ("i" | "u"), bits @ ("8" | "16" | "32" | "64")) = name.split_at_checked(1)? else {
        return None;
    };
    Some(declared::Type::Int { bits: bits.parse().ok()?, unsigned: sign == "u" })
}

/// Maps a supported type of another crate by its unqualified name.
pub(super) fn foreign(full: &[String], path: &TypePath) -> Option<RustType> {
    use declared::Type::*;
    let name = full.last()?;
    let place = path.place;
    Some(plain(match &**name {
        "String" => Text,
        "Decimal" => Decimal,
        "BigDecimal" => BigDecimal,
        "NaiveDate" | "Date" => Date,
        "NaiveTime" | "Time" => Time,
        "TimeDelta" | "Duration" | "MySqlTime" => Duration,
        "NaiveDateTime" | "PrimitiveDateTime" => DateTime,
        "DateTime" if path.has_argument && !path.has_known_zone => {
            let help = "write `DateTime<Utc>`: the server doesn't store time zones";
            return Some(refused(place, "a `DateTime` of this zone can't be a column", help));
        }
        "DateTime" | "OffsetDateTime" | "UtcDateTime" => Instant,
        "Uuid" => Uuid,
        "IpAddr" => Address,
        "Value" | "JsonValue" | "RawValue" | "JsonRawValue" => {
            return Some(RustType { reads_zero: Some(true), ..plain(Json) });
        }
        "Json" => Json,
        "isize" | "usize" => {
            let fixed = if name == "isize" { "i64" } else { "u64" };
            let message = format!("`{name}` has a platform-dependent size");
            return Some(refused(place, message, format!("write `{fixed}`")));
        }
        _ => return None,
    }))
}

/// Whether the path of a type ends in `name`.
fn is_last(ty: &Type, name: &str) -> bool {
    matches!(ty, Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == name))
}

/// Returns the inner type of a `#[sqlx(transparent)]` struct.
pub(super) fn transparent(item: &ItemStruct) -> Option<&Type> {
    if item.fields.len() != 1 || !sqlx::container(&item.attrs).transparent {
        return None;
    }
    item.fields.iter().next().map(|only| &only.ty)
}

/// The values of an enum, or an error message and its help.
///
/// The name of its type is in the form that [`with_prefix`](super::names::with_prefix) takes.
pub(super) type EnumType = Result<declared::Type, (String, &'static str)>;

/// Maps an enum to the integer of its `repr`, or else to an `ENUM` with the labels that sqlx uses.
pub(super) fn read_enum(item: &ItemEnum) -> EnumType {
    if let Some(repr) = representation(item) {
        let help = "write one of `i8` to `i64`, or `u8` to `u64`";
        return integer(&repr)
            .ok_or_else(|| (format!("an enum of `{repr}` can't be a column"), help));
    }

    let ident = &item.ident;
    let container = sqlx::container(&item.attrs);
    let mut labels = Vec::new();
    for variant in item.variants.iter().filter(|variant| hold(&variant.attrs)) {
        if !variant.fields.is_empty() {
            let message = format!("`{ident}` has variants with fields, so it can't be an `ENUM`");
            return Err((message, "keep it as JSON with `#[sqlx(json)]`, or remove the fields"));
        }
        let label = match (sqlx::child(&variant.attrs).rename, container.rename_all) {
            (Some((label, _)), _) => label,
            (None, Some(rule)) => rule.apply(&ident_text(&variant.ident)),
            (None, None) => ident_text(&variant.ident),
        };
        labels.push(label);
    }
    if labels.is_empty() {
        let message = format!("`{ident}` has no variants, so it can't be an `ENUM`");
        return Err((message, "give it variants"));
    }

    let name = match &container.type_name {
        Some(stated) => type_name(stated),
        None => TableName { namespace: None, name: snake_case(&ident_text(ident)) },
    };
    Ok(declared::Type::Enum { name, labels })
}

/// Returns the old and the new label for each name in a variant's `rename_from`.
pub(super) fn renamed_labels(
    module: ModuleId,
    item: &ItemEnum,
    problems: &mut Vec<Problem>,
) -> Vec<(String, String)> {
    let mut renames: Vec<(String, String)> = Vec::new();
    let Ok(declared::Type::Enum { labels, .. }) = read_enum(item) else { return renames };
    let rule = sqlx::container(&item.attrs).rename_all;

    let variants = item.variants.iter().filter(|variant| hold(&variant.attrs));
    for (variant, new) in variants.zip(&labels) {
        for item in variant_items(module, variant, problems) {
            if item.name != "rename_from" {
                let message = format!("`{}` has no effect on a variant", item.name);
                let help = "a variant takes only `rename_from`";
                problems.push(Problem::warning(item.place, message).help(help));
                continue;
            }

            let mut old_labels = former_labels(&item, rule, problems);
            old_labels.remove(new);
            for old in old_labels {
                if labels.contains(&old) || renames.iter().any(|(other, _)| *other == old) {
                    item.refuse(
                        &format!("names `{old}`, which another variant takes"),
                        "finish the rename and remove the attribute before you reuse the name",
                        problems,
                    );
                }
                renames.push((old, new.clone()));
            }
        }
    }
    renames
}

/// Returns the arguments of a variant's `#[dd(…)]` attributes.
fn variant_items(module: ModuleId, variant: &Variant, problems: &mut Vec<Problem>) -> Vec<Item> {
    let mut found = Vec::new();
    for meta in metas(&variant.attrs) {
        if let Meta::List(list) = &*meta
            && list.path.is_ident("dd")
        {
            found.extend(items(module, list.tokens.clone(), problems));
        }
    }
    found
}

/// Returns the labels that a `rename_from` may mean. Each of its names is either an old label, or
/// an old variant, whose label follows from the enum's `rename_all`.
fn former_labels(
    item: &Item,
    rule: Option<RenameRule>,
    problems: &mut Vec<Problem>,
) -> BTreeSet<String> {
    let (first, rest) = item.first_and_rest(problems);
    let mut labels = BTreeSet::new();
    for name in first.into_iter().chain(rest) {
        if let Some(rule) = rule {
            labels.insert(rule.apply(&name));
        }
        labels.insert(name);
    }
    labels
}

/// Whether an enum may have a variant for 0. `None` unless it is stored as a number.
pub(super) fn reads_zero(item: &ItemEnum) -> Option<bool> {
    representation(item)?;
    let mut variants = item.variants.iter().filter(|variant| hold(&variant.attrs)).enumerate();
    Some(variants.any(|(at, variant)| match &variant.discriminant {
        Some((_, syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Int(number), .. }))) => {
            number.base10_digits() == "0"
        }
        // Other expressions aren't evaluated, so they may be 0.
        Some(_) => true,
        None => at == 0,
    }))
}

/// Refuses an enum that is stored as a number which depends on the position of a variant.
pub(super) fn implicit_number(module: ModuleId, item: &ItemEnum) -> Option<Problem> {
    representation(item)?;
    let mut variants = item.variants.iter().filter(|variant| hold(&variant.attrs));
    let name = &variants.find(|variant| variant.discriminant.is_none())?.ident;
    let message = format!(
        "`{name}` is stored as a number that follows from its position, so a variant that is \
         inserted or removed before it changes the meaning of the stored rows"
    );
    let help = "give each variant its present number, as in `Open = 0, Closed = 1`";
    Some(Problem::error(SourceSpan::new(module, name.span()), message).help(help))
}

/// Returns the name of an enum's type, if the enum is stored by its labels.
pub fn enum_type_name(item: &ItemEnum, prefix: &str) -> Option<TableName> {
    let declared::Type::Enum { name, .. } = read_enum(item).ok()? else { return None };
    Some(TableName { name: super::names::with_prefix(prefix, &name.name), ..name })
}

/// Reads `mood`, `auth.mood` or `"my.schema"."Mood"`. A stated name gets no prefix.
fn type_name(written: &str) -> TableName {
    let mut namespace = None;
    let mut name = String::new();
    let mut is_quoted = false;
    let mut chars = written.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' if is_quoted && chars.next_if_eq(&'"').is_some() => name.push(c),
            '"' => is_quoted = !is_quoted,
            '.' if !is_quoted => namespace = Some(std::mem::take(&mut name)),
            _ => name.push(c),
        }
    }
    TableName { namespace, name: format!("={name}") }
}

/// Returns the type named in `#[repr(…)]`.
pub(super) fn representation(item: &ItemEnum) -> Option<String> {
    metas(&item.attrs).iter().find_map(|meta| match &**meta {
        Meta::List(list) if list.path.is_ident("repr") => first_name(list.tokens.clone()),
        _ => None,
    })
}

/// Returns the first argument of a `repr` other than `C`.
fn first_name(tokens: TokenStream) -> Option<String> {
    let names = split(tokens).into_iter().map(|piece| piece.into_iter().collect::<TokenStream>());
    names.map(|name| name.to_string()).find(|name| name != "C")
}
