//! Declares the types that macros produce.
//!
//! Macros aren't expanded, so any name in a call may be a type that it declares, or one that it only
//! uses. A name is therefore declared only after a path to it has failed, and hides nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;

use syn::{Item, ItemMacro};

use super::resolve::Query;
use super::search::PLAIN_MACROS;
use super::tree::{Binding, ItemId, ModuleId, Modules, Namespace};
use crate::parse::inspect::{last_name, words};

/// The calls of macros among the items of the modules that were read.
#[derive(Default)]
pub(super) struct MacroCalls {
    /// The names of the called macros, as in `id!`.
    names: BTreeSet<String>,
    /// The calls that mention each capitalised name.
    mentions: HashMap<String, Vec<Origin>>,
    /// The types that were declared.
    declared: BTreeMap<ItemId, Origin>,
}

/// The possible origin of a type.
#[derive(Clone)]
struct Origin {
    module: ModuleId,
    /// The name of the macro, as in `id!`. `None` if `extern_type` gives the path of the type.
    call: Option<String>,
}

impl Modules {
    pub(super) fn add_macro_call(&mut self, module: ModuleId, item: &ItemMacro) {
        let name = last_name(&item.mac.path);
        if PLAIN_MACROS.contains(&&*name) {
            return;
        }
        let call = format!("{name}!");
        for word in words(&item.mac.tokens) {
            if word.starts_with(char::is_uppercase) {
                let origin = Origin { module, call: Some(call.clone()) };
                self.macro_calls.mentions.entry(word).or_default().push(origin);
            }
        }
        self.macro_calls.names.insert(call);
    }

    /// Whether a path of `extern_type` names a macro that is called, or a type that one may declare.
    pub(crate) fn names_macro_type(&self, path: &str) -> bool {
        let name = path.rsplit("::").next().unwrap_or(path);
        let mut origins = self.macro_calls.mentions.get(name).into_iter().flatten();
        self.macro_calls.names.contains(path)
            || origins.any(|origin| self.path_to(origin.module, name) == path)
    }

    /// Whether an item stands for a type that isn't written in the source.
    pub(crate) fn is_generated(&self, id: ItemId) -> bool {
        self.macro_calls.declared.contains_key(&id)
    }

    /// Returns the macro that declares a type, as in `id!`.
    pub(crate) fn macro_of(&self, id: ItemId) -> Option<&str> {
        self.macro_calls.declared.get(&id)?.call.as_deref()
    }

    /// Declares the types that a path with this last segment may mean. Returns whether there are any.
    pub(crate) fn declare_generated(&mut self, written: &str) -> bool {
        // The written name may be an alias from a `use … as …`.
        let mut names = BTreeSet::from([written.to_owned()]);
        for (original, aliases) in &self.aliases {
            if aliases.contains(written) {
                names.insert(original.clone());
            }
        }

        let declared_before = self.macro_calls.declared.len();
        for name in &names {
            for origin in self.origins_of(name) {
                if !self.has_name(origin.module, name) {
                    self.declare_type(name, origin);
                }
            }
        }
        self.macro_calls.declared.len() > declared_before
    }

    /// Lists the places that may declare a type. If build.rs describes some, only those count.
    fn origins_of(&self, name: &str) -> Vec<Origin> {
        let is_described = |path: &str| self.extern_types.iter().any(|known| known == path);
        let mentions = self.macro_calls.mentions.get(name).cloned().unwrap_or_default();

        // `extern_type` can name the macro, as in `id!`, or give the path of the type.
        let mut described = mentions.clone();
        described.retain(|origin| origin.call.as_deref().is_some_and(is_described));
        if self.extern_types.iter().any(|path| path.rsplit("::").next() == Some(name)) {
            for module in self.ids() {
                if is_described(&self.path_to(module, name).replace("r#", "")) {
                    described.push(Origin { module, call: None });
                }
            }
        }

        if described.is_empty() { mentions } else { described }
    }

    /// Whether a module declares or imports a name, even if that import is broken.
    fn has_name(&mut self, module: ModuleId, name: &str) -> bool {
        let viewer = self.path(module).to_vec();
        let query = Query { name, namespace: Namespace::Types, viewer: &viewer, depth: 0 };
        self.modules[module.0].bindings.contains_key(name) || self.lookup(module, query).is_some()
    }

    fn declare_type(&mut self, name: &str, origin: Origin) {
        let Ok(item) = syn::parse_str(&format!("pub struct {name};")) else { return };
        let id = self.add_item(origin.module, item);
        self.macro_calls.declared.insert(id, origin);
        self.bind_in_stand_ins(name);
    }

    /// Adds a new name to the [stand-ins](Self::extern_module) for the modules of path dependencies
    /// that export it. A stand-in lists its names when it is created, so it lacks this one.
    fn bind_in_stand_ins(&mut self, name: &str) {
        for index in 0..self.modules.len() {
            let [root, path @ ..] = &self.modules[index].path.clone()[..] else { continue };
            let is_stand_in = root.is_empty();
            if is_stand_in && self.exported_names(path).iter().any(|exported| exported == name) {
                let import = [&[String::new()], path, &[name.to_owned()]].concat();
                let public = 0;
                self.bind(ModuleId(index), name.to_owned(), Binding::Import(import), public);
            }
        }
    }

    /// Adds an item to a module, as if its file ended with that.
    pub fn add_item(&mut self, module: ModuleId, item: Item) -> ItemId {
        let id = (module, self.items(module).len());
        self.declare(module, &item);
        self.modules[module.0].items.push(Rc::new(item));
        // The cache may hold failed imports of its name.
        self.imports.clear();
        id
    }
}
