//! Reads files into the module tree.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use syn::spanned::Spanned;
use syn::{Item, ItemMod, UseTree};

use super::deferred::can_defer;
use super::macros;
use super::syntax::{self, Visibility, parse_file};
use super::tree::{Binding, Dirs, Module, ModuleId, Modules, Namespace};
use crate::diagnostics::{Diagnostic, Reporter};
use crate::model::ident_text;
use crate::parse::{cfg, inspect};
use crate::source::{Unreadable, same_file};

impl Modules {
    /// Reads the module in `file` and all its descendants. `path` starts with `crate`. Returns the
    /// module and the doc comment of the file.
    pub fn load(
        &mut self,
        file: &Path,
        path: Vec<String>,
        parent: Option<ModuleId>,
    ) -> Result<(ModuleId, String), Unreadable> {
        let is_root = path.len() == 1;
        let id = self.read_file(file, path, parent, is_root)?;
        self.enter(id);
        Ok((id, inspect::docs(&self.modules[id.0].attributes)))
    }

    /// Reads the root file of the crate, but none of its children.
    pub(crate) fn load_root(&mut self, file: &Path) -> Option<ModuleId> {
        self.read_file(file, vec!["crate".to_owned()], None, true).ok()
    }

    /// Makes a module the entry of the tree: reads all its descendants and reports their errors.
    pub(crate) fn enter(&mut self, module: ModuleId) {
        self.report_error(module);
        let warnings = std::mem::take(&mut self.modules[module.0].warnings);
        self.diagnostics.extend(warnings.into_values().flatten());
        for index in 0..self.items(module).len() {
            if let Some(child) = self.child((module, index)) {
                self.enter(child);
            }
        }
        self.entry = Some(module);
    }

    /// Reports that a module's file is missing or can't be parsed, if that is so.
    pub(super) fn report_error(&mut self, module: ModuleId) {
        if let Some(error) = self.modules[module.0].error.take() {
            self.broken |= error.reporter == Reporter::Rustc;
            self.diagnostics.push(error);
        }
    }

    /// Reads one file. With `owns_dir`, its children are next to it, as they are for `mod.rs`.
    pub(super) fn read_file(
        &mut self,
        file: &Path,
        path: Vec<String>,
        parent: Option<ModuleId>,
        owns_dir: bool,
    ) -> Result<ModuleId, Unreadable> {
        let number = self.sources.read(file)?;
        let base = file.parent().map_or_default(Path::to_owned);
        let owns_dir = owns_dir || file.ends_with("mod.rs");
        let children = if owns_dir { base.clone() } else { file.with_extension("") };
        let dirs = Dirs { children, base };
        let module = Module { path, file: Some(number), parent, dirs, ..Module::default() };
        if let Some(deferred) = &mut self.deferred
            && can_defer(self.sources.text(number))
        {
            deferred.push(ModuleId(self.modules.len()));
            return Ok(self.insert(module));
        }
        Ok(match parse_file(self.sources.text(number), number) {
            Ok(file) => self.add_file(module, file, number),
            Err(error) => self.insert(Module { error: Some(*error), ..module }),
        })
    }

    fn add_file(&mut self, mut module: Module, mut file: syn::File, number: usize) -> ModuleId {
        let mut warnings = Vec::new();
        if let Some(cfg) = self.cfg_at(&module.path) {
            warnings = cfg.apply_to_file(&mut file.attrs, number);
            // A service in a file with `#![cfg(test)]` still needs its code.
            if cfg.for_tables && !cfg::hold(&file.attrs) {
                file.items.clear();
            }
        }
        if module.path[0] == "crate" {
            self.forbidden.extend(syntax::forbidden_lints(&file.attrs));
        }
        // The warnings about the file itself belong to no item, so their name is empty.
        module.warnings.insert(String::new(), warnings);
        self.add(Module { attributes: file.attrs, ..module }, file.items)
    }

    /// Returns the inner documentation of a module's file.
    pub(crate) fn docs(&mut self, module: ModuleId) -> String {
        let mut attributes = self.modules[module.0].attributes.clone();
        let warnings = self.expand_docs(&mut attributes, self.file(module));
        self.diagnostics.extend(warnings);
        inspect::docs(&attributes)
    }

    /// Evaluates the conditions and the documentation of an item. Returns warnings for what is unknown.
    fn prepare(&mut self, module: ModuleId, item: &mut Item) -> Vec<Diagnostic> {
        let file = self.file(module);
        let Some(cfg) = self.cfg_at(self.path(module)) else { return Vec::new() };
        let mut warnings = cfg.apply(item, file);
        if cfg::attributes_of(item).is_some_and(|attributes| cfg::hold(attributes)) {
            warnings.extend(macros::unread(item, file, cfg.for_tables));
            if matches!(item, Item::Struct(_) | Item::Enum(_) | Item::Type(_) | Item::Trait(_)) {
                for list in cfg::all_attributes(item) {
                    warnings.extend(self.expand_docs(list, file));
                }
            }
        }
        warnings
    }

