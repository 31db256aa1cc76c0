//! Finds the enums of columns and updates their variants.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::PathBuf;

use doudou_build::syntax::{hold, segments_of};
use doudou_schema::declared::{self, Column, Table, TableName};
use syn::punctuated::Pair;
use syn::{Item as SynItem, ItemEnum, Type, Visibility};

use super::fields::has_derive;
use super::index::{self, Address};
use super::source::{SourceFile, bytes};
use crate::emit::describe::{self, Enum};
use crate::emit::names::Names;
use crate::emit::naming::Home;
use crate::emit::package::Derives;
use crate::emit::{render, types};
use crate::parse::enum_type_name;

/// The labels that a column needs from its enum.
pub(super) struct Wanted<'a> {
    pub(super) labels: &'a [String],
    /// Whether the enum defines the type. Otherwise `type = "…"` does, and other variants can stay.
    is_exact: bool,
}

/// An enum of the domain that a column uses.
pub(super) struct Defined {
    pub(super) home: Home,
    pub(super) file: PathBuf,
    address: Address,
    pub(super) labels: Vec<String>,
}

/// Returns the enum of a column, if it has one with a name.
pub(super) fn of_column(column: &Column) -> Option<(&TableName, Wanted<'_>)> {
    let declared::Type::Enum { name, labels } = types::element(&column.ty) else { return None };
    let wanted = Wanted { labels, is_exact: column.sql_type.is_none() };
    (!name.name.is_empty()).then_some((name, wanted))
}

/// Returns the named enums of the tables.
pub(super) fn used<'a>(
    tables: impl IntoIterator<Item = &'a Table>,
) -> BTreeMap<&'a TableName, Wanted<'a>> {
    let columns = tables.into_iter().flat_map(|table| &table.columns);
    let mut enums: Vec<_> = columns.filter_map(of_column).collect();
    // The last entry wins: one column without `type` makes the enum exact.
    enums.sort_by_key(|(_, wanted)| wanted.is_exact);
    enums.into_iter().collect()
}

/// Returns the enums of a file that are among `used`. `module` is the file's path in the domain.
pub(super) fn defined(
    source: &SourceFile,
    module: &[String],
    used: &BTreeMap<&TableName, Wanted<'_>>,
    prefix: &str,
) -> Vec<(TableName, Defined)> {
    let defined = |address: &Address| {
        let SynItem::Enum(item) = index::item(&source.syntax, address)? else { return None };
        let ty = enum_type_name(item, prefix)?;
        let labels = used.get(&ty)?.labels.to_vec();
        let module = module.iter().cloned().chain(source.inline_path(address)).collect();
        let home = Home { module, name: item.ident.to_string() };
        Some((ty, Defined { home, file: source.path.clone(), address: address.clone(), labels }))
    };
    source.index.enums.iter().filter_map(defined).collect()
}

/// Indexes enums by the name of their type, leaving out the names that several enums have.
pub(super) fn unambiguous(enums: Vec<(TableName, Defined)>) -> BTreeMap<TableName, Defined> {
    let mut found = BTreeMap::new();
    for (name, definition) in enums {
        match found.entry(name) {
            Entry::Vacant(gap) => drop(gap.insert(Some(definition))),
            Entry::Occupied(mut taken) => drop(taken.insert(None)),
        }
    }
    found.into_iter().filter_map(|(name, definition)| Some((name, definition?))).collect()
}

/// Updates an enum of this file.
pub(super) fn edit_at(source: &mut SourceFile, defined: &Defined, wanted: &Wanted<'_>) {
    if let Some(SynItem::Enum(item)) = index::item(&source.syntax, &defined.address).cloned() {
        edit(source, item, &defined.labels, wanted);
    }
}

/// Updates the enum that `ty` names, if this file defines it. `labels` are those of its variants.
pub(super) fn edit_named_by(
    source: &mut SourceFile,
    ty: &Type,
    labels: &[String],
    wanted: &Wanted<'_>,
) {
    if let Some(item) = find(source, ty) {
        edit(source, item, labels, wanted);
    }
}

/// Adds missing variants, and marks or removes obsolete ones.
fn edit(source: &mut SourceFile, mut item: ItemEnum, labels: &[String], wanted: &Wanted<'_>) {
    // Several columns may share the enum.
    if !source.edited_enums.insert(bytes(&item.ident).start) {
        return;
    }
    let mut allows_renames = ["Type", "Value"].iter().any(|derive| has_derive(&item.attrs, derive))
        || source.snippet(bytes(&item)).contains("sqlx");
    let pairs = std::mem::take(&mut item.variants).into_pairs();
    item.variants = pairs.filter(|pair| hold(&pair.value().attrs)).collect();
    let mut names = Names::default();
    item.variants.iter().for_each(|variant| names.take(&variant.ident.to_string()));
    let position = |label: &String| labels.iter().position(|other| other == label);
    // The variants that stay take each other's places, to get the order of the labels.
    let order: Vec<usize> = wanted.labels.iter().filter_map(position).collect();
    let mut places = order.clone();
    if wanted.is_exact {
        places.sort_unstable();
    }
    let mut moves = order.iter().zip(&places);
    let mut anchor = None;
    for (name, label) in describe::variants(wanted.labels) {
        if position(&label).is_none() {
            let name = names.unique(name, "");
            if name != label && !std::mem::replace(&mut allows_renames, true) {
                allow_renames(source, &item);
            }
            add(source, &item, anchor, &name, &label);
            source.changes.push(format!("+ variant `{}::{name}`", item.ident));
        } else if let Some((&from, &to)) = moves.next() {
            anchor = Some(to);
            move_variant(source, &item, from, to);
        }
    }
    for (label, pair) in labels.iter().zip(item.variants.pairs()) {
        match (wanted.labels.contains(label), wanted.is_exact) {
            (true, _) => {}
            (false, false) => mark(source, &item, pair.value(), label),
            (false, true) => {
                source.remove_item(bytes(&pair));
                let name = &item.ident;
                let variant = &pair.value().ident;
                let line =
                    format!("- variant `{name}::{variant}`: the type has no label {label:?}");
                source.changes.push(line);
            }
        }
    }
}

