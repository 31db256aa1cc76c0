//! Declares new modules in the root module of a domain, and re-exports new types.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use syn::{Item, ItemMod, ItemUse, Visibility};

use super::source::{SourceFile, bytes};
use super::types::Sources;
use super::{imports, index};
use crate::emit::{module, render};

/// Returns the root file of the module tree, if there is one.
pub(super) fn file(domain: &Path) -> Option<PathBuf> {
    if domain.is_file() {
        return Some(domain.to_owned());
    }
    let mut beside = domain.as_os_str().to_owned();
    beside.push(".rs");
    [domain.join("mod.rs"), beside.into()].into_iter().find(|file| file.is_file())
}

/// Returns the folder that contains the module files of a domain.
pub(super) fn folder(domain: &Path) -> PathBuf {
    if !domain.is_file() {
        domain.to_owned()
    } else if domain.ends_with("mod.rs") {
        domain.parent().unwrap_or(domain).to_owned()
    } else {
        domain.with_extension("")
    }
}

/// Returns the path of a file's module, from the root of the domain.
pub(super) fn module_path(domain: &Path, file: &Path) -> Vec<String> {
    let folder = std::path::absolute(folder(domain)).unwrap_or_default();
    let inside = file.strip_prefix(folder).unwrap_or(Path::new("")).with_extension("");
    let names = inside.iter().filter(|name| *name != "mod");
    names.map(|name| name.to_string_lossy().into_owned()).collect()
}

/// A new module's name, with the names of its types.
type NewModule = (String, BTreeSet<String>);

/// Adds `mod` lines and re-exports in the style of the existing ones.
pub(super) fn add(source: &mut SourceFile, new: &[NewModule]) {
    let mut mods: Vec<ItemMod> = Vec::new();
    let mut exports: Vec<ItemUse> = Vec::new();
    for item in &source.syntax.items {
        match item {
            Item::Mod(item) if item.content.is_none() => mods.push(item.clone()),
            Item::Use(item) if !imports::is_private(item) => exports.push(item.clone()),
            _ => {}
        }
    }

    // If all modules are public and nothing is re-exported, follow that style.
    let has_public_modules = exports.is_empty()
        && !mods.is_empty()
        && mods.iter().all(|item| !matches!(item.vis, Visibility::Inherited));
    if has_public_modules {
        declare_modules(source, &mods, new, "pub ");
    } else {
        declare_modules(source, &mods, new, "");
        export_types(source, &exports, mods.last(), new);
    }
}

/// Inserts a `mod` line for each new module, in alphabetical order among the existing `mods`.
fn declare_modules(source: &mut SourceFile, mods: &[ItemMod], new: &[NewModule], visibility: &str) {
    let mut names: Vec<&str> = new.iter().map(|(name, _)| name.as_str()).collect();
    names.sort_unstable();

    let mut last_lines = Vec::new();
    // The new names ascend, so each search continues where the last one ended.
    let mut later = mods.iter().peekable();
    for name in names {
        source.changes.push(format!("+ module `{name}`"));
        let line = format!("{visibility}mod {name};");
        while later.next_if(|item| item.ident.to_string().as_str() <= name).is_some() {}
        match later.peek() {
            Some(later) => source.insert(start(&later.attrs, bytes(*later).start), line + "\n"),
            None => last_lines.push(line),
        }
    }

    if last_lines.is_empty() {
        return;
    }
    let text = last_lines.join("\n");
    match mods.last() {
        Some(last) => source.insert(bytes(last).end, format!("\n{text}")),
        None => insert_at_top(source, &text),
    }
}

/// Inserts a `pub use` line for each new module, in rustfmt's order among the existing `exports`.
/// If there are none, the lines form a new group after `last_mod`.
fn export_types(
    source: &mut SourceFile,
    exports: &[ItemUse],
    last_mod: Option<&ItemMod>,
    new: &[NewModule],
) {
    let mut new: Vec<_> = new.iter().collect();
    new.sort_by(|(one, _), (other, _)| module::order(one, other));

    let mut last_lines = Vec::new();
    let mut later = exports.iter().peekable();
    for (name, types) in new {
        let line = render::import("pub ", name, &types.iter().map(String::as_str).collect());
        while later
            .next_if(|item| module::order(&imports::first_segment(item), name).is_le())
            .is_some()
        {}
        match later.peek() {
            Some(later) => source.insert(start(&later.attrs, bytes(*later).start), line + "\n"),
            None => last_lines.push(line),
        }
    }

    if last_lines.is_empty() {
        return;
    }
    let text = last_lines.join("\n");
    match (exports.last(), last_mod) {
        (Some(last), _) => source.insert(bytes(last).end, format!("\n{text}")),
        (None, Some(last)) => source.insert(bytes(last).end, format!("\n\n{text}")),
        (None, None) => insert_at_top(source, &text),
    }
}

/// Inserts lines and an empty line before the file's first item. In a file without items, the lines
/// come last.
fn insert_at_top(source: &mut SourceFile, text: &str) {
    let first_item = source.syntax.items.first().map(|first| bytes(first).start);
    match first_item {
        Some(at) => source.insert(at, format!("{text}\n\n")),
        None => source.insert(source.text.len(), format!("{text}\n")),
    }
}

/// Re-exports new enums wherever their structs are, so that the ORM can name them.
pub(super) fn export_enums(sources: &mut Sources) {
    let mut enums_by_struct = HashMap::<String, Vec<String>>::new();
    for edited in sources.values().flat_map(|source| &source.edited) {
        let Some(struct_name) = edited.path.last() else { continue };
        enums_by_struct.entry(struct_name.clone()).or_default().extend_from_slice(&edited.enums);
    }

    for source in sources.values_mut() {
        // The index lists a `use` once for each of its names.
        let addresses: BTreeSet<_> = source.index.all().map(|(_, address)| address).collect();
        for address in addresses {
            if let Some(Item::Use(item)) = index::item(&source.syntax, &address)
                && !imports::is_private(item)
            {
                let export = item.clone();
                extend_export(source, &export, &enums_by_struct);
            }
        }
    }
}

/// Re-exports the new enums of the structs that `export` names, with the same visibility.
fn extend_export(
    source: &mut SourceFile,
    export: &ItemUse,
    enums_by_struct: &HashMap<String, Vec<String>>,
) {
    // A new enum is in the module of its struct.
    let mut enums_by_module = BTreeMap::<String, BTreeSet<&str>>::new();
    for leaf in imports::leaves(export) {
        let Some((struct_name, module)) = leaf.path.split_last() else { continue };
        for name in enums_by_struct.get(struct_name).into_iter().flatten() {
            enums_by_module.entry(module.join("::")).or_default().insert(name.as_str());
        }
    }

    let visibility = format!("{} ", source.snippet(bytes(&export.vis)));
    let range = bytes(&export.vis).start..bytes(export).end;
    let plain_form = imports::simple(&export.tree);
    for (from, mut names) in enums_by_module {
        source.changes.extend(names.iter().map(|name| format!("+ export `{name}`")));
        // A plain `use a::{B, C};` is rewritten. Any other form stays, and gets a line after it.
        if let Some((_, written)) = &plain_form {
            names.extend(written.iter().map(String::as_str));
            source.replace(range.clone(), render::import(&visibility, &from, &names));
        } else {
            source.insert(range.end, format!("\n{}", render::import(&visibility, &from, &names)));
        }
    }
}

/// Returns the start offset of an item with its `attributes`. `otherwise` is that of the item.
fn start(attributes: &[syn::Attribute], otherwise: usize) -> usize {
    attributes.first().map_or(otherwise, |first| bytes(first).start.min(otherwise))
}
