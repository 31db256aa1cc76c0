//! Adds the imports that new field types need and removes unused ones.

use std::collections::BTreeSet;

use proc_macro2::{TokenStream, TokenTree};
use syn::{Item, ItemUse, UseTree, Visibility};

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

    // A shared enum that isn't in scope is written with its path instead of being imported.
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

/// Returns the meaning of `name` in the current module. It should be that item of the module `from`.
fn meaning(source: &SourceFile, from: &str, name: &str) -> Meaning {
    // The crate may stand anywhere in the path, as in `sqlx::types::chrono::Utc`.
    let crate_name = from.split("::").next().unwrap_or(from);
    let is_right = |leaf: &Leaf| {
        let is_renamed = leaf.path.last() != Some(&leaf.name);
        leaf.name == name && !is_renamed && leaf.path.iter().any(|segment| segment == crate_name)
    };

    let address = source.index.named(&source.module, name);
    match address.and_then(|address| index::item(&source.syntax, &address)) {
        None if source.module.is_empty() => Meaning::Free,
        Some(Item::Use(item)) if leaves(item).iter().any(is_right) => Meaning::Right,
        _ => Meaning::Other,
    }
}

/// One import of a `use` item.
pub(super) struct Leaf {
    pub(super) path: Vec<String>,
    /// The name under which it is imported.
    pub(super) name: String,
}

/// Returns each import of a `use` item, except globs.
pub(super) fn leaves(item: &ItemUse) -> Vec<Leaf> {
    let mut leaves = Vec::new();
    collect(&item.tree, &mut Vec::new(), &mut leaves);
    leaves
}

/// Appends each import of a `use` tree to `leaves`. `path` has the segments before the tree.
fn collect(tree: &UseTree, path: &mut Vec<String>, leaves: &mut Vec<Leaf>) {
    match tree {
        UseTree::Path(inner) => {
            path.push(inner.ident.to_string());
            collect(&inner.tree, path, leaves);
            path.pop();
        }
        UseTree::Name(name) => {
            let name = name.ident.to_string();
            let full = path.iter().cloned().chain([name.clone()]).collect();
            leaves.push(Leaf { path: full, name });
        }
        UseTree::Rename(rename) => {
            let full = path.iter().cloned().chain([rename.ident.to_string()]).collect();
            leaves.push(Leaf { path: full, name: rename.rename.to_string() });
        }
        UseTree::Group(group) => {
            group.items.iter().for_each(|item| collect(item, path, leaves));
        }
        UseTree::Glob(_) => {}
    }
}

/// Writes the pending imports, extending a `use` of the same crate if there is one.
pub(super) fn write(source: &mut SourceFile) {
    let needed = std::mem::take(&mut source.needed);
    if needed.is_empty() {
        return;
    }
    // An import with an attribute, such as `#[cfg]`, is neither extended nor used as a neighbour.
    let mut uses = Vec::new();
    for item in &source.syntax.items {
        if let Item::Use(item) = item
            && item.attrs.is_empty()
        {
            uses.push(item.clone());
        }
    }

    for (from, names) in needed {
        if !extend_import(source, &uses, from, &names) {
            insert_import(source, &uses, from, &names);
        }
    }
}

/// Adds `names` to the first plain, private import of the module `from` among `uses`. Returns `false`
/// if there is none.
fn extend_import(
    source: &mut SourceFile,
    uses: &[ItemUse],
    from: &str,
    names: &BTreeSet<&str>,
) -> bool {
    for item in uses.iter().filter(|item| is_private(item)) {
        let Some((module, written)) = simple(&item.tree) else { continue };
        if module == from {
            let all_names: BTreeSet<&str> =
                written.iter().map(String::as_str).chain(names.iter().copied()).collect();
            source.replace(bytes(item), render::import("", from, &all_names));
            return true;
        }
    }
    false
}

/// Inserts a new import where rustfmt would put it among the private imports of other crates.
/// Without those, it follows the last of `uses`, or else precedes the file's first item.
fn insert_import(source: &mut SourceFile, uses: &[ItemUse], from: &str, names: &BTreeSet<&str>) {
    let line = render::import("", from, names);
    let external: Vec<&ItemUse> = uses
        .iter()
        .filter(|item| is_private(item))
        .filter(|item| !matches!(&*first_segment(item), "crate" | "self" | "super"))
        .collect();
    let later =
        external.iter().copied().find(|item| module::order(&first_segment(item), from).is_gt());

    if let Some(later) = later {
        source.insert(bytes(later).start, format!("{line}\n"));
    } else if let Some(last) = external.last().copied().or(uses.last()) {
        source.insert(bytes(last).end, format!("\n{line}"));
    } else if let Some(first) = source.syntax.items.first() {
        let at = bytes(first).start;
        source.insert(at, format!("{line}\n\n"));
    }
}

/// Whether a `use` item is no re-export.
pub(super) fn is_private(item: &ItemUse) -> bool {
    matches!(item.vis, Visibility::Inherited)
}

/// Returns `a` for `use a::…`, and an empty string for any other form.
pub(super) fn first_segment(item: &ItemUse) -> String {
    match &item.tree {
        UseTree::Path(path) => path.ident.to_string(),
        _ => String::new(),
    }
}

/// Returns the module and the names of a `use` that has the plain form `use a::b::{C, D};`.
pub(super) fn simple(mut tree: &UseTree) -> Option<(String, BTreeSet<String>)> {
    let mut from = Vec::new();
    while let UseTree::Path(path) = tree {
        from.push(path.ident.to_string());
        tree = &path.tree;
    }
    if from.is_empty() {
        return None;
    }

    let name = |tree: &UseTree| match tree {
        UseTree::Name(name) => Some(name.ident.to_string()),
        _ => None,
    };
    let names = match tree {
        UseTree::Group(group) => group.items.iter().map(name).collect::<Option<_>>()?,
        tree => [name(tree)?].into(),
    };
    Some((from.join("::"), names))
}

/// Removes those of `names` that the file no longer uses from its plain imports.
pub(super) fn prune(source: &mut SourceFile, names: &BTreeSet<String>) {
    let mut used = BTreeSet::new();
    let mut imports = Vec::new();
    for item in &source.syntax.items {
        match item {
            Item::Use(import) => imports.push(import.clone()),
            _ => words(tokens(source, item), &mut used),
        }
    }

    // Other files may use a re-export.
    for import in imports.iter().filter(|import| is_private(import)) {
        let Some((from, written)) = simple(&import.tree) else { continue };
        let remaining: BTreeSet<&str> = written
            .iter()
            .filter(|name| !names.contains(*name) || used.contains(*name))
            .map(String::as_str)
            .collect();
        if remaining.len() == written.len() {
            continue;
        }

        if remaining.is_empty() {
            source.remove(bytes(import));
        } else {
            // The range begins at `use`, so that the import keeps its attributes.
            let range = bytes(&import.use_token).start..bytes(import).end;
            source.replace(range, render::import("", &from, &remaining));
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