/// Adds the derive that `#[sqlx(rename)]` on a variant needs.
fn allow_renames(source: &mut SourceFile, item: &ItemEnum) {
    let start = match item.vis {
        Visibility::Inherited => bytes(&item.enum_token).start,
        _ => bytes(&item.vis).start,
    };
    let derive = Derives::of(&source.path).of_enum();
    let indent = source.indent(start);
    source.insert(start, format!("#[derive({derive})]\n{indent}"));
}

/// Writes the variant at the position `from` in place of the one at `to`.
fn move_variant(source: &mut SourceFile, item: &ItemEnum, from: usize, to: usize) {
    let variant = |at| item.variants.iter().nth(at);
    let Some((moved, replaced)) = variant(from).zip(variant(to)).filter(|_| from != to) else {
        return;
    };
    source.replace(bytes(replaced), source.snippet(bytes(moved)).to_owned());
    source.changes.push(format!("~ variant `{}::{}`: position", item.ident, moved.ident));
}

/// Finds the enum that `ty` names, if it is defined in the same file.
fn find(source: &SourceFile, ty: &Type) -> Option<ItemEnum> {
    let Type::Path(path) = ty else { return None };
    let path = segments_of(&path.path);
    let found = match &path[..] {
        [first, .., module, name] if first == "crate" && source.module_name() == Some(module) => {
            source.index.enumeration(&source.syntax, &[], std::slice::from_ref(name))
        }
        _ => source.index.enumeration(&source.syntax, &source.module, &path),
    };
    found.cloned()
}

/// Adds a variant after the one at the position `anchor`, or as the first.
fn add(source: &mut SourceFile, item: &ItemEnum, anchor: Option<usize>, name: &str, label: &str) {
    let indent = item
        .variants
        .first()
        .map_or_else(|| "    ".into(), |variant| source.indent(start(variant)));
    // With `rename_all`, every new variant needs an explicit name.
    let text = if item
        .attrs
        .iter()
        .any(|attribute| source.snippet(bytes(attribute)).contains("rename_all"))
    {
        render::renamed_variant(name, label, &indent)
    } else {
        render::variant(name, label, &indent)
    };
    let text = format!("\n{}", text.trim_end());
    match anchor.and_then(|at| item.variants.pairs().nth(at)) {
        Some(Pair::Punctuated(_, comma)) => {
            source.insert(source.end_of_line(bytes(comma).end), text);
        }
        Some(Pair::End(last)) => {
            source.insert(bytes(last).end, format!(",{}", text.trim_end_matches(',')));
        }
        None => {
            let open = item.brace_token.span.open().byte_range().end;
            source.insert(source.end_of_line(open), text);
        }
    }
}

fn start(variant: &syn::Variant) -> usize {
    variant.attrs.first().map_or_else(|| bytes(&variant.ident).start, |first| bytes(first).start)
}

/// Marks a variant whose label no longer exists, unless it is already marked.
fn mark(source: &mut SourceFile, item: &ItemEnum, variant: &syn::Variant, label: &str) {
    let start = start(variant);
    let indent = source.indent(start);
    let line = format!("// The column has no member {label:?}.\n{indent}");
    if source.snippet(0..start).ends_with(&line) {
        return;
    }
    source.insert(start, line);
    source.changes.push(format!(
        "- variant `{}::{}`: the column has no member {label:?}, marked",
        item.ident, variant.ident
    ));
}

/// Appends an enum to the current module.
pub(super) fn append(source: &mut SourceFile, described: &Enum) {
    source.changes.push(format!("+ enum `{}`", described.name));
    source.current().enums.push(described.name.clone());
    let text = render::of_enum(described, &Derives::of(&source.path));
    if let Some(SynItem::Mod(module)) = index::item(&source.syntax, &source.module)
        && let Some((braces, _)) = &module.content
    {
        let end = source.snippet(0..braces.span.close().byte_range().start).trim_end().len();
        let indent = "    ".repeat(source.module.len());
        let lines: String = text.lines().map(|line| format!("\n{indent}{line}")).collect();
        return source.insert(end, format!("\n{lines}"));
    }
    let gap = if source.text.ends_with('\n') { "\n" } else { "\n\n" };
    source.insert(source.text.len(), format!("{gap}{text}"));
}
