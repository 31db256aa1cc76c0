//! Searches of the crate: for the module of a file, and for the inclusion of generated code.

use std::collections::{BTreeSet, VecDeque};
use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use syn::Item;

use super::resolve::Query;
use super::tree::{GeneratedFile, ModuleId, Modules, Namespace, Target};
use crate::model::ident_text;
use crate::source::same_file;

/// Macros that are known to declare no modules or types of the user.
pub(super) const PLAIN_MACROS: [&str; 4] =
    ["include_service", "lazy_static", "macro_rules", "thread_local"];

impl Modules {
    /// Finds the module whose file is `file`. Unless `exhaustive`, only modules that have a
    /// `#[path]` or are named like a part of the file's path are read.
    pub(crate) fn find_file(&mut self, file: &Path, exhaustive: bool) -> Option<ModuleId> {
        let stem = file.with_extension("");
        let root = self.root();
        let may_lead_to_file = |tree: &Self, parent: ModuleId, item: &syn::ItemMod| {
            let name = ident_text(&item.ident);
            exhaustive
                || item.content.is_some()
                || stem.iter().any(|part| *part == *name)
                || tree.explicit_path(parent, item).is_some()
        };
        let has_file = |tree: &Self, module: ModuleId| {
            tree.sources.path(tree.file(module)).is_some_and(|path| same_file(path, file))
        };
        self.search(root, may_lead_to_file, has_file)
    }

    /// Whether the crate includes generated code by one of these names, with `include_service!`,
    /// `include!` or `#[path]`.
    pub(crate) fn includes(&mut self, names: &[&str], output: &Path) -> bool {
        if let Some(known) = self.included.get(output) {
            return *known;
        }
        let has_inclusion = |tree: &Self, module: ModuleId| {
            tree.items(module).iter().any(|item| tree.is_inclusion(module, item, names, output))
        };
        let root = self.root();
        let is_included = self.search(root, |_, _, _| true, has_inclusion).is_some();
        self.included.insert(output.to_owned(), is_included);
        is_included
    }

    /// Whether an item of `module` includes the generated file `output`, which has these `names`.
    fn is_inclusion(&self, module: ModuleId, item: &Item, names: &[&str], output: &Path) -> bool {
        match item {
            Item::Macro(item) => {
                let text = item.mac.tokens.to_string();
                // Every second piece between quotes is the content of a string literal.
                let mut literals = text.split('"').skip(1).step_by(2);
                literals.any(|literal| {
                    let name = literal.trim_start_matches('/').trim_end_matches(".rs");
                    names.contains(&&*name.replace('/', "_"))
                })
            }
            Item::Mod(item) => {
                self.explicit_path(module, item).is_some_and(|path| same_file(&path, output))
            }
            _ => false,
        }
    }

    /// Whether the generated code is compiled. A crate may use only the document.
    pub(crate) fn compiles_output(&mut self) -> bool {
        let compiled = self.compiled.unwrap_or_else(|| self.includes_output());
        self.compiled = Some(compiled);
        compiled
    }

    /// Whether the crate includes the file that is generated for the service.
    pub(crate) fn includes_output(&mut self) -> bool {
        let GeneratedFile { names: [name, alias], path } = self.output.clone();
        self.includes(&[&name, &alias], &path)
    }

    /// Whether an identifier occurs in the crate's code. Comments and strings don't count.
    pub(crate) fn mentions(&mut self, name: &str) -> bool {
        self.load_all();
        let mut items = self.ids().flat_map(|module| self.items(module));
        items.any(|item| has_ident(item.to_token_stream(), name))
    }

    /// Reads every module of the crate. Files that can't be read are skipped without an error.
    pub(crate) fn load_all(&mut self) {
        let root = self.root();
        self.load_crate(root);
    }

    /// Like [`load_all`](Self::load_all), for the crate of `root`. Returns its modules.
    pub(crate) fn load_crate(&mut self, root: ModuleId) -> Vec<ModuleId> {
        self.search(root, |_, _, _| true, |_, _| false);
        self.ids().filter(|module| self.path(*module)[0] == self.path(root)[0]).collect()
    }

