//! Finds the enums of columns and updates their variants.

use std::collections::BTreeMap;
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
    if name.name.is_empty() {
        return None;
    }
    Some((name, Wanted { labels, is_exact: column.sql_type.is_none() }))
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
    // An ambiguous name maps to `None`.
    let mut found: BTreeMap<TableName, Option<Defined>> = BTreeMap::new();
    for (name, definition) in enums {
        let unique = if found.contains_key(&name) { None } else { Some(definition) };
        found.insert(name, unique);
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

/// Adds missing variants, and marks or removes obsolete ones. `labels` are those of the present
/// variants, in their order.
fn edit(source: &mut SourceFile, mut item: ItemEnum, labels: &[String], wanted: &Wanted<'_>) {
    // Several columns may share the enum.
    if !source.edited_enums.insert(bytes(&item.ident).start) {
        return;
    }
    let allows_renames = ["Type", "Value"].iter().any(|derive| has_derive(&item.attrs, derive))
        || source.snippet(bytes(&item)).contains("sqlx");

    // A variant that `#[cfg]` disables has no label. Without those, both have the same positions.
    let pairs = std::mem::take(&mut item.variants).into_pairs();
    item.variants = pairs.filter(|pair| hold(&pair.value().attrs)).collect();

    add_and_move_variants(source, &item, labels, wanted, allows_renames);
    retire_variants(source, &item, labels, wanted);
}

/// Adds a variant for each new label. If the enum defines the type, this also gives the remaining
/// variants the order of the wanted labels.
///
/// `allows_renames` says whether the enum already has a derive that accepts `#[sqlx(rename)]`.
fn add_and_move_variants(
    source: &mut SourceFile,
    item: &ItemEnum,
    labels: &[String],
    wanted: &Wanted<'_>,
    mut allows_renames: bool,
) {
    let mut names = Names::default();
    for variant in &item.variants {
        names.take(&variant.ident.to_string());
    }

    // The variants that stay take each other's places, to get the order of the labels.
    let position = |label: &String| labels.iter().position(|other| other == label);
    let old_positions: Vec<usize> = wanted.labels.iter().filter_map(position).collect();
    let mut new_positions = old_positions.clone();
    if wanted.is_exact {
        new_positions.sort_unstable();
    }
    let mut moves = old_positions.iter().zip(&new_positions);

    // The position of the latest variant that stays. New variants follow it.
    let mut anchor = None;
    for (name, label) in describe::variants(wanted.labels) {
        if !labels.contains(&label) {
            let name = names.unique(name, "");
            if name != label && !allows_renames {
                allow_renames(source, item);
                allows_renames = true;
            }
            add(source, item, anchor, &name, &label);
            source.changes.push(format!("+ variant `{}::{name}`", item.ident));
        } else if let Some((&from, &to)) = moves.next() {
            anchor = Some(to);
            move_variant(source, item, from, to);
        }
    }
}

/// Removes the variants whose labels are gone, if the enum defines the type. Otherwise they do no
/// harm, and are only marked.
fn retire_variants(
    source: &mut SourceFile,
    item: &ItemEnum,
    labels: &[String],
    wanted: &Wanted<'_>,
) {
    for (label, pair) in labels.iter().zip(item.variants.pairs()) {
        if wanted.labels.contains(label) {
            continue;
        }
        if wanted.is_exact {
            source.remove_item(bytes(&pair));
            let name = &item.ident;
            let variant = &pair.value().ident;
            let line = format!("- variant `{name}::{variant}`: the type has no label {label:?}");
            source.changes.push(line);
        } else {
            mark(source, item, pair.value(), label);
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
    if from == to {
        return;
    }
    let Some(moved) = item.variants.iter().nth(from) else { return };
    let Some(replaced) = item.variants.iter().nth(to) else { return };
    source.replace(bytes(replaced), source.snippet(bytes(moved)).to_owned());
    source.changes.push(format!("~ variant `{}::{}`: position", item.ident, moved.ident));
}

/// Finds the enum that `ty` names, if it is defined in the same file.
fn find(source: &SourceFile, ty: &Type) -> Option<ItemEnum> {
    let Type::Path(path) = ty else { return None };
    let path = segments_of(&path.path);
    let found = match &path[..] {
        // A path such as `crate::domain::user::Role` may lead back to the top of this file.
        [first, .., module, name] if first == "crate" && source.module_name() == Some(module) => {
            source.index.enumeration(&source.syntax, &[], std::slice::from_ref(name))
        }
        _ => source.index.enumeration(&source.syntax, &source.module, &path),
    };
    found.cloned()
}

/// Adds a variant after the one at the position `anchor`, or as the first.
fn add(source: &mut SourceFile, item: &ItemEnum, anchor: Option<usize>, name: &str, label: &str) {
    let indent = match item.variants.first() {
        Some(first) => source.indent(start(first)),
        None => "    ".to_owned(),
    };
    // With `rename_all`, every new variant needs an explicit name.
    let has_rename_all =
        item.attrs.iter().any(|attribute| source.snippet(bytes(attribute)).contains("rename_all"));
    let text = if has_rename_all {
        render::renamed_variant(name, label, &indent)
    } else {
        render::variant(name, label, &indent)
    };
    let text = format!("\n{}", text.trim_end());

    match anchor.and_then(|at| item.variants.pairs().nth(at)) {
        Some(Pair::Punctuated(_, comma)) => {
            source.insert(source.end_of_line(bytes(comma).end), text);
        }
        // The last variant has no comma. It gets one, and the new last variant has none.
        Some(Pair::End(last)) => {
            source.insert(bytes(last).end, format!(",{}", text.trim_end_matches(',')));
        }
        None => {
            let open = item.brace_token.span.open().byte_range().end;
            source.insert(source.end_of_line(open), text);
        }
    }
}

/// Returns the start offset of a variant, including its docs and attributes.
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

    // In an inline module, the enum is indented and follows the last item.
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
