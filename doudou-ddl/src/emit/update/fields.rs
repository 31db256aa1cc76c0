//! Adds fields, changes their types and marks obsolete ones.

use doudou_schema::declared::{self, Column};
use syn::punctuated::Pair;
use syn::{Attribute, Fields, FieldsNamed, ItemStruct, Meta, Type};

use super::source::{Source, bytes};
use super::structs::Task;
use super::{enums, imports};
use crate::emit::describe::{self, Field};
use crate::emit::naming::Naming;
use crate::emit::render;
use crate::emit::types::can_stay;

/// Changes the type of a field, or the variants of its enum, if necessary.
pub(super) fn edit_type(
    source: &mut Source,
    field: &syn::Field,
    task: &Task<'_>,
    (declared, actual): (&Column, &Column),
    naming: &mut Naming<'_>,
) {
    let (inner, is_option) = inner(&field.ty);
    let written = source.snippet(bytes(inner)).to_owned();
    let mut name = written.clone();
    if !can_stay(&declared.ty, &actual.ty) {
        let fresh = describe::field(&task.site.ident, actual, naming);
        name = spell(source, &fresh, task);
        source.lost.extend(written.split(|c: char| !c.is_alphanumeric()).map(str::to_owned));
    } else if let declared::Type::Enum { labels, .. } = &declared.ty
        && let Some((ty, own)) = enums::of_column(actual).filter(|it| it.1.labels != labels)
    {
        let shared = task.enums.get(ty).filter(|shared| shared.labels == own.labels);
        enums::edit_named_by(source, inner, labels, shared.unwrap_or(&own));
    }
    let optional = if declared.nullable == actual.nullable { is_option } else { actual.nullable };
    if name != written || optional != is_option {
        source.replace(bytes(&field.ty), if optional { format!("Option<{name}>") } else { name });
    }
}

/// Returns the type of a field as this file can write it, and adds its imports and its own enum.
fn spell(source: &mut Source, field: &Field, task: &Task<'_>) -> String {
    if let Some(described) = &field.own_enum {
        enums::append(source, described);
    }
    imports::add(source, field, task.module)
}

/// Returns `(T, true)` for `Option<T>`, and `(ty, false)` for any other type.
fn inner(ty: &Type) -> (&Type, bool) {
    let Type::Path(path) = ty else { return (ty, false) };
    let Some(last) = path.path.segments.last() else { return (ty, false) };
    match &last.arguments {
        syn::PathArguments::AngleBracketed(arguments) if last.ident == "Option" => {
            match arguments.args.first() {
                Some(syn::GenericArgument::Type(inner)) => (inner, true),
                _ => (ty, false),
            }
        }
        _ => (ty, false),
    }
}

/// Marks a field whose column was dropped, so that the code compiles and `sync` doesn't add the
/// column again.
pub(super) fn mark(source: &mut Source, field: &syn::Field, item: &ItemStruct, column: &str) {
    let docs = field.attrs.iter().take_while(|attribute| attribute.path().is_ident("doc")).count();
    let start = field.attrs.get(docs).map_or_else(|| of_vis(field), |next| bytes(next).start);
    let indent = source.indent(start);
    let mut text = format!("// The table has no column `{column}`.\n{indent}#[dd(skip)]\n{indent}");
    // `FromRow` fails on a missing column.
    if has_derive(&item.attrs, "FromRow") && has_default(&field.ty) {
        text.push_str(&format!("#[sqlx(default)]\n{indent}"));
    }
    source.insert(start, text);
    let name = field.ident.as_ref().map(ToString::to_string).unwrap_or_default();
    source.changes.push(format!("- field `{name}`: the table has no column `{column}`, marked"));
}

/// Returns the start offset of a field, including its docs and attributes.
fn start(field: &syn::Field) -> usize {
    field.attrs.first().map_or_else(|| of_vis(field), |first| bytes(first).start)
}

/// Returns the start offset of a field after its attributes.
pub(super) fn of_vis(field: &syn::Field) -> usize {
    match &field.vis {
        syn::Visibility::Inherited => field.ident.as_ref().map_or(0, |ident| bytes(ident).start),
        vis => bytes(vis).start,
    }
}

/// Whether an item derives a trait of this name.
pub(super) fn has_derive(attributes: &[Attribute], name: &str) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("derive") => {
            list.tokens.clone().into_iter().any(|token| token.to_string() == name)
        }
        _ => false,
    })
}

/// Whether a type is known to have a default.
fn has_default(ty: &Type) -> bool {
    const KNOWN: &[&str] = &[
        "bool",
        "char",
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
        "String",
        "Vec",
        "Option",
        "Decimal",
        "BigDecimal",
        "NaiveDate",
        "NaiveTime",
        "NaiveDateTime",
        "DateTime",
        "TimeDelta",
        "Uuid",
        "Value",
    ];
    let Type::Path(path) = ty else { return false };
    path.path.segments.last().is_some_and(|last| KNOWN.iter().any(|known| last.ident == known))
}

/// Inserts the fields of new columns.
pub(super) fn add(source: &mut Source, item: &ItemStruct, task: &Task<'_>, new: Vec<Field>) {
    let indent = item.fields.iter().next().map(|first| source.indent(start(first)));
    let mut body = String::new();
    for mut field in new {
        source.changes.push(format!("+ field `{}`", field.name));
        field.ty.name = spell(source, &field, task);
        let text = render::field(&field, indent.as_deref().unwrap_or("    "));
        match &item.fields {
            Fields::Named(named) => insert(source, named, task, &field.column, &text),
            _ => body += &text,
        }
    }
    // A partition that became a table of its own was a unit struct.
    if let Some(semicolon) = item.semi_token.filter(|_| !body.is_empty()) {
        source.replace(bytes(&semicolon), format!(" {{\n{body}}}"));
    }
}

/// Inserts the field of a column after the field of the preceding column.
fn insert(source: &mut Source, named: &FieldsNamed, task: &Task<'_>, column: &str, text: &str) {
    let columns = task.actual.columns.iter().rev().map(|it| &*it.name);
    let before = columns.skip_while(|name| *name != column).skip(1);
    let anchor = before.clone().find_map(|column| {
        named.named.pairs().find(|pair| task.column_of(pair.value()) == Some(column))
    });
    let text = format!("\n{}", text.trim_end());
    match anchor {
        Some(Pair::Punctuated(_, comma)) => {
            let at = source.end_of_line(bytes(comma).end);
            source.insert(at, text);
        }
        Some(Pair::End(field)) => {
            // A new field between the two has already added the comma.
            let last = task.column_of(field);
            let mut between = before.take_while(|column| Some(*column) != last);
            let has_comma = between.any(|column| task.declared.column(column).is_none());
            source.insert(bytes(field).end, if has_comma { text } else { format!(",{text}") });
        }
        None => {
            let open = named.brace_token.span.open().byte_range().end;
            let end = if named.named.is_empty() { "\n" } else { "" };
            let at = source.end_of_line(open);
            source.insert(at, format!("{text}{end}"));
        }
    }
}
