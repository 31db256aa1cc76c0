//! The module trees of a package: one for its separate declarations, one for the library, and one for
//! each binary.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use doudou_build::model::Service;
use doudou_build::syntax::{ModuleId, Modules, Resolved, Sources, ident_text};
use doudou_build::{Diagnostics, tooling};
use doudou_link::tooling::paths;
use regex::Regex;
use syn::{Item, ItemTrait, ItemUse, UseTree, Visibility};

use crate::outcome::{Result, failure};
use crate::project::Package;
use crate::{files, output};

/// The last segment of the path of a glob import.
const GLOB: &str = "*";

pub(crate) struct Crates {
    /// The module tree of each crate, before those of the crates that depend on it.
    pub(crate) trees: Vec<Modules>,
    /// The crate names of the libraries, which are the first trees, as the later trees spell them.
    libraries: Vec<String>,
    /// Whether the first tree is that of a package of declarations.
    has_declarations: bool,
}

/// A module of one of the crates.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Scope {
    pub(crate) tree: usize,
    pub(crate) module: ModuleId,
}

/// The definition that a path resolves to.
#[derive(PartialEq)]
pub(crate) enum Definition {
    /// An item of the package, by its index in its module.
    Item(Scope, usize),
    Extern(Vec<String>),
}

impl Crates {
    pub(crate) fn read(package: &Package) -> Result<Self> {
        let mut trees = Vec::new();
        let mut libraries = Vec::new();
        let declarations = package.declarations();
        if let Some(name) = package.declarations_crate()
            && let Some(target) = declarations.targets_of("lib").next()
        {
            trees.push(read_tree(declarations, &target.src_path)?);
            libraries.push(name);
        }
        let has_declarations = !trees.is_empty();

        for target in package.targets_of("lib").chain(package.targets_of("bin")) {
            trees.push(read_tree(package, &target.src_path)?);
        }
        libraries.extend(package.targets_of("lib").map(|target| target.name.replace('-', "_")));
        Ok(Self { trees, libraries, has_declarations })
    }

    /// Whether a module belongs to a separate package of declarations.
    pub(crate) fn is_in_declarations(&self, scope: Scope) -> bool {
        self.has_declarations && scope.tree == 0
    }

    /// Whether the root of a crate passes on a module of the separate declarations, by its name or
    /// with a glob.
    pub(crate) fn reexports(&self, tree: usize, module: &str) -> bool {
        let Some(root) = self.root(tree) else { return false };
        if !self.has_declarations || self.is_in_declarations(root) {
            return false;
        }
        let is_public = |item: &ItemUse| matches!(item.vis, Visibility::Public(_));
        self.imports(root, is_public).iter().any(|path| match &path[..] {
            [library, name] => *library == self.libraries[0] && (name == module || name == GLOB),
            _ => false,
        })
    }

    /// Returns the modules of all crates.
    pub(crate) fn modules(&self) -> Vec<Scope> {
        let mut all = Vec::new();
        for (tree, modules) in self.trees.iter().enumerate() {
            all.extend(modules.ids().map(|module| Scope { tree, module }));
        }
        all
    }

    /// Returns all items outside of `#[cfg(test)]`.
    pub(crate) fn items(&self) -> Vec<(Scope, Rc<Item>)> {
        let mut all = Vec::new();
        for scope in self.modules() {
            let items = self.trees[scope.tree].items(scope.module);
            all.extend(items.iter().map(|item| (scope, item.clone())));
        }
        all
    }

    pub(crate) fn item(&self, scope: Scope, index: usize) -> Rc<Item> {
        self.trees[scope.tree].item((scope.module, index))
    }

    /// Returns the root module of a crate.
    pub(crate) fn root(&self, tree: usize) -> Option<Scope> {
        Some(Scope { tree, module: self.trees[tree].ids().next()? })
    }

    pub(crate) fn find_trait(&mut self, service: &Service) -> Result<(Scope, ItemTrait)> {
        for tree in 0..self.trees.len() {
            if let Some(root) = self.root(tree)
                && let Definition::Item(scope, index) =
                    self.resolve(root, &paths::split(&service.rust))
                && let Item::Trait(item) = &*self.item(scope, index)
            {
                return Ok((scope, item.clone()));
            }
        }
        Err(failure!("`{}` is not in this package's module tree", service.rust)
            .help("run this command in the package that declares the trait"))
    }

