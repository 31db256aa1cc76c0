//! Finds the items of a file without reading all of them.

use std::collections::{BTreeMap, HashMap};

use syn::{Item, ItemEnum, ItemMod};

use super::imports;

/// The positions of an item's inline modules, followed by its own. Empty for the file itself.
pub(super) type Address = Vec<usize>;

/// The addresses of a file's items.
#[derive(Default)]
pub(super) struct Index {
    /// The structs, by the byte offset of their name.
    structs: HashMap<usize, Address>,
    pub(super) enums: Vec<Address>,
    /// For a module and a name, the position of the first item that declares or imports it there.
    names: BTreeMap<(Address, String), usize>,
}

impl Index {
    pub(super) fn new(file: &syn::File) -> Self {
        let mut index = Self::default();
        index.add(&file.items, &[]);
        index
    }

    fn add(&mut self, items: &[Item], module: &[usize]) {
        for (at, item) in items.iter().enumerate() {
            let address = || [module, &[at]].concat();
            let names = match item {
                Item::Struct(item) => {
                    self.structs.insert(item.ident.span().byte_range().start, address());
                    vec![item.ident.to_string()]
                }
                Item::Mod(ItemMod { ident, content: Some((_, items)), .. }) => {
                    self.add(items, &address());
                    vec![ident.to_string()]
                }
                Item::Enum(item) => {
                    self.enums.push(address());
                    vec![item.ident.to_string()]
                }
                Item::Type(item) => vec![item.ident.to_string()],
                Item::Trait(item) => vec![item.ident.to_string()],
                Item::Use(item) => {
                    imports::leaves(item).into_iter().map(|leaf| leaf.name).collect()
                }
                _ => continue,
            };
            for name in names {
                self.names.entry((module.to_vec(), name)).or_insert(at);
            }
        }
    }

    /// Returns the names that the modules declare or import, each with its item's address.
    pub(super) fn all(&self) -> impl Iterator<Item = (&String, Address)> {
        self.names.iter().map(|((module, name), at)| (name, [module, &[*at][..]].concat()))
    }

    /// Returns the address of the item at a path of inline modules.
    pub(super) fn at_path(&self, path: &[String]) -> Option<Address> {
        path.iter().try_fold(Address::new(), |module, name| self.named(&module, name))
    }

    /// Returns the address of the struct whose name begins at a byte offset.
    pub(super) fn structure(&self, offset: usize) -> Option<&Address> {
        self.structs.get(&offset)
    }

    /// Returns the address of the first item that declares or imports `name` in a module.
    pub(super) fn named(&self, module: &[usize], name: &str) -> Option<Address> {
        let at = self.names.get(&(module.to_vec(), name.to_owned()))?;
        Some([module, &[*at]].concat())
    }

    /// Finds the enum that a path in `module` names, if this file defines it.
    pub(super) fn enumeration<'a>(
        &self,
        file: &'a syn::File,
        module: &[usize],
        path: &[String],
    ) -> Option<&'a ItemEnum> {
        /// Maximum number of imports to follow. They may be cyclic.
        const MAX_IMPORTS: usize = 8;
        let mut module = module.to_vec();
        let mut path = path.to_vec();
        for _ in 0..MAX_IMPORTS {
            let (name, outer) = path.split_last()?;
            for segment in outer {
                match &**segment {
                    "self" => {}
                    "super" => drop(module.pop()?),
                    _ => module = self.named(&module, segment)?,
                }
            }
            // A name that the module lacks may come from `use super::*`.
            let mut modules = (0..=module.len()).rev().map(|length| &module[..length]);
            let address = modules.find_map(|module| self.named(module, name))?;
            match item(file, &address)? {
                Item::Enum(item) => return Some(item),
                Item::Use(item) => {
                    // Continue with the imported path, from the module of the import.
                    let leaf = imports::leaves(item).into_iter().find(|leaf| leaf.name == *name)?;
                    path = leaf.path;
                    module = address[..address.len() - 1].to_vec();
                }
                _ => return None,
            }
        }
        None
    }
}

/// Returns the item at an address.
pub(super) fn item<'a>(file: &'a syn::File, address: &[usize]) -> Option<&'a Item> {
    let (first, inner) = address.split_first()?;
    inner.iter().try_fold(file.items.get(*first)?, |outer, at| match outer {
        Item::Mod(module) => module.content.as_ref()?.1.get(*at),
        _ => None,
    })
}
