//! Edits one struct to match its table.

use std::collections::BTreeSet;

use syn::punctuated::Pair;
use syn::{Attribute, Fields, ItemStruct, Meta, Type};

use super::attributes::{self, Changes};
use super::differences::{self, Keys};
use super::source::{Source, bytes};
use super::{enums, imports};
use crate::emit::attribute::Item;
use crate::emit::describe::{self, Field, NamingContext, Struct};
use crate::emit::names::Names;
use crate::emit::types::{self, RustType};
use crate::emit::{keys, render};
use crate::model::{Column, ColumnType, Table};
use crate::normalise::canonical;
use crate::parse::Site;

/// A struct to update, with its declared and actual table.
pub(super) struct Task<'a> {
    pub(super) site: &'a Site,
    /// The declared table, as the server renders it.
    pub(super) declared: &'a Table,
    /// The table in the database.
    pub(super) actual: &'a Table,
}

/// The declared, actual and regenerated forms of one column.
struct Columns<'a> {
    declared: &'a Column,
    actual: &'a Column,
    /// The column as written, before keys and expressions change its nullability.
    written: &'a Column,
    raw: &'a Column,
    fresh: &'a Field,
}

/// Edits a struct.
pub(super) fn edit(source: &mut Source, task: &Task<'_>, naming: &mut NamingContext<'_>) {
    let Some(item) = source.enter(task.site) else { return };
    let server = naming.server;
    let actual = canonical(task.actual, server);
    let options = canonical(task.declared, server);
    // Columns and keys inherit from the table options that the struct will have after the edit.
    let inherited = Table { options: task.actual.options.clone(), ..task.declared.clone() };
    let declared = canonical(&inherited, server);
    let mut fresh = describe::without_keys(task.actual, naming);
    let keys = differences::of_keys(&declared, &actual);
    let mut placed = placed(&keys, task, naming);
    edit_struct(
        source,
        &item,
        &options,
        &actual,
        &fresh,
        &keys,
        std::mem::take(&mut placed.of_table),
    );
    let Fields::Named(named) = &item.fields else { return };
    let mut names = Names::default();
    named.named.iter().filter_map(|field| field.ident.as_ref()).for_each(|ident| {
        names.take(ident.to_string().trim_start_matches("r#"));
    });
    // New fields are inserted first, so that a marker at the same offset stays with its field.
    for at in 0..fresh.fields.len() {
        let column = fresh.fields.get(at).map(|field| field.column.clone()).unwrap_or_default();
        let known = |table: &Table| table.columns.iter().any(|it| it.name == column);
        if known(&declared) {
            note_embedded(source, task, &declared, &actual, &column);
            continue;
        }
        let Some(field) = fresh.fields.get_mut(at) else { continue };
        let name = names.unique(field.name.trim_start_matches("r#").to_owned(), "_");
        if name != field.name.trim_start_matches("r#") {
            field.call(name);
        }
        field.items.extend(placed.fields.remove(&column).unwrap_or_default());
        field.items.sort_by_key(Item::rank);
        add_field(source, &item, task, &fresh, at);
    }
    for field in &named.named {
        let Some(column) = column_of(field, task.site) else { continue };
        let add = placed.fields.remove(column).unwrap_or_default();
        let exact = |table: &Table| table.columns.iter().position(|it| it.name == column);
        let Some(at) = exact(&actual) else {
            mark(source, field, &item, column);
            continue;
        };
        let columns = exact(&declared).and_then(|declared_at| {
            Some(Columns {
                declared: declared.columns.get(declared_at)?,
                actual: actual.columns.get(at)?,
                written: task.declared.columns.get(declared_at)?,
                raw: task.actual.columns.get(at)?,
                fresh: fresh.fields.get(at)?,
            })
        });
        let Some(columns) = columns else { continue };
        edit_field(source, field, &columns, &keys, add, naming);
    }
    note_lost_columns(source, task, &declared, &actual);
}

/// Returns the column name of a field that is not embedded.
fn column_of<'a>(field: &syn::Field, site: &'a Site) -> Option<&'a str> {
    let ident = field.ident.as_ref()?.to_string();
    let ident = ident.trim_start_matches("r#");
    site.fields.iter().find(|(name, _)| name == ident).map(|(_, column)| &**column)
}

