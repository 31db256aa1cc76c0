//! Declares new modules in the root module of a domain, and re-exports new types.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use syn::{Item, ItemMod, ItemUse, UseTree, Visibility};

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

/// Adds `mod` lines and re-exports in the style of the existing ones.
pub(super) fn add(source: &mut SourceFile, new: &[(String, BTreeSet<String>)]) {
    let items = source.syntax.items.clone();
    let mods: Vec<&ItemMod> = items
        .iter()
        .filter_map(|item| match item {
            Item::Mod(item) if item.content.is_none() => Some(item),
            _ => None,
        })
        .collect();
    let shown: Vec<&ItemUse> = items
        .iter()
        .filter_map(|item| match item {
            Item::Use(item) if !matches!(item.vis, Visibility::Inherited) => Some(item),
            _ => None,
        })
        .collect();
    // If all modules are public and nothing is re-exported, follow that style.
    let public = shown.is_empty()
        && !mods.is_empty()
        && mods.iter().all(|item| !matches!(item.vis, Visibility::Inherited));
    let how = if public { "pub " } else { "" };
    let mut new: Vec<_> = new.iter().collect();
    new.sort();
    let first = items.first().map(|first| bytes(first).start);
    let top = first.unwrap_or(source.text.len());
    let gap = if first.is_some() { "\n\n" } else { "\n" };
    let last_mod = mods.last().map(|last| bytes(*last).end);
    let mut lines = Vec::new();
    // The new names ascend, so each search continues where the last one ended.
    let mut later = mods.iter().peekable();
    for (name, _) in &new {
        source.changes.push(format!("+ module `{name}`"));
        let line = format!("{how}mod {name};");
        while later.next_if(|item| *item.ident.to_string() <= **name).is_some() {}
        match later.peek() {
            Some(later) => source.insert(start(&later.attrs, bytes(*later).start), line + "\n"),
            None => lines.push(line),
        }
    }
    insert_behind(source, last_mod, top, &lines, "\n", gap);
    if public {
        return;
    }
    let module_of = |item: &ItemUse| match &item.tree {
        UseTree::Path(path) => path.ident.to_string(),
        _ => String::new(),
    };
    new.sort_by(|(one, _), (other, _)| module::order(one, other));
    let mut lines = Vec::new();
    let mut later = shown.iter().peekable();
    for (name, types) in new {
        let line = render::import("pub ", name, &types.iter().map(String::as_str).collect());
        while later.next_if(|item| module::order(&module_of(item), name).is_le()).is_some() {}
        match later.peek() {
            Some(later) => source.insert(start(&later.attrs, bytes(*later).start), line + "\n"),
            None => lines.push(line),
        }
    }
    match shown.last().map(|last| bytes(*last).end) {
        Some(last) => insert_behind(source, Some(last), top, &lines, "\n", gap),
        None => insert_behind(source, last_mod, top, &lines, "\n\n", gap),
    }
}

/// Re-exports new enums wherever their structs are, so that the ORM can name them.
pub(super) fn export_enums(sources: &mut Sources) {
    let mut enums = HashMap::<_, Vec<_>>::new();
    for edited in sources.values().flat_map(|source| &source.edited) {
        enums.entry(edited.path.last().cloned()).or_default().extend(edited.enums.clone());
    }
    for source in sources.values_mut() {
        let addresses: BTreeSet<_> = source.index.all().map(|(_, address)| address).collect();
        for address in addresses {
            let Some(Item::Use(item)) = index::item(&source.syntax, &address) else { continue };
            if matches!(item.vis, Visibility::Inherited) {
                continue;
            }
            let how = format!("{} ", source.snippet(bytes(&item.vis)));
            let range = bytes(&item.vis).start..bytes(item).end;
            let mut new = BTreeMap::<_, BTreeSet<_>>::new();
            for (mut path, _) in imports::leaves(item) {
                for name in enums.get(&path.pop()).into_iter().flatten() {
                    new.entry(path.join("::")).or_default().insert(&**name);
                }
            }
            let written = imports::simple(&item.tree);
            for (from, mut names) in new {
                source.changes.extend(names.iter().map(|name| format!("+ export `{name}`")));
                names.extend(written.iter().flat_map(|(_, names)| names).map(String::as_str));
                let line = render::import(&how, &from, &names);
                match written {
                    Some(_) => source.replace(range.clone(), line),
                    None => source.insert(range.end, format!("\n{line}")),
                }
            }
        }
    }
}

/// Inserts lines after offset `last`, or at the top of the file.
fn insert_behind(
    source: &mut SourceFile,
    last: Option<usize>,
    top: usize,
    lines: &[String],
    before: &str,
    behind: &str,
) {
    let text = lines.join("\n");
    match (text.is_empty(), last) {
        (true, _) => {}
        (false, Some(last)) => source.insert(last, format!("{before}{text}")),
        (false, None) => source.insert(top, format!("{text}{behind}")),
    }
}

fn start(attributes: &[syn::Attribute], otherwise: usize) -> usize {
    attributes.first().map_or(otherwise, |first| bytes(first).start.min(otherwise))
}
