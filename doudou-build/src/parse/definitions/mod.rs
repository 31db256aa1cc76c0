//! Parses the bodies of declared structs and enums.

mod conversion;
pub(super) mod enums;
mod fields;
mod formats;
mod garde_rules;
mod jackson;
mod numeric;
mod presence;
mod reply;
mod schema;
mod settle;
mod status;

use syn::Item;

use super::attributes::serde;
use super::inspect::is_reply;
use super::state::{Pending, Types};
use crate::model::{Rules, Type, TypeKind, TypeRef};

impl Types<'_> {
    /// Parses the body of a pending type.
    pub(super) fn read_body(&mut self, pending: Pending) {
        let Pending { number, mut bound } = pending;
        let id = self.origins[number.0].item;
        let item = self.modules.item(id);
        let (ident, attrs) = match &*item {
            Item::Struct(item) => (&item.ident, &item.attrs),
            Item::Enum(item) => (&item.ident, &item.attrs),
            _ => return,
        };
        let def = &self.defs[number.0];
        let this = TypeRef::new(Type::Named(number), def.rust.clone(), def.span);
        bound.insert("Self".into(), this);
        let bound = std::mem::replace(&mut self.bound, bound);
        let previous = std::mem::replace(&mut self.in_signature, false);
        self.current = Some(number);
        let is_data = !matches!(self.defs[number.0].kind, TypeKind::Reply(_));
        let declared = is_data.then(|| self.read_type_schema(number, attrs)?.wire).flatten();
        let is_derived = declared.is_none() && !numeric::is_numeric(attrs);
        let serde_attrs = if is_derived { &attrs[..] } else { &[] };
        let container = self.read_serde(id.0, serde_attrs, serde::On::Container);
        self.defs[number.0].example = self.read_example(id.0, attrs);
        self.reject_attributes(id.0, attrs, &["header", "body"]);
        let (lenient, others): (Vec<_>, Vec<_>) =
            attrs.iter().cloned().partition(|own| own.path().is_ident("lenient"));
        // Another derive may have an attribute of this name.
        if !lenient.is_empty() && super::traits::has_only_known_derives(&others) {
            self.reject_attributes(id.0, &lenient, &["lenient"]);
        }
        if !is_data {
            self.reject_attributes(id.0, attrs, &["schema"]);
        } else if is_derived {
            self.is_adapted = !self.check_derives(id, ident, attrs);
            self.defs[number.0].is_opaque = self.is_adapted;
            self.defs[number.0].missing_derives = self.missing_derives(number, attrs);
        }
        self.reject_status(id.0, &item, attrs);
        let kind = match &*item {
            item if is_reply(item) => self.read_reply(id.0, item),
            _ if let Some((wire, _)) = &declared => {
                let def = &mut self.defs[number.0];
                def.garde.has_rules |= def.validates;
                let inner = self.read_declared(id.0, wire, ident.to_string(), ident.span());
                inner.map(|inner| TypeKind::Newtype(inner, Rules::default()))
            }
            Item::Enum(item) if !is_derived => self.read_numeric_enum(id.0, item),
            _ if container.from.is_some() || container.into.is_some() => {
                self.read_conversion(id.0, &item, &container, number)
            }
            Item::Struct(item) => self.read_struct(id.0, item, &container, number),
            Item::Enum(item) => self.read_enum(id.0, item, &container, number),
            _ => None,
        };
        self.current = None;
        self.is_adapted = false;
        self.in_signature = previous;
        self.bound = bound;
        if let Some(kind) = kind {
            self.defs[number.0].kind = kind;
        }
    }
}