    /// Resolves a type path. Paths into the library and into the declarations are followed.
    pub(crate) fn resolve(&mut self, scope: Scope, path: &[String]) -> Definition {
        let definition = self.resolve_without_foreign_globs(scope, path);
        // A name that the module declares or imports hides those of its globs.
        let is_bound = |first: &String| self.is_in_scope(scope, first);
        if !self.has_declarations
            || matches!(definition, Definition::Item(..))
            || path.first().is_some_and(is_bound)
        {
            return definition;
        }

        // A tree doesn't know the names that a glob imports from another crate.
        for import in self.imports(scope, |_| true) {
            let Some(module) = import.strip_suffix(&[GLOB.to_owned()]) else { continue };
            let imported = self.resolve_without_foreign_globs(scope, &[module, path].concat());
            if matches!(imported, Definition::Item(home, _) if self.is_in_declarations(home)) {
                return imported;
            }
        }
        definition
    }

    fn resolve_without_foreign_globs(&mut self, scope: Scope, path: &[String]) -> Definition {
        match self.trees[scope.tree].resolve(scope.module, path) {
            Some(Resolved::Item((module, index))) => {
                Definition::Item(Scope { module, ..scope }, index)
            }
            Some(Resolved::Extern(full)) => self.resolve_extern(scope, full),
            None => match (path, self.root(0)) {
                // After `pub use shop_api::*`, the tree doesn't know the modules of its root.
                ([first, module, ..], Some(root))
                    if first == "crate" && self.reexports(scope.tree, module) =>
                {
                    self.resolve(root, path)
                }
                _ => Definition::Extern(path.to_vec()),
            },
        }
    }

    /// Follows a path that begins with the name of a crate, if that is one of the libraries on
    /// which the crate of `scope` depends.
    fn resolve_extern(&mut self, scope: Scope, full: Vec<String>) -> Definition {
        let mut dependencies = self.libraries.iter().take(scope.tree);
        let library = dependencies.position(|name| full.first() == Some(name));
        let root = match library.and_then(|tree| self.root(tree)) {
            Some(root) if full.len() > 1 => root,
            _ => return Definition::Extern(full),
        };

        let inner: Vec<_> = full[1..].iter().map(ident_text).collect();
        match self.resolve(root, &inner) {
            // An item that isn't written yet keeps the name of its crate.
            Definition::Extern(path) if path == inner && self.is_in_declarations(root) => {
                Definition::Extern(full)
            }
            definition => definition,
        }
    }

    /// Returns the paths that the `wanted` imports of a module list, except those with `as`.
    fn imports(&self, scope: Scope, wanted: impl Fn(&ItemUse) -> bool) -> Vec<Vec<String>> {
        let mut pending = Vec::new();
        for item in self.trees[scope.tree].items(scope.module) {
            if let Item::Use(item) = &**item
                && wanted(item)
            {
                pending.push((Vec::new(), &item.tree));
            }
        }
        let mut paths = Vec::new();
        while let Some((prefix, tree)) = pending.pop() {
            let with = |segment: String| [&prefix[..], &[segment]].concat();
            match tree {
                UseTree::Glob(_) => paths.push(with(GLOB.to_owned())),
                UseTree::Name(name) => paths.push(with(ident_text(&name.ident))),
                UseTree::Path(path) => pending.push((with(ident_text(&path.ident)), &path.tree)),
                UseTree::Group(group) => {
                    pending.extend(group.items.iter().map(|tree| (prefix.clone(), tree)));
                }
                UseTree::Rename(_) => {}
            }
        }
        paths
    }

