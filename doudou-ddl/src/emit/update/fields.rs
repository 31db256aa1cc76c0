//! Adds fields, changes their types and marks obsolete ones.

use doudou_schema::declared::{self, Column};
use syn::punctuated::Pair;
use syn::{Attribute, Fields, FieldsNamed, ItemStruct, Meta, Type};

use super::source::{SourceFile, bytes, name_of};
use super::structs::Task;
use super::{attributes, enums, imports, types};
use crate::emit::attribute::Item;
use crate::emit::describe::{self, Field};
use crate::emit::naming::Naming;
use crate::emit::render;
use crate::emit::types::can_stay;

/// Changes the type of a field, or the variants of its enum, if necessary.
pub(super) fn edit_type(
    source: &mut SourceFile,
    field: &syn::Field,
    task: &Task<'_>,
    (declared, actual): (&Column, &Column),
    naming: &mut Naming<'_>,
) {
    let (inner, is_option) = inner(&field.ty);
    let written = source.snippet(bytes(inner)).to_owned();
    let mut name = written.clone();

    // `try_from` converts either an `Option` or a plain value, so it can't stay if that changes.
    let loses_conversion = declared.nullable != actual.nullable
        && attributes::find(source, &field.attrs, "sqlx", "try_from").is_some();
    if !can_stay(&declared.ty, &actual.ty) || loses_conversion {
        let fresh = describe::field(task.actual, actual, naming);
        name = spell(source, &fresh, task);
        source.lost.extend(written.split(|c: char| !c.is_alphanumeric()).map(str::to_owned));
    } else if let declared::Type::Enum { labels, .. } = &declared.ty
        && let Some((ty, own)) = enums::of_column(actual)
        && own.labels != labels
    {
        // The entry for all tables also knows whether another column makes the enum exact.
        let shared = task.enums.get(ty).filter(|shared| shared.labels == own.labels);
        enums::edit_named_by(source, inner, labels, shared.unwrap_or(&own));
    }

    // While the nullability is unchanged, the field stays as written: it may have `null` or `not_null`.
    let is_nullable =
        if declared.nullable == actual.nullable { is_option } else { actual.nullable };
    let needs_option = naming.is_optional(task.actual, actual) || is_nullable;
    let has_new_type = name != written;
    if has_new_type || needs_option != is_option {
        remove_attributes_of_old_type(source, field, has_new_type);
        source
            .replace(bytes(&field.ty), if needs_option { format!("Option<{name}>") } else { name });
    }
}

/// Whether an item of `#[serde(…)]` names a function, whose signature depends on the field's type.
fn names_function(item: &Item) -> bool {
    match item.name() {
        "with" | "serialize_with" | "deserialize_with" | "skip_serializing_if" => true,
        // `default` alone names none.
        "default" => item.one_line() != "default",
        _ => false,
    }
}

/// Removes the attributes that need the old type of a field, and records the field for the check of
/// derives. Unless `has_new_type` is set, the type only gains or loses its `Option`.
fn remove_attributes_of_old_type(source: &mut SourceFile, field: &syn::Field, has_new_type: bool) {
    let name = name_of(field);
    let converts =
        |item: &Item| item.name() == "try_from" || (has_new_type && item.name() == "json");
    let mut removed = attributes::remove(source, &field.attrs, "sqlx", converts);
    removed.extend(attributes::remove(source, &field.attrs, "serde", names_function));
    for item in removed.iter().map(Item::one_line) {
        source.changes.push(format!("- field `{name}`: `{item}` was for its old type"));
    }

    let has_rules = !attributes::read_named(source, &field.attrs, "garde").is_empty()
        && attributes::find(source, &field.attrs, "garde", "skip").is_none();
    if has_rules && has_new_type {
        source.changes.push(format!("! field `{name}`: check that its rules fit its new type"));
    }
    source.current().typed.push(name);
}

/// Returns the type of a field as this file can write it, and adds its imports and its own enum.
fn spell(source: &mut SourceFile, field: &Field, task: &Task<'_>) -> String {
    if let Some(described) = &field.own_enum {
        enums::append(source, described);
    }
    imports::add(source, field, &task.module)
}

/// Returns `(T, true)` for `Option<T>`, and `(ty, false)` for any other type.
pub(super) fn inner(ty: &Type) -> (&Type, bool) {
    match types::split(ty) {
        Some((name, Some(inner))) if name == "Option" => (inner, true),
        _ => (ty, false),
    }
}

