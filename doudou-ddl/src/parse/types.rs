//! Maps Rust types to column types.

use std::collections::BTreeMap;

use doudou_build::syntax::{
    ItemId, ModuleId, Modules, Resolved, closest, hold, ident_text, segments_of,
};
use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::{GenericArgument, Item, ItemEnum, ItemStruct, Meta, PathArguments, Type};

use super::problem::{Problem, SourceSpan};
use super::sqlx;
use super::syntax::{metas, split};
use crate::model::{ColumnType, IntegerKind};

/// The column type and nullability of a Rust type.
#[derive(Debug)]
pub(super) struct RustType {
    /// Whether the type is an `Option`.
    pub(super) nullable: bool,
    /// The column's type, or why there is none.
    pub(super) column: Result<ColumnType, Box<Problem>>,
}

/// Supported type names, used for suggestions.
const KNOWN: &[&str] = &[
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

/// The domain's type definitions, by unqualified name.
#[derive(Debug, Default)]
pub(super) struct Named(BTreeMap<String, Vec<ItemId>>);

impl Named {
    pub(super) fn new(modules: &Modules) -> Self {
        let mut named: BTreeMap<String, Vec<ItemId>> = BTreeMap::new();
        for module in modules.ids() {
            for (at, item) in modules.items(module).iter().enumerate() {
                let ident = match &**item {
                    Item::Struct(item) => &item.ident,
                    Item::Enum(item) => &item.ident,
                    Item::Type(item) => &item.ident,
                    _ => continue,
                };
                named.entry(ident_text(ident)).or_default().push((module, at));
            }
        }
        Self(named)
    }

    /// Resolves a path as rustc does, falling back to the only item of that name.
    pub(super) fn resolve(
        &self,
        modules: &mut Modules,
        module: ModuleId,
        path: &[String],
    ) -> Option<ItemId> {
        if let Some(Resolved::Item(id)) = modules.resolve(module, path) {
            return Some(id);
        }
        match self.0.get(path.last()?).map(Vec::as_slice) {
            Some([only]) => Some(*only),
            _ => None,
        }
    }

    /// Returns the most similar known name.
    pub(super) fn closest(&self, name: &str) -> Option<&str> {
        closest(name, KNOWN.iter().copied().chain(self.0.keys().map(|name| &**name)))
    }
}

/// Maps a Rust type to a column type, resolving its names in `module`.
pub(super) fn read(modules: &mut Modules, named: &Named, module: ModuleId, ty: &Type) -> RustType {
    read_within(modules, named, module, ty, 0)
}

/// Maximum nesting depth of types and aliases.
const DEEPEST: usize = 32;

/// Maps a nested type. `depth` stops cyclic aliases.
fn read_within(
    modules: &mut Modules,
    named: &Named,
    module: ModuleId,
    ty: &Type,
    depth: usize,
) -> RustType {
    let path = match ty {
        Type::Paren(inner) => return read_within(modules, named, module, &inner.elem, depth),
        Type::Group(inner) => return read_within(modules, named, module, &inner.elem, depth),
        Type::Path(_) if depth > DEEPEST => {
            let place = place_of(module, ty);
            return refused(place, "this type is recursive", "name another type");
        }
        Type::Path(path) if path.qself.is_none() => &path.path,
        _ => {
            return refused(
                place_of(module, ty),
                "this type can't be a column",
                "declare the column type: `#[dd(type = \"…\")]`",
            );
        }
    };
    let segments = segments_of(path);
    let name = segments.last().map_or("", |name| &**name);
    let argument = argument(path);
    if let (1, Some(column), None) = (segments.len(), primitive(name), argument) {
        return plain(column);
    }
    match (name, argument) {
        ("Option", Some(inner)) => {
            let inner = read_within(modules, named, module, inner, depth + 1);
            if inner.nullable {
                return refused(
                    place_of(module, ty),
                    "an `Option` in an `Option` can't be a column",
                    "write one `Option`",
                );
            }
            return RustType { nullable: true, ..inner };
        }
        ("Box", Some(inner)) if is_named(inner, "str") => return plain(ColumnType::Varchar(255)),
        ("Box", Some(inner)) => return read_within(modules, named, module, inner, depth + 1),
        ("Vec", Some(inner)) if is_named(inner, "u8") => return plain(BLOB),
        _ => {}
    }
    let place = place_of(module, ty);
    let resolved = modules.resolve(module, &segments);
    if let Some(Resolved::Extern(full)) = &resolved
        && let Some(read) = foreign(full, argument, place)
    {
        return read;
    }
    match named.resolve(modules, module, &segments) {
        Some(id) => read_item(modules, named, id, place, depth),
        None => unknown(named, &segments, argument.is_some(), place),
    }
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

fn plain(column: ColumnType) -> RustType {
    RustType { nullable: false, column: Ok(column) }
}

fn refused(place: SourceSpan, message: impl Into<String>, help: impl Into<String>) -> RustType {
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
fn foreign(full: &[String], argument: Option<&Type>, place: SourceSpan) -> Option<RustType> {
    let name = full.last()?;
    Some(plain(match &**name {
        "String" => ColumnType::Varchar(255),
        "Decimal" => {
            ColumnType::Decimal { precision: 6, scale: 2, unsigned: false, zerofill: false }
        }
        "NaiveDate" | "Date" => ColumnType::Date,
        "NaiveTime" | "Time" | "TimeDelta" | "Duration" | "MySqlTime" => ColumnType::Time(0),
        "NaiveDateTime" | "PrimitiveDateTime" => ColumnType::DateTime(0),
        "OffsetDateTime" | "UtcDateTime" => ColumnType::Timestamp(0),
        "DateTime" => match argument {
            Some(zone) if !is_last(zone, "Utc") && !is_last(zone, "Local") => {
                let message = "a `DateTime` of this zone can't be a column";
                return Some(refused(
                    place,
                    message,
                    "write `DateTime<Utc>`: the server doesn't store time zones",
                ));
            }
            _ => ColumnType::Timestamp(0),
        },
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

fn unknown(named: &Named, segments: &[String], has_argument: bool, place: SourceSpan) -> RustType {
    let path = segments.join("::");
    let name = if has_argument { format!("{path}<…>") } else { path };
    let meant = segments.last().and_then(|last| named.closest(last).filter(|meant| meant != last));
    let problem = Problem::error(place, format!("`{name}` has no known column type")).meant(
        meant,
        "declare it with `#[dd(type = \"…\")]`, or keep it as JSON with `#[sqlx(json)]`",
    );
    RustType { nullable: false, column: Err(Box::new(problem)) }
}

/// Maps a type that the domain defines.
fn read_item(
    modules: &mut Modules,
    named: &Named,
    id: ItemId,
    place: SourceSpan,
    depth: usize,
) -> RustType {
    match &*modules.item(id) {
        Item::Type(alias) if alias.generics.params.is_empty() => {
            read_within(modules, named, id.0, &alias.ty, depth + 1)
        }
        Item::Enum(item) => RustType { nullable: false, column: read_enum(item, place) },
        Item::Struct(item) => match transparent(item) {
            Some(inner) => read_within(modules, named, id.0, inner, depth + 1),
            None => {
                let name = &item.ident;
                let help = format!(
                    "embed its fields with `#[dd(embed)]`, refer to it with `{}_id: u64` and `#[dd(references({name}.id))]`, or keep it as JSON with `#[sqlx(json)]`",
                    super::names::snake_case(&ident_text(name)),
                );
                refused(place, format!("`{name}` is a struct: it can't be a column"), help)
            }
        },
        _ => refused(
            place,
            "this type can't be a column",
            "declare the column type: `#[dd(type = \"…\")]`",
        ),
    }
}

/// Returns the inner type of a `#[sqlx(transparent)]` struct.
pub(super) fn transparent(item: &ItemStruct) -> Option<&Type> {
    let mut fields = item.fields.iter();
    let (only, None) = (fields.next()?, fields.next()) else { return None };
    sqlx::container(&item.attrs).transparent.then_some(&only.ty)
}

pub(super) fn read_enum(item: &ItemEnum, place: SourceSpan) -> Result<ColumnType, Box<Problem>> {
    let refuse =
        |message: String, help: &str| Err(Box::new(Problem::error(place, message).help(help)));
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
