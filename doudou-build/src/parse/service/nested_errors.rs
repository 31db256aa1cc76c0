//! Finds the error variants that hide the status of a nested error.
//!
//! The status isn't forwarded: a variant without `#[status]` is internal, and its author may rely on
//! that to hide the nested message.

use std::collections::BTreeSet;

use syn::{Fields, Item};

use crate::diagnostics::Diagnostic;
use crate::parse::cfg;
use crate::parse::inspect::{has, last_name, types_of};
use crate::parse::modules::{ModuleId, Resolved, segments_of};
use crate::parse::state::Types;

/// The errors whose status the runtime finds, but only directly in a variant of a method's error.
const WITH_STATUS: [&str; 3] = ["doudou_rt::Error", "doudou_rt::db::Error", "doudou_db::Error"];

/// An error type that the search for a status has yet to visit.
struct PendingError {
    /// The module in which `path` is written.
    module: ModuleId,
    path: Vec<String>,
    /// Whether the type was reached through a `#[from]` field of the searched type.
    is_nested: bool,
}

impl Types<'_> {
    /// Returns a warning for each variant without `#[status]` that wraps an error with a status.
    pub(super) fn hidden_statuses(&mut self) -> Vec<Diagnostic> {
        let mut found = Vec::new();
        for id in self.error_items.clone() {
            let item = self.modules.item(id);
            let Item::Enum(item) = &*item else { continue };
            for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)) {
                if !has(&variant.attrs, "status")
                    && let Some(path) = wrapped(&variant.fields)
                    && self.has_nested_status(id.0, path)
                {
                    let inner = last_name(path);
                    let message = format!(
                        "`{}` sends every `{inner}` as a 500, even one that has a status",
                        variant.ident
                    );
                    let help = format!(
                        "remove `#[from]`, and implement `From<{inner}>` so that it maps each case \
                         to a variant of `{}`",
                        item.ident
                    );
                    let span = self.modules.span(id.0, variant.ident.span());
                    found.push(Diagnostic::warning(message, span, "").with_help(help));
                }
            }
        }
        found
    }

    /// Whether a type of this crate, or an error that it wraps with `#[from]`, has a status.
    pub(super) fn has_nested_status(&mut self, module: ModuleId, path: &syn::Path) -> bool {
        let mut seen = BTreeSet::new();
        let mut pending = vec![PendingError { module, path: segments_of(path), is_nested: false }];
        while let Some(PendingError { module, path, is_nested }) = pending.pop() {
            let id = match self.resolve_nested_error(module, &path) {
                Some(Resolved::Item(id)) if seen.insert(id) => id,
                Some(Resolved::Extern(full))
                    if is_nested && WITH_STATUS.contains(&full.join("::").as_str()) =>
                {
                    return true;
                }
                _ => continue,
            };

            let (module, _) = id;
            let nested = |path: &syn::Path| PendingError {
                module,
                path: segments_of(path),
                is_nested: true,
            };
            match &*self.modules.item(id) {
                Item::Type(alias) => {
                    if let Some(target) = without_pointer(&alias.ty) {
                        pending.push(PendingError { module, path: segments_of(target), is_nested });
                    }
                }
                Item::Struct(item) => pending.extend(wrapped(&item.fields).map(nested)),
                Item::Enum(item) => {
                    for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs))
                    {
                        if has(&variant.attrs, "status") {
                            return true;
                        }
                        pending.extend(wrapped(&variant.fields).map(nested));
                    }
                }
                _ => {}
            }
        }
        false
    }

    /// Resolves a path without reporting errors. The service doesn't need these types, so a module
    /// that can't be read is no mistake.
    fn resolve_nested_error(&mut self, module: ModuleId, path: &[String]) -> Option<Resolved> {
        let diagnostics_before = self.modules.diagnostics.len();
        let was_broken = self.modules.broken;
        let resolved = self.modules.resolve(module, path);
        self.modules.diagnostics.truncate(diagnostics_before);
        self.modules.broken = was_broken;
        resolved
    }
}

/// Returns the type of the `#[from]` field, if there is one.
pub(super) fn wrapped(fields: &Fields) -> Option<&syn::Path> {
    let field = fields.iter().find(|field| cfg::hold(&field.attrs) && has(&field.attrs, "from"))?;
    without_pointer(&field.ty)
}

/// Returns the path of a type, without any `Arc` or `Box` around it.
fn without_pointer(ty: &syn::Type) -> Option<&syn::Path> {
    let syn::Type::Path(syn::TypePath { path, .. }) = ty else { return None };
    match last_name(path).as_str() {
        "Arc" | "Box" => without_pointer(types_of(path).pop()?),
        _ => Some(path),
    }
}
