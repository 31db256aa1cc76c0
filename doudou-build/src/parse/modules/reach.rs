//! The inverse of name resolution: a path by which generated code can refer to an item.
//!
//! A type without such a path, directly or through a `pub use`, is refused.

use super::resolve::Query;
use super::syntax::declaration;
use super::tree::{ItemId, ModuleId, Modules, Namespace, Target};
use crate::model::identifiers::escape;

/// Maximum number of segments of a path. Protects the stack.
const MAX_SEGMENTS: usize = 100;

impl Modules {
    /// Returns the most widely visible path to an item: its declaration or a re-export. Returns
    /// `None` if the item is private.
    pub fn reach(&mut self, id: ItemId) -> Option<String> {
        let entry = self.path(self.entry?).to_vec();
        // Generated code is included in another crate, in the root, or at most next to the service.
        let widest = usize::from(self.crate_name.is_none());
        let path = (widest..entry.len().max(2))
            .find_map(|depth| self.visible_path(&Target::Item(id), &entry[..depth], 0));
        // A restricted `pub` is enough if the service's own module includes the generated code.
        path.or_else(|| {
            let item = self.item(id);
            let (_, visibility) = declaration(&item)?;
            matches!(visibility, syn::Visibility::Restricted(_))
                .then(|| self.visible_path(&Target::Item(id), &entry, 0))?
        })
    }

    /// Returns a path to an item that is valid wherever the item `other` can be named.
    pub(crate) fn reach_like(&mut self, id: ItemId, other: ItemId) -> Option<String> {
        let entry = self.path(self.entry?).to_vec();
        let depths = usize::from(self.crate_name.is_none())..=entry.len();
        let mut viewers = depths.map(|depth| &entry[..depth]);
        let viewer =
            viewers.find(|viewer| self.visible_path(&Target::Item(other), viewer, 0).is_some())?;
        self.visible_path(&Target::Item(id), viewer, 0)
    }

    fn visible_path(&mut self, target: &Target, viewer: &[String], depth: usize) -> Option<String> {
        if let Some(route) = self.routes.get(target) {
            return Some(route.clone());
        }
        let (home, name) = match *target {
            Target::Item(id) => (id.0, declaration(&self.item(id))?.0),
            Target::Module(module) => match self.modules[module.0].parent {
                Some(parent) => (parent, self.path(module).last()?.clone()),
                None if self.dependency(module).is_some() => {
                    let is_direct = self.crates.direct.contains_key(&self.path(module)[0]);
                    return is_direct.then(|| format!("::{}", self.rust_path(module)));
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
        // The ancestors are the likely places, then the modules that import the target by name.
        let through = |tree: &mut Self, module| {
            let name = tree.name_in(module, target, &names, viewer)?;
            let outer = tree.visible_path(&Target::Module(module), viewer, depth + 1)?;
            Some(format!("{outer}::{}", escape(&name)))
        };
        let ancestors: Vec<ModuleId> = self.ancestors(home).collect();
        let path = ancestors.into_iter().find_map(|module| through(self, module)).or_else(|| {
            let mut sources = vec![home];
            for name in &*names {
                let query = Query { name, namespace: Namespace::Types, viewer, depth: 0 };
                let earlier = sources.len();
                while let Some(module) = self.binder(target, query, sources.len() - earlier) {
                    if let Some(path) = through(self, module) {
                        return Some(path);
                    }
                    sources.push(module);
                }
            }
            // Any visible glob may re-export an item.
            matches!(target, Target::Item(_))
                .then(|| self.find_in_exporters(sources, viewer, through))?
        });
        self.paths.insert(key, path.clone());
        path
    }
}
