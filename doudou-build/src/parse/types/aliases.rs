//! Expands type aliases. A chain of them is followed once, and without recursion.

use syn::Item;

use crate::model::{TypeRef, ident_text};
use crate::parse::modules::{ItemId, Resolved, segments_of};
use crate::parse::state::Types;

impl Types<'_> {
    /// Parses the type that an alias stands for.
    pub(crate) fn read_alias(&mut self, mut id: ItemId) -> Option<TypeRef> {
        let mut chain = Vec::new();
        let end = loop {
            chain.push(id);
            self.aliases.insert(id);
            if let Some(end) = self.alias_ends.get(&id) {
                break *end;
            }
            match self.next_alias(id) {
                Some(next) if !self.aliases.contains(&next) => id = next,
                _ => break id,
            }
        };
        let target = match &*self.modules.item(end) {
            Item::Type(alias) => self.read_any(end.0, &alias.ty),
            _ => None,
        };
        for id in chain {
            self.aliases.remove(&id);
            if target.is_some() {
                self.alias_ends.insert(id, end);
            }
        }
        target
    }

    /// Returns `B` for `type A = B`, if both are aliases without parameters or an `extern_type`.
    fn next_alias(&mut self, id: ItemId) -> Option<ItemId> {
        let item = self.modules.item(id);
        let syn::Type::Path(ty) = &*plain_alias(&item)?.ty else { return None };
        if ty.qself.is_some() {
            return None;
        }
        let path = segments_of(&ty.path);
        let Resolved::Item(next) = self.modules.resolve(id.0, &path)? else { return None };
        let name = ident_text(&plain_alias(&self.modules.item(next))?.ident);
        let declared = self.modules.path_to(next.0, &name);
        let is_extern = self.options.externs.contains_key(&declared)
            || self.modules.described_as(next).is_some();
        self.seen_paths.insert(declared);
        if is_extern { None } else { Some(next) }
    }
}

/// Returns the item if it is an alias without generic parameters.
fn plain_alias(item: &Item) -> Option<&syn::ItemType> {
    match item {
        Item::Type(alias) if alias.generics.params.is_empty() => Some(alias),
        _ => None,
    }
}
