//! Chooses names for imported code that collide with none in the project.

use std::collections::{BTreeMap, BTreeSet};

use doudou_build::tooling;
use doudou_link::tooling::{attributes, paths};
use serde_json::Value;
use syn::Item;

use super::site::{Site, UNTAGGED};
use crate::generate::tree::{Definition, Scope};
use crate::import::Taken;
use crate::import::model::{Api, PRINCIPAL, PRINCIPAL_PATH, Spelling};
use crate::import::modules::Modules;

impl Site<'_> {
    /// Returns the names that new methods and types must respect. `original` is the document of the
    /// earlier imports, if there were any.
    pub(super) fn taken(&mut self, original: Option<&Value>) -> Taken {
        let mut taken = Taken::default();
        taken.methods.extend(self.declared.model.methods.iter().map(|method| method.name.clone()));

        let mut names = BTreeSet::new();
        for (scope, item) in self.crates.items() {
            let Some(name) = type_name(&item) else { continue };
            if self.is_in_types(scope) {
                // The import has invented the name of an error enum, so no schema means it.
                let known =
                    if is_error_enum(&item) { &mut taken.reserved } else { &mut taken.types };
                known.insert(name.clone());
            }
            names.insert(name);
        }

        for name in taken.types.clone() {
            if !original.is_some_and(|original| is_imported(&name, original, &taken.types)) {
                taken.types.remove(&name);
                taken.reserved.insert(name);
            }
        }

        let viewers = self.modules_that_see_types();
        for viewer in &viewers {
            let in_scope = self.crates.trees[viewer.tree].names_in_scope(viewer.module);
            names.extend(in_scope.map(str::to_owned));
        }

        // The new code names an existing type only in the trait and in the implementation. A new
        // type appears wherever the glob `types::*` is.
        let users = [self.home, self.scope];
        for name in names {
            let places = if taken.types.contains(&name) { &users[..] } else { &viewers };
            if places.iter().any(|scope| self.hides_type(*scope, &name)) {
                taken.types.remove(&name);
                taken.reserved.insert(name);
            }
        }
        taken
    }

    fn is_in_types(&self, scope: Scope) -> bool {
        self.crates.file(scope).with_extension("").starts_with(self.sources.join("types"))
    }

    fn modules_that_see_types(&self) -> Vec<Scope> {
        let parent = self.types_parent();
        let mut viewers = vec![self.home, self.scope];
        for scope in self.crates.modules() {
            if self.crates.file(scope) == parent || self.crates.has_glob_of(scope, "types") {
                viewers.push(scope);
            }
        }
        viewers
    }

    /// Whether a name means something in a module, and that isn't a type of the module `types`.
    fn hides_type(&mut self, scope: Scope, name: &str) -> bool {
        match self.crates.resolve(scope, &[name.to_owned()]) {
            Definition::Item(home, _) => !self.is_in_types(home),
            Definition::Extern(path) => path != [name],
        }
    }

    /// Returns the way in which the new code must name what the project has.
    pub(super) fn spelling(&mut self) -> Spelling {
        let principal = match tooling::principal(&self.declared.model) {
            Some(path) if path != PRINCIPAL_PATH => Some(path),
            // Only the user's `Authenticate` knows the principal.
            None if (self.is_secured || self.has_auth_module()) && !self.declares_principal() => {
                None
            }
            _ => Some(self.shortest(PRINCIPAL, PRINCIPAL_PATH)),
        };
        Spelling {
            is_snake: self.declared.is_snake,
            result: self.shortest("Result", "doudou_rt::Result"),
            context: self.shortest("Context", "doudou_rt::Context"),
            principal: principal.map(str::to_owned),
        }
    }

    fn declares_principal(&mut self) -> bool {
        let definition = self.crates.resolve(self.home, &paths::split(PRINCIPAL_PATH));
        matches!(definition, Definition::Item(..))
    }

    /// Returns `name`, or `path` if the trait or the implementation means something else by it.
    fn shortest(&mut self, name: &'static str, path: &'static str) -> &'static str {
        let meant = self.crates.resolve(self.home, &paths::split(path));
        let unbound = Definition::Extern(vec![name.to_owned()]);
        for scope in [self.home, self.scope] {
            let resolved = self.crates.resolve(scope, &[name.to_owned()]);
            if resolved != meant && resolved != unbound {
                return path;
            }
        }
        name
    }

    /// Divides the new methods by their tags into modules that don't exist yet.
    pub(super) fn new_modules(&self, api: &Api) -> Modules {
        let mut by_tag = Modules::by_tag(api);
        for index in 0..api.methods.len() {
            if by_tag.find(index).is_none() {
                by_tag.0.entry(UNTAGGED.to_owned()).or_default().push(index);
            }
        }
        let mut modules = BTreeMap::new();
        for (wanted, methods) in by_tag.0 {
            modules.insert(self.free_name(&wanted, &modules), methods);
        }
        Modules(modules)
    }

    /// Returns a name that is free for a module of handlers and for one of types, and that none of
    /// `planned` has.
    pub(super) fn free_name(&self, wanted: &str, planned: &BTreeMap<String, Vec<usize>>) -> String {
        let parent = self.types_parent();
        let types =
            self.crates.modules().into_iter().find(|module| self.crates.file(*module) == parent);
        let mut name = wanted.to_owned();
        for number in 2.. {
            let is_free = self.crates.can_declare_module(self.scope, &name)
                && types.is_none_or(|types| self.crates.can_declare_module(types, &name))
                && !self.types_file(&name).exists()
                && !self.table_modules.contains(&name)
                && !planned.contains_key(&name);
            if is_free {
                break;
            }
            name = format!("{wanted}{number}");
        }
        name
    }
}

/// Whether the type `name` among the project's `types` is from an earlier import of `original`.
///
/// If the user had a type of that name, the import called its own `…Model`. So such a type shows
/// that `name` is the user's, unless it has the name of a schema itself.
fn is_imported(name: &str, original: &Value, types: &BTreeSet<String>) -> bool {
    let renamed = format!("{name}Model");
    let is_schema = original["components"]["schemas"].get(&renamed).is_some();
    is_schema || !types.contains(&renamed)
}

fn is_error_enum(item: &Item) -> bool {
    let Item::Enum(item) = item else { return false };
    attributes::find(&attributes::arguments(&item.attrs, "derive"), &["Problem"]).is_some()
}

fn type_name(item: &Item) -> Option<String> {
    match item {
        Item::Struct(item) => Some(item.ident.to_string()),
        Item::Enum(item) => Some(item.ident.to_string()),
        Item::Type(item) => Some(item.ident.to_string()),
        Item::Trait(item) => Some(item.ident.to_string()),
        _ => None,
    }
}
