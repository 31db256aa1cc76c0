//! Splits the `use` items of a crate into one import for each name or glob.

use doudou_build::syntax::{ModuleId, Modules, Target, ident_text};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{Item, ItemUse, UseTree, Visibility};

use crate::paths;

/// One name or glob of a `use`.
pub(crate) struct Import {
    pub(crate) module: ModuleId,
    /// The name that it binds: `*` for a glob, and `_` for none.
    pub(crate) name: String,
    pub(crate) path: Vec<String>,
    /// A `use` of just this.
    pub(crate) code: TokenStream,
    visibility: Visibility,
}

/// Returns the imports of one item.
pub(crate) fn split(module: ModuleId, item: &ItemUse) -> Vec<Import> {
    let mut imports = Vec::new();
    let mut pending = vec![(quote!(), &item.tree)];
    while let Some((prefix, tree)) = pending.pop() {
        let (last, alias) = match tree {
            UseTree::Path(syn::UsePath { ident, tree, .. }) => {
                pending.push((quote!(#prefix #ident::), tree));
                continue;
            }
            UseTree::Group(group) => {
                pending.extend(group.items.iter().map(|tree| (prefix.clone(), tree)));
                continue;
            }
            UseTree::Name(name) => (Some(&name.ident), None),
            UseTree::Rename(name) => (Some(&name.ident), Some(name.rename.to_string())),
            UseTree::Glob(_) => (None, Some("*".to_owned())),
        };

        // `use a::{self}` imports `a`.
        let last = last.filter(|last| *last != "self");
        let path = paths::find(quote!(#prefix #last)).into_iter().next();
        let path = path.map_or_default(|path| path.segments);
        let name = alias.or_else(|| path.last().cloned()).unwrap_or_default();
        let visibility = item.vis.clone();
        let code = quote!(#visibility use #prefix {#tree};);
        imports.push(Import { module, name, path, code, visibility });
    }
    imports
}

impl Import {
    /// Returns the variants that a glob takes from an enum of the crate, or none for another import.
    ///
    /// Also adds an import of each variant to `tree`, because the resolver follows only the globs
    /// of modules.
    pub(crate) fn bind_variants(&self, tree: &mut Modules) -> Vec<String> {
        let targets = tree.targets(self.module, &self.path);
        if self.name != "*" {
            return Vec::new();
        }
        let Some(Target::Item(id)) = targets.first() else { return Vec::new() };
        let Item::Enum(item) = &*tree.item(*id) else { return Vec::new() };

        let mut names = Vec::new();
        for syn::Variant { ident, .. } in &item.variants {
            let visibility = &self.visibility;
            let segments = self.path.iter().map(|name| match &**name {
                "crate" | "self" | "super" => format_ident!("{name}"),
                _ => format_ident!("r#{name}"),
            });
            tree.add_item(self.module, syn::parse_quote!(#visibility use #(#segments::)* #ident;));
            names.push(ident_text(ident));
        }
        names
    }
}