    /// Searches the crate breadth first. Reads only the modules that `descend` accepts.
    fn search(
        &mut self,
        root: ModuleId,
        descend: impl Fn(&Self, ModuleId, &syn::ItemMod) -> bool,
        is_match: impl Fn(&Self, ModuleId) -> bool,
    ) -> Option<ModuleId> {
        if is_match(self, root) {
            return Some(root);
        }
        let mut queue = VecDeque::from([root]);
        while let Some(parent) = queue.pop_front() {
            for index in 0..self.items(parent).len() {
                if let Item::Mod(item) = &*self.item((parent, index))
                    && descend(self, parent, item)
                    && let Some(child) = self.child((parent, index))
                {
                    if is_match(self, child) {
                        return Some(child);
                    }
                    queue.push_back(child);
                }
            }
        }
        None
    }

    /// Finds the first segment of a module path (after `crate`) that is certainly not declared.
    /// Returns it with the name of the file that should declare it.
    ///
    /// Returns `None` if the path exists, or if a macro, a glob or a `cfg` might declare it.
    pub(crate) fn undeclared<'a>(&mut self, path: &'a [String]) -> Option<(&'a str, String)> {
        let mut module = self.root();
        for name in path {
            let viewer = self.path(module).to_vec();
            let query = Query { name, namespace: Namespace::Types, viewer: &viewer, depth: 0 };
            match self.lookup(module, query) {
                Some(Target::Module(inner)) => module = inner,
                None if !self.may_declare(module, name) => {
                    return Some((name, self.sources.name(self.file(module)).to_owned()));
                }
                _ => return None,
            }
        }
        None
    }

    /// Returns the module in which a function's path ends, if the function is certainly not there.
    pub(crate) fn lacks_function(&mut self, path: &[String]) -> Option<ModuleId> {
        let (name, outer) = path.split_last()?;
        let root = self.root();
        let Target::Module(home) = self.resolve_path(root, outer, Namespace::Types, 0)? else {
            return None;
        };
        // The lookup also resolves the glob imports.
        if self.resolve_path(root, path, Namespace::Values, 0).is_some() {
            return None;
        }

        // Neither the module nor any module that its globs lead to may have a hidden declaration.
        let mut seen = BTreeSet::from([home]);
        let mut pending = vec![home];
        while let Some(id) = pending.pop() {
            let module = &self.modules[id.0];
            if module.file.is_none()
                || self.may_declare(id, name)
                || module.items.iter().any(|item| may_supply_function(item, name))
            {
                return None;
            }
            pending.extend(module.globs.keys().filter(|source| seen.insert(**source)));
        }
        Some(home)
    }

    /// Whether a module may have a name that a lookup didn't find: through a macro, a file with an
    /// error, a disabled item, a broken import, or a glob import from a module that isn't read.
    fn may_declare(&self, module: ModuleId, name: &str) -> bool {
        let module = &self.modules[module.0];
        let has_macro = module.items.iter().any(|item| {
            let Item::Macro(item) = &**item else { return false };
            let Some(called) = item.mac.path.segments.last() else { return true };
            !PLAIN_MACROS.iter().any(|plain| called.ident == plain)
        });
        has_macro
            || module.error.is_some()
            || module.disabled.contains(name)
            || module.bindings.contains_key(name)
            || module.globs.keys().any(|source| self.modules[source.0].file.is_none())
    }
}

/// Whether an item may declare the function `name` in a way that name resolution doesn't see.
fn may_supply_function(item: &Item, name: &str) -> bool {
    match item {
        Item::Macro(item) => has_ident(item.mac.tokens.clone(), name),
        // An attribute macro may derive another function from this one.
        Item::Fn(item) => {
            name.contains(&ident_text(&item.sig.ident))
                && item.attrs.iter().any(|attribute| !attribute.path().is_ident("doc"))
        }
        Item::ForeignMod(_) => true,
        _ => false,
    }
}

fn has_ident(tokens: TokenStream, name: &str) -> bool {
    tokens.into_iter().any(|token| match token {
        TokenTree::Ident(ident) => ident == name,
        TokenTree::Group(group) => has_ident(group.stream(), name),
        _ => false,
    })
}
