//! Name resolution: from a path in a module to its target.
//!
//! Glob imports are resolved once and become the edges of a graph. A lookup searches that graph
//! breadth first, so import cycles cost nothing extra. Imports by name are cached.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::rc::Rc;

use syn::Item;

use super::exports;
use super::syntax::Visibility;
use super::tree::{Binding, Module, ModuleId, Modules, Namespace, Resolved, Target};
use crate::model::ident_text;

/// Maximum length of a chain of re-exports by name. Protects the stack.
const MAX_DEPTH: usize = 100;

/// A name to look up.
#[derive(Clone, Copy)]
pub(super) struct Query<'a> {
    pub(super) name: &'a str,
    pub(super) namespace: Namespace,
    /// The path of the module that must be allowed to see the name.
    pub(super) viewer: &'a [String],
    /// The number of imports that are being followed.
    pub(super) depth: usize,
}

impl Modules {
    /// Resolves a type path that is written in `module`.
    pub fn resolve(&mut self, module: ModuleId, path: &[String]) -> Option<Resolved> {
        self.resolve_path(module, path, Namespace::Types, 0)?.resolved(path)
    }

    /// Lists all that a path can mean in `module`: a module or a type, a value, and a variant.
    pub fn targets(&mut self, module: ModuleId, path: &[String]) -> Vec<Target> {
        let namespaces = [Namespace::Types, Namespace::Values, Namespace::Variants];
        namespaces
            .into_iter()
            .filter_map(|namespace| self.resolve_path(module, path, namespace, 0))
            .collect()
    }

    /// Resolves the path of a constant or a function, also in a path dependency.
    pub(crate) fn resolve_value(
        &mut self,
        module: ModuleId,
        path: &[String],
    ) -> Option<(ModuleId, Rc<Item>)> {
        let target = self.resolve_path(module, path, Namespace::Values, 0)?;
        match self.follow(target, Namespace::Values) {
            Target::Item(id) => Some((id.0, self.item(id))),
            _ => None,
        }
    }

    pub(super) fn resolve_path(
        &mut self,
        module: ModuleId,
        path: &[String],
        namespace: Namespace,
        depth: usize,
    ) -> Option<Target> {
        let viewer = self.path(module).to_vec();
        let mut target = Target::Module(module);
        for (index, name) in path.iter().enumerate() {
            let is_last = index + 1 == path.len();
            let namespace = if is_last { namespace } else { Namespace::Types };
            let query = Query { name, namespace, viewer: &viewer, depth };
            target = match (target, &**name) {
                (Target::Item(id), _) if namespace == Namespace::Variants => {
                    let Item::Enum(item) = &*self.item(id) else { return None };
                    item.variants.iter().find(|variant| ident_text(&variant.ident) == *name)?;
                    Target::Item(id)
                }
                (Target::Item(_), _) => return None,
                (Target::Extern(outer), _) => self.extern_path(module, outer, name),
                (_, "") => Target::Extern(Vec::new()),
                (_, "crate") => Target::Module(self.root_of(module)),
                (target, "self") => target,
                (Target::Module(inner), "super") => self.parent(inner, depth)?,
                (Target::Module(_), _) if index == 0 => {
                    self.first_segment(module, query, is_last)?
                }
                (Target::Module(outer), _) => self.member(outer, query)?,
            };
        }
        Some(target)
    }

    /// Appends a segment to a path in another crate. The runtime gets its original name back.
    fn extern_path(&self, module: ModuleId, mut outer: Vec<String>, name: &str) -> Target {
        let renamed = outer.is_empty().then(|| self.renamed_crate(module, name)).flatten();
        if let Some(target) = renamed {
            return target;
        }
        let local = self.dependency(module).filter(|_| outer.is_empty());
        let name = local.and_then(|local| local.names.get(name)).map_or(name, String::as_str);
        let is_runtime = outer.is_empty() && self.runtime.as_deref() == Some(name);
        outer.push(if is_runtime { "doudou_rt" } else { name }.to_owned());
        Target::Extern(outer)
    }