    /// Rewrites a path that starts with `crate` in the module `home` for the module `scope`. It stays
    /// as it is if the crate of `scope` re-exports its first module from the declarations.
    pub(crate) fn path_from(&self, path: &str, home: Scope, scope: Scope) -> Option<String> {
        let first_module = path.split("::").nth(1).unwrap_or_default();
        let is_reexported =
            self.is_in_declarations(home) && self.reexports(scope.tree, first_module);
        if home.tree == scope.tree || is_reexported {
            return Some(path.to_owned());
        }
        Some(path.replacen("crate", self.libraries.get(home.tree)?, 1))
    }

    /// Returns a path to a definition that needs no import in `scope`.
    pub(crate) fn full_path(&mut self, definition: &Definition, scope: Scope) -> Option<String> {
        match definition {
            // The name is from the prelude, and something hides it in `scope`.
            Definition::Extern(path) if path == &["Result"] => Some("std::result::Result".into()),
            Definition::Extern(path) => Some(path.join("::")),
            Definition::Item(home, index) => {
                let path = tooling::item_path(&mut self.trees[home.tree], (home.module, *index))?;
                self.path_from(&path, *home, scope)
            }
        }
    }

    pub(crate) fn text(&self, scope: Scope) -> &str {
        let tree = &self.trees[scope.tree];
        tree.sources.text(tree.file(scope.module))
    }

    /// Returns the file that `mod name;` means in a module.
    pub(crate) fn child_file(&self, scope: Scope, name: &str) -> PathBuf {
        let file = self.file(scope);
        let owns_folder = file.ends_with("mod.rs") || self.root(scope.tree) == Some(scope);
        let name = format!("{name}.rs");
        if owns_folder { file.with_file_name(name) } else { file.with_extension("").join(name) }
    }

    /// Whether a module declares or imports a type or a module of this name.
    pub(crate) fn is_in_scope(&self, scope: Scope, name: &str) -> bool {
        let tree = &self.trees[scope.tree];
        let is_module =
            |item: &Rc<Item>| matches!(&**item, Item::Mod(child) if child.ident == name);
        tree.names_in_scope(scope.module).any(|bound| bound == name)
            || tree.items(scope.module).iter().any(is_module)
    }

    /// Whether a module imports all names of a child of the crate's root, as with
    /// `use crate::types::*`.
    pub(crate) fn has_glob_of(&self, scope: Scope, module: &str) -> bool {
        let is_root = |first: &String| {
            ["crate", "self", "super"].contains(&first.as_str()) || self.libraries.contains(first)
        };
        self.imports(scope, |_| true).iter().any(|path| match &path[..] {
            [child, glob] => child == module && glob == GLOB,
            [first, child, glob] => is_root(first) && child == module && glob == GLOB,
            _ => false,
        })
    }

    /// Whether a module can get a child of this name without a collision.
    pub(crate) fn can_declare_module(&self, scope: Scope, name: &str) -> bool {
        // The child would hide a crate, or a name that a glob imports.
        let starts_path = Regex::new(&format!(r"[^\w:]{}::", regex::escape(name)))
            .is_ok_and(|start| start.is_match(self.text(scope)));
        let file = self.child_file(scope, name);
        // clippy refuses a module with the name of its parent.
        let is_parent = file.parent().is_some_and(|folder| folder.ends_with(name));
        let has_file = file.exists() || file.with_extension("").join("mod.rs").exists();
        !(starts_path || is_parent || has_file || self.is_in_scope(scope, name))
    }

    pub(crate) fn file(&self, scope: Scope) -> PathBuf {
        let tree = &self.trees[scope.tree];
        tree.sources.path(tree.file(scope.module)).map_or_default(Into::into)
    }
}

/// Reads all modules of the crate whose root file is `root`.
fn read_tree(package: &Package, root: &Path) -> Result<Modules> {
    let mut tree = Modules::new(Sources::new(package.folder()), root.parent().unwrap_or(root));
    tree.load(root, vec!["crate".to_owned()], None)
        .map_err(|_| failure!("can't read {} as UTF-8 text", files::shown(root)))?;
    if tree.broken {
        let errors = Diagnostics::new(tree.sources, tree.diagnostics);
        errors.iter().for_each(|error| output::diagnostic(errors.render(error)));
        return Err(failure!("a source file of {} can't be parsed", package.name));
    }
    Ok(tree)
}
