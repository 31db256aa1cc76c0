//! Follows paths into the path dependencies, whose modules join the tree under their crates' names.
//!
//! Name resolution stays within one crate, and ends at a path into another. Only the callers that
//! need a definition follow that path, so a type with an `extern_type` is never read.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::PathBuf;

use super::syntax::Visibility;
use super::tree::{ItemId, ModuleId, Modules, Namespace, Resolved, Target};
use crate::model::identifiers::escape;
use crate::parse::cfg::Cfg;

/// Maximum number of crates that re-export one name. Ends cycles of dependencies.
const MAX_CRATES: usize = 32;

/// The dependencies of the service's package. A crate has the name that this package gives it.
#[derive(Default)]
pub(crate) struct Crates {
    /// The direct dependencies, each with its original name if the service language knows its types.
    pub(crate) direct: HashMap<String, Option<String>>,
    /// The direct and indirect path dependencies.
    pub(crate) local: HashMap<String, LocalCrate>,
    /// The manifests that decide about the features of `local`.
    pub(crate) manifests: Vec<PathBuf>,
}

/// A dependency whose source is read.
pub(crate) struct LocalCrate {
    pub(crate) root: PathBuf,
    pub(crate) cfg: Cfg,
    /// Translates this crate's names of its dependencies.
    pub(crate) names: BTreeMap<String, String>,
    /// Whether the crate has a build script, which may implement `ProblemType`.
    pub(crate) has_script: bool,
}

impl Modules {
    /// Returns the path dependency that a module belongs to.
    pub(crate) fn dependency(&self, module: ModuleId) -> Option<&LocalCrate> {
        self.crates.local.get(&self.path(module)[0])
    }

    /// Whether the source of the crate with this name is read.
    pub(crate) fn is_path_dependency(&self, name: &str) -> bool {
        self.crates.local.contains_key(name)
    }

    /// Returns the options of the crate that the module at `path` belongs to.
    pub(super) fn cfg_at(&self, path: &[String]) -> Option<&Cfg> {
        match self.crates.local.get(&path[0]) {
            Some(dependency) => Some(&dependency.cfg),
            None => self.cfg.as_ref(),
        }
    }

    /// Returns the root of a module's crate.
    pub(crate) fn root_of(&mut self, module: ModuleId) -> ModuleId {
        self.by_path.get(&self.path(module)[..1]).copied().unwrap_or_else(|| self.root())
    }

    /// Like [`resolve`](Self::resolve), but also finds the items of path dependencies.
    pub(crate) fn resolve_across(&mut self, module: ModuleId, path: &[String]) -> Option<Resolved> {
        let start = self.resolve_path(module, path, Namespace::Types, 0)?;
        let end = self.follow(start.clone(), Namespace::Types);
        // A path that starts at a direct dependency is also valid in generated code.
        if let Target::Extern(route) = &start
            && start != end
            && self.crates.direct.contains_key(&route[0])
        {
            let route = route.iter().map(|name| format!("::{}", escape(name))).collect();
            self.routes.entry(end.clone()).or_insert(route);
        }
        end.resolved(path)
    }

    /// Follows a path through the path dependencies, as far as their source tells.
    pub(super) fn follow(&mut self, mut target: Target, namespace: Namespace) -> Target {
        for _ in 0..MAX_CRATES {
            let Target::Extern(path) = &target else { break };
            let is_described = self.extern_types.iter().any(|known| known.split("::").eq(path));
            if is_described {
                break;
            }
            let Some(next) = self.step(path, namespace) else { break };
            target = next;
        }
        target
    }

    /// Resolves a path within the path dependency that it starts with.
    fn step(&mut self, path: &[String], namespace: Namespace) -> Option<Target> {
        let file = self.crates.local.get(path.first()?)?.root.clone();
        // The manifests affect the result only once a path dependency is read.
        for manifest in std::mem::take(&mut self.crates.manifests) {
            self.sources.watch(&manifest);
        }

        let (root_path, below_root) = path.split_at(1);
        let root = match self.by_path.get(root_path).copied() {
            Some(root) => root,
            None => self.read_file(&file, root_path.to_vec(), None, true).ok()?,
        };
        let mut relative_path = vec!["self".to_owned()];
        relative_path.extend_from_slice(below_root);
        self.resolve_path(root, &relative_path, namespace, 0)
    }

    /// Returns the path by which an `extern_type` names an item of a path dependency.
    pub(crate) fn described_as(&mut self, id: ItemId) -> Option<String> {
        self.dependency(id.0)?;
        for described in self.extern_types.clone() {
            let path: Vec<_> = described.split("::").map(str::to_owned).collect();
            // `follow` stops at a described path, so the first step is taken here.
            if let Some(next) = self.step(&path, Namespace::Types)
                && self.follow(next, Namespace::Types) == Target::Item(id)
            {
                return Some(described);
            }
        }
        None
    }

    /// Lists the names that a glob import takes from a module of a path dependency.
    pub(super) fn exported_names(&mut self, path: &[String]) -> Vec<String> {
        let start = match self.follow(Target::Extern(path.to_vec()), Namespace::Types) {
            Target::Module(start) => start,
            Target::Extern(other) if other != path => self.extern_module(&other),
            _ => return Vec::new(),
        };

        let public: Visibility = 0;
        let mut names = Vec::new();
        let mut seen = BTreeSet::from([start]);
        let mut pending = vec![start];
        while let Some(id) = pending.pop() {
            self.resolve_globs(id);
            let module = &self.modules[id.0];
            for (name, bindings) in &module.bindings {
                if bindings.iter().any(|(_, visibility)| *visibility == public) {
                    names.push(name.clone());
                }
            }
            for (&source, &visibility) in &module.globs {
                if visibility == public && seen.insert(source) {
                    pending.push(source);
                }
            }
        }

        // A function or a macro, such as `uuid!`, doesn't hide the crate of the same name.
        names.retain(|name| !self.crates.direct.contains_key(name));
        names
    }

    /// Gives a renamed crate of known types, such as `uuid`, its original name in a path.
    pub(crate) fn original(&self, path: &[String]) -> Vec<String> {
        match path.first().and_then(|name| self.crates.direct.get(name)) {
            Some(Some(original)) => [std::slice::from_ref(original), &path[1..]].concat(),
            _ => path.to_vec(),
        }
    }

    /// Returns a path for generated code to a foreign type. The service's package may have the type
    /// only through a re-export.
    pub(crate) fn foreign_path(&self, path: &[String]) -> String {
        let route = self.routes.get(&Target::Extern(path.to_vec()));
        route.cloned().unwrap_or_else(|| format!("::{}", path.join("::")))
    }
}