    /// Returns the crate that `extern crate … as name` in the root names for all modules. A crate
    /// keeps that name if its source isn't read, or if an `extern_type` uses it.
    fn renamed_crate(&self, module: ModuleId, name: &str) -> Option<Target> {
        let root = *self.by_path.get(&self.path(module)[..1])?;
        self.modules[root.0].bindings.get(name)?;
        let original = self.items(root).iter().find_map(|item| match &**item {
            Item::ExternCrate(item) if item.rename.as_ref()?.1 == name => {
                Some(item.ident.to_string())
            }
            _ => None,
        })?;
        if self.extern_types.iter().any(|path| path.split("::").next() == Some(name)) {
            return None;
        }
        if original == "self" {
            return Some(Target::Module(root));
        }
        let in_tree = self.dependency(module).and_then(|local| local.names.get(&original));
        let in_tree = in_tree.unwrap_or(&original);
        self.crates.local.contains_key(in_tree).then(|| Target::Extern(vec![in_tree.clone()]))
    }

    fn parent(&mut self, module: ModuleId, depth: usize) -> Option<Target> {
        if let Some(parent) = self.modules[module.0].parent {
            return Some(Target::Module(parent));
        }
        let (_, outer) = self.path(module).split_last().filter(|(_, outer)| !outer.is_empty())?;
        let outer = [&["crate".to_owned()], &outer[1..]].concat();
        self.resolve_path(module, &outer, Namespace::Types, depth)
    }

    /// Resolves the first segment of a path. A name that is not in scope belongs to another crate
    /// or to the prelude.
    fn first_segment(
        &mut self,
        module: ModuleId,
        query: Query<'_>,
        is_last: bool,
    ) -> Option<Target> {
        match self.lookup(module, query) {
            // `use uuid::uuid` imports a macro, so `uuid::Uuid` still starts at the crate.
            Some(Target::Extern(path)) if path.first().is_some_and(|name| name == query.name) => {}
            // The same, where a path dependency has another name for that crate.
            Some(Target::Extern(path))
                if path.len() > 1
                    && self.extern_path(module, Vec::new(), query.name)
                        == Target::Extern(path[..1].to_vec()) => {}
            Some(target) => return Some(target),
            // The name is imported, but the import is broken.
            None if is_last
                && query.depth == 0
                && self.modules[module.0].bindings.contains_key(query.name) =>
            {
                return None;
            }
            None => {}
        }
        Some(self.extern_path(module, Vec::new(), query.name))
    }

    /// Resolves a segment that follows a module.
    fn member(&mut self, module: ModuleId, query: Query<'_>) -> Option<Target> {
        // rustc reports a private name better than "unknown type" would.
        let inside = self.path(module).to_vec();
        let found = self.lookup(module, Query { viewer: &inside, ..query });
        // On a case-insensitive file system, a missing type `Item` must not find item.rs.
        let may_be_module =
            query.namespace == Namespace::Types && !query.name.starts_with(char::is_uppercase);
        let found = found.or_else(|| {
            may_be_module.then(|| self.undeclared_child(module, query.name))?.map(Target::Module)
        });
        if found.is_none() {
            self.report_error(module);
        }
        found
    }

