//! Finds the fields through which generated code can validate a large request in parts.

use std::collections::BTreeMap;

use syn::spanned::Spanned;
use syn::{Attribute, Item, Visibility};

use crate::diagnostics::Span;
use crate::model::types::reachable;
use crate::model::{
    Method, OpenField, Openings, Rules, Type, TypeId, TypeKind, TypeRef, graph, ident_text,
};
use crate::parse::attributes::garde;
use crate::parse::cfg;
use crate::parse::inspect::has;
use crate::parse::modules::ItemId;
use crate::parse::state::Types;

impl Types<'_> {
    /// Sets the openings of the request types that can violate any number of rules. Generated code
    /// sees only what is as visible as the trait `service`.
    pub(crate) fn find_openings(&mut self, service: ItemId, methods: &[Method]) {
        let params = methods.iter().flat_map(|method| &method.params).map(|param| &param.ty.ty);
        for id in reachable(params, &self.defs) {
            if self.ruled[id.0] && self.defs[id.0].validates {
                self.defs[id.0].openings = self.openings(service, id);
            }
        }
        let graph = graph::of(&self.defs, 0, |def| {
            let fields = def.openings.iter().flat_map(|openings| &openings.fields);
            fields.filter(|field| field.rules.dive).map(|field| &field.ty).collect()
        });
        let has_items = |at: &usize| {
            let mut fields = self.defs[*at].openings.iter().flat_map(|openings| &openings.fields);
            fields.any(|field| {
                matches!(field.ty.ty.without_option(), Type::List(..) | Type::Map(..))
                    && (field.rules.dive || field.rules.all.iter().any(|rule| rule.name == "inner"))
            })
        };
        let unbounded = (0..graph.len()).filter(has_items).chain(graph::cyclic(&graph));
        let reached = graph::first_reached(&graph, unbounded);
        for (def, _) in self.defs.iter_mut().zip(reached).filter(|(_, reached)| reached.is_none()) {
            def.openings = None;
        }
    }

    fn openings(&mut self, service: ItemId, id: TypeId) -> Option<Openings> {
        let origin = self.origins[id.0].item;
        let path = self.modules.reach_like(origin, service)?;
        let item = self.modules.item(origin);
        let (is_generic, groups) = match &*item {
            Item::Struct(item) => (!item.generics.params.is_empty(), vec![(None, &item.fields)]),
            // A pattern can't see through the pointer that may hold a generic enum.
            Item::Enum(item) if item.generics.params.is_empty() => {
                let variants =
                    item.variants.iter().filter(|variant| !is_conditional(&variant.attrs));
                let variants = variants
                    .map(|variant| (Some(format!("{path}::{}", variant.ident)), &variant.fields));
                (false, variants.collect())
            }
            _ => return None,
        };
        let is_foreign =
            self.modules.crate_name.is_some() || self.modules.dependency(origin.0).is_some();
        let is_public = |visibility: &Visibility| match visibility {
            Visibility::Public(_) => true,
            Visibility::Restricted(scope) => scope.path.is_ident("crate") && !is_foreign,
            Visibility::Inherited => false,
        };
        let mut parts = self.parts_with_rules(id);
        let mut fields = Vec::new();
        for (variant, group) in groups {
            for (index, field) in group.iter().enumerate() {
                let span = self.modules.span(origin.0, field.ty.span());
                let Some((ty, rules)) = parts.remove(&span) else { continue };
                if (variant.is_some() || is_public(&field.vis))
                    && (rules.dive || !rules.all.is_empty())
                    && !ty.is_declared
                    && !is_conditional(&field.attrs)
                    && garde::is_plain(&field.attrs)
                    && self.is_visible(service, &ty.ty)
                {
                    let member =
                        field.ident.as_ref().map_or(index.to_string(), ToString::to_string);
                    let key = (!self.defs[id.0].garde.transparent).then(|| ident_text(&member));
                    fields.push(OpenField { variant: variant.clone(), member, key, ty, rules });
                }
            }
        }
        let is_refutable = matches!(&*item, Item::Enum(item) if item.variants.len() > 1
            || is_foreign && has(&item.attrs, "non_exhaustive"));
        Some(Openings { path: (!is_generic).then_some(path), fields, is_refutable })
    }

    /// Returns the fields and variant values of a type by the span of their types.
    fn parts_with_rules(&self, id: TypeId) -> BTreeMap<Span, (TypeRef, Rules)> {
        let kind = &self.defs[id.0].kind;
        let values = kind.parts().into_iter().map(|ty| {
            let dive = self.dives.contains(&ty.span);
            match kind {
                TypeKind::Newtype(_, rules) => (ty.clone(), rules.clone()),
                _ => (ty.clone(), Rules { dive, ..Rules::default() }),
            }
        });
        let fields = kind.fields().into_iter().map(|field| (field.ty.clone(), field.rules.clone()));
        // The entry of a named field replaces the one that `parts` gave.
        values.chain(fields).map(|part| (part.0.span, part)).collect()
    }

    /// Whether generated code may hold a value of the type, which rustc forbids for a private one.
    fn is_visible(&mut self, service: ItemId, ty: &Type) -> bool {
        match ty {
            Type::Option(inner) | Type::List(inner, _) => self.is_visible(service, inner),
            Type::Map(key, value) => {
                self.is_visible(service, key) && self.is_visible(service, value)
            }
            Type::Named(id) => {
                let item = self.origins[id.0].item;
                let arguments = self.origins[id.0].arguments.clone();
                self.modules.reach_like(item, service).is_some()
                    && arguments.iter().all(|argument| self.is_visible(service, argument))
            }
            Type::Extern(ty) => ty.built_in,
            _ => true,
        }
    }
}

/// Whether an item may be absent, or have other rules, in the build that compiles it.
fn is_conditional(attrs: &[Attribute]) -> bool {
    has(attrs, "cfg") || cfg::is_uncertain(attrs)
}