/// Returns the key and check attributes to add to the struct and its fields.
fn placed(keys: &Keys, task: &Task<'_>, naming: &NamingContext<'_>) -> keys::Placed {
    let named =
        |names: &[String], name: &str| names.iter().any(|one| crate::model::same_name(one, name));
    let actual = task.actual;
    let right_check = |check: &crate::model::Check| {
        let text = crate::sql::canonical_expression(&check.expression);
        keys.right_checks.iter().any(|right| right.name == check.name && right.expression == text)
    };
    let primary = actual.primary_key.clone().filter(|_| named(&keys.right, "PRIMARY"));
    let some = Table {
        columns: actual.columns.clone(),
        primary_key: primary,
        indexes: actual
            .indexes
            .iter()
            .filter(|index| named(&keys.right, &index.name))
            .cloned()
            .collect(),
        foreign_keys: actual
            .foreign_keys
            .iter()
            .filter(|key| named(&keys.right_references, &key.name))
            .cloned()
            .collect(),
        checks: actual.checks.iter().filter(|check| right_check(check)).cloned().collect(),
        ..Table::default()
    };
    keys::place(&some, naming)
}

fn edit_struct(
    source: &mut Source,
    item: &ItemStruct,
    declared: &Table,
    actual: &Table,
    fresh: &Struct,
    keys: &Keys,
    apart: Vec<Item>,
) {
    let mut words = differences::of_options(declared, actual);
    let differs = words.clone();
    let written: Vec<Item> =
        attributes::read(source, &item.attrs).into_iter().flat_map(|(_, items)| items).collect();
    // `options` may overlap with these attributes, so they are rewritten together.
    let of_options = ["engine", "charset", "collation", "row_format", "options"];
    if written.iter().any(|item| item.name() == "options")
        && of_options.iter().any(|word| words.contains(word))
    {
        words.extend(of_options);
    }
    let at = match &item.vis {
        syn::Visibility::Inherited => bytes(&item.struct_token).start,
        vis => bytes(vis).start,
    };
    let mut changes = Changes { apart, lists_apart: true, ..Changes::default() };
    changes.add.extend(chosen(&fresh.options, &words));
    comment(source, &item.attrs, at, &mut words, fresh.doc.as_deref(), &mut changes.add);
    changes.remove = written
        .into_iter()
        .filter(|item| {
            words.contains(item.name()) && matches!(item, Item::Plain(_))
                || keys.wrong.iter().any(|it| differences::declares_index(item, None, it))
                || differences::declares_reference(item, None, &keys.wrong_references)
                || differences::declares_check(item, None, &keys.wrong_checks)
        })
        .collect();
    record_changes(source, &format!("struct `{}`", item.ident), &differs, &changes);
    attributes::rewrite(source, &item.attrs, at, changes);
}

/// Returns the items whose names are in `words`.
fn chosen(items: &[Item], words: &BTreeSet<&str>) -> Vec<Item> {
    items.iter().filter(|item| words.contains(item.name())).cloned().collect()
}

/// Rewrites the doc comment if the SQL comment differs.
///
/// Long doc comments are preserved; a `comment` attribute is written instead.
fn comment(
    source: &mut Source,
    attributes: &[Attribute],
    at: usize,
    words: &mut BTreeSet<&'static str>,
    doc: Option<&str>,
    add: &mut Vec<Item>,
) {
    if !words.contains("comment") {
        return;
    }
    let docs: Vec<_> =
        attributes.iter().filter(|attribute| attribute.path().is_ident("doc")).collect();
    match (&docs[..], doc) {
        ([], Some(doc)) => {
            let first = attributes.first().map_or(at, |first| bytes(first).start);
            let indent = source.indent(first);
            source.insert(first, format!("/// {doc}\n{indent}"));
        }
        ([only], Some(doc)) => source.replace(bytes(*only), format!("/// {doc}")),
        ([], None) => {}
        (_, doc) if !add.iter().any(|item| item.name() == "comment") => {
            add.push(Item::text("comment", doc.unwrap_or_default()));
        }
        _ => {}
    }
}

