//! Warns of declarations that are valid, but leak data, lose input or skip a check.

use std::collections::{BTreeMap, BTreeSet};

use doudou_text::secret::is_stored_secret;
use syn::{Item, ItemTrait, TraitItem};

use crate::diagnostics::Diagnostic;
use crate::model::types::reachable;
use crate::model::{ErrorVariant, Field, Method, Place, Service, Type, TypeId, TypeKind, Verb};
use crate::parse::attributes::operation::OperationSyntax;
use crate::parse::inspect::derives;
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

impl Types<'_> {
    pub(crate) fn warn_of_pitfalls(
        &mut self,
        module: ModuleId,
        item: &ItemTrait,
        service: &Service,
    ) {
        let mut found = self.sent_secrets(service);
        found.extend(self.flattened_options(&service.methods));
        found.extend(self.weaker_access(module, item, &service.methods));
        found.extend(self.hidden_statuses());
        // A generic type is reached once for each instantiation.
        let mut seen = BTreeSet::new();
        for warning in found.into_iter().filter(|warning| seen.insert(warning.primary.0)) {
            self.push_unless_kept(warning);
        }
    }

    /// Lists the fields in `roots` at any depth, with their types' ids. It enters neither a skipped
    /// field nor a type in `seen`.
    fn fields_within<'a>(
        &'a self,
        roots: impl Iterator<Item = &'a Type>,
        seen: &mut BTreeSet<TypeId>,
        is_skipped: fn(&Field) -> bool,
    ) -> Vec<(TypeId, &'a Field)> {
        let mut found = Vec::new();
        let mut pending = Vec::from_iter(roots);
        while let Some(ty) = pending.pop() {
            ty.each_named(&mut |id| {
                if !seen.insert(id) {
                    return;
                }
                let kind = &self.defs[id.0].kind;
                let (skipped, kept): (Vec<&Field>, Vec<&Field>) =
                    kind.fields().into_iter().partition(|field| is_skipped(field));
                let skipped = BTreeSet::from_iter(skipped.iter().map(|field| &raw const field.ty));
                let parts = kind.parts().into_iter();
                let parts = parts.filter(|part| !skipped.contains(&std::ptr::from_ref(*part)));
                pending.extend(parts.map(|part| &part.ty));
                found.extend(kept.into_iter().map(|field| (id, field)));
            });
        }
        found
    }

    /// Finds the secrets of rows in responses. Other types, such as a login's result, are written
    /// in order to be sent.
    fn sent_secrets(&self, service: &Service) -> Vec<Diagnostic> {
        let is_row = |id: &TypeId| match &*self.modules.item(self.origins[id.0].item) {
            Item::Struct(item) => derives(&item.attrs).any(|it| it == "Table" || it == "FromRow"),
            _ => false,
        };
        let rows = Vec::from_iter((0..self.defs.len()).map(TypeId).filter(is_row).map(Type::Named));
        let stored = reachable(rows.iter(), &self.defs);
        let mut seen = BTreeSet::new();
        let mut seen_errors = BTreeSet::new();
        let mut found = Vec::new();
        for method in &service.methods {
            let error = method.error.filter(|error| seen_errors.insert(*error));
            let variants = error.into_iter().flat_map(|error| &self.errors[error].variants);
            let members = variants.flat_map(ErrorVariant::all_fields).filter(|it| !it.write_only);
            let roots =
                members.map(|field| &field.ty).chain(&method.output).chain(&service.envelope);
            let roots = roots.map(|root| &root.ty);
            for (id, field) in self.fields_within(roots, &mut seen, |field| field.write_only) {
                if stored.contains(&id)
                    && is_stored_secret(&field.name)
                    && self.can_hold_secret(&field.ty.ty)
                {
                    let message = format!(
                        "`{}` sends `{}.{}`, which looks like a stored secret",
                        method.name, self.origins[id.0].name, field.name
                    );
                    let warning = Diagnostic::warning(message, field.span, "");
                    found.push(warning.with_help("return another struct without this field"));
                }
            }
        }
        found
    }

    /// Whether a value can be a secret itself, unlike the flag `has_password`.
    fn can_hold_secret(&self, ty: &Type) -> bool {
        match ty.without_option() {
            Type::Bool | Type::Integer(_) | Type::Float(_) => false,
            Type::Named(id) => matches!(self.defs[id.0].kind, TypeKind::Newtype(..)),
            Type::Extern(ty) => !matches!(ty.format.as_deref(), Some("date" | "date-time")),
            _ => true,
        }
    }

    /// Finds the flattened `Option`s of requests. serde discards every error inside them.
    fn flattened_options(&self, methods: &[Method]) -> Vec<Diagnostic> {
        let params = methods.iter().flat_map(|method| &method.params);
        let bodies = params.filter(|param| matches!(param.place, Place::Body | Place::Part));
        let is_unread = |field: &Field| field.read_only || field.ty.is_declared;
        let mut found = Vec::new();
        let roots = bodies.map(|param| &param.ty.ty);
        for (_, field) in self.fields_within(roots, &mut BTreeSet::new(), is_unread) {
            if field.flatten && matches!(field.ty.ty, Type::Option(_)) {
                let message = format!(
                    "`{}` becomes `None` if one of its fields is invalid, and the request is accepted",
                    field.name
                );
                let help =
                    "remove `flatten`, or move the `Option` to each field of the flattened type";
                found.push(Diagnostic::warning(message, field.span, "").with_help(help));
            }
        }
        found
    }

    /// Finds the methods that demand less of a caller than their trait, or than another method on
    /// their path.
    fn weaker_access(
        &self,
        module: ModuleId,
        item: &ItemTrait,
        methods: &[Method],
    ) -> Vec<Diagnostic> {
        let inherited = OperationSyntax::read(&item.attrs, &mut Vec::new());
        let by_span = BTreeMap::from_iter(methods.iter().map(|method| (method.span, method)));
        let secured = methods.iter().filter(|it| !it.security.is_empty() && !it.anonymous);
        let secured = BTreeMap::from_iter(secured.map(|it| (it.path.unnamed(), &it.name)));
        let mut found = Vec::new();
        for member in &item.items {
            let TraitItem::Fn(function) = member else { continue };
            let span = self.modules.span(module, function.sig.ident.span());
            let Some(method) = by_span.get(&span) else { continue };
            let own = OperationSyntax::read(&function.attrs, &mut Vec::new());
            let dropped =
                inherited.scopes.iter().flatten().filter(|it| !method.scopes.contains(it));
            if let Some(at) = own.scopes_at
                && let Some(scope) = dropped.clone().next()
            {
                let message = format!(
                    "these scopes replace those of the trait, so `{}` doesn't need `{scope}`",
                    method.name
                );
                let all = Vec::from_iter(dropped.chain(&method.scopes).map(|it| format!("{it:?}")));
                let warning = Diagnostic::warning(message, self.modules.span(module, at), "");
                found.push(warning.with_help(format!("write `#[scopes({})]`", all.join(", "))));
            }
            // An open GET or POST is common: a public page, or a registration.
            if matches!(method.verb, Verb::Put | Verb::Patch | Verb::Delete)
                && own.security.is_none()
                && inherited.security.is_none()
                && method.callers.is_empty()
                && let Some(other) = secured.get(&method.path.unnamed())
            {
                let message = format!(
                    "`{}` needs no authentication, unlike `{other}` on the same path",
                    method.name
                );
                let help =
                    "give it a `#[security(…)]` too, or `#[security(none)]` for public access";
                found.push(Diagnostic::warning(message, span, "").with_help(help));
            }
        }
        found
    }
}
