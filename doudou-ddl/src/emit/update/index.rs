//! Finds the items of a file without reading all of them.

use std::collections::BTreeMap;

use syn::{Item, ItemStruct};

use super::imports;
use crate::parse::Site;

/// The positions of a file's items.
#[derive(Default)]
pub(super) struct Index {
    /// For the byte offset of each struct's name, the positions of its inline modules and itself.
    structs: BTreeMap<usize, Vec<usize>>,
    /// The top-level items that declare or import each type name, in their order.
    names: BTreeMap<String, Vec<usize>>,
}

impl Index {
    pub(super) fn new(file: &syn::File) -> Self {
        let mut index = Self::default();
        index.add_structs(&file.items, &[]);
        for (at, item) in file.items.iter().enumerate() {
            let names = match item {
                Item::Struct(item) => vec![item.ident.to_string()],
                Item::Enum(item) => vec![item.ident.to_string()],
                Item::Type(item) => vec![item.ident.to_string()],
                Item::Trait(item) => vec![item.ident.to_string()],
                Item::Use(item) => imports::leaves(item).into_iter().map(|leaf| leaf.1).collect(),
                _ => continue,
            };
            names.into_iter().for_each(|name| index.names.entry(name).or_default().push(at));
        }
        index
    }

    fn add_structs(&mut self, items: &[Item], modules: &[usize]) {
        for (at, item) in items.iter().enumerate() {
            let path = || [modules, &[at]].concat();
            match item {
                Item::Struct(item) => {
                    self.structs.insert(item.ident.span().byte_range().start, path());
                }
                Item::Mod(module) if let Some((_, items)) = &module.content => {
                    self.add_structs(items, &path());
                }
                _ => {}
            }
        }
    }

    /// Finds the struct declared at `site`, including in inline modules.
    pub(super) fn structure<'a>(&self, file: &'a syn::File, site: &Site) -> Option<&'a ItemStruct> {
        let mut items = &file.items;
        for at in self.structs.get(&site.at)? {
            match items.get(*at)? {
                Item::Struct(item) if item.ident == site.ident => return Some(item),
                Item::Mod(module) => items = &module.content.as_ref()?.1,
                _ => break,
            }
        }
        None
    }

    /// Lists the top-level items that declare or import a type of this name.
    pub(super) fn named<'a>(
        &self,
        file: &'a syn::File,
        name: &str,
    ) -> impl Iterator<Item = &'a Item> {
        self.names.get(name).into_iter().flatten().filter_map(|at| file.items.get(*at))
    }
}
