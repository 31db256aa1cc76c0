//! Finds the modules and names that may re-export an item, without trying all of them each time.

use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;

use super::resolve::Query;
use super::tree::{ModuleId, Modules, Namespace, Target};

/// Search results that all items of one name share.
#[derive(Default)]
pub(super) struct Reexports {
    /// Cached results of [`Modules::with_aliases`]. A new alias clears them.
    names: HashMap<String, Rc<[String]>>,
    /// The searches of [`Modules::name_in`].
    searches: HashMap<NameSearchKey, NameSearch>,
    /// The searches of [`Modules::binder`], by name and depth of the viewer.
    binders: HashMap<(String, usize), BinderSearch>,
}

/// A resumable search through the modules that declare or import one name.
#[derive(Default)]
struct BinderSearch {
    /// The index of the first module that wasn't tried.
    next: usize,
    /// The modules in which the name refers to each target.
    found: HashMap<Target, Vec<ModuleId>>,
}

impl BinderSearch {
    /// Returns the `nth` module in which the name refers to `target`, if the search has got there.
    fn nth_binder(&self, target: &Target, nth: usize) -> Option<ModuleId> {
        self.found.get(target)?.get(nth).copied()
    }
}

/// The inputs of a [`NameSearch`].
#[derive(PartialEq, Eq, Hash)]
struct NameSearchKey {
    module: ModuleId,
    original_name: String,
    /// The number of names, including the aliases. A new alias starts a new search.
    name_count: usize,
    viewer_depth: usize,
}

/// A resumable search through a name and its aliases in one module. It stops at a match, because a
/// lookup can read files and report errors.
#[derive(Default)]
struct NameSearch {
    /// The number of names that were looked up.
    tried: usize,
    /// The first name of each target.
    found: HashMap<Target, String>,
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
        let cached = self.reexports.names.entry(name);
        Rc::clone(cached.or_insert_with_key(|name| follow_aliases(name, &self.aliases)))
    }

    /// Returns the first of `names` that refers to `target` in a module.
    pub(super) fn name_in(
        &mut self,
        module: ModuleId,
        target: &Target,
        names: &[String],
        viewer: &[String],
    ) -> Option<String> {
        let key = NameSearchKey {
            module,
            original_name: names.first()?.clone(),
            name_count: names.len(),
            viewer_depth: viewer.len(),
        };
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

    /// Returns the `nth` module that declares or imports `target` under the query's name.
    pub(super) fn binder(
        &mut self,
        target: &Target,
        query: Query<'_>,
        nth: usize,
    ) -> Option<ModuleId> {
        let key = (query.name.to_owned(), query.viewer.len());
        let mut search = self.reexports.binders.remove(&key).unwrap_or_default();
        while search.nth_binder(target, nth).is_none()
            && let Some(candidates) = self.by_name.get(query.name)
            && let Some(&module) = candidates.range(ModuleId(search.next)..).next()
        {
            if let Some(found) = self.lookup(module, query) {
                search.found.entry(found).or_default().push(module);
            }
            search.next = module.0 + 1;
        }
        let module = search.nth_binder(target, nth);
        self.reexports.binders.insert(key, search);
        module
    }

    /// Tries in order the modules in which `viewer` may see a name of `sources` through a glob.
    pub(super) fn find_in_exporters(
        &mut self,
        sources: Vec<ModuleId>,
        viewer: &[String],
        find: impl Fn(&mut Self, ModuleId) -> Option<String>,
    ) -> Option<String> {
        let resolved = self.exporters(sources, viewer);
        let mut untried = ModuleId(0)..ModuleId(self.modules.len());
        loop {
            // The next module is the lowest untried one of either set. Merging the two sets would
            // take time for all pending modules, for each item.
            let sets = [&resolved, &self.pending_exporters];
            let next = *sets.iter().filter_map(|set| set.range(untried.clone()).next()).min()?;

            let found = find(self, next);
            // A lookup in `find` may have resolved the module's globs.
            if self.modules[next.0].pending_globs.is_empty() {
                self.pending_exporters.remove(&next);
            }
            if found.is_some() {
                return found;
            }
            untried.start = ModuleId(next.0 + 1);
        }
    }

    /// Lists the modules in which `viewer` may see a name of `sources` through a resolved glob.
    fn exporters(&self, mut sources: Vec<ModuleId>, viewer: &[String]) -> BTreeSet<ModuleId> {
        let mut found: BTreeSet<ModuleId> = self.enclosing(viewer).collect();
        sources.extend(&found);
        while let Some(source) = sources.pop() {
            for &exporter in &self.modules[source.0].exported_by {
                if found.insert(exporter) {
                    sources.push(exporter);
                }
            }
        }
        found
    }
}

/// Lists `original`, then its aliases and their aliases, breadth first and each once.
fn follow_aliases(original: &str, aliases: &HashMap<String, BTreeSet<String>>) -> Rc<[String]> {
    let mut names = vec![original];
    let mut seen = BTreeSet::from([original]);
    let mut next = 0;
    while let Some(&name) = names.get(next) {
        for alias in aliases.get(name).into_iter().flatten() {
            if seen.insert(alias.as_str()) {
                names.push(alias.as_str());
            }
        }
        next += 1;
    }
    names.into_iter().map(str::to_owned).collect()
}
