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

use syn::{Attribute, Ident, Item};

use super::attributes::serde;
use super::inspect::is_reply;
use super::modules::ModuleId;
use super::state::{Pending, Types};
use crate::model::{Rules, Type, TypeId, TypeKind, TypeRef};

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
        let self_type = TypeRef::new(Type::Named(number), def.rust.clone(), def.span);
        bound.insert("Self".into(), self_type);

        let outer_bound = std::mem::replace(&mut self.bound, bound);
        let was_in_signature = std::mem::replace(&mut self.in_signature, false);
        self.current = Some(number);
        let kind = self.read_type_kind(number, &item, ident, attrs);
        self.current = None;
        self.is_adapted = false;
        self.in_signature = was_in_signature;
        self.bound = outer_bound;

        if let Some(kind) = kind {
            self.defs[number.0].kind = kind;
        }
    }

    /// Checks the attributes of a struct or enum, and parses the structure that they select.
    fn read_type_kind(
        &mut self,
        number: TypeId,
        item: &Item,
        ident: &Ident,
        attrs: &[Attribute],
    ) -> Option<TypeKind> {
        let id = self.origins[number.0].item;
        let module = id.0;
        let is_data = !matches!(self.defs[number.0].kind, TypeKind::Reply(_));
        let declared_wire = if is_data {
            self.read_type_schema(number, attrs).and_then(|schema| schema.wire)
        } else {
            None
        };
        // serde's attributes don't count if `#[schema]` or `serde_repr` decides the wire format.
        let is_derived = declared_wire.is_none() && !numeric::is_numeric(attrs);
        let serde_attrs = if is_derived { attrs } else { &[] };
        let container = self.read_serde(module, serde_attrs, serde::On::Container);
        self.defs[number.0].example = self.read_example(module, attrs);

        self.reject_attributes(module, attrs, &["header", "body"]);
        self.reject_lenient_on_type(module, attrs);
        if !is_data {
            self.reject_attributes(module, attrs, &["schema"]);
        } else if is_derived {
            self.is_adapted = !self.check_derives(id, ident, attrs);
            self.defs[number.0].is_opaque = self.is_adapted;
            self.defs[number.0].missing_derives = self.missing_derives(number, attrs);
        }
        self.reject_status(module, item, attrs);

        if is_reply(item) {
            return self.read_reply(module, item);
        }
        if let Some((wire, _)) = &declared_wire {
            // The fields aren't parsed, so any type that derives `Validate` may have rules.
            let def = &mut self.defs[number.0];
            def.garde.has_rules |= def.validates;
            let inner = self.read_declared(module, wire, ident.to_string(), ident.span())?;
            return Some(TypeKind::Newtype(inner, Rules::default()));
        }
        match item {
            Item::Enum(item) if !is_derived => self.read_numeric_enum(module, item),
            _ if container.from.is_some() || container.into.is_some() => {
                self.read_conversion(module, item, &container, number)
            }
            Item::Struct(item) => self.read_struct(module, item, &container, number),
            Item::Enum(item) => self.read_enum(module, item, &container, number),
            _ => None,
        }
    }

    /// Rejects `#[lenient]` on a type, unless an unknown derive may have an attribute of this name.
    fn reject_lenient_on_type(&mut self, module: ModuleId, attrs: &[Attribute]) {
        let (lenient, others): (Vec<_>, Vec<_>) =
            attrs.iter().cloned().partition(|attribute| attribute.path().is_ident("lenient"));
        if !lenient.is_empty() && super::traits::has_only_known_derives(&others) {
            self.reject_attributes(module, &lenient, &["lenient"]);
        }
    }
}