    /// Adds a module to the tree, with those of its items that no `cfg` disables.
    pub(super) fn add(&mut self, module: Module, items: Vec<Item>) -> ModuleId {
        let id = self.insert(module);
        for mut item in items {
            let name = syntax::declaration(&item).map_or_default(|(name, _)| name);
            let warnings = self.prepare(id, &mut item);
            if !warnings.is_empty() {
                self.modules[id.0].warnings.entry(name.clone()).or_default().extend(warnings);
            }
            if cfg::attributes_of(&mut item).is_none_or(|attributes| cfg::hold(attributes)) {
                self.declare(id, &item);
                self.modules[id.0].has_macros |= matches!(item, Item::Macro(_));
                self.modules[id.0].items.push(Rc::new(item));
            } else if matches!(item, Item::Mod(_) | Item::Fn(_)) {
                self.modules[id.0].disabled.insert(name);
            }
        }
        id
    }

    /// Binds the names that the next item of a module declares.
    pub(super) fn declare(&mut self, module: ModuleId, item: &Item) {
        let index = self.items(module).len();
        let depth = self.path(module).len();
        if let Some((name, visibility)) = syntax::declaration(item) {
            let binding = match item {
                Item::Mod(_) => Binding::Module(index),
                Item::Const(_) | Item::Static(_) | Item::Fn(_) => {
                    Binding::Item(Namespace::Values, index)
                }
                _ => Binding::Item(Namespace::Types, index),
            };
            self.bind(module, name, binding, syntax::visibility(visibility, depth));
        }
        match item {
            Item::Impl(item) => {
                self.modules[module.0].by_hand.extend(syntax::implements_serde(item));
                self.modules[module.0].validated_by_hand.extend(syntax::implements_validate(item));
            }
            Item::Macro(item) => self.add_macro_call(module, item),
            Item::Use(item) => {
                // A leading `::` is an empty first segment.
                let path =
                    if item.leading_colon.is_some() { vec![String::new()] } else { Vec::new() };
                self.add_use(module, path, &item.tree, syntax::visibility(&item.vis, depth));
            }
            Item::ExternCrate(item) => {
                let name = ident_text(item.rename.as_ref().map_or(&item.ident, |(_, name)| name));
                let path = if item.ident == "self" {
                    vec!["crate".to_owned()]
                } else {
                    vec![String::new(), ident_text(&item.ident)]
                };
                let visibility = syntax::visibility(&item.vis, depth);
                self.bind(module, name, Binding::Import(path), visibility);
            }
            _ => {}
        }
    }