    /// Looks a name up among the items, the imports and the glob imports of a module.
    pub(super) fn lookup(&mut self, start: ModuleId, query: Query<'_>) -> Option<Target> {
        let access = self.access(start, query.viewer, usize::MAX);
        if let Some((target, visibility)) = self.own(start, query) {
            return (visibility <= access).then_some(target);
        }
        self.resolve_globs(start);
        if self.modules[start.0].globs.is_empty() {
            return None;
        }
        // Most names end here: `String` and `u64` are declared by no module.
        self.by_name.get(query.name)?;
        let mut seen = HashMap::from([(start, access)]);
        let mut queue = VecDeque::from([(start, access)]);
        while let Some((module, access)) = queue.pop_front() {
            // Direct hits come first, so a module with many globs is rarely expanded.
            for source in self.globs_with(module, query.name, access) {
                if let Some((target, visibility)) = self.own(source, query) {
                    if visibility <= self.access(source, query.viewer, access) {
                        return Some(target);
                    }
                    // A private name shadows the globs of its module.
                    seen.insert(source, usize::MAX);
                }
            }
            for (source, visibility) in self.globs_towards(module, query) {
                let inner = self.access(source, query.viewer, access);
                if visibility <= access && seen.get(&source).is_none_or(|before| *before < inner) {
                    seen.insert(source, inner);
                    queue.push_back((source, inner));
                }
            }
        }
        None
    }

    /// Returns the most restricted visibility in `module` that `viewer` can see, at most `limit`.
    /// A name passes a chain of globs only if every module of the chain can see it.
    fn access(&self, module: ModuleId, viewer: &[String], limit: Visibility) -> Visibility {
        self.path(module).iter().zip(viewer).take(limit).take_while(|(a, b)| a == b).count()
    }

    /// Lists the modules that `module` imports with a visible glob and that bind `name`.
    fn globs_with(&self, module: ModuleId, name: &str, access: Visibility) -> Vec<ModuleId> {
        let globs = &self.modules[module.0].globs;
        let Some(binders) = self.by_name.get(name) else { return Vec::new() };
        let in_both = |id: &ModuleId| {
            binders.contains(id) && globs.get(id).is_some_and(|visibility| *visibility <= access)
        };
        if binders.len() < globs.len() {
            binders.iter().copied().filter(in_both).collect()
        } else {
            globs.keys().copied().filter(in_both).collect()
        }
    }

    /// Returns the globs of a module that may lead to a name. Searches backwards from the modules
    /// that bind the name, unless trying all globs is cheaper.
    fn globs_towards(&self, module: ModuleId, query: Query<'_>) -> Vec<(ModuleId, Visibility)> {
        let globs = &self.modules[module.0].globs;
        let binders = self.by_name.get(query.name).into_iter().flatten().copied();
        let starts = binders.chain(self.enclosing(query.viewer));
        let mut pending: Vec<_> = starts.take(globs.len()).collect();
        let mut found = BTreeSet::new();
        let mut steps = pending.len();
        while let Some(next) = pending.pop() {
            let exporters = &self.modules[next.0].exported_by;
            steps += exporters.len();
            if steps >= globs.len() {
                return globs.clone().into_iter().collect();
            }
            if found.insert(next) {
                pending.extend(exporters);
            }
        }
        found.into_iter().filter_map(|source| Some((source, *globs.get(&source)?))).collect()
    }

    /// Looks a name up among the items and the named imports of a module.
    fn own(&mut self, module: ModuleId, query: Query<'_>) -> Option<(Target, Visibility)> {
        let Query { name, namespace, depth, .. } = query;
        self.diagnostics.extend(self.modules[module.0].warnings.remove(name).unwrap_or_default());
        let mut bindings = self.modules[module.0].bindings.get(name)?.clone();
        // The namespace of an import from another crate is unknown, so items go first.
        bindings.sort_by_key(|(binding, _)| matches!(binding, Binding::Import(_)));
        bindings.into_iter().find_map(|(binding, visibility)| {
            let target = match binding {
                Binding::Item(own, index) if own == namespace => Target::Item((module, index)),
                Binding::Module(index) if namespace == Namespace::Types => {
                    Target::Module(self.child((module, index))?)
                }
                Binding::Import(path) if depth < MAX_DEPTH => self.import(module, path, query)?,
                _ => return None,
            };
            Some((target, visibility))
        })
    }