fn edit_field(
    source: &mut Source,
    field: &syn::Field,
    columns: &Columns<'_>,
    keys: &Keys,
    add: Vec<Item>,
    naming: &NamingContext<'_>,
) {
    let mut words = differences::of_columns(columns.declared, columns.actual);
    let written: Vec<Item> =
        attributes::read(source, &field.attrs).into_iter().flat_map(|(_, items)| items).collect();
    // Primary keys and generated expressions affect nullability.
    let key = keys.wrong.iter().map(|it| &it.name).chain(&keys.right).any(|name| name == "PRIMARY");
    if (key || words.contains("generated")) && columns.written.nullable != columns.actual.nullable {
        words.extend(["null", "not_null"]);
    }
    let differs = words.clone();
    // `extra` can contain any of these clauses.
    if !words.is_empty() && written.iter().any(|item| item.name() == "extra") {
        words.extend(["extra", "on_update", "comment", "charset", "collation", "default"]);
    }
    let mut changes = Changes { add, ..Changes::default() };
    if words.contains("type") || words.contains("null") {
        let optional = words.contains("null").then_some(columns.actual.nullable);
        edit_type(source, field, columns, optional, &mut changes.add, naming);
    }
    let fresh: Vec<Item> = chosen(&columns.fresh.items, &words);
    changes.add.extend(fresh.into_iter().filter(|item| item.name() != "type"));
    comment(
        source,
        &field.attrs,
        of_vis(field),
        &mut words,
        columns.fresh.doc.as_deref(),
        &mut changes.add,
    );
    let column = Some(&*columns.raw.name);
    changes.remove = written
        .into_iter()
        .filter(|item| {
            words.contains(item.name())
                || keys.wrong.iter().any(|it| differences::declares_index(item, column, it))
                || differences::declares_reference(item, column, &keys.wrong_references)
                || differences::declares_check(item, column, &keys.wrong_checks)
        })
        .collect();
    let name = field.ident.as_ref().map(ToString::to_string).unwrap_or_default();
    record_changes(source, &format!("field `{name}`"), &differs, &changes);
    attributes::rewrite(source, &field.attrs, of_vis(field), changes);
}

/// Records a description of the changes to a struct or a field.
fn record_changes(source: &mut Source, object: &str, differs: &BTreeSet<&str>, changes: &Changes) {
    // These attributes only change together with others.
    let shown = |word: &&str| !["unsigned", "zerofill", "not_null", "stored"].contains(word);
    let items = changes.add.iter().chain(&changes.apart).chain(&changes.remove);
    let keys = items.filter(|item| differences::is_key(item)).map(Item::name);
    let what: BTreeSet<&str> = differs.iter().copied().filter(shown).chain(keys).collect();
    if !what.is_empty() {
        let what = what.into_iter().collect::<Vec<_>>().join(", ");
        source.changes.push(format!("~ {object}: {what}"));
    }
}