    /// Binds the names that a `use` tree imports. `path` has the segments before that tree.
    fn add_use(
        &mut self,
        module: ModuleId,
        mut path: Vec<String>,
        tree: &UseTree,
        vis: Visibility,
    ) {
        let (ident, alias) = match tree {
            UseTree::Name(name) => (&name.ident, None),
            UseTree::Rename(rename) => (&rename.ident, Some(ident_text(&rename.rename))),
            UseTree::Glob(_) => return self.declare_glob(module, path, vis),
            UseTree::Path(tree) => {
                path.push(ident_text(&tree.ident));
                return self.add_use(module, path, &tree.tree, vis);
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.add_use(module, path.clone(), tree, vis);
                }
                return;
            }
        };
        if ident != "self" {
            path.push(ident_text(ident));
        }
        let Some(name) = path.last().cloned() else { return };
        match &alias {
            Some(alias) if alias == "_" => return,
            Some(alias) => self.add_alias(&name, alias),
            None => {}
        }
        self.bind(module, alias.unwrap_or(name), Binding::Import(path), vis);
    }

    /// Returns the module that an item declares, reading it if necessary. Returns `None` if the
    /// item is not a `mod`.
    pub(super) fn child(&mut self, (parent, index): (ModuleId, usize)) -> Option<ModuleId> {
        let Item::Mod(item) = &*self.item((parent, index)) else { return None };
        let name = ident_text(&item.ident);
        let path = [self.path(parent), std::slice::from_ref(&name)].concat();
        if let Some(known) = self.by_path.get(&path) {
            return Some(*known);
        }

        let module = Module { path, parent: Some(parent), ..Module::default() };
        let explicit = self.explicit_path(parent, item);
        let dir = self.modules[parent.0].dirs.children.join(&name);
        if let Some((_, items)) = &item.content {
            let base = explicit.unwrap_or(dir);
            let file = Some(self.file(parent));
            let dirs = Dirs { children: base.clone(), base };
            return Some(self.add(Module { file, dirs, ..module }, items.clone()));
        }

        let candidates = match &explicit {
            Some(file) => [file.clone(), file.clone()],
            None => files_of(&dir),
        };
        let Some(file) = self.sources.find(candidates.clone()) else {
            let error = self.missing_file_error(parent, item, &candidates);
            return Some(self.insert_unreadable(module, error));
        };
        // rustc reports a module that contains its own file.
        if explicit.is_some() && self.is_inside(parent, &file) {
            return None;
        }

        let owns_dir = explicit.is_some();
        let error = match self.read_file(&file, module.path.clone(), Some(parent), owns_dir) {
            Ok(child) => return Some(child),
            Err(Unreadable::Encoding(span)) => syntax::encoding(span),
            Err(Unreadable::Io(error)) => Diagnostic::error(
                format!("module `{name}` can't be read: {error}"),
                self.span(parent, item.span()),
                "",
            ),
        };
        Some(self.insert_unreadable(module, error))
    }

    /// Returns the error for a `mod` item in `parent` whose file is none of the `candidates`.
    fn missing_file_error(
        &self,
        parent: ModuleId,
        item: &ItemMod,
        candidates: &[PathBuf],
    ) -> Diagnostic {
        let mut files: Vec<_> = candidates.iter().map(|file| self.sources.relative(file)).collect();
        // With `#[path]`, both candidates are the same file.
        files.dedup();
        let message = format!("module `{}` has no file", ident_text(&item.ident));
        Diagnostic::error(message, self.span(parent, item.span()), "")
            .with_help(format!("create `{}`", files.join("` or `")))
    }

    /// Adds an empty module for a file that can't be read. [`Self::report_error`] reports `error`.
    fn insert_unreadable(&mut self, module: Module, error: Diagnostic) -> ModuleId {
        self.insert(Module { error: Some(error.by(Reporter::Rustc)), ..module })
    }

    /// Returns the location that a `#[path]` attribute gives a child.
    pub(super) fn explicit_path(&self, parent: ModuleId, item: &ItemMod) -> Option<PathBuf> {
        let path = self.cfg.as_ref().unwrap_or(&cfg::Cfg::default()).path_attribute(&item.attrs)?;
        Some(self.modules[parent.0].dirs.base.join(path))
    }

    /// Whether `file` is the file of a module or of one of its ancestors.
    fn is_inside(&self, module: ModuleId, file: &Path) -> bool {
        let mut files = self.ancestors(module).filter_map(|id| self.sources.path(self.file(id)));
        files.any(|other| same_file(other, file))
    }

    /// Returns the root module. Reads `lib.rs` or `main.rs` unless the root is known already.
    pub(crate) fn root(&mut self) -> ModuleId {
        let path = vec!["crate".to_owned()];
        if let Some(root) = self.by_path.get(&path) {
            return *root;
        }
        let dir = self.crate_dir.clone();
        let root = ["lib.rs", "main.rs"].iter().find_map(|file| self.load_root(&dir.join(file)));
        root.unwrap_or_else(|| self.add_directory(path, dir))
    }

    /// Finds a child by its file name alone. A macro may declare it, or the crate root may be
    /// unknown.
    pub(super) fn undeclared_child(&mut self, parent: ModuleId, name: &str) -> Option<ModuleId> {
        let path = [self.path(parent), &[name.to_owned()]].concat();
        if let Some(known) = self.by_path.get(&path) {
            return Some(*known);
        }
        let dir = self.modules[parent.0].dirs.children.join(name);
        // A module whose own file is missing has no directory.
        if dir == Path::new(name) {
            return None;
        }
        let candidates = files_of(&dir);
        if let Some(file) = candidates.iter().find(|file| file.is_file()) {
            return self.read_file(file, path, None, false).ok();
        }
        self.missing.extend(candidates);
        let holds_entry = self.entry.is_some_and(|entry| self.path(entry).starts_with(&path));
        if holds_entry || dir.is_dir() { Some(self.add_directory(path, dir)) } else { None }
    }

    fn add_directory(&mut self, path: Vec<String>, dir: PathBuf) -> ModuleId {
        let dirs = Dirs { children: dir.clone(), base: dir };
        self.insert(Module { path, dirs, ..Module::default() })
    }
}

/// Returns the two possible files of the module whose children are in `dir`.
fn files_of(dir: &Path) -> [PathBuf; 2] {
    [dir.with_extension("rs"), dir.join("mod.rs")]
}
