//! Reports declarations that are valid, but leak data, lose input or skip a check.

use std::collections::BTreeSet;

use syn::ItemTrait;

use crate::diagnostics::Diagnostic;
use crate::model::{Field, Method, Place, Service, Type, TypeId};
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

impl Types<'_> {
    pub(crate) fn check_pitfalls(&mut self, module: ModuleId, item: &ItemTrait, service: &Service) {
        self.check_access(module, item, &service.methods);
        self.check_rows(service);
        let mut found = self.flattened_options(&service.methods);
        found.extend(self.hidden_statuses().into_iter().map(Diagnostic::unless_meant));

        // A generic type is reached once for each instantiation.
        let mut seen = BTreeSet::new();
        found.retain(|diagnostic| seen.insert(diagnostic.primary.0));
        self.modules.diagnostics.extend(found);
    }

    /// Returns the types in the body of a type, without those of skipped fields.
    pub(super) fn parts_of(&self, id: TypeId, is_skipped: fn(&Field) -> bool) -> Vec<&Type> {
        let kind = &self.defs[id.0].kind;
        // `parts` returns types without their fields, so the skipped ones are told by address.
        let skipped = kind.fields().into_iter().filter(|field| is_skipped(field));
        let skipped: BTreeSet<_> = skipped.map(|field| &raw const field.ty).collect();
        let parts = kind.parts().into_iter();
        let parts = parts.filter(|part| !skipped.contains(&std::ptr::from_ref(*part)));
        parts.map(|part| &part.ty).collect()
    }

    /// Finds the flattened `Option`s of requests. serde discards every error inside them.
    fn flattened_options(&self, methods: &[Method]) -> Vec<Diagnostic> {
        let params = methods.iter().flat_map(|method| &method.params);
        let bodies = params.filter(|param| matches!(param.place, Place::Body | Place::Part));
        let is_unread = |field: &Field| field.read_only || field.ty.is_declared;
        let mut pending: Vec<_> = bodies.map(|param| &param.ty.ty).collect();
        let mut seen = BTreeSet::new();
        while let Some(ty) = pending.pop() {
            ty.each_named(&mut |id| {
                if seen.insert(id) {
                    pending.extend(self.parts_of(id, is_unread));
                }
            });
        }
        let mut found = Vec::new();
        for field in seen.into_iter().flat_map(|id| self.defs[id.0].kind.fields()) {
            if field.flatten && !is_unread(field) && matches!(field.ty.ty, Type::Option(_)) {
                let message = format!(
                    "`{}` becomes `None` if one of its fields is invalid, and the request is accepted",
                    field.name
                );
                let help =
                    "remove `flatten`, or move the `Option` to each field of the flattened type";
                found
                    .push(Diagnostic::error(message, field.span, "").with_help(help).unless_kept());
            }
        }
        found
    }
}
