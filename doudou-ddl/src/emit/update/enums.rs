//! Updates enums whose `ENUM` columns have changed.

use doudou_build::syntax::segments_of;
use syn::{Attribute, Item as SynItem, ItemEnum, Type};

use super::index;
use super::source::{Source, bytes};
use crate::emit::describe::{self, Enum};
use crate::emit::names::Names;
use crate::emit::render;
use crate::model::{Column, ColumnType};

/// Adds missing variants and marks obsolete ones. Returns whether the variants now match the
/// column's members exactly.
pub(super) fn extend(source: &mut Source, ty: &Type, declared: &Column, actual: &Column) -> bool {
    let (ColumnType::Enum(declared), ColumnType::Enum(actual)) = (&declared.ty, &actual.ty) else {
        return false;
    };
    let Some(item) = find(source, ty) else { return false };
    let members = members(&item, declared);
    let gone: Vec<_> =
        members.iter().zip(&item.variants).filter(|(member, _)| !actual.contains(member)).collect();
    let kept = members.iter().filter(|member| actual.contains(member));
    let order: Vec<_> = actual.iter().filter(|member| members.contains(member)).collect();
    let follows = gone.is_empty() && kept.eq(order);
    // Several columns may share the enum.
    if !source.extended.insert(bytes(&item.ident).start) {
        return follows;
    }
    let mut names = Names::default();
    item.variants.iter().for_each(|variant| names.take(&variant.ident.to_string()));
    for (at, (name, member)) in describe::variants(actual).into_iter().enumerate() {
        if members.contains(&member) {
            continue;
        }
        let name = names.unique(name, "");
        let before = actual.get(..at).unwrap_or_default().iter().rev();
        let anchor =
            before.filter_map(|member| members.iter().position(|other| other == member)).next();
        add(source, &item, anchor, &name, &member);
        source.changes.push(format!("+ variant `{}::{name}`", item.ident));
    }
    for (member, variant) in &gone {
        mark(source, &item, variant, member);
    }
    follows
}

/// Finds the enum that `ty` names, if it is defined in the same file.
fn find(source: &Source, ty: &Type) -> Option<ItemEnum> {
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

/// Returns the `ENUM` member of each variant. These are the declared members, unless the field
/// overrides its column type.
fn members(item: &ItemEnum, declared: &[String]) -> Vec<String> {
    let renamed = |attributes: &[Attribute]| {
        let mut renamed = None;
        for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("sqlx")) {
            // An invalid attribute counts as no rename.
            let _ = attribute.parse_nested_meta(|meta| {
                if meta.path.is_ident("rename") {
                    renamed = Some(meta.value()?.parse::<syn::LitStr>()?.value());
                }
                Ok(())
            });
        }
        renamed
    };
    let has_rule = item.attrs.iter().any(|attribute| attribute.path().is_ident("sqlx"));
    if has_rule && item.variants.len() == declared.len() {
        return declared.to_vec();
    }
    let member = |variant: &syn::Variant| {
        renamed(&variant.attrs)
            .unwrap_or_else(|| variant.ident.to_string().trim_start_matches("r#").to_owned())
    };
    item.variants.iter().map(member).collect()
}

fn add(source: &mut Source, item: &ItemEnum, anchor: Option<usize>, name: &str, member: &str) {
    // With `rename_all`, every new variant needs an explicit name.
    let has_rule = item.attrs.iter().any(|attribute| attribute.path().is_ident("sqlx"));
    let shown = |indent: &str| match has_rule {
        true => render::renamed_variant(name, member, indent),
        false => render::variant(name, member, indent),
    };
    let mut pairs = item.variants.pairs();
    match anchor.and_then(|at| pairs.nth(at)) {
        Some(pair) => {
            let start = start(pair.value());
            let text = shown(&source.indent(start));
            let text = format!("\n{}", text.trim_end());
            match pair.punct() {
                Some(comma) => {
                    let at = source.end_of_line(bytes(*comma).end);
                    source.insert(at, text);
                }
                None => source.insert(bytes(*pair.value()).end, format!(",{text}")),
            }
        }
        None => match item.variants.first() {
            Some(first) => {
                let at = start(first);
                let indent = source.indent(at);
                let text = shown(&indent);
                source.insert(at, format!("{}{indent}", text.trim_start()));
            }
            None => {
                let open = item.brace_token.span.open().byte_range().end;
                source.insert(open, format!("\n{}", shown("    ")));
            }
        },
    }
}

fn start(variant: &syn::Variant) -> usize {
    variant.attrs.first().map_or_else(|| bytes(&variant.ident).start, |first| bytes(first).start)
}

/// Marks a variant whose member no longer exists, unless it is already marked.
fn mark(source: &mut Source, item: &ItemEnum, variant: &syn::Variant, member: &str) {
    let start = start(variant);
    let indent = source.indent(start);
    let line = format!("// The column has no member {member:?}.\n{indent}");
    if source.snippet(0..start).ends_with(&line) {
        return;
    }
    source.insert(start, line);
    source.changes.push(format!(
        "- variant `{}::{}`: the column has no member {member:?}, marked",
        item.ident, variant.ident
    ));
}

/// Appends an enum to the current module.
pub(super) fn append(source: &mut Source, described: &Enum) {
    source.changes.push(format!("+ enum `{}`", described.name));
    let text = render::of_enum(described);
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
