//! Adds the imports that new field types need and removes unused ones.

use std::collections::BTreeSet;

use proc_macro2::{TokenStream, TokenTree};
use syn::{Item, UseTree};

use super::index;
use super::source::{SourceFile, bytes};
use crate::emit::describe::Field;
use crate::emit::{module, render};

/// The meaning of a name in a file.
#[derive(Debug, PartialEq, Eq)]
enum Meaning {
    /// Already imported from the required crate.
    Right,
    /// The name is not used in the file.
    Free,
    /// Bound to a different item, or missing in an inline module, which gets no new imports.
    Other,
}

/// Adds the imports of a field's type and returns the type's spelling in this file, which is the
/// module `module` of the domain.
pub(super) fn add(source: &mut SourceFile, field: &Field, module: &[String]) -> String {
    let ty = &field.ty;
    let mut written = ty.name.clone();
    if let Some(home) = &field.shared_enum
        && source.index.named(&source.module, &home.name).is_none()
    {
        let here: Vec<_> =
            module.iter().cloned().chain(source.inline_path(&source.module)).collect();
        let at = written.rfind(&home.name).unwrap_or_default();
        written.replace_range(at..at + home.name.len(), &home.path_from(&here));
    }
    for (from, name) in ty.imports {
        match meaning(source, from, name) {
            Meaning::Right => {}
            Meaning::Free => source.need(from, name),
            Meaning::Other => written = written.replace(name, &format!("{from}::{name}")),
        }
    }
    written
}

fn meaning(source: &SourceFile, from: &str, name: &str) -> Meaning {
    let is_right = |(path, leaf): &(Vec<String>, String)| {
        leaf == name
            && path.last() == Some(leaf)
            && path.iter().any(|segment| from.split("::").next() == Some(segment))
    };
    let address = source.index.named(&source.module, name);
    match address.and_then(|address| index::item(&source.syntax, &address)) {
        None if source.module.is_empty() => Meaning::Free,
        Some(Item::Use(item)) if leaves(item).iter().any(is_right) => Meaning::Right,
        _ => Meaning::Other,
    }
}

/// Returns each path of a `use` item, with the name under which it is imported.
pub(super) fn leaves(item: &syn::ItemUse) -> Vec<(Vec<String>, String)> {
    let mut leaves = Vec::new();
    collect(&item.tree, &mut Vec::new(), &mut leaves);
    leaves
}

/// Appends each path of a `use` tree to `leaves`, with the name under which it is imported.
fn collect(tree: &UseTree, path: &mut Vec<String>, leaves: &mut Vec<(Vec<String>, String)>) {
    match tree {
        UseTree::Path(inner) => {
            path.push(inner.ident.to_string());
            collect(&inner.tree, path, leaves);
            path.pop();
        }
        UseTree::Name(name) => {
            let name = name.ident.to_string();
            leaves.push((path.iter().cloned().chain([name.clone()]).collect(), name));
        }
        UseTree::Rename(rename) => {
            let full = path.iter().cloned().chain([rename.ident.to_string()]).collect();
            leaves.push((full, rename.rename.to_string()));
        }
        UseTree::Group(group) => {
            group.items.iter().for_each(|item| collect(item, path, leaves));
        }
        UseTree::Glob(_) => {}
    }
}

/// Writes the pending imports, extending a `use` of the same crate if there is one.
pub(super) fn write(source: &mut SourceFile) {
    for (from, mut names) in std::mem::take(&mut source.needed) {
        let uses: Vec<_> = source
            .syntax
            .items
            .iter()
            .filter_map(|item| match item {
                Item::Use(item) if item.attrs.is_empty() => Some(item.clone()),
                _ => None,
            })
            .collect();
        let plain = |item: &syn::ItemUse| matches!(item.vis, syn::Visibility::Inherited);
        let same = uses.iter().filter(|item| plain(item)).find_map(|item| {
            Some((bytes(item), simple(&item.tree).filter(|import| import.0 == from)?.1))
        });
        if let Some((range, written)) = same {
            names.extend(written.iter().map(String::as_str));
            source.replace(range, render::import("", from, &names));
            continue;
        }
        let line = render::import("", from, &names);
        let first = |item: &syn::ItemUse| match &item.tree {
            UseTree::Path(path) => path.ident.to_string(),
            _ => String::new(),
        };
        let is_local = |item: &syn::ItemUse| ["crate", "self", "super"].contains(&&*first(item));
        let mut external = uses.iter().filter(|item| plain(item) && !is_local(item));
        let later = external.clone().find(|item| module::order(&first(item), from).is_gt());
        match (later, external.next_back().or(uses.last()), source.syntax.items.first()) {
            (Some(later), ..) => source.insert(bytes(later).start, format!("{line}\n")),
            (None, Some(last), _) => source.insert(bytes(last).end, format!("\n{line}")),
            (None, None, Some(first)) => {
                source.insert(bytes(first).start, format!("{line}\n\n"));
            }
            (None, None, None) => {}
        }
    }
}

/// Returns the module and the names of a `use` that has the plain form `use a::b::{C, D};`.
pub(super) fn simple(mut tree: &UseTree) -> Option<(String, BTreeSet<String>)> {
    let mut from = Vec::new();
    while let UseTree::Path(path) = tree {
        from.push(path.ident.to_string());
        tree = &path.tree;
    }
    let name = |tree: &UseTree| match tree {
        UseTree::Name(name) => Some(name.ident.to_string()),
        _ => None,
    };
    let names = match tree {
        UseTree::Group(group) => group.items.iter().map(name).collect::<Option<_>>()?,
        tree => [name(tree)?].into(),
    };
    (!from.is_empty()).then(|| (from.join("::"), names))
}

/// Removes names that are no longer used from plain imports.
pub(super) fn prune(source: &mut SourceFile, names: &BTreeSet<String>) {
    let mut used = BTreeSet::new();
    let uses = |item: &&Item| matches!(item, Item::Use(_));
    for item in source.syntax.items.iter().filter(|item| !uses(item)) {
        words(tokens(source, item), &mut used);
    }
    for item in source.syntax.items.clone().iter().filter(uses) {
        let Item::Use(import) = item else { continue };
        let Some((from, written)) = simple(&import.tree) else { continue };
        // Other files may use a re-export.
        if !matches!(import.vis, syn::Visibility::Inherited) {
            continue;
        }
        let is_left = |name: &&String| !names.contains(*name) || used.contains(*name);
        let left: BTreeSet<&str> = written.iter().filter(is_left).map(String::as_str).collect();
        match left.len() {
            same if same == written.len() => {}
            0 => source.remove(bytes(import)),
            _ => source.replace(
                bytes(&import.use_token).start..bytes(import).end,
                render::import("", &from, &left),
            ),
        }
    }
}

fn tokens(source: &SourceFile, item: &Item) -> TokenStream {
    // This text was parsed before, so it can't fail.
    source.snippet(bytes(item)).parse().unwrap_or_default()
}

/// Collects all identifiers of the tokens.
fn words(tokens: TokenStream, found: &mut BTreeSet<String>) {
    for token in tokens {
        match token {
            TokenTree::Ident(word) => {
                found.insert(word.to_string());
            }
            TokenTree::Group(group) => words(group.stream(), found),
            TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
    }
}
