//! Finds anyhow's or eyre's `Result`, `bail!` and `ensure!` in a method of a service's implementation.
//!
//! None of them compiles there, and rustc's suggestions don't help.

use std::collections::BTreeSet;

use syn::visit_mut::{self, VisitMut};
use syn::{Expr, Ident, ImplItemFn, Item, Path, PathArguments, ReturnType, Type, UseTree};

const CRATES: [&str; 3] = ["anyhow", "color_eyre", "eyre"];

/// Returns the names that a module imports from anyhow without renaming them.
pub(super) fn imports(items: &[Item]) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let mut pending = Vec::new();
    for item in items {
        if let Item::Use(syn::ItemUse { tree: UseTree::Path(path), .. }) = item
            && CRATES.iter().any(|name| path.ident == name)
        {
            pending.push(&*path.tree);
        }
    }
    while let Some(tree) = pending.pop() {
        match tree {
            UseTree::Name(name) => _ = names.insert(name.ident.to_string()),
            UseTree::Path(path) => pending.push(&path.tree),
            UseTree::Glob(_) => names.extend(["bail", "ensure"].map(str::to_owned)),
            UseTree::Group(group) => pending.extend(&group.items),
            _ => {}
        }
    }
    names
}

/// Returns the names of anyhow that decide the method's error type.
pub(super) fn misuses(method: &ImplItemFn, imports: &BTreeSet<String>) -> Vec<Ident> {
    let mut search = Search { imports, found: Vec::new() };
    if let ReturnType::Type(_, output) = &method.sig.output
        && let Type::Path(output) = &**output
        && let Some(last) = output.path.segments.last()
        && matches!(&last.arguments, PathArguments::AngleBracketed(list) if list.args.len() == 1)
    {
        search.check(&output.path, &["Result"]);
    }
    search.visit_block_mut(&mut method.block.clone());
    search.found
}

struct Search<'a> {
    imports: &'a BTreeSet<String>,
    found: Vec<Ident>,
}

impl Search<'_> {
    /// Records a path if it comes from anyhow or eyre and ends in one of the `names`.
    fn check(&mut self, path: &Path, names: &[&str]) {
        let Some(last) = path.segments.last() else { return };
        let first = path.segments[0].ident.to_string();
        if names.iter().any(|name| last.ident == name)
            && (CRATES.contains(&&*first) || self.imports.contains(&first))
        {
            self.found.push(last.ident.clone());
        }
    }
}

/// Closures, async blocks and nested functions have their own return types, and are skipped.
impl VisitMut for Search<'_> {
    fn visit_macro_mut(&mut self, call: &mut syn::Macro) {
        self.check(&call.path, &["bail", "ensure"]);
    }

    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        if !matches!(expression, Expr::Closure(_) | Expr::Async(_)) {
            visit_mut::visit_expr_mut(self, expression);
        }
    }

    fn visit_item_mut(&mut self, _: &mut Item) {}
}
