//! Finds the fields through which generated code can validate a large request in parts.

use std::collections::BTreeMap;

use syn::spanned::Spanned;
use syn::{Attribute, Item, Visibility};

use crate::diagnostics::Span;
use crate::model::types::reachable;
use crate::model::{
    Method, OpenField, Openings, Rules, Type, TypeDef, TypeId, TypeKind, TypeRef, graph, ident_text,
};
use crate::parse::attributes::garde;
use crate::parse::cfg;
use crate::parse::inspect::has;
use crate::parse::modules::ItemId;
use crate::parse::state::Types;

/// The fields of a struct, or of one variant of an enum.
struct FieldGroup<'a> {
    /// The path of the variant; `None` for a struct.
    variant: Option<String>,
    fields: &'a syn::Fields,
}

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

        // The number of violations is unbounded if a type's `dive`s lead to a collection whose
        // items are validated, or to a recursive type. All other types lose their openings.
        let graph = graph::of(&self.defs, 0, |def| {
            let dives = open_fields(def).iter().filter(|field| field.rules.dive);
            dives.map(|field| &field.ty).collect()
        });
        let with_items =
            (0..graph.len()).filter(|at| open_fields(&self.defs[*at]).iter().any(validates_items));
        let reached = graph::first_reached(&graph, with_items.chain(graph::cyclic(&graph)));
        for (def, unbounded) in self.defs.iter_mut().zip(reached) {
            if unbounded.is_none() {
                def.openings = None;
            }
        }
    }

    /// Returns the validated fields of a type that generated code can read, or `None` if it can't
    /// look into the type at all.
    fn openings(&mut self, service: ItemId, id: TypeId) -> Option<Openings> {
        let origin = self.origins[id.0].item;
        let path = self.modules.reach_like(origin, service)?;
        let item = self.modules.item(origin);
        let groups = field_groups(&item, &path)?;
        let is_foreign =
            self.modules.crate_name.is_some() || self.modules.dependency(origin.0).is_some();
        let is_public = |visibility: &Visibility| match visibility {
            Visibility::Public(_) => true,
            Visibility::Restricted(scope) => scope.path.is_ident("crate") && !is_foreign,
            Visibility::Inherited => false,
        };

        let mut parts = self.parts_with_rules(id);
        let mut fields = Vec::new();
        for group in groups {
            for (index, field) in group.fields.iter().enumerate() {
                let span = self.modules.span(origin.0, field.ty.span());
                let Some((ty, rules)) = parts.remove(&span) else { continue };
                // The fields of a variant are as visible as their enum.
                let is_accessible = group.variant.is_some() || is_public(&field.vis);
                let is_validated = rules.dive || !rules.all.is_empty();
                let is_open = is_accessible
                    && is_validated
                    && !ty.is_declared
                    && !is_conditional(&field.attrs)
                    && garde::is_plain(&field.attrs)
                    && self.is_visible(service, &ty.ty);
                if !is_open {
                    continue;
                }

                let member = field.ident.as_ref().map_or(index.to_string(), ToString::to_string);
                let is_transparent = self.defs[id.0].garde.transparent;
                let key = if is_transparent { None } else { Some(ident_text(&member)) };
                fields.push(OpenField { variant: group.variant.clone(), member, key, ty, rules });
            }
        }

        let is_refutable = match &*item {
            Item::Enum(item) => {
                item.variants.len() > 1 || (is_foreign && has(&item.attrs, "non_exhaustive"))
            }
            _ => false,
        };
        let is_generic = matches!(&*item, Item::Struct(item) if !item.generics.params.is_empty());
        let path = if is_generic { None } else { Some(path) };
        Some(Openings { path, fields, is_refutable })
    }

    /// Returns the fields and variant values of a type by the span of their types.
    fn parts_with_rules(&self, id: TypeId) -> BTreeMap<Span, (TypeRef, Rules)> {
        let kind = &self.defs[id.0].kind;
        let mut parts = BTreeMap::new();
        for ty in kind.parts() {
            let rules = match kind {
                TypeKind::Newtype(_, rules) => rules.clone(),
                _ => Rules { dive: self.dives.contains(&ty.span), ..Rules::default() },
            };
            parts.insert(ty.span, (ty.clone(), rules));
        }
        // A named field has rules of its own, so its entry replaces the one from above.
        for field in kind.fields() {
            parts.insert(field.ty.span, (field.ty.clone(), field.rules.clone()));
        }
        parts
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

fn open_fields(def: &TypeDef) -> &[OpenField] {
    match &def.openings {
        Some(openings) => &openings.fields,
        None => &[],
    }
}

/// Whether a field is a list or a map whose items are validated one by one.
fn validates_items(field: &OpenField) -> bool {
    matches!(field.ty.ty.without_option(), Type::List(..) | Type::Map(..))
        && (field.rules.dive || field.rules.all.iter().any(|rule| rule.name == "inner"))
}

/// Lists the fields of a struct, or those of each unconditional variant of the enum at `path`.
/// Returns `None` for a generic enum.
fn field_groups<'a>(item: &'a Item, path: &str) -> Option<Vec<FieldGroup<'a>>> {
    match item {
        Item::Struct(item) => Some(vec![FieldGroup { variant: None, fields: &item.fields }]),
        // A pattern can't see through the pointer that may hold a generic enum.
        Item::Enum(item) if item.generics.params.is_empty() => {
            let variants = item.variants.iter().filter(|variant| !is_conditional(&variant.attrs));
            let groups = variants.map(|variant| FieldGroup {
                variant: Some(format!("{path}::{}", variant.ident)),
                fields: &variant.fields,
            });
            Some(groups.collect())
        }
        _ => None,
    }
}

/// Whether an item may be absent, or have other rules, in the build that compiles it.
fn is_conditional(attrs: &[Attribute]) -> bool {
    has(attrs, "cfg") || cfg::is_uncertain(attrs)
}