/// Updates the type of a field if necessary.
fn edit_type(
    source: &mut Source,
    field: &syn::Field,
    columns: &Columns<'_>,
    optional: Option<bool>,
    add: &mut Vec<Item>,
    naming: &NamingContext<'_>,
) {
    let server = naming.server;
    let (inner, is_option) = inner(&field.ty);
    let written = source.snippet(bytes(inner)).to_owned();
    let mut name = written.clone();
    if columns.declared.ty != columns.actual.ty {
        let fresh = &columns.fresh.ty;
        let before = types::rust_type(&columns.declared.ty, "", naming.mapping);
        let is_enum = |ty: &ColumnType| matches!(ty, ColumnType::Enum(_));
        if is_enum(&columns.actual.ty) && is_enum(&columns.declared.ty) {
            let follows = enums::extend(source, inner, columns.declared, columns.actual);
            add.extend((!follows).then(|| Item::text("type", &columns.raw.ty.to_string())));
        } else if base(&written) == base(&fresh.name) {
            add.extend(
                types::stated(&columns.raw.ty, fresh, server).map(|ty| Item::text("type", &ty)),
            );
        } else if base(&before.name) == base(&fresh.name) {
            // Keep a user-defined type that can still hold the values.
            let own = RustType { column: None, ..fresh.clone() };
            add.extend(
                types::stated(&columns.raw.ty, &own, server).map(|ty| Item::text("type", &ty)),
            );
        } else {
            name = imports::add(source, fresh);
            source.lost.extend(written.split(|c: char| !c.is_alphanumeric()).map(str::to_owned));
            add.extend(
                types::stated(&columns.raw.ty, fresh, server).map(|ty| Item::text("type", &ty)),
            );
            if let ColumnType::Enum(members) = &columns.raw.ty {
                let described = describe::Enum {
                    name: fresh.name.clone(),
                    variants: describe::variants(members),
                };
                enums::append(source, &described);
            }
        }
    }
    let optional = optional.unwrap_or(is_option);
    let is_other = name != written;
    let ty = if optional { format!("Option<{name}>") } else { name };
    if is_other || optional != is_option {
        source.replace(bytes(&field.ty), ty);
    }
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

/// Returns a type's unqualified name: `chrono::DateTime<Utc>` → `DateTime`.
fn base(ty: &str) -> &str {
    let path = ty.split('<').next().unwrap_or(ty).trim();
    path.rsplit("::").next().unwrap_or(path).trim()
}

/// Marks a field whose column was dropped, so that the code compiles and `sync` doesn't add the
/// column again.
fn mark(source: &mut Source, field: &syn::Field, item: &ItemStruct, column: &str) {
    let docs = field.attrs.iter().take_while(|attribute| attribute.path().is_ident("doc")).count();
    let start = field.attrs.get(docs).map_or_else(|| of_vis(field), |next| bytes(next).start);
    let indent = source.indent(start);
    let mut text = format!("// The table has no column `{column}`.\n{indent}#[dd(skip)]\n{indent}");
    if derives_from_row(&item.attrs) && has_default(&field.ty) {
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
fn of_vis(field: &syn::Field) -> usize {
    match &field.vis {
        syn::Visibility::Inherited => field.ident.as_ref().map_or(0, |ident| bytes(ident).start),
        vis => bytes(vis).start,
    }
}

/// Whether the struct derives `FromRow`, which fails on a missing column.
fn derives_from_row(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("derive") => {
            list.tokens.clone().into_iter().any(|token| token.to_string() == "FromRow")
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

/// Inserts the field of a new column after the field of the preceding column.
fn add_field(source: &mut Source, item: &ItemStruct, task: &Task<'_>, fresh: &Struct, at: usize) {
    let Some(new) = fresh.fields.get(at) else { return };
    let Fields::Named(named) = &item.fields else { return };
    let before = fresh.fields.iter().take(at).rev().map(|field| &*field.column);
    let anchor = before.clone().find_map(|column| {
        named.named.pairs().find(|pair| column_of(pair.value(), task.site) == Some(column))
    });
    let mut new = new.clone();
    new.ty.name = imports::add(source, &new.ty);
    source.changes.push(format!("+ field `{}`", new.name));
    let indent = named.named.first().map(|first| source.indent(start(first)));
    let text = render::field(&new, indent.as_deref().unwrap_or("    "));
    let text = format!("\n{}", text.trim_end());
    match anchor {
        Some(Pair::Punctuated(_, comma)) => {
            let at = source.end_of_line(bytes(comma).end);
            source.insert(at, text);
        }
        Some(Pair::End(field)) => {
            // A new field between the two has already added the comma.
            let last = column_of(field, task.site);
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
    if let Some(ColumnType::Enum(members)) =
        task.actual.columns.get(at).map(|column| column.ty.clone())
    {
        let variants = describe::variants(&members);
        enums::append(source, &describe::Enum { name: new.ty.name.clone(), variants });
    }
}

/// Adds a note for a changed column of an embedded struct. The struct isn't edited because other
/// tables may embed it.
fn note_embedded(
    source: &mut Source,
    task: &Task<'_>,
    declared: &Table,
    actual: &Table,
    column: &str,
) {
    let own = task.site.fields.iter().any(|(_, own)| own == column);
    let of = |table: &Table| table.columns.iter().find(|it| it.name == column).cloned();
    if !own && of(declared) != of(actual) {
        source.changes.push(format!(
            "! column `{column}` differs, but its field is embedded: edit the embedded struct"
        ));
    }
}

/// Adds a note for each embedded field whose column was dropped.
fn note_lost_columns(source: &mut Source, task: &Task<'_>, declared: &Table, actual: &Table) {
    for column in &declared.columns {
        let own = task.site.fields.iter().any(|(_, own)| *own == column.name);
        if !own && !actual.columns.iter().any(|it| it.name == column.name) {
            source.changes.push(format!(
                "! column `{}` is gone, but its field is embedded: edit the embedded struct",
                column.name
            ));
        }
    }
}
