//! Finds the modules and names that may re-export an item, without trying all of them each time.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::resolve::Query;
use super::tree::{Binding, Module, ModuleId, Modules, Namespace, Target};

/// Search results that all items of one name share.
#[derive(Default)]
pub(super) struct Reexports {
    /// Cached results of [`Modules::with_aliases`]. A new alias clears them.
    names: BTreeMap<String, Rc<[String]>>,
    /// The searches by module, original name, number of names and depth of the viewer.
    searches: BTreeMap<(ModuleId, String, usize, usize), NameSearch>,
    /// For each name, the number of examined modules, and those of them that may import it.
    importers: BTreeMap<String, (usize, Vec<ModuleId>)>,
}

/// A resumable search. It stops at a match, because a lookup can read files and report errors.
#[derive(Default)]
struct NameSearch {
    tried: usize,
    /// The first name of each target.
    found: BTreeMap<Target, String>,
}

impl Modules {
    /// Records `use … name as alias`.
    pub(super) fn add_alias(&mut self, name: &str, alias: &str) {
        if self.aliases.entry(name.to_owned()).or_default().insert(alias.to_owned()) {
            self.reexports.names.clear();
        }
    }

    /// Lists a name and all names that chains of `use … as …` give it.
    pub(super) fn with_aliases(&mut self, name: String) -> Rc<[String]> {
        Rc::clone(self.reexports.names.entry(name).or_insert_with_key(|name| {
            let (mut names, mut seen, mut next) = (vec![name], BTreeSet::from([name]), 0);
            while let Some(&name) = names.get(next) {
                let aliases = self.aliases.get(name).into_iter().flatten();
                names.extend(aliases.filter(|alias| seen.insert(alias)));
                next += 1;
            }
            names.into_iter().cloned().collect()
        }))
    }

    /// Returns the first of `names` that refers to `target` in a module.
    pub(super) fn name_in(
        &mut self,
        module: ModuleId,
        target: &Target,
        names: &[String],
        viewer: &[String],
    ) -> Option<String> {
        let key = (module, names.first()?.clone(), names.len(), viewer.len());
        let mut search = self.reexports.searches.remove(&key).unwrap_or_default();
        while !search.found.contains_key(target)
            && let Some(name) = names.get(search.tried)
        {
            let query = Query { name, namespace: Namespace::Types, viewer, depth: 0 };
            if let Some(found) = self.lookup(module, query) {
                search.found.entry(found).or_insert_with(|| name.clone());
            }
            search.tried += 1;
        }
        let name = search.found.get(target).cloned();
        self.reexports.searches.insert(key, search);
        name
    }

    /// Lists the modules that may import an item by one of its names.
    pub(super) fn importers(&mut self, names: &[String]) -> Vec<ModuleId> {
        let binders = names.iter().filter_map(|name| self.by_name.get(name));
        let [name] = names else { return binders.flatten().copied().collect() };
        let (examined, mut importers) = self.reexports.importers.remove(name).unwrap_or_default();
        importers.extend(binders.flat_map(|all| all.range(ModuleId(examined)..)));
        importers.retain(|module| !self.has_own(*module, name));
        self.reexports.importers.insert(name.clone(), (self.modules.len(), importers.clone()));
        importers
    }

    /// Whether a name is a module's own type or child, with nothing left to read or report.
    fn has_own(&self, module: ModuleId, name: &str) -> bool {
        let Module { path, bindings, warnings, .. } = &self.modules[module.0];
        match bindings.get(name).map(Vec::as_slice) {
            _ if warnings.contains_key(name) => false,
            Some([(Binding::Item(Namespace::Types, _), _)]) => true,
            Some([(Binding::Module(_), _)]) => {
                self.by_path.contains_key(&[&path[..], &[name.to_owned()]].concat())
            }
            _ => false,
        }
    }

    /// Tries in order the modules in which `viewer` may see a name of `sources` through a glob.
    pub(super) fn find_in_exporters(
        &mut self,
        sources: Vec<ModuleId>,
        viewer: &[String],
        find: impl Fn(&mut Self, ModuleId) -> Option<String>,
    ) -> Option<String> {
        let resolved = self.exporters(sources, viewer);
        let mut rest = ModuleId(0)..ModuleId(self.modules.len());
        loop {
            // Merging the two sets would take time for all pending modules, for each item.
            let sets = [&resolved, &self.pending_exporters];
            let next = *sets.iter().filter_map(|set| set.range(rest.clone()).next()).min()?;
            let found = find(self, next);
            if self.modules[next.0].pending_globs.is_empty() {
                self.pending_exporters.remove(&next);
            }
            if found.is_some() {
                return found;
            }
            rest.start = ModuleId(next.0 + 1);
        }
    }

    /// Lists the modules in which `viewer` may see a name of `sources` through a resolved glob.
    fn exporters(&self, mut sources: Vec<ModuleId>, viewer: &[String]) -> BTreeSet<ModuleId> {
        let mut found: BTreeSet<ModuleId> = self.enclosing(viewer).collect();
        sources.extend(&found);
        while let Some(source) = sources.pop() {
            let exporters = self.modules[source.0].exported_by.iter();
            sources.extend(exporters.filter(|module| found.insert(**module)));
        }
        found
    }
}
