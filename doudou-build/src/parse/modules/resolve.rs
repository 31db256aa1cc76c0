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

/// A glob import, `use path::*`.
struct Glob {
    /// The module that has the import.
    module: ModuleId,
    path: Vec<String>,
    visibility: Visibility,
}

/// The result of one attempt to resolve the pending glob imports.
#[derive(Default)]
struct GlobPass {
    /// Whether any glob led to a module whose source was read.
    has_progress: bool,
    /// The globs that didn't.
    unresolved: VecDeque<Glob>,
    /// Those of `unresolved` that seem to lead into another crate, each with its path there.
    externs: Vec<Glob>,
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

    /// Resolves a path that is written in `module`, segment by segment. A path into another crate
    /// isn't followed there.
    ///
    /// `namespace` applies to the last segment. `depth` is the number of imports that are being
    /// followed; it is 0 for a path that isn't in a `use`.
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
                    if !item.variants.iter().any(|variant| ident_text(&variant.ident) == *name) {
                        return None;
                    }
                    Target::Item(id)
                }
                (Target::Item(_), _) => return None,
                (Target::Extern(outer), _) => self.extern_path(module, outer, name),
                // A leading `::` is an empty first segment.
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

    /// Appends a segment to a path in another crate. If `outer` is empty, `name` names the crate.
    fn extern_path(&self, module: ModuleId, mut outer: Vec<String>, name: &str) -> Target {
        if outer.is_empty() {
            return self.crate_named(module, name);
        }
        outer.push(name.to_owned());
        Target::Extern(outer)
    }

    /// Returns the crate that `module` calls `name`. The runtime gets its original name back.
    fn crate_named(&self, module: ModuleId, name: &str) -> Target {
        if let Some(target) = self.renamed_crate(module, name) {
            return target;
        }
        let name_in_tree = self.crate_name_in_tree(module, name);
        let is_runtime = self.runtime.as_deref() == Some(name_in_tree);
        let canonical = if is_runtime { "doudou_rt" } else { name_in_tree };
        Target::Extern(vec![canonical.to_owned()])
    }

    /// Translates the name by which `module` knows a crate into the name that the tree uses. They
    /// can differ if the module is in a path dependency, which has its own manifest.
    fn crate_name_in_tree<'a>(&'a self, module: ModuleId, name: &'a str) -> &'a str {
        let translated = self.dependency(module).and_then(|local| local.names.get(name));
        translated.map_or(name, String::as_str)
    }

    /// Returns the crate that `extern crate … as name` in the root names for all modules. A crate
    /// keeps that name if its source isn't read, or if an `extern_type` uses it.
    fn renamed_crate(&self, module: ModuleId, name: &str) -> Option<Target> {
        let root = *self.by_path.get(&self.path(module)[..1])?;
        // This spares most names the search through the root's items.
        if !self.modules[root.0].bindings.contains_key(name) {
            return None;
        }
        let original = self.items(root).iter().find_map(|item| {
            let Item::ExternCrate(item) = &**item else { return None };
            let (_, alias) = item.rename.as_ref()?;
            if alias == name { Some(item.ident.to_string()) } else { None }
        })?;

        if self.extern_types.iter().any(|path| path.split("::").next() == Some(name)) {
            return None;
        }
        if original == "self" {
            return Some(Target::Module(root));
        }
        let name_in_tree = self.crate_name_in_tree(module, &original);
        if !self.is_path_dependency(name_in_tree) {
            return None;
        }
        Some(Target::Extern(vec![name_in_tree.to_owned()]))
    }

    /// Resolves `super` in a module. Returns `None` for the root of a crate.
    fn parent(&mut self, module: ModuleId, depth: usize) -> Option<Target> {
        if let Some(parent) = self.modules[module.0].parent {
            return Some(Target::Module(parent));
        }

        // The `mod` item of this module wasn't seen, so its parent is resolved from the crate root.
        let [_crate_name, between @ .., _own_name] = self.path(module) else { return None };
        let mut parent_path = vec!["crate".to_owned()];
        parent_path.extend_from_slice(between);
        self.resolve_path(module, &parent_path, Namespace::Types, depth)
    }

    /// Resolves the first segment of a path. A name that is not in scope belongs to another crate
    /// or to the prelude. `is_last` tells whether the path has no other segment.
    fn first_segment(
        &mut self,
        module: ModuleId,
        query: Query<'_>,
        is_last: bool,
    ) -> Option<Target> {
        match self.lookup(module, query) {
            // `use uuid::uuid` imports a macro, so `uuid::Uuid` still starts at the crate.
            Some(Target::Extern(path)) if self.starts_at_crate(module, &path, query.name) => {
                Some(self.crate_named(module, query.name))
            }
            Some(target) => Some(target),
            None => {
                let is_broken_import = is_last
                    && query.depth == 0
                    && self.modules[module.0].bindings.contains_key(query.name);
                if is_broken_import { None } else { Some(self.crate_named(module, query.name)) }
            }
        }
    }

    /// Whether a resolved path into another crate starts with the crate that `module` calls `name`.
    fn starts_at_crate(&self, module: ModuleId, path: &[String], name: &str) -> bool {
        if path.first().is_some_and(|first| first == name) {
            return true;
        }
        // A path dependency may have another name for that crate.
        path.len() > 1 && self.crate_named(module, name) == Target::Extern(path[..1].to_vec())
    }

    /// Resolves a segment that follows a module. If that fails and the module's file is missing or
    /// can't be parsed, that error is reported.
    fn member(&mut self, module: ModuleId, query: Query<'_>) -> Option<Target> {
        // Visibility is ignored: rustc reports a private name better than "unknown type" would.
        let inside = self.path(module).to_vec();
        if let Some(target) = self.lookup(module, Query { viewer: &inside, ..query }) {
            return Some(target);
        }

        // On a case-insensitive file system, a missing type `Item` must not find item.rs.
        let may_be_module =
            query.namespace == Namespace::Types && !query.name.starts_with(char::is_uppercase);
        if may_be_module && let Some(child) = self.undeclared_child(module, query.name) {
            return Some(Target::Module(child));
        }

        self.report_error(module);
        None
    }

    /// Looks a name up among the items, the imports and the glob imports of a module.
    pub(super) fn lookup(&mut self, start: ModuleId, query: Query<'_>) -> Option<Target> {
        let access = self.access(start, query.viewer, usize::MAX);
        if let Some((target, visibility)) = self.lookup_binding(start, query) {
            // Even a name that the viewer can't see shadows the globs of its module.
            return if visibility <= access { Some(target) } else { None };
        }

        self.resolve_globs(start);
        if self.modules[start.0].globs.is_empty() {
            return None;
        }
        // Most names end here: `String` and `u64` are declared by no module.
        if !self.by_name.contains_key(query.name) {
            return None;
        }
        self.search_globs(start, access, query)
    }

    /// Searches the graph of glob imports for a name, breadth first. `start_access` is the viewer's
    /// [`access`](Self::access) to the module `start`.
    fn search_globs(
        &mut self,
        start: ModuleId,
        start_access: Visibility,
        query: Query<'_>,
    ) -> Option<Target> {
        // A module is searched again only if another chain of globs gives more access to it.
        let mut best_access = HashMap::from([(start, start_access)]);
        let mut queue = VecDeque::from([(start, start_access)]);
        while let Some((module, access)) = queue.pop_front() {
            // Direct hits come first, so a module with many globs is rarely expanded.
            for source in self.globs_with(module, query.name, access) {
                if let Some((target, visibility)) = self.lookup_binding(source, query) {
                    if visibility <= self.access(source, query.viewer, access) {
                        return Some(target);
                    }
                    // A private name shadows the globs of its module, so they are never searched.
                    best_access.insert(source, usize::MAX);
                }
            }

            for (source, visibility) in self.globs_towards(module, query) {
                let source_access = self.access(source, query.viewer, access);
                let is_better = best_access.get(&source).is_none_or(|best| *best < source_access);
                if visibility <= access && is_better {
                    best_access.insert(source, source_access);
                    queue.push_back((source, source_access));
                }
            }
        }
        None
    }

    /// Returns the most restricted visibility in `module` that `viewer` can see, at most `limit`.
    /// A name passes a chain of globs only if every module of the chain can see it.
    fn access(&self, module: ModuleId, viewer: &[String], limit: Visibility) -> Visibility {
        // A visibility is a number of leading path segments that both modules must share.
        let segments = self.path(module).iter().zip(viewer).take(limit);
        segments.take_while(|(ours, theirs)| ours == theirs).count()
    }

    /// Lists the modules that `module` imports with a visible glob and that bind `name`.
    fn globs_with(&self, module: ModuleId, name: &str, access: Visibility) -> Vec<ModuleId> {
        let globs = &self.modules[module.0].globs;
        let Some(binders) = self.by_name.get(name) else { return Vec::new() };
        let in_both = |id: &ModuleId| {
            binders.contains(id) && globs.get(id).is_some_and(|visibility| *visibility <= access)
        };

        // Both are sorted, so iterating over the smaller one gives the same result.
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
        // The viewer also sees the private globs of its enclosing modules, which `exported_by` omits.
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

    /// Looks a name up among the items and the named imports of a module, whatever its visibility.
    /// The first lookup of a name also reports the warnings about its item.
    fn lookup_binding(
        &mut self,
        module: ModuleId,
        query: Query<'_>,
    ) -> Option<(Target, Visibility)> {
        let Query { name, namespace, depth, .. } = query;
        if let Some(warnings) = self.modules[module.0].warnings.remove(name) {
            self.diagnostics.extend(warnings);
        }

        let mut bindings = self.modules[module.0].bindings.get(name)?.clone();
        // The namespace of an import from another crate is unknown, so items go first.
        bindings.sort_by_key(|(binding, _)| matches!(binding, Binding::Import(_)));
        for (binding, visibility) in bindings {
            let target = match binding {
                Binding::Item(item_namespace, index) if item_namespace == namespace => {
                    Some(Target::Item((module, index)))
                }
                Binding::Module(index) if namespace == Namespace::Types => {
                    self.child((module, index)).map(Target::Module)
                }
                Binding::Import(path) if depth < MAX_DEPTH => self.import(module, path, query),
                _ => None,
            };
            if let Some(target) = target {
                return Some((target, visibility));
            }
        }
        None
    }

    /// Resolves the path of a `use` in `module`, and caches the result.
    fn import(&mut self, module: ModuleId, path: Vec<String>, query: Query<'_>) -> Option<Target> {
        if self.names_other_crate(module, &path) {
            return Some(Target::Extern(path));
        }
        let key = (module, path, query.namespace);
        if let Some(known) = self.imports.get(&key) {
            return known.clone();
        }

        // A cycle of imports finds this entry, and ends there.
        self.imports.insert(key.clone(), None);
        let (_, path, _) = &key;
        let target = self.resolve_path(module, path, query.namespace, query.depth + 1);
        self.imports.insert(key, target.clone());
        target
    }

    /// Whether an import resolves to its own path in another crate, as most do. Finding that out is
    /// cheaper than caching it. `false` means that the import must be resolved in full.
    fn names_other_crate(&self, module: ModuleId, path: &[String]) -> bool {
        let Some(first) = path.first() else { return false };
        let Module { bindings, warnings, .. } = &self.modules[module.0];

        let may_be_in_this_crate = self.has_globs(module)
            || matches!(first.as_str(), "" | "crate" | "self" | "super")
            || bindings.contains_key(first);
        // Only a lookup of the name reports these.
        let has_warnings = warnings.contains_key(first);
        if may_be_in_this_crate || has_warnings {
            return false;
        }

        let may_be_renamed = self.dependency(module).is_some()
            || self.renamed_crate(module, first).is_some()
            || self.runtime.as_ref() == Some(first);
        !may_be_renamed
    }

    /// Resolves the glob imports of a module and of all modules that they lead to.
    ///
    /// The path of one glob can depend on another glob. So this repeats until nothing changes, and
    /// only then takes the remaining paths for those of other crates.
    pub(super) fn resolve_globs(&mut self, module: ModuleId) {
        if self.modules[module.0].pending_globs.is_empty() {
            return;
        }
        // An outer call is already resolving globs, and takes this module too.
        if let Some(queue) = &mut self.glob_queue {
            queue.push(module);
            return;
        }

        self.glob_queue = Some(vec![module]);
        // Imports that are resolved with an incomplete graph must not be cached.
        let cached_imports = std::mem::take(&mut self.imports);
        let mut pass = self.try_globs(VecDeque::new());
        while pass.has_progress {
            self.imports.clear();
            pass = self.try_globs(pass.unresolved);
        }
        self.imports = cached_imports;
        self.glob_queue = None;

        for glob in pass.externs {
            let source = self.extern_module(&glob.path);
            self.add_glob(glob.module, source, glob.visibility);
        }
    }

    /// Tries once to resolve each glob of `pending`, and of the modules that enter `glob_queue`.
    fn try_globs(&mut self, mut pending: VecDeque<Glob>) -> GlobPass {
        let mut pass = GlobPass::default();
        loop {
            // Resolving the previous glob may have queued more modules.
            while let Some(module) = self.glob_queue.as_mut().and_then(Vec::pop) {
                for (path, visibility) in std::mem::take(&mut self.modules[module.0].pending_globs)
                {
                    pending.push_back(Glob { module, path, visibility });
                }
            }
            let Some(glob) = pending.pop_front() else { return pass };

            match self.resolve_path(glob.module, &glob.path, Namespace::Types, 1) {
                Some(Target::Module(source)) => {
                    self.report_error(source);
                    self.add_glob(glob.module, source, glob.visibility);
                    self.resolve_globs(source);
                    pass.has_progress = true;
                }
                Some(Target::Extern(path)) => {
                    pass.externs.push(Glob { path, ..glob });
                    pass.unresolved.push_back(glob);
                }
                _ => pass.unresolved.push_back(glob),
            }
        }
    }

    /// Records that `module` imports all names of `source`. Of several such globs, the widest
    /// visibility counts.
    fn add_glob(&mut self, module: ModuleId, source: ModuleId, visibility: Visibility) {
        let is_reexport = visibility < self.path(module).len();
        if is_reexport {
            self.modules[source.0].exported_by.push(module);
        }
        let widest = self.modules[module.0].globs.entry(source).or_insert(visibility);
        *widest = visibility.min(*widest);
    }

    /// Returns a stand-in for a module of another crate, with the types that it is known to export.
    pub(crate) fn extern_module(&mut self, path: &[String]) -> ModuleId {
        // The empty first segment, a leading `::`, keeps it apart from the modules that were read.
        let absolute_path = [&[String::new()], path].concat();
        if let Some(known) = self.by_path.get(&absolute_path) {
            return *known;
        }
        let module = self.insert(Module { path: absolute_path, ..Module::default() });

        let written = path.join("::");
        let original = self.original(path).join("::");
        let mut exports = exports::of(&written, &original, &self.extern_types);
        for name in self.exported_names(path) {
            exports.push(format!("{written}::{name}"));
        }

        // The stand-in has a `pub use ::…;` for each of them.
        let public: Visibility = 0;
        for export in exports {
            let import: Vec<String> =
                format!("::{export}").split("::").map(str::to_owned).collect();
            let name = import.last().cloned().unwrap_or_default();
            self.bind(module, name, Binding::Import(import), public);
        }
        module
    }
}