    fn import(&mut self, module: ModuleId, path: Vec<String>, query: Query<'_>) -> Option<Target> {
        if self.names_other_crate(module, &path) {
            return Some(Target::Extern(path));
        }
        let key = (module, path, query.namespace);
        if let Some(known) = self.imports.get(&key) {
            return known.clone();
        }
        self.imports.insert(key.clone(), None);
        let target = self.resolve_path(module, &key.1, query.namespace, query.depth + 1);
        self.imports.insert(key, target.clone());
        target
    }

    /// Whether an import resolves to its own path in another crate, as most do. Finding that out is
    /// cheaper than caching it.
    fn names_other_crate(&self, module: ModuleId, path: &[String]) -> bool {
        let Module { bindings, warnings, .. } = &self.modules[module.0];
        path.first().is_some_and(|first| {
            !(self.has_globs(module)
                || self.dependency(module).is_some()
                || matches!(&**first, "" | "crate" | "self" | "super")
                || bindings.contains_key(first)
                || warnings.contains_key(first)
                || self.renamed_crate(module, first).is_some()
                || self.runtime.as_ref() == Some(first))
        })
    }

    /// Resolves the glob imports of a module and of all modules that they lead to.
    ///
    /// The path of one glob can depend on another glob. So this repeats until nothing changes, and
    /// only then takes the remaining paths for those of other crates.
    pub(super) fn resolve_globs(&mut self, module: ModuleId) {
        if self.modules[module.0].pending_globs.is_empty() {
            return;
        }
        if let Some(queue) = &mut self.glob_queue {
            return queue.push(module);
        }
        self.glob_queue = Some(vec![module]);
        // Imports that are resolved with an incomplete graph must not be cached.
        let imports = std::mem::take(&mut self.imports);
        let mut pending = VecDeque::new();
        let mut externs = Vec::new();
        let mut changed = true;
        while std::mem::take(&mut changed) {
            self.imports.clear();
            externs.clear();
            let mut unresolved = VecDeque::new();
            loop {
                while let Some(next) = self.glob_queue.as_mut().and_then(Vec::pop) {
                    let globs = std::mem::take(&mut self.modules[next.0].pending_globs);
                    pending.extend(globs.into_iter().map(|(path, vis)| (next, path, vis)));
                }
                let Some((module, path, visibility)) = pending.pop_front() else { break };
                match self.resolve_path(module, &path, Namespace::Types, 1) {
                    Some(Target::Module(source)) => {
                        self.report_error(source);
                        self.add_glob(module, source, visibility);
                        self.resolve_globs(source);
                        changed = true;
                        continue;
                    }
                    Some(Target::Extern(source)) => externs.push((module, source, visibility)),
                    _ => {}
                }
                unresolved.push_back((module, path, visibility));
            }
            pending = unresolved;
        }
        self.imports = imports;
        self.glob_queue = None;
        for (module, path, visibility) in externs {
            let source = self.extern_module(&path);
            self.add_glob(module, source, visibility);
        }
    }

    fn add_glob(&mut self, module: ModuleId, source: ModuleId, visibility: Visibility) {
        if visibility < self.path(module).len() {
            self.modules[source.0].exported_by.push(module);
        }
        let widest = self.modules[module.0].globs.entry(source).or_insert(visibility);
        *widest = visibility.min(*widest);
    }

    /// Returns a stand-in for a module of another crate, with the types that it is known to export.
    pub(crate) fn extern_module(&mut self, path: &[String]) -> ModuleId {
        let key = [&[String::new()], path].concat();
        if let Some(known) = self.by_path.get(&key) {
            return *known;
        }
        let module = self.insert(Module { path: key, ..Module::default() });
        let written = path.join("::");
        let mut exports =
            exports::of(&written, &self.original(path).join("::"), &self.extern_types);
        exports.extend(self.exported_names(path).iter().map(|name| format!("{written}::{name}")));
        for export in exports {
            let path: Vec<String> = format!("::{export}").split("::").map(str::to_owned).collect();
            let name = path.last().cloned().unwrap_or_default();
            self.bind(module, name, Binding::Import(path), 0);
        }
        module
    }
}
