//! The inverse of name resolution: a path by which generated code can refer to an item.
//!
//! A type without such a path, directly or through a `pub use`, is refused.

use super::resolve::Query;
use super::syntax::declaration;
use super::tree::{ItemId, ModuleId, Modules, Namespace, Target};
use crate::model::identifiers::escape;

/// Maximum number of segments of a path. Protects the stack.
const MAX_SEGMENTS: usize = 100;

/// The inputs of a search for the path to one target.
#[derive(Clone, Copy)]
struct PathSearch<'a> {
    target: &'a Target,
    /// The target's name, followed by its aliases.
    names: &'a [String],
    /// The path of the module in which the result must be valid.
    viewer: &'a [String],
    /// The number of segments that will follow the result.
    depth: usize,
}

impl Modules {
    /// Returns the most widely visible path to an item: its declaration or a re-export. Returns
    /// `None` if the item is private.
    pub fn reach(&mut self, id: ItemId) -> Option<String> {
        let entry = self.path(self.entry?).to_vec();
        let target = Target::Item(id);
        // Generated code is included in another crate, in the root, or at most next to the service.
        for depth in self.outermost_viewer_depth()..entry.len().max(2) {
            if let Some(path) = self.visible_path(&target, &entry[..depth], 0) {
                return Some(path);
            }
        }

        // A restricted `pub` is enough if the service's own module includes the generated code.
        let item = self.item(id);
        let (_, visibility) = declaration(&item)?;
        if !matches!(visibility, syn::Visibility::Restricted(_)) {
            return None;
        }
        self.visible_path(&target, &entry, 0)
    }

    /// Returns a path to an item that is valid wherever the item `other` can be named.
    pub(crate) fn reach_like(&mut self, id: ItemId, other: ItemId) -> Option<String> {
        let entry = self.path(self.entry?).to_vec();
        for depth in self.outermost_viewer_depth()..=entry.len() {
            let viewer = &entry[..depth];
            if self.visible_path(&Target::Item(other), viewer, 0).is_some() {
                return self.visible_path(&Target::Item(id), viewer, 0);
            }
        }
        None
    }

    /// Returns the length of the path of the outermost module that may include the generated code:
    /// 0 for another crate, which sees only `pub` items, and 1 for the root of this crate.
    fn outermost_viewer_depth(&self) -> usize {
        if self.crate_name.is_some() { 0 } else { 1 }
    }

    /// Returns a path to `target` that is valid in the module at `viewer`, and caches it. `depth`
    /// is the number of segments that will follow the result.
    fn visible_path(&mut self, target: &Target, viewer: &[String], depth: usize) -> Option<String> {
        if let Some(route) = self.routes.get(target) {
            return Some(route.clone());
        }
        let (home, name) = match *target {
            Target::Item(id) => (id.0, declaration(&self.item(id))?.0),
            Target::Module(module) => match self.modules[module.0].parent {
                Some(parent) => (parent, self.path(module).last()?.clone()),
                None if self.dependency(module).is_some() => {
                    // Generated code can name only the direct dependencies.
                    if !self.crates.direct.contains_key(&self.path(module)[0]) {
                        return None;
                    }
                    return Some(format!("::{}", self.rust_path(module)));
                }
                // The root, or a module whose declaration is unknown.
                None => return Some(self.rust_path(module)),
            },
            Target::Extern(_) => return None,
        };

        let key = (target.clone(), viewer.len());
        if let Some(known) = self.paths.get(&key) {
            return known.clone();
        }
        if depth > MAX_SEGMENTS {
            return None;
        }

        // Ends cycles of modules that re-export each other.
        self.paths.insert(key.clone(), None);
        // A re-export can't be more visible than the declaration.
        self.lookup(home, Query { name: &name, namespace: Namespace::Types, viewer, depth: 0 })?;
        let names = self.with_aliases(name);
        let path = self.search_path(home, PathSearch { target, names: &names, viewer, depth });
        self.paths.insert(key, path.clone());
        path
    }

    /// Tries the modules that may have a name for the target, the likely ones first. `home` is the
    /// module that declares it.
    fn search_path(&mut self, home: ModuleId, search: PathSearch<'_>) -> Option<String> {
        let PathSearch { target, names, viewer, .. } = search;

        let ancestors: Vec<ModuleId> = self.ancestors(home).collect();
        for module in ancestors {
            if let Some(path) = self.path_through(module, search) {
                return Some(path);
            }
        }

        // Next are the modules that import the target by name.
        let mut binders = vec![home];
        for name in names {
            let query = Query { name, namespace: Namespace::Types, viewer, depth: 0 };
            let mut nth = 0;
            while let Some(module) = self.binder(target, query, nth) {
                if let Some(path) = self.path_through(module, search) {
                    return Some(path);
                }
                binders.push(module);
                nth += 1;
            }
        }

        // Any other module may re-export the target with a glob. That search is only for items,
        // because private modules are too common to repeat it for each of them.
        if !matches!(target, Target::Item(_)) {
            return None;
        }
        self.find_in_exporters(binders, viewer, |tree, module| tree.path_through(module, search))
    }

    /// Returns the path of `module`, followed by the target's name in it, if both are visible.
    fn path_through(&mut self, module: ModuleId, search: PathSearch<'_>) -> Option<String> {
        let PathSearch { target, names, viewer, depth } = search;
        let name = self.name_in(module, target, names, viewer)?;
        let outer = self.visible_path(&Target::Module(module), viewer, depth + 1)?;
        Some(format!("{outer}::{}", escape(&name)))
    }
}
