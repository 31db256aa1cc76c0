//! The module trees of a package: one for the library and one for each binary.

use std::path::PathBuf;
use std::rc::Rc;

use doudou_build::model::Service;
use doudou_build::syntax::{ModuleId, Modules, Resolved, Sources, ident_text};
use doudou_build::{Diagnostics, tooling};
use doudou_link::tooling::paths;
use syn::{Item, ItemTrait};

use crate::outcome::{Result, failure};
use crate::project::Package;
use crate::{files, output};

pub(crate) struct Crates {
    /// The module tree of each crate, with the library first.
    pub(crate) trees: Vec<Modules>,
    library: Option<String>,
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
        for target in package.targets_of("lib").chain(package.targets_of("bin")) {
            let root = &target.src_path;
            let mut tree =
                Modules::new(Sources::new(package.folder()), root.parent().unwrap_or(root));
            tree.load(root, vec!["crate".to_owned()], None)
                .map_err(|_| failure!("can't read {} as UTF-8 text", files::shown(root)))?;
            if tree.broken {
                let errors = Diagnostics::new(tree.sources, tree.diagnostics);
                errors.iter().for_each(|error| output::diagnostic(errors.render(error)));
                return Err(failure!("a source file of {} can't be parsed", package.name));
            }
            trees.push(tree);
        }
        let library = package.targets_of("lib").next().map(|target| target.name.replace('-', "_"));
        Ok(Self { trees, library })
    }

    /// Returns all items outside of `#[cfg(test)]`.
    pub(crate) fn items(&self) -> Vec<(Scope, Rc<Item>)> {
        let mut all = Vec::new();
        for (tree, modules) in self.trees.iter().enumerate() {
            for module in modules.ids() {
                all.extend(
                    modules.items(module).iter().map(|item| (Scope { tree, module }, item.clone())),
                );
            }
        }
        all
    }

    pub(crate) fn item(&self, scope: Scope, index: usize) -> Rc<Item> {
        self.trees[scope.tree].item((scope.module, index))
    }

    fn root(&self, tree: usize) -> Option<Scope> {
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

    /// Resolves a type path. Paths from a binary into the library are followed.
    pub(crate) fn resolve(&mut self, scope: Scope, path: &[String]) -> Definition {
        match self.trees[scope.tree].resolve(scope.module, path) {
            Some(Resolved::Item((module, index))) => {
                Definition::Item(Scope { module, ..scope }, index)
            }
            Some(Resolved::Extern(full)) => match self.root(0) {
                Some(root)
                    if scope.tree > 0
                        && full.len() > 1
                        && full.first() == self.library.as_ref() =>
                {
                    self.resolve(root, &full[1..].iter().map(ident_text).collect::<Vec<_>>())
                }
                _ => Definition::Extern(full),
            },
            None => Definition::Extern(path.to_vec()),
        }
    }

    /// Returns a path to a definition that needs no import in `scope`.
    pub(crate) fn full_path(&mut self, definition: &Definition, scope: Scope) -> Option<String> {
        match definition {
            // The name is from the prelude, and something hides it in `scope`.
            Definition::Extern(path) if path == &["Result"] => Some("std::result::Result".into()),
            Definition::Extern(path) => Some(path.join("::")),
            Definition::Item(home, index) => {
                let path = tooling::item_path(&mut self.trees[home.tree], (home.module, *index))?;
                let root = if home.tree == scope.tree { "crate" } else { self.library.as_ref()? };
                Some(path.replacen("crate", root, 1))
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
        self.trees[scope.tree].names_in_scope(scope.module).any(|own| own == name)
    }

    pub(crate) fn file(&self, scope: Scope) -> PathBuf {
        let tree = &self.trees[scope.tree];
        tree.sources.path(tree.file(scope.module)).map(Into::into).unwrap_or_default()
    }
}