/// Marks a field whose column was dropped, so that the code compiles and `sync` doesn't add the
/// column again.
pub(super) fn mark(source: &mut SourceFile, field: &syn::Field, item: &ItemStruct, column: &str) {
    // The mark follows the doc comment.
    let docs = field.attrs.iter().take_while(|attribute| attribute.path().is_ident("doc")).count();
    let start = field.attrs.get(docs).map_or_else(|| of_vis(field), |next| bytes(next).start);
    let indent = source.indent(start);
    let mut text = format!("{}\n{indent}#[dd(skip)]\n{indent}", marker(column));
    // `FromRow` fails on a missing column.
    if has_derive(&item.attrs, "FromRow")
        && attributes::find(source, &field.attrs, "sqlx", "default").is_none()
    {
        text.push_str(&format!("#[sqlx(default)]\n{indent}"));
    }
    source.insert(start, text);
    let name = name_of(field);
    source.changes.push(format!("- field `{name}`: the table has no column `{column}`, marked"));
    source.current().marked.push(name);
}

/// Returns the comment above a marked field. [`unmark`] finds the field by this text.
fn marker(column: &str) -> String {
    format!("// The table has no column `{}`.", column.replace(['\r', '\n'], " "))
}

/// Removes the comment of the marked field whose column is back, and returns the field. A field of
/// another type stays marked, because code may rely on that type.
pub(super) fn unmark<'a>(
    source: &mut SourceFile,
    item: &'a ItemStruct,
    new: &Field,
) -> Option<&'a syn::Field> {
    let marker = marker(&new.column);
    let body = bytes(&item.fields);
    let at = body.start + source.snippet(body).rfind(&marker)?;
    // The comment belongs to the next field, which must still have its `skip`.
    let field = item.fields.iter().find(|field| bytes(&field.ty).start > at)?;
    attributes::find(source, &field.attrs, "dd", "skip")?;
    let (ty, is_option) = inner(&field.ty);
    if source.snippet(bytes(ty)) != new.ty.name || is_option != new.nullable {
        return None;
    }
    source.remove(at..at + marker.len());
    Some(field)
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

/// Inserts the fields of new columns.
pub(super) fn add(source: &mut SourceFile, item: &ItemStruct, task: &Task<'_>, new: Vec<Field>) {
    let indent = item.fields.iter().next().map(|first| source.indent(start(first)));
    let indent = indent.as_deref().unwrap_or("    ");
    let has_rename_all = attributes::find(source, &item.attrs, "sqlx", "rename_all").is_some();
    let needs_rules = needs_garde_rules(source, item);

    // New fields may follow the last one, so that needs its comma.
    if !new.is_empty()
        && let Fields::Named(FieldsNamed { named, .. }) = &item.fields
        && !named.trailing_punct()
        && let Some(last) = named.last()
    {
        source.insert(bytes(last).end, ",");
    }

    // The fields for a struct that has no braces yet.
    let mut body = String::new();
    for mut field in new {
        source.changes.push(format!("+ field `{}`", field.name));
        field.ty.name = spell(source, &field, task);
        field.states_column = has_rename_all;
        source.current().typed.push(field.name.clone());

        let mut text = render::field(&field, indent);
        if needs_rules && let Some(at) = text.rfind("pub ") {
            text.insert_str(at, &format!("#[garde(skip)]\n{indent}"));
        }
        match &item.fields {
            Fields::Named(named) => insert(source, named, task, &field.column, &text),
            _ => body += &text,
        }
    }

    // A partition that became a table of its own was a unit struct.
    if !body.is_empty()
        && let Some(semicolon) = &item.semi_token
    {
        source.replace(bytes(semicolon), format!(" {{\n{body}}}"));
    }
}

/// Whether a struct is validated by garde, which then refuses a field without rules.
fn needs_garde_rules(source: &SourceFile, item: &ItemStruct) -> bool {
    if attributes::find(source, &item.attrs, "garde", "allow_unvalidated").is_some() {
        return false;
    }
    let mut of_fields = item.fields.iter().flat_map(|field| &field.attrs);
    of_fields.any(|attribute| attribute.path().is_ident("garde"))
}

/// Inserts the field of a column after that of the nearest earlier column which has a field, or else
/// as the first.
fn insert(source: &mut SourceFile, named: &FieldsNamed, task: &Task<'_>, column: &str, text: &str) {
    let columns = task.actual.columns.iter().rev().map(|column| &*column.name);
    let mut before = columns.skip_while(|name| *name != column).skip(1);
    let anchor = before.find_map(|column| {
        named.named.pairs().find(|pair| task.column_of(pair.value()) == Some(column))
    });
    let text = format!("\n{}", text.trim_end());
    match anchor {
        Some(Pair::Punctuated(_, comma)) => {
            let at = source.end_of_line(bytes(comma).end);
            source.insert(at, text);
        }
        Some(Pair::End(field)) => source.insert(bytes(field).end, text),
        None => {
            let open = named.brace_token.span.open().byte_range().end;
            let end = if named.named.is_empty() { "\n" } else { "" };
            let at = source.end_of_line(open);
            source.insert(at, format!("{text}{end}"));
        }
    }
}
